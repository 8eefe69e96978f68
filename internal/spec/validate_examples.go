package spec

import (
	"net/netip"
	"slices"
	"strings"
)

var placeholderValueRules = []func(*validator){ruleNoExampleIPAddresses, ruleNoExampleSSHKeyOrURL, ruleNoJinjaInKubeletSettings}

// documentationNetworks are reserved for documentation by RFC 5737, so no real machine uses them.
var documentationNetworks = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("198.51.100.0/24"),
	netip.MustParsePrefix("203.0.113.0/24")}

// IsExampleAddress reports whether an IP address is reserved for documentation.
func IsExampleAddress(address netip.Addr) bool {
	return slices.ContainsFunc(documentationNetworks, func(network netip.Prefix) bool { return network.Contains(address) })
}

// Rule: Nodes should not use IP addresses that are reserved for documentation, such as the placeholders that gen init
// writes (a notice).
func ruleNoExampleIPAddresses(v *validator) {
	for _, n := range v.Spec.Nodes.Items {
		if IsExampleAddress(n.Address.V.Parsed) {
			v.noticef(n.Address.At, "use your machines' IP addresses and network",
				"%s is an address for examples, fit only for gen up", n.Address.V)
			return
		}
	}
}

// The placeholder SSH key and web server that the manual's examples use.
const (
	exampleSSHKey    = "AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com"
	exampleServerURL = "https://files.example.com/"
)

// Rule: The spec should not contain the placeholder SSH key or web server URL from the manual's examples (a notice).
func ruleNoExampleSSHKeyOrURL(v *validator) {
	if v.facts.Now.IsZero() {
		return
	}
	if i := slices.IndexFunc(v.strings, func(s stringValue) bool { return strings.Contains(s.text, exampleSSHKey) }); i >= 0 {
		v.noticef(v.strings[i].At, "use your own public key, such as the line in ~/.ssh/id_ed25519.pub",
			"this is the SSH key of the manual's examples, with which you cannot log in")
	}
	if i := slices.IndexFunc(v.strings, func(s stringValue) bool { return strings.HasPrefix(s.text+"/", exampleServerURL) }); i >= 0 {
		v.noticef(v.strings[i].At, "use a URL on your own web server or bucket", "files.example.com is a name for examples")
	}
}

// IsJinjaTemplate reports whether a value contains a cloud-init Jinja template, as in the examples of Cluster API.
func IsJinjaTemplate(value string) bool { return strings.Contains(value, "{{") }

// Rule: The kubelet's providerID and flags should not contain cloud-init Jinja templates, because Muster does not
// render them (a warning).
func ruleNoJinjaInKubeletSettings(v *validator) {
	const what = "Muster does not fill in cloud-init's templates"
	for _, t := range v.targets {
		instead := "set a separate value for each node"
		for _, flag := range t.Kubernetes.Kubelet.ExtraArgs.Entries {
			if flag.Key != "provider-id" && IsJinjaTemplate(flag.Value.V) {
				v.warnf(flag.Value.At, instead, what)
			}
		}
		if Platforms[t.Platform.V].GivesProviderID {
			instead = "remove it: with extraArgs: {cloud-provider: external} each machine asks the cloud for its ID"
		}
		id := v.KubeletSetting(t, "providerID")
		if text, _ := id.V.(string); IsJinjaTemplate(text) {
			v.warnf(id.At, instead, what)
		}
	}
}
