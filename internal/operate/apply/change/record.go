package change

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/rendezvous/config"
)

// Record has the parts of a machine's plan. A key is the path of a file, a fact of package plan, or begins with var:,
// flag:, label: or taint:. A part that does not exist has the empty value.
type Record map[string]string

// ParseRecord reads lines of a value, a space and a key. It passes over other lines: Compare refuses a machine whose
// stored record has one.
func ParseRecord(text string) Record {
	r, _ := parseRecord(text)
	return r
}

func parseRecord(text string) (r Record, damaged bool) {
	r = Record{}
	for line := range strings.Lines(text) {
		value, key, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if plain, err := url.PathUnescape(value); err == nil && key != "" {
			r[key] = plain
		} else if value != "" {
			damaged = true
		}
	}
	return r, damaged
}

// Bytes returns what ParseRecord reads.
func (r Record) Bytes() (text []byte) {
	for _, key := range slices.Sorted(maps.Keys(r)) {
		if r[key] != "" {
			text = fmt.Appendf(text, "%s %s\n", url.PathEscape(r[key]), key)
		}
	}
	return text
}

// FileMetadata is the value of a file in a Record.
type FileMetadata struct{ Digest, Mode, Owner string }

// ParseFileMetadata splits the value of a file.
func ParseFileMetadata(value string) (d FileMetadata) {
	d.Digest, value, _ = strings.Cut(value, ":")
	d.Mode, d.Owner, _ = strings.Cut(value, ":")
	return d
}

func fileRecordValue(f node.File) string {
	mode := f.Mode.Perm()
	for flag, bit := range map[fs.FileMode]fs.FileMode{fs.ModeSetuid: 0o4000, fs.ModeSetgid: 0o2000, fs.ModeSticky: 0o1000} {
		if f.Mode&flag != 0 {
			mode |= bit
		}
	}
	return fmt.Sprintf("%s:%o:%s:%s", plan.FileDigest(f), uint32(mode), cmp.Or(f.Owner, "root"), cmp.Or(f.Group, "root"))
}

// addNodeConf adds the parts that a node.conf has.
func (r Record) addNodeConf(c NodeConf) {
	for name, value := range c.assigned {
		r["var:"+name] = value
	}
	for _, f := range c.Rows("DOWNLOAD_PATHS", "DOWNLOAD_SHA256", "DOWNLOAD_MODES", "DOWNLOAD_OWNERS") {
		mode, _ := strconv.ParseUint(f[2], 8, 32) // the spec's rules have checked it
		r[f[0]] = fmt.Sprintf("%s:%o:%s", strings.ToLower(f[1]), mode, f[3])
	}
	others := ""
	for _, b := range c.Rows("BINARY_PATHS", "BINARY_EXTRACT", "BINARY_URLS", "BINARY_DIGESTS") {
		if !IsKubernetesBinary(b) {
			others += b[3]
		}
	}
	if others != "" { // the first release has other variables
		r["binaries"] = plan.ShortDigest(others)
	}
}

// IsKubernetesBinary reports whether the path, member and URL of a binary are those of one that follows Kubernetes' version.
func IsKubernetesBinary(row []string) bool {
	return slices.ContainsFunc(row, func(text string) bool {
		name, _, _ := strings.Cut(path.Base(text), "-")
		return slices.Contains([]string{"kubeadm", "kubelet", "kubectl", "crictl"}, name)
	})
}

// addRegistration adds the parts of the InitConfiguration or JoinConfiguration with which the machine came into the cluster.
func (r Record) addRegistration(c decode.Free) {
	flags, _ := groupItemsByName(decode.Inside(c.V, "nodeRegistration", "kubeletExtraArgs"))
	for name, items := range flags {
		for _, flag := range (decode.Free{V: items}).Items() {
			r["flag:"+name] = strings.TrimSpace(r["flag:"+name] + " --" + name + "=" + flag.Text("value"))
		}
	}
	for label := range strings.SplitSeq(strings.TrimPrefix(r["flag:node-labels"], "--node-labels="), ",") {
		if key, value, found := strings.Cut(label, "="); found {
			r["label:"+key] = "=" + value
		}
	}
	if dir := c.Text("patches", "directory"); dir != "" && dir != builtinPatchesDir {
		r["patches"] = path.Clean(dir)
	}
	taints := c.Below("nodeRegistration").Below("taints")
	for _, t := range taints.Items() {
		r["taint:"+t.Text("key")+":"+t.Text("effect")] = "=" + t.Text("value")
	}
	endpoint := decode.Inside(c.V, "localAPIEndpoint")
	if endpoint == nil {
		endpoint = decode.Inside(c.V, "controlPlane", "localAPIEndpoint")
	}
	if endpoint == nil {
		return
	}
	r["apiEndpoint"] = fmt.Sprint(endpoint)
	if taints.V == nil { // kubeadm's default
		r["taint:node-role.kubernetes.io/control-plane:NoSchedule"] = "="
	}
	const label = "label:node.kubernetes.io/exclude-from-external-load-balancers"
	if taints.V == nil || len(taints.Items()) > 0 {
		r[label] = cmp.Or(r[label], "=")
	}
}

// addRendezvousPorts adds the settings that all control planes have to share.
func (r Record) addRendezvousPorts(text []byte) {
	var c config.Config
	if json.Unmarshal(text, &c) == nil { // workers have none, and with a damaged file no rendezvous starts
		r["rendezvousPorts"] = fmt.Sprint(c.Port, ",", c.RaftPort)
	}
}

// FindYAMLDocument returns the object of a kind in a file of kubeadm, or nil.
func FindYAMLDocument(text []byte, kind string) map[string]any {
	for _, object := range decode.Objects(text) {
		if object["kind"] == kind {
			return object
		}
	}
	return nil
}
