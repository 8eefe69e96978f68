package plan

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/spec"
)

// The keys of a record that BootDigest leaves out, and the exceptions. A difference in the others means that gen apply
// has work to do. The step bootstrap/boot-digest has the same patterns.
var (
	bootDigestExcludePattern = compileGlobs(
		// These change with a newer gen or a further node, or only the first boot uses them.
		"*muster*", "*keepalived*", "/etc/hosts",
		// cloud-init or the system may change these before the record is written.
		"/run/*", "/tmp/*", "*/authorized_keys", "/etc/ssh/sshd_config", "/etc/hostname", "/etc/resolv.conf", "/etc/fstab",
		"/etc/apt/sources.list", "/etc/apt/*.sources",
		"/etc/systemd/network*", "/etc/NetworkManager/*", "/etc/netplan/*", "/etc/network/*", "/etc/sysconfig/network-scripts/*")
	bootDigestIncludePattern = compileGlobs(joinFile, "/etc/muster/patches/*", "/etc/muster/time/*", "/etc/sudoers.d/*")
)

// bootDigestVariables have the settings of a spec that are in no other file than the ConfFile.
var bootDigestVariables = []string{"KUBERNETES_VERSION", "PACKAGES_EXTRA", "MODULES", "TIMEZONE", "OFFLOAD", "FIREWALL_PORTS",
	"DOWNLOAD_PATHS", "DOWNLOAD_SHA256", "IMAGE_SHA256"}

// compileGlobs matches whole texts as the shell's case does: a * is any text.
func compileGlobs(patterns ...string) *regexp.Regexp {
	for i, pattern := range patterns {
		patterns[i] = strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*")
	}
	return regexp.MustCompile("^(?:" + strings.Join(patterns, "|") + ")$")
}

func isInBootDigest(key string) bool {
	return key != "/etc/muster/patches/README" && (bootDigestIncludePattern.MatchString(key) || !bootDigestExcludePattern.MatchString(key))
}

// BootDigest returns what the first boot computes from its record, and writes on its Node. Nodes keep it, so later
// releases have to compute the same.
func (m Machine) BootDigest(cluster *spec.Cluster) string {
	parts := m.Facts(cluster)
	files := slices.Clone(m.Config.Files)
	for _, u := range m.Config.Units {
		files = append(files, u.Files()...)
	}
	for _, f := range files {
		if isInBootDigest(f.Path) { // the others may be large
			parts[f.Path] = FileDigest(f)
		}
	}
	var lines []string
	for key, value := range parts {
		if strings.HasPrefix(key, "/") {
			value, _, _ = strings.Cut(value, ":") // a link's fact goes on like a file's mode and owner
		}
		if isInBootDigest(key) {
			lines = append(lines, value+" "+key)
		}
	}
	variables := m.Variables()
	for _, name := range bootDigestVariables {
		lines = append(lines, variables.Text(name)+" "+name)
	}
	slices.Sort(lines)
	return ShortDigest(strings.Join(lines, "\n") + "\n")
}
