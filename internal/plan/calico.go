package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
)

const useIPTablesAdvice = "set kubernetes: {proxy: {mode: iptables}}"

// calicoNetworkPath returns the keys of a value below calicoNetworkPath of Calico's Installation.
func calicoNetworkPath(keys ...string) []string {
	return append([]string{"installation", "calicoNetwork"}, keys...)
}

// deriveCalicoValues finds the values for Calico's operator. Source: operator.tigera.io/v1 Installation with its defaults and
// checks (pkg/controller/installation and ippool of tigera/operator 1.42), and charts/tigera-operator of 3.32.
func (s *shared) deriveCalicoValues() {
	v := &s.chart
	var pools []any
	for i, subnet := range s.Cluster.Spec.Kubernetes.Networking.PodSubnet.V.Parts() {
		pool, detection := object{"cidr": subnet}, "nodeAddressAutodetectionV4"
		if i > 0 {
			pool["natOutgoing"], detection = "Enabled", "nodeAddressAutodetectionV6" // for IPv4 that is the default
		}
		if v.usesCalicoIPAM() {
			pool["encapsulation"] = "VXLAN"
		}
		pools = append(pools, pool)
		// The operator takes one way to find a node's address, and creates no Calico with two.
		if !v.isSetByUser(calicoNetworkPath(detection)...) {
			v.set("NodeInternalIP", calicoNetworkPath(detection, "kubernetes")...)
		}
	}
	v.set(pools, calicoNetworkPath("ipPools")...)
	// It would mount a folder below /usr, which is read-only on some systems. It is only for policies at the application layer.
	v.set("None", "installation", "flexVolumePath")
	if bin := s.cniBinDir(); bin != defaultCNIBinDir {
		v.set(bin, "installation", "cni", "binDir")
	}
	if mtu := s.smallestMTU(); mtu > 0 {
		v.set(int64(mtu-s.calicoEncapsulationOverhead()), calicoNetworkPath("mtu")...)
	}
	s.deriveCalicoDataplane()
	if v.get(calicoNetworkPath("linuxDataplane")...) == "BPF" {
		s.deriveCalicoInterfaces()
	}
	if v.canDisableBGP() { // each node would wait for another one at port 179
		v.set("Disabled", calicoNetworkPath("bgp")...)
	}
}

// deriveCalicoDataplane chooses the same kind of rules as kube-proxy has. Without kube-proxy Calico does its work, and
// needs the endpoint to find the API.
func (s *shared) deriveCalicoDataplane() {
	v := &s.chart
	proxy := s.Cluster.Spec.Kubernetes.Proxy.Mode
	calico := s.Cluster.Spec.CNI.Calico
	dataplane := calicoNetworkPath("linuxDataplane")
	switch {
	case proxy.V == "none":
		v.requireWithoutKubeProxy(s.problems, "BPF", dataplane...)
		v.set(s.names.endpointHost, "kubernetesServiceEndpoint", "host")
		v.set(s.names.endpointPort, "kubernetesServiceEndpoint", "port")
		s.checkCalicoEndpoint()
	case proxy.V != "nftables":
	case calico.Before(29):
		s.problems.Warnf(or(calico.Chart, calico.Version).At,
			problem.AddNewClusterAlternative("use Calico 3.29 or later", useIPTablesAdvice),
			"this release of Calico does not work with kube-proxy's mode nftables")
	default:
		if v.isSetByUser(dataplane...) && v.get(dataplane...) == "Iptables" {
			s.problems.Warnf(v.user.Place(dataplane...), problem.AddNewClusterAlternative("remove it", useIPTablesAdvice),
				"Calico's rules and those of kube-proxy have to be of one kind, and kube-proxy uses nftables")
		}
		v.set("Nftables", dataplane...)
	}
}

// checkCalicoEndpoint reports an API host that is only in the machines' /etc/hosts. Before 3.32 the operator also
// passes it to pods on the pod network. Source: https://github.com/projectcalico/calico/issues/7165.
func (s *shared) checkCalicoEndpoint() {
	calico := s.Cluster.Spec.CNI.Calico
	if !calico.Before(32) || !s.names.endpointIsOurs || s.chart.get("kubernetesServiceEndpoint", "host") != s.names.endpointHost {
		return
	}
	s.problems.Noticef(or(calico.Chart, calico.Version).At, "without kube-proxy, calico-kube-controllers of this release connects to "+
		"%s, which pods cannot resolve; use Calico 3.32 or later, or set kubernetesServiceEndpoint.host in its values to the "+
		"IP address of a control plane", s.names.endpointHost)
}

// calicoDefaultInterfaces are the interfaces to which Felix attaches its eBPF programs by default. Before 3.30 its own
// tunnels are listed too. Source: BPFDataIfacePattern in felix/config/config_params.go of 3.29 to 3.32.
const (
	calicoDefaultInterfaces = `(en|wl|ww|sl|ib)[Popsx].*|(eth|wlan|wwan|bond).*`
	calicoTunnelInterfaces  = `tunl0$|vxlan.calico$|vxlan-v6.calico$|wireguard.cali$|wg-v6.cali$`
)

var calicoDefaultInterfacePattern = regexp.MustCompile(`^(` + calicoDefaultInterfaces + `)`)

// deriveCalicoInterfaces adds the interfaces of the spec that Felix would ignore, such as lan0 and vlan31. Nothing
// would serve NodePorts and load balancers there.
func (s *shared) deriveCalicoInterfaces() {
	others := map[string]bool{}
	for _, t := range s.targets {
		if t.Node == nil || !t.Network.Known() {
			continue
		}
		for _, name := range t.InterfaceNames() {
			if !calicoDefaultInterfacePattern.MatchString(name) {
				others[regexp.QuoteMeta(name)+"$"] = true
			}
		}
	}
	if len(others) == 0 {
		return
	}
	parts := []string{calicoDefaultInterfaces}
	if s.Cluster.Spec.CNI.Calico.Before(30) {
		parts = append(parts, calicoTunnelInterfaces)
	}
	parts = append(parts, slices.Sorted(maps.Keys(others))...)
	s.chart.set(object{"enabled": true, "bpfDataIfacePattern": "^(" + strings.Join(parts, "|") + ")"}, "defaultFelixConfiguration")
}

// usesCalicoIPAM reports whether Calico itself gives pods their addresses. With other plugins the operator refuses VXLAN.
func (v chartValues) usesCalicoIPAM() bool {
	plugin, addresses := v.get("installation", "cni", "type"), v.get("installation", "cni", "ipam", "type")
	return (plugin == nil || plugin == "Calico") && (addresses == nil || addresses == "Calico")
}

// calicoEncapsulationOverhead returns how many bytes Calico adds to a packet at most. The header of IPv6 has 20 more than that of IPv4.
func (s *shared) calicoEncapsulationOverhead() int {
	switch dual := s.Cluster.DualStack(); {
	case dual && s.chart.felixSetting("wireguardEnabledV6") == true:
		return 80
	case dual:
		return 70 // of VXLAN
	case s.chart.felixSetting("wireguardEnabled") == true:
		return 60
	default:
		return 50 // of VXLAN
	}
}

// felixSetting returns a setting of the program that runs on each node, or nil if its default holds.
func (v chartValues) felixSetting(key string) any {
	if !v.isTrue("defaultFelixConfiguration", "enabled") {
		return nil
	}
	return v.get("defaultFelixConfiguration", key)
}

// canDisableBGP reports whether all packets between machines go through VXLAN.
func (v chartValues) canDisableBGP() bool {
	vxlan, other := v.calicoPoolEncapsulations()
	return vxlan && !other && v.get(calicoNetworkPath("linuxDataplane")...) != "VPP"
}

// calicoPoolEncapsulations reports whether some pools of addresses use VXLAN, and whether some do not.
func (v chartValues) calicoPoolEncapsulations() (vxlan, other bool) {
	pools, _ := v.get(calicoNetworkPath("ipPools")...).([]any)
	for _, item := range pools {
		pool, _ := item.(object)
		if way, _ := pool["encapsulation"].(string); strings.HasPrefix(way, "VXLAN") {
			vxlan = true
		} else {
			other = true
		}
	}
	return vxlan, other
}

// calicoPorts returns the ports that Calico needs between machines, and those at which others read its metrics. Sources:
// the page on Calico's system requirements, and felix/config of 3.32.
func (v chartValues) calicoPorts(dualStack bool) []string {
	var ports []string
	felixPort := func(key string, defaultValue int) string {
		if own := v.felixSetting(key); own != nil {
			return fmt.Sprint(own)
		}
		return fmt.Sprint(defaultValue)
	}
	vxlan, other := v.calicoPoolEncapsulations()
	if vxlan || v.get(calicoNetworkPath("linuxDataplane")...) == "BPF" { // which also sends packets for NodePorts through VXLAN
		ports = append(ports, felixPort("vxlanPort", 4789)+"/udp")
	}
	ports = append(ports, "5473/tcp") // Typha
	if other {
		ports = append(ports, "4") // IPIP, which is the default of a pool. Systems have several names for this protocol
	}
	if v.get(calicoNetworkPath("bgp")...) != "Disabled" {
		ports = append(ports, "179/tcp")
	}
	if v.felixSetting("wireguardEnabled") == true {
		ports = append(ports, felixPort("wireguardListeningPort", 51820)+"/udp")
	}
	if dualStack && v.felixSetting("wireguardEnabledV6") == true {
		ports = append(ports, felixPort("wireguardListeningPortV6", 51821)+"/udp")
	}
	if v.felixSetting("prometheusMetricsEnabled") == true {
		ports = append(ports, felixPort("prometheusMetricsPort", 9091)+"/tcp")
	}
	for _, key := range []string{"nodeMetricsPort", "typhaMetricsPort"} {
		if port := v.get("installation", key); port != nil {
			ports = append(ports, fmt.Sprint(port)+"/tcp")
		}
	}
	return ports
}
