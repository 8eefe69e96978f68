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

// calicoNetworkPath returns the Helm value path installation.calicoNetwork, followed by keys.
func calicoNetworkPath(keys ...string) []string {
	return append([]string{"installation", "calicoNetwork"}, keys...)
}

// deriveCalicoValues derives the Helm values for Calico's operator from the spec. Source: operator.tigera.io/v1
// Installation with its defaults and checks (pkg/controller/installation and ippool of tigera/operator 1.42), and
// charts/tigera-operator of 3.32.
func (s *shared) deriveCalicoValues() {
	v := &s.chart
	var pools []any
	for i, subnet := range s.Cluster.Spec.Kubernetes.Networking.PodSubnet.V.Parts() {
		pool, detection := object{"cidr": subnet}, "nodeAddressAutodetectionV4"
		if i > 0 {
			pool["natOutgoing"], detection = "Enabled", "nodeAddressAutodetectionV6" // natOutgoing is the default only for IPv4
		}
		if v.usesCalicoIPAM() {
			pool["encapsulation"] = "VXLAN"
		}
		pools = append(pools, pool)
		// The operator accepts only one IP autodetection method, and does not install Calico if two are set.
		if !v.isSetByUser(calicoNetworkPath(detection)...) {
			v.set("NodeInternalIP", calicoNetworkPath(detection, "kubernetes")...)
		}
	}
	v.set(pools, calicoNetworkPath("ipPools")...)
	// FlexVolume would mount a directory below /usr, which is read-only on some OSes. Only application layer policies
	// need it.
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
	if v.canDisableBGP() { // with BGP enabled, each node would wait for a peer on port 179
		v.set("Disabled", calicoNetworkPath("bgp")...)
	}
}

// deriveCalicoDataplane selects the Calico dataplane that matches kube-proxy's mode. Without kube-proxy, Calico's eBPF
// dataplane handles Services, and needs the control plane endpoint to reach the API server.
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

// checkCalicoEndpoint reports an API server host name that resolves only through the machines' /etc/hosts. Before
// 3.32, the operator also passes that name to pods on the pod network. Source:
// https://github.com/projectcalico/calico/issues/7165.
func (s *shared) checkCalicoEndpoint() {
	calico := s.Cluster.Spec.CNI.Calico
	if !calico.Before(32) || !s.names.endpointIsOurs || s.chart.get("kubernetesServiceEndpoint", "host") != s.names.endpointHost {
		return
	}
	s.problems.Noticef(or(calico.Chart, calico.Version).At, "without kube-proxy, calico-kube-controllers of this release connects to "+
		"%s, which pods cannot resolve; use Calico 3.32 or later, or set kubernetesServiceEndpoint.host in its values to the "+
		"IP address of a control plane", s.names.endpointHost)
}

// These patterns match the interfaces to which Calico's Felix attaches its eBPF programs by default. Before 3.30, the
// default also lists Calico's tunnels. Source: BPFDataIfacePattern in felix/config/config_params.go of 3.29 to 3.32.
const (
	calicoDefaultInterfaces = `(en|wl|ww|sl|ib)[Popsx].*|(eth|wlan|wwan|bond).*`
	calicoTunnelInterfaces  = `tunl0$|vxlan.calico$|vxlan-v6.calico$|wireguard.cali$|wg-v6.cali$`
)

var calicoDefaultInterfacePattern = regexp.MustCompile(`^(` + calicoDefaultInterfaces + `)`)

// deriveCalicoInterfaces extends Felix's interface pattern with the spec's interfaces that the default does not match,
// such as lan0 and vlan31. Otherwise NodePorts and load balancers would not work on those interfaces.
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

// usesCalicoIPAM reports whether Calico assigns the pods' IP addresses. With other plugins, the operator rejects
// VXLAN.
func (v chartValues) usesCalicoIPAM() bool {
	plugin, addresses := v.get("installation", "cni", "type"), v.get("installation", "cni", "ipam", "type")
	return (plugin == nil || plugin == "Calico") && (addresses == nil || addresses == "Calico")
}

// calicoEncapsulationOverhead returns the maximum number of bytes that Calico adds to a packet. An IPv6 header is 20
// bytes longer than an IPv4 header.
func (s *shared) calicoEncapsulationOverhead() int {
	switch dual := s.Cluster.DualStack(); {
	case dual && s.chart.felixSetting("wireguardEnabledV6") == true:
		return 80
	case dual:
		return 70 // VXLAN over IPv6
	case s.chart.felixSetting("wireguardEnabled") == true:
		return 60
	default:
		return 50 // VXLAN over IPv4
	}
}

// felixSetting returns a setting of Felix, Calico's node agent, or nil if the default applies.
func (v chartValues) felixSetting(key string) any {
	if !v.isTrue("defaultFelixConfiguration", "enabled") {
		return nil
	}
	return v.get("defaultFelixConfiguration", key)
}

// canDisableBGP reports whether all of Calico's traffic between machines goes through VXLAN.
func (v chartValues) canDisableBGP() bool {
	vxlan, other := v.calicoPoolEncapsulations()
	return vxlan && !other && v.get(calicoNetworkPath("linuxDataplane")...) != "VPP"
}

// calicoPoolEncapsulations reports whether any IP pool uses VXLAN, and whether any IP pool does not.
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

// calicoPorts returns the ports that Calico needs between machines, and its metrics ports. Sources: Calico's system
// requirements page, and felix/config of 3.32.
func (v chartValues) calicoPorts(dualStack bool) []string {
	var ports []string
	felixPort := func(key string, defaultValue int) string {
		if own := v.felixSetting(key); own != nil {
			return fmt.Sprint(own)
		}
		return fmt.Sprint(defaultValue)
	}
	vxlan, other := v.calicoPoolEncapsulations()
	// The eBPF dataplane also sends NodePort traffic through VXLAN.
	if vxlan || v.get(calicoNetworkPath("linuxDataplane")...) == "BPF" {
		ports = append(ports, felixPort("vxlanPort", 4789)+"/udp")
	}
	ports = append(ports, "5473/tcp") // Typha
	if other {
		ports = append(ports, "4") // IPIP, the default for an IP pool; given by number because its name differs between OSes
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
