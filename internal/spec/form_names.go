package spec

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
)

// This file validates names. Each validate function returns an error message and advice, or empty strings if the text
// is valid.

// Kubernetes name formats: RFC 1123 labels, and the qualified names of labels and taints.
var (
	dnsLabelPattern      = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)
	qualifiedNamePattern = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$`)
)

// Maximum lengths of names, in characters.
const (
	maxLabelLength     = 63
	maxSubdomainLength = 253
	// maxNodeNameLength is one less than the Linux limit for host names, because the kubelet also uses the name as a
	// label value.
	maxNodeNameLength = 63
)

// isDNSSubdomain reports whether a name is a DNS-1123 subdomain: labels separated by dots.
func isDNSSubdomain(name string) bool {
	if len(name) > maxSubdomainLength {
		return false
	}
	for label := range strings.SplitSeq(name, ".") {
		if len(label) > maxLabelLength || !dnsLabelPattern.MatchString(label) {
			return false
		}
	}
	return true
}

// validateDNSSubdomain checks for a DNS-1123 subdomain, the format of Kubernetes object names.
func validateDNSSubdomain(name string) (what, instead string) {
	if isDNSSubdomain(name) {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not a DNS name", name), suggestDNSName(name, "_",
		"use parts of at most 63 lower case letters, digits and dashes, with a letter or digit at both ends, and at most 253 in total")
}

// validateDNSLabel checks for a DNS-1123 label, which has no dots.
func validateDNSLabel(name string) (what, instead string) {
	if isDNSSubdomain(name) && !strings.Contains(name, ".") {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not a name of at most 63 lower case letters, digits and dashes", name),
		suggestDNSName(name, "_ .", "use at most 63 lower case letters, digits and dashes, with a letter or digit at both ends")
}

// suggestDNSName returns advice to use the name in lower case, with the characters in breaks replaced by dashes. It
// returns the fallback advice if the result is still not a DNS name.
func suggestDNSName(name, breaks, otherwise string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune(breaks, r) })
	if meant := strings.Trim(strings.Join(words, "-"), ".-"); isDNSSubdomain(meant) {
		return "use " + meant
	}
	return otherwise
}

// localhostNames are the loopback names in every machine's /etc/hosts.
var localhostNames = []string{"localhost", "localhost.localdomain", "ip6-localhost", "ip6-loopback"}

// isLocalhostName reports whether a name resolves to the local machine. systemd does this for all subdomains of
// localhost (RFC 6761).
func isLocalhostName(name string) bool {
	return slices.Contains(localhostNames, name) || strings.HasSuffix(name, ".localhost") ||
		strings.HasSuffix(name, ".localhost.localdomain")
}

// validateNodeName checks a name that is used as a Linux hostname, as a Node name, and in the label
// kubernetes.io/hostname.
func validateNodeName(name string) (what, instead string) {
	switch what, instead = validateDNSSubdomain(name); {
	case ipv4Like(name):
		return fmt.Sprintf("%q is an address, not a name", name), "use a name that starts with a letter"
	case isLocalhostName(name):
		return name + " is each machine's name for itself", "choose another name"
	case what == "" && len(name) > maxNodeNameLength:
		return fmt.Sprintf("a node's name becomes the label kubernetes.io/hostname and has at most %d characters, this has %d",
			maxNodeNameLength, len(name)), "choose a shorter name"
	default:
		return what, instead
	}
}

// hostnamePattern matches names that are resolved through /etc/hosts or DNS. Unlike Kubernetes object names, they may
// contain underscores and upper case letters.
var hostnamePattern = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9_])?$`)

// validateHostname checks a name that machines resolve through /etc/hosts or DNS.
func validateHostname(name string) (what, instead string) {
	if hostnamePattern.MatchString(name) && len(name) <= maxSubdomainLength && !strings.Contains(name, "..") {
		return "", ""
	}
	return validateDNSSubdomain(name)
}

// validateEtcHostsName checks the name of another machine in /etc/hosts.
func validateEtcHostsName(name string) (what, instead string) {
	if what, instead = validateHostname(name); what == "" && (isLocalhostName(strings.ToLower(name)) || ipv4Like(name)) {
		return name + " already has another meaning", "choose another name"
	}
	return what, instead
}

// validateQualifiedName checks the key of a label or taint: NAME or PREFIX/NAME.
func validateQualifiedName(key string) (what, instead string) {
	prefix, name, prefixed := strings.Cut(key, "/")
	if !prefixed {
		prefix, name = "", key
	}
	switch what, _ := validateDNSSubdomain(prefix); {
	case prefixed && what != "":
		return fmt.Sprintf("the part before the slash of %q is not a DNS name", key), "use a key such as example.com/rack"
	case !qualifiedNamePattern.MatchString(name):
		return fmt.Sprintf("%q is not a key", key),
			"use letters, digits, dashes, dots and underscores, with a letter or digit at both ends"
	case len(name) > maxLabelLength:
		return fmt.Sprintf("the name has %d characters, more than %d", len(name), maxLabelLength), "use a shorter key"
	}
	return "", ""
}

// validateLabelValue checks the value of a label or taint.
func validateLabelValue(value string) (what, instead string) {
	if value == "" || (qualifiedNamePattern.MatchString(value) && len(value) <= maxLabelLength) {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not the value of a label or taint", value),
		"use at most 63 letters, digits, dashes, dots and underscores, with a letter or digit at both ends"
}

// sysctlKeyPattern matches a key in sysctl.d format: components separated by dots. A dot inside a component is written
// as a slash.
var sysctlKeyPattern = regexp.MustCompile(`^[a-z][A-Za-z0-9_-]*(\.[A-Za-z0-9_/*-]+)+$`)

// dottedVLANSysctlPattern matches a common mistake: a sysctl key for a VLAN interface, such as bond0.100, in which the
// dot is not written as a slash.
var dottedVLANSysctlPattern = regexp.MustCompile(`^(net\.[a-z0-9]+\.(?:conf|neigh)\.[A-Za-z0-9_-]+)\.([1-9][0-9]{0,3})\.([a-z][a-z0-9_]*)$`)

// validateSysctlKey checks a sysctl key such as vm.max_map_count or net.ipv4.conf.bond0/100.rp_filter.
func validateSysctlKey(key string) (what, instead string) {
	dotted := strings.NewReplacer("/", ".", ".", "/").Replace(strings.TrimPrefix(key, "/proc/sys/"))
	switch vlan := dottedVLANSysctlPattern.FindStringSubmatch(key); {
	case strings.Contains(key, "*"):
		return "a pattern is not a key", "list each key; for interfaces that appear later, such as those of pods, add a file: files: " +
			"[{path: /etc/sysctl.d/90-mine.conf, contents: \"" + key + " = VALUE\\n\"}]"
	case vlan != nil:
		return "a dot inside an interface's name is written as a slash", fmt.Sprintf("use %s/%s.%s", vlan[1], vlan[2], vlan[3])
	case sysctlKeyPattern.MatchString(key):
		return "", ""
	case sysctlKeyPattern.MatchString(dotted):
		return "a sysctl key is written with dots", "use " + dotted
	default:
		return fmt.Sprintf("%.70q is not a sysctl key", key), "use a value such as {example}"
	}
}

// socketPathPattern matches the path of a Unix socket, with or without unix://.
var socketPathPattern = regexp.MustCompile(`^(unix://)?(/[A-Za-z0-9._-]*[A-Za-z0-9_-])+$`)

var octalModePattern = regexp.MustCompile(`^[0-7]{4}$`)

// timezoneNamePattern matches the syntax of time zone names. It is used only in the JSON Schema.
var timezoneNamePattern = regexp.MustCompile(`^[A-Z][A-Za-z0-9_+-]*(/[A-Z][A-Za-z0-9_+-]*){0,2}$`)

// validateTimezone checks for a name in the tz database, such as Asia/Shanghai or UTC. Suggestions are based only on
// the city, because two short names in the same area always look similar. Very short names get no fuzzy suggestion,
// because they are often abbreviations such as CEST.
func validateTimezone(name string) (what, instead string) {
	if slices.Contains(timezones, name) {
		return "", ""
	}
	var cities []string
	for _, zone := range timezones {
		cities = append(cities, path.Base(zone))
	}
	instead = "use Area/City, such as Asia/Shanghai, or UTC"
	i := slices.Index(cities, problem.Nearest(path.Base(name), cities))
	if i >= 0 && (len(name) > 4 || strings.EqualFold(name, cities[i])) {
		instead = "did you mean " + timezones[i] + "?"
	}
	return fmt.Sprintf("%.70q is not a name in the tz database", name), instead
}
