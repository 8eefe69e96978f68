// Package starter makes the commented specs that gen init writes.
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

// Specs that gen accepts as they are. Spec changes their lines, and so keeps their comments.
var (
	//go:embed starting-spec.yaml
	threeMachineSpec string
	// singleMachineSpec has the address that QEMU's user network gives.
	//go:embed starting-machine.yaml
	singleMachineSpec string
)

var (
	nameLinePattern            = regexp.MustCompile(`(?m)^  name: \S+ +`)
	profileLinePattern         = regexp.MustCompile(`(?m)^  profile: (\S+) +`)
	versionLinePattern         = regexp.MustCompile(`(?m)^    version: \S+$`)
	flannelLinePattern         = regexp.MustCompile(`(?m)^    flannel: \{version: (\S+)\}`)
	platformLinePattern        = regexp.MustCompile(`(?m)^  (# )?platform: .*\n`)
	archLinePattern            = regexp.MustCompile(`(?m)^  # architecture: .*\n`)
	firewallLinePattern        = regexp.MustCompile(`(?m)^  # system: .*\n`)
	vipLinePattern             = regexp.MustCompile(`(?m)^    # virtualIP: .*\n`)
	networkBlockPattern        = regexp.MustCompile(`(?m)^  network:.*\n(    .*\n)+`)
	nicLinePattern             = regexp.MustCompile(`(?m)^    interface: \S+$`)
	nicLineWithCommentsPattern = regexp.MustCompile(`(?m)^(    #.*\n)+    interface: \S+\n`)
	nodeAddressPattern         = regexp.MustCompile(`address: 192\.0\.2\.(\d\d)\}`)
	userBlockPattern           = regexp.MustCompile(`(?m)^  # users:.*\n(  #   .*\n)+`)
	exampleKeysPattern         = regexp.MustCompile(`sshAuthorizedKeys: .*`)
)

// DefaultProfile is the profile of gen init without a terminal. It must not change, because scripts depend on it.
func DefaultProfile() string { return profileLinePattern.FindStringSubmatch(threeMachineSpec)[1] }

// FlannelVersion is the version of flannel in new specs.
func FlannelVersion() string { return flannelLinePattern.FindStringSubmatch(threeMachineSpec)[1] }

// Options are what a starting spec is made for.
type Options struct {
	// Name is the name or an alias of Profile, which is a built-in one.
	Name    string
	Profile *profiles.Profile
	// Cluster is the name of the cluster, and Schema the file with the JSON Schema for editors. Both may be empty.
	Cluster, Schema string
	// Platform and Architecture are words of the spec, or empty.
	Platform, Architecture string
	Single                 bool
	// Keys are public SSH keys. Without any the user stays a comment.
	Keys []string
}

// HasPackages reports whether the profile's sources have packages for the architecture.
func (c Options) HasPackages() bool {
	only := c.Profile.Packages.Architectures.Items
	for _, architecture := range only {
		if architecture.V == cmp.Or(c.Architecture, "amd64") {
			return true
		}
	}
	return len(only) == 0
}

// RenderSpec returns the commented spec for the choices.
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
	text = firewallLinePattern.ReplaceAllLiteralString(text, firewallComment(c.Profile))
	if c.Platform != "" {
		text = platformLinePattern.ReplaceAllLiteralString(text, "  platform: "+c.Platform+"\n"+c.rendezvousDeliveryLines())
	}
	if c.Architecture != "" {
		text = archLinePattern.ReplaceAllLiteralString(text, "  architecture: "+c.Architecture+"\n")
	}
	text = vipLinePattern.ReplaceAllStringFunc(text, c.vipComment)
	switch nic := spec.DefaultNICName(c.Profile, c.Platform); {
	case spec.Platforms[c.Platform].IsCloud():
		text = networkBlockPattern.ReplaceAllLiteralString(text, "") // the cloud sets up the network
	case c.Platform == spec.PlatformInstalled:
		text = adaptForInstalledMachines(text)
	case c.Platform == "metal": // a NIC's name depends on its slot
		text = nicLineWithCommentsPattern.ReplaceAllLiteralString(text, "    # Each node's mac selects its NIC.\n")
		text = nodeAddressPattern.ReplaceAllString(text, `address: 192.0.2.$1, mac: "00:00:5e:00:53:$1"}`) // RFC 7042: for examples
	case nic != "":
		text = nicLinePattern.ReplaceAllLiteralString(text, "    interface: "+nic)
	}
	if len(c.Keys) > 0 {
		text = addUserWithKeys(text, c.Keys)
	}
	return text
}

// startsWithLetterPattern matches the names that no YAML parser reads as a number or a date.
var startsWithLetterPattern = regexp.MustCompile(`^[a-z]`)

// quoteYAMLIfNeeded quotes a DNS label unless YAML reads it as a string.
func quoteYAMLIfNeeded(label string) string {
	if startsWithLetterPattern.MatchString(label) &&
		!slices.Contains([]string{"y", "yes", "on", "true", "n", "no", "off", "false", "null"}, label) {
		return label
	}
	return strconv.Quote(label)
}

// rendezvousDeliveryLines returns the lines that take the rendezvous out of a boot config that would be too large for the platform.
func (c Options) rendezvousDeliveryLines() string {
	switch {
	case spec.Platforms[c.Platform].UserDataLimit == 0:
		return ""
	case (c.Platform == "proxmox" || c.Platform == "vsphere") && c.Profile.Format.V == "cloud-init":
		return "  rendezvous: {delivery: media}     # control planes read the rendezvous binary from their seed ISO\n"
	}
	return fmt.Sprintf("  rendezvous:                       # upload out/rendezvous/ to a web server, and set the URL below\n"+
		"    delivery: url\n    url: https://files.example.com/rendezvous-%s\n", cmp.Or(c.Architecture, "amd64"))
}

// vipComment leaves the comment about a VIP out where none can work, and adds what else it takes.
func (c Options) vipComment(line string) string {
	keepalived := c.Profile.KeepalivedExtension(cmp.Or(c.Architecture, "amd64"))
	switch {
	case spec.Platforms[c.Platform].IsCloud(): // its network does not let an address move
		return ""
	case keepalived.URL != "" && keepalived.Digest == "":
		return line + "    # A VIP also needs the digest of keepalived, which gen pin prints.\n"
	}
	return line
}

// firewallComment shows how to enable the host firewall, if the profile disables it by default.
func firewallComment(p *profiles.Profile) string {
	if p.Defaults.Firewall.V != "disabled" || len(p.Firewall.Services.Items) == 0 {
		return ""
	}
	setting, meaning := "keep", "keep the image's firewall"
	if p.Firewall.Manager.Set {
		setting, meaning = "ports", "enable the host firewall"
	}
	return fmt.Sprintf("  # %-31s # %s (default: disabled)\n", "system: {firewall: "+setting+"}", meaning)
}

// addUserWithKeys uncomments the user and adds the keys.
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

// UpgradeBlocker says why a cluster of a starting spec cannot take the next upgrade of Kubernetes, or returns "" if it can.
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

// MatchProfiles returns the profiles that an answer to the numbered list of profiles.Names can mean: by its number, its whole
// name, or the beginning of a name or an alias.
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
