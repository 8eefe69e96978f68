package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/spec"
)

// trafficList collects the entries of a node.ClusterTraffic.
type trafficList []string

// add does nothing if the spec lacks one of the IP addresses.
func (l *trafficList) add(from, to netip.Addr, ports ...string) {
	if !from.IsValid() || !to.IsValid() {
		return
	}
	for _, port := range ports {
		*l = append(*l, fmt.Sprintf("%s %s %s", from, to, port))
	}
}

// clusterTraffic returns the traffic without which the node does not work. It omits what is optional, such as
// NodePorts and metrics.
func (m *machine) clusterTraffic() node.ClusterTraffic {
	var needed trafficList
	own := nodeIPv4(m.Target)
	needed.add(own, own, m.kubeletPort())
	traffic := node.ClusterTraffic{PodNIC: m.podNIC(), CNIForwardOption: "--insert"}
	if m.Cluster.Spec.CNI.Flannel.Version.Set {
		traffic.CNIForwardOption = "--append"
	}
	for _, subnet := range parseNetworks(m.Cluster.Spec.Kubernetes.Networking.PodSubnet.V.Parts()) {
		pod := subnet.Addr().Next().Next()
		traffic.PodAddresses = append(traffic.PodAddresses, pod.String())
		m.addPodTraffic(&needed, pod)
	}
	for _, other := range m.targets {
		if other.Node != m.Node {
			m.addNodeTraffic(&needed, other, m.Target)
			m.addNodeTraffic(&needed, m.Target, other)
		}
	}
	traffic.Needed = needed
	return traffic
}

// podNIC returns a name that the NIC towards a pod typically has.
func (m *machine) podNIC() string {
	switch cni := m.Cluster.Spec.CNI; {
	case cni.Cilium.Known():
		return "lxc0"
	case cni.Calico.Known():
		return "cali0"
	}
	return "cni0"
}

// addPodTraffic adds a pod's DNS query, which the node forwards, and its connection to the node's own API server.
// Calico accepts that connection itself, in iptables' chain INPUT.
func (m *machine) addPodTraffic(needed *trafficList, pod netip.Addr) {
	if bypass, _ := m.netfilterBypass(); bypass != "" || (pod.Is6() && !nodeIPv6(m.Target).IsValid()) {
		return
	}
	needed.add(pod, pod.Next(), "53/udp")
	if m.IsControlPlane() && pod.Is4() && !m.Cluster.Spec.CNI.Calico.Known() {
		needed.add(pod, nodeIPv4(m.Target), tcpPort(m.Kubernetes.APIServer.BindPort.V))
	}
}

func (m *machine) addNodeTraffic(needed *trafficList, from, to spec.Target) {
	rendezvous := m.Cluster.Spec.Rendezvous
	var ports []string
	if to.IsControlPlane() {
		ports = append(ports, tcpPort(to.Kubernetes.APIServer.BindPort.V), tcpPort(rendezvous.Port.V))
	}
	if from.IsControlPlane() {
		ports = append(ports, m.kubeletPortOf(to))
	}
	if from.IsControlPlane() && to.IsControlPlane() {
		ports = append(ports, "2379/tcp", "2380/tcp", tcpPort(rendezvous.RaftPort.V))
	}
	needed.add(nodeIPv4(from), nodeIPv4(to), slices.Concat(ports, m.podNetworkPorts(wireGuardIPv6Port))...)
	if m.Cluster.DualStack() && !m.Cluster.Spec.CNI.Cilium.Known() { // Cilium's tunnels use only IPv4
		needed.add(nodeIPv6(from), nodeIPv6(to), m.podNetworkPorts(wireGuardIPv4Port)...)
	}
}

// flannel and Calico have one WireGuard port for each IP version.
const (
	wireGuardIPv4Port = "51820/udp"
	wireGuardIPv6Port = "51821/udp"
)

// podNetworkPorts returns the CNI plugin's UDP tunnels, and Calico's ports for Typha and BGP, except for one port.
func (m *machine) podNetworkPorts(except string) []string {
	return slices.DeleteFunc(m.cniPorts(), func(port string) bool {
		isCalicos := m.Cluster.Spec.CNI.Calico.Known() && (port == "5473/tcp" || port == "179/tcp")
		return port == except || (!strings.HasSuffix(port, "/udp") && !isCalicos)
	})
}

func tcpPort(port int) string { return fmt.Sprintf("%d/tcp", port) }
