package diff

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/layout"
	"muster/internal/node"
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/problem"
	"muster/internal/rendezvous/config"
	"muster/internal/spec"
)

// Warnings are dangers for the cluster that was made with the documents in the folder dir, if machines boot with the
// new ones. gen has to look before it writes, because the old documents are gone afterwards.
func Warnings(dir string, written outdir.Manifest, machines []plan.Machine) []string {
	return newComparison(dir, nil, machines, written).warnings()
}

func (c *comparison) warnings() []string {
	all := append(c.cannotTake(), c.keptLabels()...)
	if other := c.otherCluster(); other != "" {
		all = append(all, "the new control planes would start "+other)
	}
	if names := c.unknownToHolders(); len(names) > 0 {
		all = append(all, fmt.Sprintf("control planes that run do not know %s, so two machines would have the virtual IP at once; "+
			"bring them their new keepalived.conf before %s boots, as docs/nodes.md says under \"Add a control plane\"",
			problem.Names(names), names[0]))
	}
	was, is := meetingOf(c.planeBefore()), meetingOf(c.planeNow())
	if was.port == 0 || is.port == 0 { // no cluster was made yet, or none will be: a dry run
		return all
	}
	if was.endpoint != "" && was.endpoint != is.endpoint {
		all = append(all, fmt.Sprintf("the endpoint was %s and is %s now, but a cluster that runs keeps the old one and sends "+
			"new machines there, which may not find it; "+
			"write %s in spec.kubernetes, or change the cluster first (kubeadm-config, the API servers' certificates, admin.conf)",
			was.endpoint, is.endpoint, endpointInSpec(was.endpoint)))
	}
	if was.port != is.port {
		all = append(all, fmt.Sprintf("the rendezvous' port was %d and is %d now, where control planes that run do not listen, "+
			"so that neither new machines nor gen status reach them; "+
			"write rendezvous: {port: %d}, or change the port in %s on each of them first, and restart muster-rendezvous there",
			was.port, is.port, was.port, config.Path))
	}
	return all
}

// unknownToHolders returns the control planes that are added to others with kubernetes.virtualIP.
func (c *comparison) unknownToHolders() (added []string) {
	others := false
	for _, m := range c.machines {
		has := func(f node.File) bool { return f.Path == plan.KeepalivedConfig }
		switch {
		case c.written[m.Folder()+"/"+layout.Embedded(plan.KeepalivedConfig)] != "":
			others = true
		case slices.ContainsFunc(m.Config.Files, has):
			added = append(added, m.Config.Name)
		}
	}
	if !others {
		return nil
	}
	return added
}

// endpointInSpec returns what a spec has to say to get an endpoint. Muster's own name is in /etc/hosts only if it follows
// from the cluster's name.
func endpointInSpec(endpoint string) string {
	host, port, _ := strings.Cut(endpoint, ":")
	name := strings.TrimSuffix(strings.TrimPrefix(host, "api."), ".muster")
	if host == spec.OwnEndpointHost(name) {
		return fmt.Sprintf("clusterName: %s and apiServer: {bindPort: %s}, and neither controlPlaneEndpoint nor virtualIP,", name, port)
	}
	return fmt.Sprintf("controlPlaneEndpoint: %q", endpoint)
}

// meeting is where machines that join find the cluster.
type meeting struct {
	endpoint string // of the API servers
	port     int    // of the rendezvous; 0 where there is none
}

// files returns the contents of one machine's files by their paths on it.
type files func(onMachine string) ([]byte, error)

// planeBefore returns the files of a control plane in the folder, whose documents are all from one run.
func (c *comparison) planeBefore() files {
	for _, folder := range slices.Sorted(maps.Keys(c.known)) {
		if c.wasControlPlane(folder) {
			return func(name string) ([]byte, error) { return c.onDisk(path.Join(folder, layout.Embedded(name))) }
		}
	}
	return filesOf(plan.Machine{})
}

// planeNow returns the files of a control plane of the spec.
func (c *comparison) planeNow() files {
	for _, m := range c.machines {
		if m.Target.IsControlPlane() {
			return filesOf(m)
		}
	}
	return filesOf(plan.Machine{})
}

func filesOf(m plan.Machine) files {
	return func(name string) ([]byte, error) {
		i := slices.IndexFunc(m.Config.Files, func(f node.File) bool { return f.Path == name })
		if i < 0 {
			return nil, fs.ErrNotExist
		}
		return m.Config.Files[i].Contents, nil
	}
}

// meetingOf reads it from the files of a control plane. What cannot be read is left empty.
func meetingOf(read files) meeting {
	var served config.Config
	if text, err := read(config.Path); err != nil || json.Unmarshal(text, &served) != nil {
		return meeting{}
	}
	served.Default()
	conf, _ := read(plan.ConfFile)
	return meeting{endpoint: plan.EndpointOf(string(conf)), port: served.Port}
}

// otherCluster says when and why the new control planes would make another cluster, and what to write instead. It is
// empty if they would not. The first control plane of the spec makes a cluster when a majority, itself included,
// knows of none. It waits for an old control plane, unless it is new itself and the new ones alone are a majority.
func (c *comparison) otherCluster() string {
	if c.abandoned() {
		return "a second cluster: the spec keeps no control plane of the old one; write one of them into it again, until a new " +
			"one has joined"
	}
	var old, added, ahead []string
	for _, m := range c.machines {
		switch {
		case !m.Target.IsControlPlane():
		case c.wasControlPlane(m.Folder()):
			old = append(old, m.Config.Name)
		default:
			added = append(added, m.Config.Name)
			if len(old) == 0 {
				ahead = append(ahead, m.Config.Name)
			}
		}
	}
	if len(old) == 0 || len(ahead) == 0 || len(added) <= len(old) {
		return ""
	}
	return fmt.Sprintf("a second cluster if %s cannot be reached at first boot: most control planes of the spec are new, and so "+
		"is the first; write %s behind %s in the spec",
		problem.Names(old), problem.Names(ahead), old[0])
}
