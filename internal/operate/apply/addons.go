package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/templates"
)

// addon is a manifest or a chart. It is known by its contents, because its index changes when another one is added.
type addon struct {
	name, digest string
	// variable is the array of the job that gets item.
	variable, item string
	isChart        bool
}

// planned returns the line of the plan.
func (a addon) planned() string {
	if a.isChart {
		return "install the add-on " + a.name + ", with its CRDs"
	}
	return "install the add-on " + a.name
}

func (r *request) addonsIn(conf change.Conf, files change.Record) (all []addon) {
	digest := func(parts ...string) string { return r.digest("add-on", parts...) }
	of := func(file string) string { return change.Describe(files[file]).Digest }
	for _, file := range conf.List("MANIFESTS") {
		all = append(all, addon{path.Base(file), digest(of(file)), "cni_files", file, false})
	}
	rows := conf.Rows("ADDON_NAMES", "ADDON_NAMESPACES", "ADDON_FILES", "ADDON_SHA256", "ADDON_VALUES", "ADDON_DEFAULT_NAMESPACES")
	for i, row := range rows {
		name, _, _ := strings.Cut(row[0], "?") // a URL may have a login or a signature
		name = path.Join(cmp.Or(row[1], row[5]), path.Base(name))
		all = append(all, addon{name, digest(name, cmp.Or(row[3], of(row[2])), of(row[4])), "addons", strconv.Itoa(i), row[1] != ""})
	}
	return all
}

// withQuotedManifests returns a machine's parts with the digests that the CNI plugin's manifests have without literal blocks.
// Earlier releases wrote flannel's so, and a cluster that has got it need not get the same objects again.
func withQuotedManifests(m *change.Machine) change.Record {
	parts := maps.Clone(m.Desired)
	for _, file := range m.Conf.List("MANIFESTS") {
		f := m.Files[file]
		if f.Source != "" { // the user's, as it is
			continue
		}
		var objects []any
		for _, o := range decode.Objects(f.Contents) {
			objects = append(objects, o)
		}
		if quoted, err := yamltext.MarshalQuoted(objects...); err == nil {
			f.Contents = quoted
			parts[file] = plan.Digest(f)
		}
	}
	return parts
}

func namesByDigest(addons []addon) map[string]string {
	names := map[string]string{}
	for _, a := range addons {
		names[a.digest] = a.name
	}
	return names
}

// installed returns the digest of the add-on that a new one replaces, or "".
func (c *cluster) installed(next addon, wanted []addon) string {
	for _, digest := range slices.Sorted(maps.Keys(c.record.Addons)) {
		if c.record.Addons[digest] == next.name && namesByDigest(wanted)[digest] == "" {
			return digest
		}
	}
	return ""
}

// checkCNI refuses another CNI plugin than the one in the founder's files.
func (p *clusterPlanner) checkCNI(founder *machine) {
	if slices.Contains(p.Keep, "cni") {
		return
	}
	was, err := plan.ImmutableOf(founder.Observed.Read)
	if err != nil {
		p.plan.Warnings.Addf(founder.Name, "%v, so gen cannot tell whether the spec has another CNI plugin or backend than the "+
			"cluster, which would cut its pods off: check that yourself", err)
		return
	}
	for _, why := range plan.CNIRefusals(was, founder.Immutable) {
		p.plan.Refusals.Add("", why+" (if you have changed it by hand, add -keep cni)")
	}
}

func (p *clusterPlanner) compareAddons(founder *machine) {
	p.checkCNI(founder)
	wanted := p.addonsIn(founder.Conf, founder.Desired)
	if slices.ContainsFunc(wanted, func(a addon) bool { return p.record.Addons[a.digest] == "" }) {
		for i, quoted := range p.addonsIn(founder.Conf, withQuotedManifests(founder.Machine)) {
			if name := p.record.Addons[quoted.digest]; name != "" {
				p.record.Addons[wanted[i].digest] = name
			}
		}
	}
	for _, a := range wanted {
		switch {
		case p.record.Addons[a.digest] != "":
		case slices.Contains(p.Keep, a.name):
			p.record.Addons[a.digest] = a.name
			p.plan.Changes.Addf("", "keep the add-on %s as it is", a.name)
		case p.hasAllPlanes():
			p.addons = append(p.addons, a)
			p.plan.Changes.Add("", a.planned())
			title := "the add-on " + a.name
			p.edits = append(p.edits, edit{title: title, part: title, was: p.installed(a, wanted), is: a.digest})
			if path.Base(a.name) == "cilium" {
				p.plan.Warnings.Add("", "Cilium's agents read most values only when they start: the value rollOutCiliumPods: true "+
					"restarts them")
			}
		default:
			p.plan.NotApplied.Addf("", "the add-on %s; %s", a.name, needsAllPlanes)
		}
	}
	charts, _ := strconv.Atoi(founder.Conf.Text("ADDONS_OF_NETWORK")) // it is empty for none
	p.checkTunnels(wanted[:len(founder.Conf.List("MANIFESTS"))+charts])
	if !p.hasAllPlanes() {
		return
	}
	if len(p.addons) == 0 {
		p.record.Rollouts = nil
	}
	// An old form is forgotten before the new one is installed. If that fails halfway, the old spec installs it again.
	names := namesByDigest(wanted)
	advice := "remove it with kubectl or helm"
	if len(p.addons) > 0 { // another namespace or file name makes another add-on
		advice = "if a new add-on takes its place, do not delete it as a whole, because they may share objects such as CRDs"
	}
	for _, name := range pick.Without(slices.Sorted(maps.Values(p.record.Addons)), slices.Collect(maps.Values(names))) {
		p.plan.Warnings.Addf("", "the add-on %s has left the spec, and stays in the cluster: %s", name, advice)
	}
	maps.DeleteFunc(p.record.Addons, func(digest, _ string) bool { return names[digest] == "" })
}

// checkTunnels keeps a firewall from cutting the pod network, because machines change before add-ons do.
func (p *clusterPlanner) checkTunnels(cni []addon) {
	if !slices.ContainsFunc(cni, func(a addon) bool { return p.record.Addons[a.digest] == "" }) {
		return
	}
	for _, m := range p.machines {
		if closed := m.ClosedTunnels(); len(closed) > 0 {
			p.plan.Refusals.Addf(m.Name, "the firewall would close %s before the CNI plugin changes: keep that in firewallPorts for "+
				"this run, or change the plugin by hand and name its add-on with -keep", strings.Join(closed, ", "))
		}
	}
}

// addonChanger changes what runs in pods: the spec's add-ons, and those of kubeadm.
type addonChanger struct{ *changer }

// installAddons finds the files on the machine, where the phase before has put them.
func (c *addonChanger) installAddons(ctx context.Context) error {
	m := c.founder()
	j := c.jobs.newJob(m, templates.StepAddons)
	for _, a := range c.addons {
		j.Add(a.variable, a.item)
	}
	if err := c.plane.AwaitReconnects(ctx); err != nil {
		return err
	}
	if err := c.noteRollouts(ctx); err != nil {
		return err
	}
	if err := c.runJob(ctx, j); err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	if err := c.awaitRollouts(ctx); err != nil {
		return err
	}
	c.record.Rollouts = nil
	maps.Copy(c.record.Addons, namesByDigest(c.addons))
	return c.record.Save(ctx, c.API)
}
