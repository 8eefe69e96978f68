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
	dnsLabel      = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)
	qualifiedName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$`)
)

// Limits of names, in characters.
const (
	maxLabel     = 63
	maxSubdomain = 253
	// maxNodeName is one less than Linux allows for a host name, because the kubelet also makes a label of the name.
	maxNodeName = 63
)

// isSubdomain reports whether a name is a DNS-1123 subdomain: labels with dots between them.
func isSubdomain(name string) bool {
	if len(name) > maxSubdomain {
		return false
	}
	for label := range strings.SplitSeq(name, ".") {
		if len(label) > maxLabel || !dnsLabel.MatchString(label) {
			return false
		}
	}
	return true
}

// subdomainMistake is for the names of Kubernetes' objects: DNS-1123 subdomains.
func subdomainMistake(name string) (what, instead string) {
	if isSubdomain(name) {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not a DNS name", name), nameLike(name, "_",
		"use parts of at most 63 lower case letters, digits and dashes, with a letter or digit at both ends, and at most 253 in total")
}

// labelMistake is subdomainMistake for a name without dots.
func labelMistake(name string) (what, instead string) {
	if isSubdomain(name) && !strings.Contains(name, ".") {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not a name of at most 63 lower case letters, digits and dashes", name),
		nameLike(name, "_ .", "use at most 63 lower case letters, digits and dashes, with a letter or digit at both ends")
}

// nameLike returns the advice to write a name in lower case, with dashes in the place of some characters. If that is no DNS name
// either, it returns another advice.
func nameLike(name, breaks, otherwise string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune(breaks, r) })
	if meant := strings.Trim(strings.Join(words, "-"), ".-"); isSubdomain(meant) {
		return "use " + meant
	}
	return otherwise
}

// itself are the names for the machine itself in each machine's /etc/hosts.
var itself = []string{"localhost", "localhost.localdomain", "ip6-localhost", "ip6-loopback"}

// meansItself reports whether a name means the machine that looks it up. systemd resolves all names below localhost
// in this way (RFC 6761).
func meansItself(name string) bool {
	return slices.Contains(itself, name) || strings.HasSuffix(name, ".localhost") || strings.HasSuffix(name, ".localhost.localdomain")
}

// nodeNameMistake is for a name that becomes a Linux hostname, a Node object and the label kubernetes.io/hostname.
func nodeNameMistake(name string) (what, instead string) {
	switch what, instead = subdomainMistake(name); {
	case ipv4Like(name):
		return fmt.Sprintf("%q is an address, not a name", name), "use a name that starts with a letter"
	case meansItself(name):
		return name + " is each machine's name for itself", "choose another name"
	case what == "" && len(name) > maxNodeName:
		return fmt.Sprintf("a node's name becomes the label kubernetes.io/hostname and has at most %d characters, this has %d",
			maxNodeName, len(name)), "choose a shorter name"
	default:
		return what, instead
	}
}

// hostsName matches names that machines look up in /etc/hosts and with DNS. Unlike the names of Kubernetes' objects they may have
// underscores and upper case letters.
var hostsName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9_])?$`)

// lookupMistake is for names that machines look up.
func lookupMistake(name string) (what, instead string) {
	if hostsName.MatchString(name) && len(name) <= maxSubdomain && !strings.Contains(name, "..") {
		return "", ""
	}
	return subdomainMistake(name)
}

// hostsNameMistake is for names of other machines in /etc/hosts.
func hostsNameMistake(name string) (what, instead string) {
	if what, instead = lookupMistake(name); what == "" && (meansItself(strings.ToLower(name)) || ipv4Like(name)) {
		return name + " already has another meaning", "choose another name"
	}
	return what, instead
}

// qualifiedMistake is for the keys of labels and taints: PREFIX/NAME or NAME.
func qualifiedMistake(key string) (what, instead string) {
	prefix, name, prefixed := strings.Cut(key, "/")
	if !prefixed {
		prefix, name = "", key
	}
	switch what, _ := subdomainMistake(prefix); {
	case prefixed && what != "":
		return fmt.Sprintf("the part before the slash of %q is not a DNS name", key), "use a key such as example.com/rack"
	case !qualifiedName.MatchString(name):
		return fmt.Sprintf("%q is not a key", key),
			"use letters, digits, dashes, dots and underscores, with a letter or digit at both ends"
	case len(name) > maxLabel:
		return fmt.Sprintf("the name has %d characters, more than %d", len(name), maxLabel), "use a shorter key"
	}
	return "", ""
}

// labelValueMistake is for the values of labels and taints.
func labelValueMistake(value string) (what, instead string) {
	if value == "" || (qualifiedName.MatchString(value) && len(value) <= maxLabel) {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not the value of a label or taint", value),
		"use at most 63 letters, digits, dashes, dots and underscores, with a letter or digit at both ends"
}

// sysctlKey matches a key of sysctl.d: names with dots between them. A dot inside a name is written as a slash.
var sysctlKey = regexp.MustCompile(`^[a-z][A-Za-z0-9_-]*(\.[A-Za-z0-9_/*-]+)+$`)

// vlanSysctl finds a setting of an interface such as bond0.100 that is written with dots alone. No setting has such a
// key.
var vlanSysctl = regexp.MustCompile(`^(net\.[a-z0-9]+\.(?:conf|neigh)\.[A-Za-z0-9_-]+)\.([1-9][0-9]{0,3})\.([a-z][a-z0-9_]*)$`)

// sysctlKeyMistake is for kernel settings such as vm.max_map_count and net.ipv4.conf.bond0/100.rp_filter.
func sysctlKeyMistake(key string) (what, instead string) {
	dotted := strings.NewReplacer("/", ".", ".", "/").Replace(strings.TrimPrefix(key, "/proc/sys/"))
	switch vlan := vlanSysctl.FindStringSubmatch(key); {
	case strings.Contains(key, "*"):
		return "a pattern is not a key", "list each key; for interfaces that appear later, such as those of pods, add a file: files: " +
			"[{path: /etc/sysctl.d/90-mine.conf, contents: \"" + key + " = VALUE\\n\"}]"
	case vlan != nil:
		return "a dot inside an interface's name is written as a slash", fmt.Sprintf("use %s/%s.%s", vlan[1], vlan[2], vlan[3])
	case sysctlKey.MatchString(key):
		return "", ""
	case sysctlKey.MatchString(dotted):
		return "a sysctl key is written with dots", "use " + dotted
	default:
		return fmt.Sprintf("%.70q is not a sysctl key", key), "use a value such as {example}"
	}
}

// socketPath matches the path of a socket, with or without unix://.
var socketPath = regexp.MustCompile(`^(unix://)?(/[A-Za-z0-9._-]*[A-Za-z0-9_-])+$`)

var octalMode = regexp.MustCompile(`^[0-7]{4}$`)

// timezoneName matches the form of a time zone's name, for editors.
var timezoneName = regexp.MustCompile(`^[A-Z][A-Za-z0-9_+-]*(/[A-Z][A-Za-z0-9_+-]*){0,2}$`)

// timezoneMistake is for names of the tz database, such as Asia/Shanghai or UTC. It looks for a misspelt city only, because two
// short names in the same area always look similar. Short names are often abbreviations such as CEST.
func timezoneMistake(name string) (what, instead string) {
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
