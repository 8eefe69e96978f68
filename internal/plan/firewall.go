package plan

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
	"muster/profiles"
)

// firewallMode returns the effective value of system.firewall: disabled, ports or keep.
func (m *machine) firewallMode() string {
	return cmp.Or(m.System.Firewall.V, DefaultFirewallMode(m.Target, m.profile))
}

// DefaultFirewallMode returns the mode of a machine without system.firewall. The firewall of an installed machine is
// its owner's, so only the spec may disable it.
func DefaultFirewallMode(t spec.Target, profile *profiles.Profile) string {
	if t.IsInstalled() && profile.Defaults.Firewall.V == "disabled" {
		return "keep"
	}
	return profile.Defaults.Firewall.V
}

// allowTrafficToPodsScript adds a firewalld policy that accepts traffic to pod IP addresses. With kube-proxy,
// firewalld recognizes and accepts packets that were sent to a Service port. It cannot recognize them if the CNI
// plugin replaces kube-proxy. The egress zone is added last, so its presence shows that the policy is complete.
const allowTrafficToPodsScript = `firewall-cmd --quiet --policy=muster --query-egress-zone=trusted && exit
firewall-cmd --quiet --permanent --new-policy=muster
for part in set-target=ACCEPT add-ingress-zone=ANY add-egress-zone=trusted; do
  firewall-cmd --quiet --permanent --policy=muster --$part || exit
done
firewall-cmd --quiet --reload`

// disableIPv6RPFilterScript disables firewalld's IPv6 reverse path filter. With br_netfilter, that filter drops
// packets between pods on the same bridge. Source: issue 1235 of firewalld.
const disableIPv6RPFilterScript = `sed -i --follow-symlinks -e '$a IPv6_rpfilter=no' -e '/^IPv6_rpfilter=/d' ` +
	`/etc/firewalld/firewalld.conf &&
  firewall-cmd --quiet --reload`

// planFirewall plans how the first-boot scripts configure the firewall (S3 in test/golden/procedure.md).
func (m *machine) planFirewall() {
	unused := map[string]spec.List[spec.Value[string]]{"firewallPorts": m.System.FirewallPorts, "firewallFrom": m.System.FirewallFrom}
	if m.System.Firewall.Set {
		unused["firewallTrusted"] = m.System.FirewallTrusted
	}
	for key, list := range unused {
		if m.firewallMode() != "ports" && len(list.Items) > 0 {
			m.problems.Warnf(list.At, "set firewall: ports as well, or remove "+key, "Muster opens no ports with firewall: %s",
				m.firewallMode())
		}
	}
	m.noteMissingPortFilter()
	if m.disablesImageFirewalls() {
		m.conf.setList("FIREWALL_SERVICES", decode.Strings(m.profile.Firewall.Services))
	}
	if m.firewallManager() == "firewalld" {
		m.planFirewalld(m.firewallAllowList())
	}
	m.checkMetadataAccess()
	if m.needsNftablesTable() {
		m.planNftables()
	}
}

// noteMissingPortFilter reports that firewall: keep also drops the default rules, which its name does not suggest.
func (m *machine) noteMissingPortFilter() {
	if m.System.Firewall.V != "keep" {
		return
	}
	fix := "close them to public IP addresses in your own firewall"
	if DefaultFirewallMode(m.Target, m.profile) == "keep" {
		fix = "remove this field: the machine then keeps its own firewall, and also gets these rules"
	}
	m.problems.Add(problem.Problem{Severity: problem.Notice, At: m.System.Firewall.At, Instead: fix,
		Message: "with keep, Muster omits its default rules, which close the ports of etcd, raft, the kubelet and the CNI plugin"})
}

// needsNftablesTable reports whether the machine gets Muster's nftables table.
func (m *machine) needsNftablesTable() bool {
	return m.firewallManager() == "nftables" || m.enforcesFirewallFrom() || m.filtersClusterPorts() || m.blocksMetadataService()
}

// enforcesFirewallFrom reports whether Muster's table restricts the user-facing ports. firewalld cannot do that, because
// it accepts every packet that kube-proxy has DNATed before it evaluates any rule.
func (m *machine) enforcesFirewallFrom() bool {
	return m.firewallManager() != "" && len(m.System.FirewallFrom.Items) > 0
}

// firewallManager returns the firewall that restricts traffic to the cluster's ports (firewalld or nftables), or "" if
// the machine needs none.
func (m *machine) firewallManager() string {
	if m.firewallMode() != "ports" {
		return ""
	}
	return m.profile.Firewall.Manager.V
}

// disablesImageFirewalls reports whether the first boot disables the OS image's firewall services. They would
// otherwise drop packets that Muster's nftables table accepts.
func (m *machine) disablesImageFirewalls() bool {
	return m.firewallMode() == "disabled" || m.firewallManager() == "nftables"
}

// firewallAllowList lists the traffic that the firewall accepts besides port 22: ports as PORT/PROTOCOL, entire
// protocols, and trusted source networks.
type firewallAllowList struct{ ports, protocols, sources []string }

func (m *machine) firewallAllowList() firewallAllowList {
	o := firewallAllowList{sources: m.ownNetworks()}
	open := m.firewallPorts()
	if trusted := decode.Strings(m.System.FirewallTrusted); len(trusted) > 0 {
		open, o.sources = m.userFacingPorts(), append(o.sources, trusted...)
	}
	seen := map[string]bool{}
	for _, opening := range slices.Concat(m.sshFirewallPorts(), open, decode.Strings(m.System.FirewallPorts)) {
		switch {
		case seen[opening]:
		case strings.Contains(opening, "/"):
			o.ports = append(o.ports, opening)
		default:
			o.protocols = append(o.protocols, opening)
		}
		seen[opening] = true
	}
	return o
}

func (m *machine) planFirewalld(o firewallAllowList) {
	m.conf.setList("FIREWALL_PORTS", o.ports)
	m.conf.setList("FIREWALL_PROTOCOLS", o.protocols)
	m.conf.setList("FIREWALL_SOURCES", o.sources)
	var rules []string
	for _, sender := range m.vrrpPeerIPs() {
		rules = append(rules, fmt.Sprintf("rule family=ipv4 source address=%s protocol value=%s accept", sender, vrrpProtocolNumber))
	}
	m.conf.setList("FIREWALL_RULES", rules)
	if m.Cluster.DualStack() {
		m.commandsBefore = append(m.commandsBefore, disableIPv6RPFilterScript)
	}
	if m.cniHandlesServices() {
		m.commandsBefore = append(m.commandsBefore, allowTrafficToPodsScript)
	}
	m.checkFirewalldWithEnvoy()
}

// checkFirewalldWithEnvoy reports that firewalld blocks Cilium's Ingress and Gateway API if the spec opens no ports.
// firewalld has no rule that matches the mark on Envoy's packets.
func (m *machine) checkFirewalldWithEnvoy() {
	if !m.Cluster.Spec.CNI.Cilium.Known() || len(m.System.FirewallPorts.Items) > 0 {
		return
	}
	for _, feature := range []string{"ingressController", "gatewayAPI"} {
		if m.chart.isTrue(feature, "enabled") {
			m.problems.Add(problem.Problem{Severity: problem.Notice, At: m.chart.user.Place(feature, "enabled"),
				Message: "firewalld blocks traffic from untrusted networks to Cilium's Envoy",
				Instead: "add the listeners' ports to system.firewallPorts, such as [80/tcp, 443/tcp]"})
		}
	}
}

// userFacingPorts returns the subset of firewallPorts that clients outside the cluster use: NodePorts, the API
// server's port, and the rendezvous port for gen's commands.
func (m *machine) userFacingPorts() []string {
	ports := []string{m.nodePortRange() + "/tcp", m.nodePortRange() + "/udp"}
	if m.IsControlPlane() {
		for _, port := range []int{m.Kubernetes.APIServer.BindPort.V, m.Cluster.Spec.Rendezvous.Port.V} {
			ports = append(ports, fmt.Sprintf("%d/tcp", port))
		}
	}
	return ports
}

// firewallPorts returns the ports that the cluster's other machines must reach, in firewalld's notation, and protocols
// that have no ports. Source: kubernetes.io, "Ports and Protocols".
func (m *machine) firewallPorts() []string {
	services := m.nodePortRange()
	ports := slices.Concat([]string{m.kubeletPort()}, m.kubeProxyPorts("healthzBindAddress", "0.0.0.0", "10256"),
		[]string{services + "/tcp", services + "/udp"})
	if m.IsControlPlane() {
		r := m.Cluster.Spec.Rendezvous
		ports = append(ports, fmt.Sprintf("%d/tcp", m.Kubernetes.APIServer.BindPort.V), "2379-2380/tcp", "10257/tcp", "10259/tcp",
			fmt.Sprintf("%d/tcp", r.Port.V), fmt.Sprintf("%d/tcp", r.RaftPort.V))
		ports = append(ports, m.etcdMetricsPorts()...)
	}
	ports = append(ports, m.kubeProxyPorts("metricsBindAddress", "127.0.0.1", "10249")...)
	return append(ports, m.cniPorts()...)
}

// kubeletPort returns the port of the kubelet's API as a PORT/PROTOCOL entry.
func (m *machine) kubeletPort() string { return m.kubeletPortOf(m.Target) }

func (s *shared) kubeletPortOf(t spec.Target) string {
	if port := s.Cluster.KubeletSetting(t, "port"); port.V != nil {
		return fmt.Sprint(port.V, "/tcp")
	}
	return "10250/tcp"
}

// cniPorts returns the ports and protocols of the CNI plugin, if Muster knows the plugin. flannel's vxlan uses 8472/udp,
// and wireguard 51820/udp.
func (m *machine) cniPorts() (ports []string) {
	if f := m.Cluster.Spec.CNI.Flannel; f.Version.Set {
		switch f.Backend.V {
		case "vxlan":
			ports = append(ports, "8472/udp")
		case "wireguard":
			ports = append(ports, "51820/udp", "51821/udp")
		}
	}
	switch {
	case m.Cluster.Spec.CNI.Cilium.Known():
		ports = append(ports, m.chart.ciliumPorts()...)
	case m.Cluster.Spec.CNI.Calico.Known():
		ports = append(ports, m.chart.calicoPorts(m.Cluster.DualStack())...)
	}
	return ports
}

// nodePortRange returns the NodePort range as FIRST-LAST. kube-apiserver's flag also accepts the form FIRST+OFFSET.
func (m *machine) nodePortRange() string {
	text, set := m.Cluster.Spec.Kubernetes.APIServer.ExtraArgs.Get("service-node-port-range")
	if !set {
		return "30000-32767"
	}
	first, more, sum := strings.Cut(text.V, "+")
	from, err := strconv.Atoi(first)
	size, err2 := strconv.Atoi(more)
	if !sum || err != nil || err2 != nil {
		return text.V
	}
	return fmt.Sprintf("%d-%d", from, from+size)
}

// kubeProxyPorts returns the port of the kube-proxy bind address named by key, unless that address is a loopback
// address. host and port are the defaults. kube-proxy also accepts a bind address without a port.
func (m *machine) kubeProxyPorts(key, host, port string) []string {
	patch, _ := m.Kubernetes.Patches.Get("KubeProxyConfiguration")
	value := decode.Inside(patch.V, key)
	if text, _ := value.(string); text != "" {
		host = text
		if own, at, err := net.SplitHostPort(text); err == nil {
			host, port = own, at
		}
	}
	if isLoopbackHost(host) {
		return nil
	}
	return []string{port + "/tcp"}
}

// etcdMetricsPorts returns etcd's metrics ports that other machines can reach.
func (m *machine) etcdMetricsPorts() []string {
	urls, _ := m.Cluster.Spec.Kubernetes.Etcd.ExtraArgs.Get("listen-metrics-urls")
	var ports []string
	for _, text := range strings.Split(urls.V, ",") {
		if at, err := url.Parse(strings.TrimSpace(text)); err == nil && at.Port() != "" && !isLoopbackHost(at.Hostname()) {
			ports = append(ports, at.Port()+"/tcp")
		}
	}
	return ports
}

// isLoopbackHost reports whether host is localhost or a loopback IP address.
func isLoopbackHost(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && address.IsLoopback())
}
