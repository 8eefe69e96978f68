package advice

import (
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// hostNetworkRules check the user's own files, units and commands that configure a machine's network or name.
var hostNetworkRules = []func(*checker, plan.Machine){ruleStaticAddressNotShared, ruleStaticAddressIsTheNodes,
	rulePoolHasNoFixedHostName, ruleRouterAdvertisementSysctlsHaveEffect, ruleEarlyUnitsHaveNoDefaultDependencies}

// fileAddress is a static IP address in one of the user's network files.
type fileAddress struct {
	at      problem.At
	address netip.Addr
	// hasGateway is true if the file also sets the main default gateway.
	hasGateway bool
}

var (
	// networkFilePattern matches the files of systemd-networkd, NetworkManager, ifcfg and ifupdown.
	networkFilePattern = regexp.MustCompile(`^/etc/(systemd/network/[^/]+[.]network(\.d/[^/]+[.]conf)?|` +
		`NetworkManager/system-connections/[^/]+|sysconfig/network-scripts/ifcfg-[^/]+|network/interfaces(\.d/[^/]+)?)$`)
	addressLinePattern = regexp.MustCompile(`(?m)^\s*(?:Address|address(?:es)?[0-9]*|IPADDR[0-9]*|IPV6ADDR)[\s=]+["']?([0-9a-fA-F.:]+)`)
	gatewayPattern     = regexp.MustCompile(`(?im)^\s*gateway[46]?[\s=:]|\bto: *["']?(default|0[.]0[.]0[.]0/0)|^address1=\S+,`)
	// secondaryRoutePattern matches settings of a gateway that is not the main one.
	secondaryRoutePattern = regexp.MustCompile(`(?i)table|metric|never-default`)
	// localLinkPattern matches files for interfaces that are not on a network. Anycast addresses are shared on purpose.
	localLinkPattern = regexp.MustCompile(`(?im)dummy|loopback|^\s*(name|interface-name|device)=["']?lo\b|^\s*(iface )?lo[: ]`)
)

// findFileAddresses returns the static IP addresses that the user's files give to a machine's interfaces.
func findFileAddresses(m plan.Machine) (all []fileAddress) {
	for _, s := range collectUserTexts(m) {
		var written []string
		switch {
		case path.Dir(s.file) == "/etc/netplan":
			written = netplanAddresses(s.text)
		case networkFilePattern.MatchString(s.file):
			written = addressLines(s.text)
		}
		hasGateway := len(written) > 0 && gatewayPattern.MatchString(s.text) && !secondaryRoutePattern.MatchString(s.text)
		for _, text := range written {
			text, _, _ = strings.Cut(text, "/")
			if address, err := netip.ParseAddr(text); err == nil && address.IsGlobalUnicast() {
				all = append(all, fileAddress{s.at, address, hasGateway})
			}
		}
	}
	return all
}

// interfaceStanza matches the start of each interface in a file of ifupdown. The other formats have one per file.
var interfaceStanza = regexp.MustCompile(`(?m)^\s*iface\b`)

func addressLines(file string) (addresses []string) {
	for _, stanza := range interfaceStanza.Split(file, -1) {
		if localLinkPattern.MatchString(stanza) {
			continue
		}
		for _, line := range addressLinePattern.FindAllStringSubmatch(stanza, -1) {
			addresses = append(addresses, line[1])
		}
	}
	return addresses
}

// netplanAddresses returns nil for a file that is not YAML, which netplan rejects too.
func netplanAddresses(text string) (addresses []string) {
	var file map[string]any
	root := decode.ParseExternal([]byte(text), decode.Advice{}, &problem.List{})
	if root == nil || root.Decode(&file) != nil {
		return nil
	}
	for _, kind := range []string{"ethernets", "bonds", "vlans", "bridges"} {
		for name := range nestedMap(file, "network", kind) {
			list, _ := nestedMap(file, "network", kind, name)["addresses"].([]any)
			for _, item := range list {
				if address, isText := item.(string); isText && name != "lo" {
					addresses = append(addresses, address)
				}
			}
		}
	}
	slices.Sort(addresses)
	return addresses
}

// isSeveralMachines reports whether more than one machine may boot with the plan.
func isSeveralMachines(m plan.Machine) bool {
	return m.Target.Pool != nil && m.Target.Pool.MaxNodes.V != 1
}

// Rule: A network file with a static IP address should reach only one machine (a warning).
func ruleStaticAddressNotShared(c *checker, m plan.Machine) {
	const instead = "set each node's address and network in the spec, or move this into the entry of one node"
	for _, found := range findFileAddresses(m) {
		switch owner, isTaken := c.addressOwners[found.address]; {
		case isSeveralMachines(m):
			c.warn(found.at, "use DHCP in a pool", "all machines of the pool %s get the IP address %s", m.Config.Name, found.address)
		case isTaken && owner != m.Config.Name:
			c.warn(found.at, instead, "both %s and %s get the IP address %s", owner, m.Config.Name, found.address)
		default:
			c.addressOwners[found.address] = m.Config.Name
		}
	}
}

// Rule: If a node has no network block, and its own files set a static IP address with a default gateway, they should
// set the node's address (a warning). The first boot waits until the machine has that address.
func ruleStaticAddressIsTheNodes(c *checker, m plan.Machine) {
	n := m.Target.Node
	if n == nil || !n.Address.Set || m.Target.Network.Known() {
		return
	}
	all := findFileAddresses(m)
	if slices.ContainsFunc(all, func(found fileAddress) bool { return found.address == n.Address.V.Parsed }) {
		return
	}
	for _, found := range all {
		if found.hasGateway && found.address.Is4() {
			c.warn(found.at, "use the same address in both places, or accept this warning if another NIC gets the node's address",
				"this gives %s the IP address %s and a gateway, but the node's address is %s", m.Config.Name, found.address,
				n.Address.V.Parsed)
		}
	}
}

var (
	// hostNameFilePattern matches a command that writes a fixed name into /etc/hostname.
	hostNameFilePattern = regexp.MustCompile(`\becho +(-n +)?["']?\w[\w.-]*["']? *(>|\| *(sudo +)?tee) *["']?/etc/hostname\b`)
	hostNamePattern     = regexp.MustCompile(`^[A-Za-z0-9][\w.-]*$`)
)

// setsFixedHostName reports whether a command, script or unit sets a host name that has no expansion in it.
func (s userText) setsFixedHostName() bool {
	calls := s.invocationArgs("hostname")
	for _, words := range s.invocationArgs("hostnamectl") {
		if len(words) > 0 && strings.HasSuffix(words[0], "hostname") && !strings.Contains(s.text, "--pretty") {
			calls = append(calls, words[1:])
		}
	}
	for _, words := range s.invocationArgs("nmcli") {
		if len(words) > 1 && words[1] == "hostname" {
			calls = append(calls, words[2:])
		}
	}
	isFixed := func(args []string) bool { // the arguments lack their expansions, so look for the whole word in the text
		return len(args) > 0 && hostNamePattern.MatchString(args[0]) &&
			regexp.MustCompile(`\s["']?`+regexp.QuoteMeta(args[0])+`["']?($|[\s;&|)])`).MatchString(s.text)
	}
	return slices.ContainsFunc(calls, isFixed) || hostNameFilePattern.MatchString(s.text)
}

// Rule: Commands, scripts and units of a pool should not set a fixed host name, because a machine joins under its host
// name (a warning). A node joins under its name in the spec.
func rulePoolHasNoFixedHostName(c *checker, m plan.Machine) {
	if !isSeveralMachines(m) {
		return
	}
	for _, s := range collectUserTexts(m) {
		runsAfterJoin := s.isScript && s.file == "" && !s.beforeKubeadm
		if !runsAfterJoin && s.setsFixedHostName() {
			c.warn(s.at, "remove it, or build the name from something unique, such as $(head -c 8 /etc/machine-id)",
				"all machines of the pool %s get this host name, and only one can join under it", m.Config.Name)
		}
	}
}

// refuseRAPattern matches a sysctl that disables router advertisements, or a part of them.
var refuseRAPattern = regexp.MustCompile(`\bnet[./]ipv6[./]conf[./]\S+[./](accept_ra(_defrtr|_pinfo)?|autoconf)\s*=\s*["']?0\b`)

// Rule: Sysctls do not disable IPv6 router advertisements, because systemd-networkd and NetworkManager process those
// themselves (a warning).
func ruleRouterAdvertisementSysctlsHaveEffect(c *checker, m plan.Machine) {
	t := m.Target
	if !plan.HasNetworkDaemon(m.Profile) || t.IsInstalled() || ignoresRouterAdvertisements(m) {
		return
	}
	instead := "set accept-ra: false in network"
	if t.Node == nil || (spec.Platforms[t.Platform.V].IsCloud() && m.Config.Network == nil) {
		instead = "set IPv6AcceptRA=no or ipv6.method=link-local in the image's network files, or accept this warning"
	}
	const message = "%s still follows router advertisements, because systemd-networkd and NetworkManager ignore this sysctl"
	for _, e := range t.System.Sysctl.Entries {
		if refuseRAPattern.MatchString(e.Key + "=" + e.Value.V) {
			c.warn(e.At, instead, message, m.Config.Name)
			return
		}
	}
	for _, s := range collectUserTexts(m) {
		if refuseRAPattern.MatchString(s.text) {
			c.warn(s.at, instead, message, m.Config.Name)
			return
		}
	}
}

// withoutRAPattern matches the other ways to ignore router advertisements, including a kernel without IPv6.
var withoutRAPattern = regexp.MustCompile(`IPv6AcceptRA=(no|false|0)|accept-ra: *(no|false)|method[= ]link-local|` +
	`all[./]disable_ipv6\s*=\s*["']?1`)

func ignoresRouterAdvertisements(m plan.Machine) bool {
	n := m.Target.Network
	if m.Config.Network != nil && ((n.AcceptRA.Set && !n.AcceptRA.V) || n.Gateway.V.IPv6.IsValid()) {
		return true
	}
	return m.Target.System.KernelArgument("ipv6.disable").V == "1" || withoutRAPattern.MatchString(fileContents(m, plan.SysctlFile)) ||
		slices.ContainsFunc(collectUserTexts(m), func(s userText) bool { return withoutRAPattern.MatchString(s.text) })
}

var (
	// beforeNetworkPattern captures a unit that has to start before cloud-init can wait for the network.
	beforeNetworkPattern = regexp.MustCompile(`(?m)^\s*Before\s*=(?:.*\s)?(network-pre[.]target|` +
		`(?:systemd-networkd(?:-wait-online)?|networking|cloud-init(?:-local|-network)?)[.]service)(?:\s|$)`)
	noDefaultDependenciesPattern = regexp.MustCompile(`(?im)^\s*DefaultDependencies\s*=\s*(no|false|off|0)\b`)
	rebootPattern                = regexp.MustCompile(`\b(reboot|shutdown +-r|kexec)\b`)
)

// Rule: On Debian and Ubuntu, a service that starts before the network needs DefaultDependencies=no if the machine
// reboots before it joins (a warning). cloud-init then runs again, and waits for the network before sysinit.target,
// after which such a service starts.
func ruleEarlyUnitsHaveNoDefaultDependencies(c *checker, m plan.Machine) {
	t := m.Target
	reboots := len(t.System.KernelArguments.Items) > 0 || t.Packages.Upgrade.V ||
		slices.ContainsFunc(t.Commands.BeforeKubeadm(), func(c spec.Value[string]) bool { return rebootPattern.MatchString(c.V) })
	if !reboots || m.Profile.Packages.Manager.V != "apt" || t.IsInstalled() {
		return
	}
	texts := collectUserTexts(m)
	for _, unit := range t.AllUnits() {
		name := unit.Name.V
		contents := fileContents(m, node.UnitFolder+name)
		text := contents
		for _, dropIn := range unit.DropIns.Items {
			text += "\n" + dropIn.Contents.V
		}
		isEnabled := unit.Enabled.V || slices.ContainsFunc(texts, func(s userText) bool { return s.startsUnit(name) })
		later := beforeNetworkPattern.FindStringSubmatch(text)
		isOwnService := strings.Contains(contents, "[Service]") // a unit of the OS may already have the setting
		if later != nil && isEnabled && isOwnService && !noDefaultDependenciesPattern.MatchString(text) {
			c.warn(unit.Contents.At.Or(unit.Name.At), "add DefaultDependencies=no and After=local-fs.target to its [Unit] section",
				"%s may hang when it reboots before it joins: cloud-init waits for the network before sysinit.target, and this "+
					"unit starts after that target, but before %s", m.Config.Name, later[1])
		}
	}
}
