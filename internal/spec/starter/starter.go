// Package starter generates the commented starter specs that gen init writes. Start reading at RenderSpec.
package starter

import (
	"cmp"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/kube"
	"muster/internal/spec"
	"muster/profiles"
)

// The templates are valid specs. RenderSpec edits them line by line, which preserves their comments.
var (
	//go:embed starting-spec.yaml
	threeMachineSpec string
	// singleMachineSpec uses the IP address that QEMU's user-mode network assigns.
	//go:embed starting-machine.yaml
	singleMachineSpec string
)

var (
	nameLinePattern            = regexp.MustCompile(`(?m)^  name: \S+ +`)
	profileLinePattern         = regexp.MustCompile(`(?m)^  profile: (\S+) +`)
	versionLinePattern         = regexp.MustCompile(`(?m)^    version: \S+$`)
	platformLinePattern        = regexp.MustCompile(`(?m)^  (# )?platform: .*\n`)
	archLinePattern            = regexp.MustCompile(`(?m)^  # architecture: .*\n`)
	vipLinePattern             = regexp.MustCompile(`(?m)^    # virtualIP: .*\n`)
	networkBlockPattern        = regexp.MustCompile(`(?m)^  network:.*\n(    .*\n)+`)
	nicLinePattern             = regexp.MustCompile(`(?m)^    interface: \S+$`)
	nicLineWithCommentsPattern = regexp.MustCompile(`(?m)^(    #.*\n)+    interface: \S+\n`)
	nodesLinePattern           = regexp.MustCompile(`(?m)^  nodes:.*\n`)
	nodeAddressPattern         = regexp.MustCompile(`address: 192\.0\.2\.(\d\d)\}`)
	userBlockPattern           = regexp.MustCompile(`(?m)^  # users:.*\n(  #   .*\n)+`)
	exampleKeysPattern         = regexp.MustCompile(`sshAuthorizedKeys: .*`)
)

// Options holds the user's choices for a starter spec.
type Options struct {
	// Name is the name or an alias of Profile, which must be a built-in profile.
	Name    string
	Profile *profiles.Profile
	// Cluster is the cluster's name. Schema is the path of the JSON Schema file for editors. Both are optional.
	Cluster, Schema string
	// Platform and Architecture are optional values for the spec's fields of the same names.
	Platform, Architecture string
	Single                 bool
	// Keys are public SSH keys. If there are none, the users block stays commented out.
	Keys []string
}

// HasPackages reports whether the profile's package repositories support the chosen architecture.
func (c Options) HasPackages() bool {
	only := c.Profile.Packages.Architectures.Items
	for _, architecture := range only {
		if architecture.V == cmp.Or(c.Architecture, "amd64") {
			return true
		}
	}
	return len(only) == 0
}

// RenderSpec returns the text of a commented starter spec for the options.
func RenderSpec(c Options) string {
	text := threeMachineSpec
	if c.Single {
		text = singleMachineSpec
	}
	text = profileLinePattern.ReplaceAllLiteralString(text, fmt.Sprintf("  profile: %-24s ", c.Name))
	if c.Cluster != "" {
		text = nameLinePattern.ReplaceAllLiteralString(text, fmt.Sprintf("  name: %-27s ", quoteYAMLIfNeeded(c.Cluster)))
	}
	if c.Schema != "" {
		text = "# yaml-language-server: $schema=" + c.Schema + "\n" + text
	}
	text = versionLinePattern.ReplaceAllLiteralString(text, "    version: "+c.Profile.SuggestedKubernetesVersion().String())
	if c.Platform != "" {
		text = platformLinePattern.ReplaceAllLiteralString(text, "  platform: "+c.Platform+"\n"+c.rendezvousDeliveryLines())
	}
	if c.Architecture != "" {
		text = archLinePattern.ReplaceAllLiteralString(text, "  architecture: "+c.Architecture+"\n")
	}
	text = vipLinePattern.ReplaceAllStringFunc(text, c.vipComment)
	switch nic := spec.DefaultNICName(c.Profile, c.Platform); {
	case spec.Platforms[c.Platform].IsCloud():
		text = networkBlockPattern.ReplaceAllLiteralString(text, "") // the cloud configures the network
		text = nodesLinePattern.ReplaceAllString(text, "${0}    # Use the IP addresses of a private network, which pools then use too.\n")
	case c.Platform == spec.PlatformInstalled:
		text = adaptForInstalledMachines(text)
	case c.Platform == "metal": // On bare metal a NIC's name depends on its slot, so NICs are selected by MAC address.
		text = nicLineWithCommentsPattern.ReplaceAllLiteralString(text, "    # Each node's mac selects its NIC.\n")
		// RFC 7042 reserves these MAC addresses for documentation.
		text = nodeAddressPattern.ReplaceAllString(text, `address: 192.0.2.$1, mac: "00:00:5e:00:53:$1"}`)
	case nic != "":
		text = nicLinePattern.ReplaceAllLiteralString(text, "    interface: "+nic)
	}
	if len(c.Keys) > 0 {
		text = addUserWithKeys(text, c.Keys)
	}
	return text
}

// startsWithLetterPattern matches names that no YAML parser can mistake for a number or date.
var startsWithLetterPattern = regexp.MustCompile(`^[a-z]`)

// quoteYAMLIfNeeded quotes a DNS label if YAML would not read it as a string.
func quoteYAMLIfNeeded(label string) string {
	if startsWithLetterPattern.MatchString(label) &&
		!slices.Contains([]string{"y", "yes", "on", "true", "n", "no", "off", "false", "null"}, label) {
		return label
	}
	return strconv.Quote(label)
}

// rendezvousDeliveryLines returns the spec lines that let control planes download the rendezvous binary. It returns ""
// if the platform does not limit the size of user-data, or if the machines boot from seed ISOs.
func (c Options) rendezvousDeliveryLines() string {
	platform := spec.Platforms[c.Platform]
	if platform.UserDataLimit == 0 || (!platform.IsCloud() && c.Profile.Format.V == "cloud-init") {
		return ""
	}
	lines := "  rendezvous:                       # upload out/rendezvous/ to a web server, and set the URL below\n"
	if c.Platform == "proxmox" { // only its snippets have a limit, so filesURL implies nothing
		lines += "    delivery: url\n"
	}
	return lines + "    filesURL: https://files.example.com/muster\n"
}

// vipComment returns the commented-out virtualIP line, with a hint if keepalived's digest is also needed. It returns
// "" on platforms where a VIP cannot work.
func (c Options) vipComment(line string) string {
	keepalived := c.Profile.KeepalivedExtension(cmp.Or(c.Architecture, "amd64"))
	switch {
	case spec.Platforms[c.Platform].IsCloud(): // A cloud's network does not let a VIP fail over.
		return ""
	case keepalived.URL != "" && keepalived.Digest == "":
		return line + "    # A VIP also needs the digest of keepalived, which gen pin prints.\n"
	}
	return line
}

// addUserWithKeys uncomments the users block and inserts the SSH keys.
func addUserWithKeys(text string, keys []string) string {
	return userBlockPattern.ReplaceAllStringFunc(text, func(block string) string {
		block = strings.ReplaceAll("\n"+block, "\n  # ", "\n  ")[1:]
		list := "sshAuthorizedKeys:"
		for _, key := range keys {
			list += "\n        - " + strconv.Quote(key)
		}
		return exampleKeysPattern.ReplaceAllLiteralString(block, list)
	})
}

// UpgradeBlocker returns the reason why a cluster with this profile cannot be upgraded to the next Kubernetes version,
// or "" if it can.
func UpgradeBlocker(p *profiles.Profile) string {
	next := kube.Version{Major: 1, Minor: p.Newest().Minor + 1}
	switch {
	case p.HasContainerd1() && !next.SupportsContainerd1():
		return fmt.Sprintf("Kubernetes %s no longer supports containerd %s", next.MinorNumber(), p.RuntimeVersion.V)
	case kube.MinorOf(p.Kubernetes.Max.V) < kube.NewestMinor:
		return "it fits Kubernetes only up to " + p.Kubernetes.Max.V
	}
	return ""
}

// MatchProfiles returns the profiles that match the user's answer to the profile prompt. The answer may be a number in
// the list from profiles.Names, a full name, or a prefix of a name or alias.
func MatchProfiles(answer string) []string {
	listed, all := profiles.Names(profiles.Builtin), profiles.AllNames()
	answer = strings.ToLower(answer)
	if n, err := strconv.Atoi(answer); err == nil && n >= 1 && n <= len(listed) {
		return listed[n-1 : n]
	}
	if slices.Contains(all, answer) {
		return []string{answer}
	}
	return slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, answer) })
}
