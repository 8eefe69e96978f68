package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// LocalDomainUnit runs node.LocalDomainScript at each boot.
const LocalDomainUnit = "muster-local-domain.service"

// The unit starts after muster-modules.service, which may give an interface another .network file.
const localDomainUnitText = `[Unit]
Description=Muster: resolve names in .local
Wants=network-online.target
After=systemd-resolved.service systemd-networkd-wait-online.service NetworkManager-wait-online.service muster-modules.service
Before=network-online.target muster-prepare.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh ` + node.LocalDomainScript + `

[Install]
WantedBy=multi-user.target muster-prepare.service
`

// planLocalDomain lets the machine resolve the spec's host names in .local, which systemd-resolved does not send to
// nameservers by default. The script works on the running network, because the spec does not describe the interfaces
// of pools, of machines in clouds, or of installed machines.
func (m *machine) planLocalDomain() {
	hasGlobalNameservers := slices.ContainsFunc(m.config.Files, func(f node.File) bool { return f.Path == node.ResolvedFile })
	if m.profile.NetworkManager() || hasGlobalNameservers { // no systemd-resolved, or one that sends all names there
		return
	}
	if slices.ContainsFunc(m.localNames, m.needsLocalDomain) {
		m.addText(node.LocalDomainScript, string(templates.LocalDomainScript()), spec.At{})
		m.addUnit(node.Unit{Name: LocalDomainUnit, Contents: localDomainUnitText, Enabled: new(true)})
	}
}

// needsLocalDomain reports whether a name is outside the cluster's domain and the search domains, and is not in /etc/hosts.
func (m *machine) needsLocalDomain(name string) bool {
	domains := []string{spec.DefaultDNSDomain, m.Cluster.Spec.Kubernetes.Networking.DNSDomain.V}
	if m.Node != nil {
		domains = append(domains, decode.Strings(m.Network.Search)...)
	}
	isInDomain := func(domain string) bool {
		return strings.HasSuffix("."+name, "."+strings.ToLower(strings.TrimSuffix(domain, ".")))
	}
	isName := func(other spec.Value[string]) bool { return strings.EqualFold(other.V, name) }
	isHost := func(h spec.Host) bool { return slices.ContainsFunc(h.Names.Items, isName) }
	isNode := func(n *spec.Node) bool {
		return n.Address.Set && (isName(n.Name) || slices.ContainsFunc(n.Aliases.Items, isName))
	}
	return !slices.ContainsFunc(domains, isInDomain) && !slices.ContainsFunc(m.System.Hosts.Items, isHost) &&
		!slices.ContainsFunc(m.knownNodes(), isNode)
}

// findLocalNames returns the host names in .local that the spec, its files and its profiles mention. They count for
// all machines, because any machine may pull an add-on's image.
func findLocalNames(in Input) (names []string) {
	visit := func(p decode.Part) bool {
		if free, isFree := p.Value.(*decode.Free); isFree {
			names = append(names, localNamesIn(fmt.Sprint(free.V))...)
		}
		if key, isKey := p.Value.(*string); isKey {
			names = append(names, localNamesIn(*key)...)
		}
		value, _ := p.Scalar()
		text, _ := value.(string)
		switch pattern := p.Tag.Get("pattern"); {
		case text == "", pattern == "searchName", pattern == "pastProxy":
		case slices.Contains([]string{"localFile", "manifestFile", "fileOrURL"}, pattern) && !strings.Contains(text, "://"):
			contents, _ := in.ReadFile(text) // a read error is reported when the file is planned
			names = append(names, localNamesIn(string(contents))...)
		default:
			names = append(names, localNamesIn(text)...)
		}
		return true
	}
	decode.Walk(&in.Cluster.Spec, visit)
	for _, profile := range in.Profiles {
		decode.Walk(profile, visit)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// localName matches a name in .local, with the slashes before it and the labels after it.
var localName = regexp.MustCompile(`(/*)((?:[a-z0-9-]+\.)+local)((?:\.?[\w-])*)`)

// localNamesIn ignores file names such as /etc/rc.local, keys such as etcd.local.dataDir, and the comments of SSH keys.
func localNamesIn(text string) (names []string) {
	for line := range strings.Lines(strings.ToLower(text)) {
		if !strings.Contains(line, ".local") || sshKeyInLine.MatchString(line) {
			continue
		}
		for _, match := range localName.FindAllStringSubmatch(line, -1) {
			slashes := match[1]
			name := match[2]
			rest := match[3]
			if slashes != "/" && rest == "" && name != "rc.local" {
				names = append(names, name)
			}
		}
	}
	return names
}

var sshKeyInLine = regexp.MustCompile(`(ssh|ecdsa)-\S+ aaaa`)
