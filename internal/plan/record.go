package plan

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/spec"
)

func (m *machine) writesRecord() bool { return WritesRecordAtFirstBoot(m.Cluster, m.Target) }

// WritesRecordAtFirstBoot reports whether the first boot writes the record of its configuration that gen apply
// compares with. On EC2, user-data has no space for this, so the first gen apply writes the record.
func WritesRecordAtFirstBoot(cluster *spec.Cluster, target spec.Target) bool {
	limit := spec.Platforms[target.Platform.V].UserDataLimit
	version, _ := kube.Parse(cluster.Spec.Kubernetes.Version.V) // validation rejects invalid versions
	return (limit == 0 || limit > 16<<10) && version.SupportsGenApply() && !cluster.Spec.Kubernetes.DryRun.V
}

// planRecord adds the inputs of the machine's record to node.conf: the paths of all files, which the machine hashes,
// and the Facts.
func (m *machine) planRecord() {
	if !m.writesRecord() {
		return
	}
	m.planOriginalFileBackups()
	var paths, lines []string
	for _, f := range m.config.Files {
		paths = append(paths, f.Path)
	}
	for _, u := range m.config.Units {
		for _, f := range u.Files() {
			paths = append(paths, f.Path)
		}
	}
	facts := Machine{Config: m.config, Target: m.Target, Profile: m.profile, Firewall: m.firewallFacts()}.Facts(m.Cluster)
	for _, key := range slices.Sorted(maps.Keys(facts)) {
		lines = append(lines, facts[key]+" "+key)
	}
	m.conf.setList("RECORD_FILES", paths)
	m.conf.setList("RECORD_FACTS", lines)
	m.conf.setList("RECORD_MARKS", m.labelAndTaintNames())
}

// labelAndTaintNames returns the names of the spec's labels and taints, in the record's format. The first boot stores
// them on the Node, so that they survive the loss of the machine.
func (m *machine) labelAndTaintNames() (names []string) {
	for _, label := range m.Labels.Entries {
		names = append(names, "label:"+label.Key)
	}
	for _, taint := range m.Taints.Items {
		names = append(names, "taint:"+taint.Key.V+":"+taint.Effect.V)
	}
	slices.Sort(names)
	return names
}

// WithoutRecord returns a copy of the machine whose first boot writes no record. had reports whether the original
// writes one.
func (m Machine) WithoutRecord() (_ Machine, had bool) {
	m.Config.Originals = nil
	m.Config.Files = slices.Clone(m.Config.Files)
	for i, f := range m.Config.Files {
		if f.Path != ConfFile {
			continue
		}
		// The RECORD_ variables are the last in node.conf.
		if end := bytes.LastIndex(f.Contents, []byte("\nRECORD_FILES=(")); end >= 0 {
			m.Config.Files[i].Contents = f.Contents[:end+1]
			had = true
		}
	}
	return m, had
}

// Facts returns the machine's settings that are not visible in any of its files, and its FirewallFacts. Values
// contain no spaces. Machines store their facts, so later releases must compute the same values.
func (m Machine) Facts(c *spec.Cluster) map[string]string {
	t := m.Target
	facts := map[string]string{
		"profile":         ShortDigest(m.Profile.Name.V),
		"network":         digestOfSetFields(&t.Network),
		"commands":        digestOfSetFields(&t.Commands),
		"swap":            t.System.Swap.V,
		"firewall":        t.System.Firewall.V,
		FirewallFactsKey:  m.Firewall.RecordValue(),
		"kernelArguments": ShortDigest(strings.Join(m.Config.KernelArguments, " ")),
	}
	if vip := c.Spec.Kubernetes.VirtualIP; vip.Set && t.IsControlPlane() {
		facts["virtualIP"] = vip.V.String()
	}
	if t.Node != nil && t.RootSize.Set {
		facts["rootSize"] = fmt.Sprintf("%dMi", spec.ParseDiskSize(t.RootSize.V)>>20)
	}
	if t.Pool != nil {
		facts["pool"] = t.Name.V
	}
	_, others := (&machine{Target: t}).extraPackages()
	facts["packageGroups"] = ShortDigest(strings.Join(others, " "))
	for key, value := range clusterLabels(t) {
		facts["label:"+key] = "=" + value
	}
	for _, u := range t.Users.Items {
		facts["user:"+u.Name.V] = "y"
		facts["password:"+u.Name.V] = ShortDigest(u.Password())
		for _, group := range decode.Strings(u.Groups) {
			facts["group:"+u.Name.V+":"+group] = "y"
		}
		for _, line := range u.AuthorizedKeys() {
			facts[SSHKeyFactName(u.Name.V, line)] = ShortDigest(strings.TrimSpace(line))
		}
	}
	for _, l := range m.Config.Symlinks {
		facts[l.Path] = SymlinkRecordValue(l.Target)
	}
	for _, u := range m.Config.Units {
		facts["unit:"+u.Name] = unitState(u.Enabled, u.Mask)
	}
	for _, u := range t.Units.Items { // first-boot steps, not the boot config, enable or disable some units
		if state := unitState(ifSet(u.Enabled), u.Mask.V); state != "" {
			facts["unit:"+u.Name.V] = state
		}
	}
	maps.DeleteFunc(facts, func(_, value string) bool { return value == "" })
	return facts
}

// unitState returns the state as systemctl is-enabled prints it, or "" if the unit keeps the OS's default.
func unitState(enabled *bool, masked bool) string {
	switch {
	case masked:
		return "masked"
	case enabled == nil:
		return ""
	case *enabled:
		return "enabled"
	}
	return "disabled"
}

// SSHKeyFactName returns the key in Facts for a line of authorized_keys. The line's options and comment do not affect
// it.
func SSHKeyFactName(user, line string) string {
	return "key:" + user + ":" + ShortDigest(ExtractPublicKey(line))
}

// ExtractPublicKey returns the base64 public key from a line of authorized_keys, or "".
func ExtractPublicKey(line string) string {
	for word := range strings.FieldsSeq(line) {
		if strings.HasPrefix(word, "AAAA") && len(word) > 40 {
			return word
		}
	}
	return ""
}

// ShortDigest returns a truncated SHA-256 that is long enough to detect changes. It returns "" for empty text.
func ShortDigest(text string) string {
	if text == "" {
		return ""
	}
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(text)))
}

// digestOfSetFields returns a short digest of the fields that are set in a block of the spec. The order of keys does
// not affect it.
func digestOfSetFields(block any) string {
	values := map[string][]any{}
	decode.Walk(block, func(p decode.Part) bool {
		if value, set := p.Scalar(); set {
			key := strings.Join(p.Keys, ".")
			values[key] = append(values[key], value)
		}
		return true
	})
	if len(values) == 0 {
		return ""
	}
	return ShortDigest(fmt.Sprint(values))
}

// ListRequiredPaths returns the paths on control planes that a ClusterConfiguration refers to.
func ListRequiredPaths(configuration map[string]any) []RequiredHostPath {
	var l ImmutableConfig
	l.addClusterConfiguration(decode.Free{V: configuration})
	return l.RequiredPaths
}
