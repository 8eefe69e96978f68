package spec

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
)

// This file has the forms of names. Each function returns why a text does not have the form, and what to write. It returns
// nothing for a text that is right.

// The forms of names in Kubernetes: RFC 1123 labels, and the qualified names of labels and taints.
var (
	dnsLabelPattern      = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)
	qualifiedNamePattern = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$`)
)

// Limits of names, in characters.
const (
	maxLabelLength     = 63
	maxSubdomainLength = 253
	// maxNodeNameLength is one less than Linux allows for a host name, because the kubelet also makes a label of the name.
	maxNodeNameLength = 63
)

// isDNSSubdomain reports whether a name is a DNS-1123 subdomain: labels with dots between them.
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

// validateDNSSubdomain is for the names of Kubernetes' objects: DNS-1123 subdomains.
func validateDNSSubdomain(name string) (what, instead string) {
	if isDNSSubdomain(name) {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not a DNS name", name), suggestDNSName(name, "_",
		"use parts of at most 63 lower case letters, digits and dashes, with a letter or digit at both ends, and at most 253 in total")
}

// validateDNSLabel is validateDNSSubdomain for a name without dots.
func validateDNSLabel(name string) (what, instead string) {
	if isDNSSubdomain(name) && !strings.Contains(name, ".") {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not a name of at most 63 lower case letters, digits and dashes", name),
		suggestDNSName(name, "_ .", "use at most 63 lower case letters, digits and dashes, with a letter or digit at both ends")
}

// suggestDNSName returns the advice to write a name in lower case, with dashes in the place of some characters. If that is no DNS name
// either, it returns another advice.
func suggestDNSName(name, breaks, otherwise string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune(breaks, r) })
	if meant := strings.Trim(strings.Join(words, "-"), ".-"); isDNSSubdomain(meant) {
		return "use " + meant
	}
	return otherwise
}

// localhostNames are the names for the machine itself in each machine's /etc/hosts.
var localhostNames = []string{"localhost", "localhost.localdomain", "ip6-localhost", "ip6-loopback"}

// isLocalhostName reports whether a name means the machine that looks it up. systemd resolves all names below localhost
// in this way (RFC 6761).
func isLocalhostName(name string) bool {
	return slices.Contains(localhostNames, name) || strings.HasSuffix(name, ".localhost") ||
		strings.HasSuffix(name, ".localhost.localdomain")
}

// validateNodeName is for a name that becomes a Linux hostname, a Node object and the label kubernetes.io/hostname.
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

// hostnamePattern matches names that machines look up in /etc/hosts and with DNS. Unlike the names of Kubernetes' objects they may have
// underscores and upper case letters.
var hostnamePattern = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9_])?$`)

// validateHostname is for names that machines look up.
func validateHostname(name string) (what, instead string) {
	if hostnamePattern.MatchString(name) && len(name) <= maxSubdomainLength && !strings.Contains(name, "..") {
		return "", ""
	}
	return validateDNSSubdomain(name)
}

// validateEtcHostsName is for names of other machines in /etc/hosts.
func validateEtcHostsName(name string) (what, instead string) {
	if what, instead = validateHostname(name); what == "" && (isLocalhostName(strings.ToLower(name)) || ipv4Like(name)) {
		return name + " already has another meaning", "choose another name"
	}
	return what, instead
}

// validateQualifiedName is for the keys of labels and taints: PREFIX/NAME or NAME.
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

// validateLabelValue is for the values of labels and taints.
func validateLabelValue(value string) (what, instead string) {
	if value == "" || (qualifiedNamePattern.MatchString(value) && len(value) <= maxLabelLength) {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not the value of a label or taint", value),
		"use at most 63 letters, digits, dashes, dots and underscores, with a letter or digit at both ends"
}

// sysctlKeyPattern matches a key of sysctl.d: names with dots between them. A dot inside a name is written as a slash.
var sysctlKeyPattern = regexp.MustCompile(`^[a-z][A-Za-z0-9_-]*(\.[A-Za-z0-9_/*-]+)+$`)

// dottedVLANSysctlPattern finds a setting of an interface such as bond0.100 that is written with dots alone. No setting has such a
// key.
var dottedVLANSysctlPattern = regexp.MustCompile(`^(net\.[a-z0-9]+\.(?:conf|neigh)\.[A-Za-z0-9_-]+)\.([1-9][0-9]{0,3})\.([a-z][a-z0-9_]*)$`)

// validateSysctlKey is for kernel settings such as vm.max_map_count and net.ipv4.conf.bond0/100.rp_filter.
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

// socketPathPattern matches the path of a socket, with or without unix://.
var socketPathPattern = regexp.MustCompile(`^(unix://)?(/[A-Za-z0-9._-]*[A-Za-z0-9_-])+$`)

var octalModePattern = regexp.MustCompile(`^[0-7]{4}$`)

// timezoneNamePattern matches the form of a time zone's name, for editors.
var timezoneNamePattern = regexp.MustCompile(`^[A-Z][A-Za-z0-9_+-]*(/[A-Z][A-Za-z0-9_+-]*){0,2}$`)

// validateTimezone is for names of the tz database, such as Asia/Shanghai or UTC. It looks for a misspelt city only, because two
// short names in the same area always look similar. Short names are often abbreviations such as CEST.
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
