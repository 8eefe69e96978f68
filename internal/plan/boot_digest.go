package plan

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/spec"
)

// These patterns match the record keys that BootDigest excludes, and the exceptions that it includes anyway. A change
// in an included key means that gen apply has work to do. The step bootstrap/boot-digest uses the same patterns.
var (
	bootDigestExcludePattern = compileGlobs(
		// These files change with a newer gen or an additional node, or are used only by the first boot.
		"*muster*", "*keepalived*", "/etc/hosts",
		// cloud-init or the OS may change these files before the record is written.
		"/run/*", "/tmp/*", "*/authorized_keys", "/etc/ssh/sshd_config", "/etc/hostname", "/etc/resolv.conf", "/etc/fstab",
		"/etc/apt/sources.list", "/etc/apt/*.sources",
		"/etc/systemd/network*", "/etc/NetworkManager/*", "/etc/netplan/*", "/etc/network/*", "/etc/sysconfig/network-scripts/*")
	bootDigestIncludePattern = compileGlobs(joinFile, "/etc/muster/patches/*", "/etc/muster/time/*", "/etc/sudoers.d/*")
)

// bootDigestVariables are the node.conf variables that BootDigest includes. Their settings appear in no other file.
var bootDigestVariables = []string{"KUBERNETES_VERSION", "PACKAGES_EXTRA", "MODULES", "TIMEZONE", "OFFLOAD", "FIREWALL_PORTS",
	"DOWNLOAD_PATHS", "DOWNLOAD_SHA256", "IMAGE_SHA256"}

// compileGlobs returns a regexp that matches any of the patterns in full. As in the shell's case statement, * matches
// any text.
func compileGlobs(patterns ...string) *regexp.Regexp {
	for i, pattern := range patterns {
		patterns[i] = strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*")
	}
	return regexp.MustCompile("^(?:" + strings.Join(patterns, "|") + ")$")
}

func isInBootDigest(key string) bool {
	return key != "/etc/muster/patches/README" && (bootDigestIncludePattern.MatchString(key) || !bootDigestExcludePattern.MatchString(key))
}

// BootDigest returns the digest that the first boot computes from the machine's record and stores on its Node. Nodes
// keep the digest, so later releases must compute the same value. A value in node.conf would instead change with every
// private string. The digest omits what may differ without a cause, because a false alarm is worse than a missed one.
func (m Machine) BootDigest(cluster *spec.Cluster) string {
	parts := m.Facts(cluster)
	files := slices.Clone(m.Config.Files)
	for _, u := range m.Config.Units {
		files = append(files, u.Files()...)
	}
	for _, f := range files {
		if isInBootDigest(f.Path) { // skip hashing excluded files, which may be large
			parts[f.Path] = FileDigest(f)
		}
	}
	var lines []string
	for key, value := range parts {
		if strings.HasPrefix(key, "/") {
			value, _, _ = strings.Cut(value, ":") // keep only the digest: a symlink's value also has a mode and an owner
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
