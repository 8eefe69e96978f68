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

// Record describes the files and settings of a machine as key-value pairs. A record key is a file path, a key of
// plan.Machine.Facts, or a name with the prefix var:, flag:, label: or taint:. The prefix stranger: marks an SSH key
// of unknown origin. An empty value means that the file or setting does not exist.
type Record map[string]string

// ParseRecord parses lines of the form "VALUE KEY", and ignores malformed lines. Compare, in contrast, refuses a
// machine whose stored record has a malformed line.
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

// Bytes encodes the record in the format that ParseRecord parses.
func (r Record) Bytes() (text []byte) {
	for _, key := range slices.Sorted(maps.Keys(r)) {
		if r[key] != "" {
			text = fmt.Appendf(text, "%s %s\n", url.PathEscape(r[key]), key)
		}
	}
	return text
}

// FileMetadata is the parsed record value of a file.
type FileMetadata struct{ Digest, Mode, Owner string }

// ParseFileMetadata parses the record value of a file, which has the form DIGEST:MODE:OWNER.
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

// addNodeConf adds the variables of a node.conf to the record, together with the downloaded files and binaries that
// they list.
func (r Record) addNodeConf(c NodeConf) {
	for name, value := range c.assigned {
		r["var:"+name] = value
	}
	for _, f := range c.Rows("DOWNLOAD_PATHS", "DOWNLOAD_SHA256", "DOWNLOAD_MODES", "DOWNLOAD_OWNERS") {
		mode, _ := strconv.ParseUint(f[2], 8, 32) // the spec's rules have validated the mode
		r[f[0]] = fmt.Sprintf("%s:%o:%s", strings.ToLower(f[1]), mode, f[3])
	}
	others := ""
	for _, b := range c.Rows("BINARY_PATHS", "BINARY_EXTRACT", "BINARY_URLS", "BINARY_DIGESTS") {
		if !IsKubernetesBinary(b) {
			others += b[3]
		}
	}
	if others != "" { // the first release used other variables, so its machines have no such entry
		r["binaries"] = plan.ShortDigest(others)
	}
}

// IsKubernetesBinary reports whether a binary follows the Kubernetes version: kubeadm, kubelet, kubectl or crictl. row
// has the binary's path, archive member and URL.
func IsKubernetesBinary(row []string) bool {
	return slices.ContainsFunc(row, func(text string) bool {
		name, _, _ := strings.Cut(path.Base(text), "-")
		return slices.Contains([]string{"kubeadm", "kubelet", "kubectl", "crictl"}, name)
	})
}

// addRegistration adds the kubelet flags, labels, taints, patch directory and API endpoint from the machine's
// InitConfiguration or JoinConfiguration.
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
	if taints.V == nil { // kubeadm's default taint for control planes
		r["taint:node-role.kubernetes.io/control-plane:NoSchedule"] = "="
	}
	const label = "label:node.kubernetes.io/exclude-from-external-load-balancers"
	if taints.V == nil || len(taints.Items()) > 0 {
		r[label] = cmp.Or(r[label], "=")
	}
}

// addRendezvousPorts adds the ports from the rendezvous configuration, which must be the same on all control planes.
func (r Record) addRendezvousPorts(text []byte) {
	var c config.Config
	// Ignore errors: workers have no such file, and the rendezvous does not start with a damaged one.
	if json.Unmarshal(text, &c) == nil {
		r["rendezvousPorts"] = fmt.Sprint(c.Port, ",", c.RaftPort)
	}
}

// FindYAMLDocument returns the first document of the given kind in a kubeadm configuration file, or nil.
func FindYAMLDocument(text []byte, kind string) map[string]any {
	for _, object := range decode.Objects(text) {
		if object["kind"] == kind {
			return object
		}
	}
	return nil
}
