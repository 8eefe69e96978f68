package plan

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"muster/internal/spec"
)

// deriveCiliumValues derives Cilium's Helm values from the spec. Source: install/kubernetes/cilium of 1.19 and 1.20.
func (s *shared) deriveCiliumValues() {
	v, subnet := &s.chart, s.Cluster.Spec.Kubernetes.Networking.PodSubnet.V.String()
	v.set("kubernetes", "ipam", "mode") // Kubernetes assigns each node its pod CIDR
	if v.get("ipam", "mode") == "cluster-pool" {
		v.set([]any{subnet}, "ipam", "operator", "clusterPoolIPv4PodCIDRList")
	}
	if s.Cluster.DualStack() {
		s.deriveCiliumIPv6()
	}
	if v.usesNativeRouting() {
		v.setNativeRoutingCIDR(subnet, "IPv4")
		// Each machine needs routes to the other machines' pods, either from BGP or as direct node routes.
		if directRoutes := v.get("autoDirectNodeRoutes"); (directRoutes == nil && !v.isTrue("bgpControlPlane", "enabled")) ||
			directRoutes == true {
			v.set(true, "autoDirectNodeRoutes")
			v.set(true, "directRoutingSkipUnreachable") // tolerate machines in another network
		}
	}
	if bin := s.cniBinDir(); bin != defaultCNIBinDir {
		v.set(bin, "cni", "binPath")
	}
	if s.isKubeProxyDisabled() {
		v.requireWithoutKubeProxy(s.problems, true, "kubeProxyReplacement")
	} else {
		v.set(false, "kubeProxyReplacement")
	}
	s.deriveCiliumAPIEndpoint()
	// These pods read their ConfigMaps only at startup. Without a restart, gen apply would test the old settings.
	v.set(true, "rollOutCiliumPods")
	v.set(true, "operator", "rollOutPods")
	v.set(true, "envoy", "rollOutPods")
	if len(s.targets) == 1 { // two replicas of the operator cannot run on one node
		v.set(int64(1), "operator", "replicas")
	}
	if mtu := s.smallestMTU(); mtu > 0 {
		v.set(int64(mtu), "MTU")
	}
	if v.isTrue("hubble", "ui", "enabled") && !v.isTrue("hubble", "ui", "standalone", "enabled") {
		v.set(true, "hubble", "relay", "enabled") // the chart rejects the Hubble UI without the relay
	}
	if !s.Cluster.Spec.CNI.Cilium.Chart.Set {
		s.checkRemovedCiliumValues()
	}
}

// deriveCiliumIPv6 derives the Helm values that give pods IPv6 addresses.
func (s *shared) deriveCiliumIPv6() {
	v, subnet := &s.chart, s.Cluster.Spec.Kubernetes.Networking.PodSubnet.V.IPv6.String()
	v.set(true, "ipv6", "enabled")
	if v.get("ipam", "mode") == "cluster-pool" {
		v.set([]any{subnet}, "ipam", "operator", "clusterPoolIPv6PodCIDRList")
		// The chart's default of /120 yields too many node ranges.
		v.set(int64(s.Cluster.IPv6NodeMask()), "ipam", "operator", "clusterPoolIPv6MaskSize")
	}
	if v.usesNativeRouting() {
		v.setNativeRoutingCIDR(subnet, "IPv6")
	}
}

// setNativeRoutingCIDR sets the native routing CIDR of an IP family. With masquerading, the Cilium agent does not
// start without this value.
func (v *chartValues) setNativeRoutingCIDR(subnet, family string) {
	key := strings.ToLower(family) + "NativeRoutingCIDR"
	usesPodSubnet := slices.Contains([]string{"kubernetes", "cluster-pool"}, v.getString("ipam", "mode"))
	if usesPodSubnet && v.getString("enable"+family+"Masquerade") != "false" && !v.isTrue("ipMasqAgent", "enabled") {
		v.setOverridingEmpty(subnet, key)
		return
	}
	v.set(subnet, key)
}

// usesNativeRouting reports whether Cilium routes pod traffic without a tunnel. Up to 1.14, routingMode was called
// tunnel.
func (v chartValues) usesNativeRouting() bool {
	return v.get("routingMode") == "native" || v.get("tunnel") == "disabled"
}

// checkRemovedCiliumValues rejects Helm values that Cilium has removed but many guides still show. Source: "fail" in
// the templates of the chart of 1.20.
func (s *shared) checkRemovedCiliumValues() {
	const message = "Helm does not install Cilium: its chart has no %s any more"
	v, problems := s.chart, s.problems
	switch tunnel := fmt.Sprint(v.get("tunnel")); tunnel {
	case "<nil>", "":
	case "disabled":
		problems.ProgramErrorf(v.user.Place("tunnel"), "set routingMode: native", message, "tunnel")
	default:
		problems.ProgramErrorf(v.user.Place("tunnel"), "set tunnelProtocol: "+tunnel, message, "tunnel")
	}
	// Without kube-proxy, requireWithoutKubeProxy has already rejected every value except true.
	replaces := fmt.Sprint(v.get("kubeProxyReplacement"))
	if !s.isKubeProxyDisabled() && !slices.Contains([]string{"true", "false", "<nil>", ""}, replaces) {
		problems.ProgramErrorf(v.user.Place("kubeProxyReplacement"), "remove it: it is derived from kubernetes.proxy.mode", message,
			"kubeProxyReplacement: "+replaces)
	}
}

// ciliumPorts returns the ports that Cilium needs between machines, and its metrics ports. Source: "Firewall Rules" in
// Cilium's system requirements, and the host ports of the chart of 1.20.
func (v chartValues) ciliumPorts() []string {
	var ports []string
	// Geneve DSR dispatch and the egress gateway use a tunnel even with native routing.
	if !v.usesNativeRouting() || v.get("loadBalancer", "dsrDispatch") == "geneve" || v.isTrue("egressGateway", "enabled") {
		defaultValue := 8472 // VXLAN
		if v.get("tunnelProtocol") == "geneve" || v.get("tunnel") == "geneve" {
			defaultValue = 6081
		}
		ports = append(ports, v.portOrDefault(defaultValue, "tunnelPort")+"/udp")
	}
	ports = append(ports, "4240/tcp", v.portOrDefault(4244, "hubble", "peerService", "targetPort")+"/tcp") // health checks, Hubble
	if v.isTrue("encryption", "enabled") {
		switch v.get("encryption", "type") {
		case "wireguard":
			ports = append(ports, "51871/udp")
		case nil, "ipsec":
			ports = append(ports, "esp")
		}
	}
	if v.isTrue("bgpControlPlane", "enabled") {
		ports = append(ports, "179/tcp")
	}
	metricsEnabled := v.isTrue("prometheus", "enabled")
	for _, p := range []struct {
		needed bool
		usual  int
		keys   []string
	}{
		{v.isTrue("authentication", "mutual", "spire", "enabled"), 4250, []string{"authentication", "mutual", "port"}},
		{metricsEnabled, 9962, []string{"prometheus", "port"}},
		{metricsEnabled || v.isTrue("operator", "prometheus", "enabled"), 9963, []string{"operator", "prometheus", "port"}},
		{metricsEnabled || v.isTrue("envoy", "prometheus", "enabled"), 9964, []string{"envoy", "prometheus", "port"}},
		{v.get("hubble", "metrics", "enabled") != nil, 9965, []string{"hubble", "metrics", "port"}},
	} {
		if p.needed {
			ports = append(ports, v.portOrDefault(p.usual, p.keys...)+"/tcp")
		}
	}
	return ports
}

// ciliumServiceMonitors lists the Cilium components that can have a ServiceMonitor, and whether each enables metrics
// by default. Source: the conditions in the templates of the chart of 1.20.
var ciliumServiceMonitors = []struct {
	keys  []string
	usual bool
}{
	{[]string{"prometheus"}, false}, {[]string{"operator", "prometheus"}, true}, {[]string{"envoy", "prometheus"}, true},
	{[]string{"hubble", "relay", "prometheus"}, false}, {[]string{"hubble", "metrics"}, false},
}

// checkCiliumCRDs reports CRDs that Cilium's chart needs and that no manifest defines. Helm does not install the chart
// without them, and add-ons are installed only after the CNI plugin. CRDs in spec.manifests are the exception: they
// are applied before the CNI plugin. Cilium's operator also depends on that order, because it looks for the Gateway
// API only once.
func (s *shared) checkCiliumCRDs() {
	v := s.chart
	const instead = "add a manifest that defines it to spec.manifests, or remove it"
	for _, m := range ciliumServiceMonitors {
		at := append(slices.Clone(m.keys), "serviceMonitor", "enabled")
		metricsEnabled := v.get(append(slices.Clone(m.keys), "enabled")...)
		if v.isTrue(at...) && ((metricsEnabled == nil && m.usual) || (metricsEnabled != nil && metricsEnabled != false)) &&
			!s.hasCRDsForGroup("monitoring.coreos.com") {
			s.problems.ProgramErrorf(v.user.Place(at...), instead,
				"Helm does not install Cilium: the cluster has no kind ServiceMonitor of "+
					"monitoring.coreos.com")
		}
	}
	if at := []string{"hubble", "tls", "auto", "method"}; v.get(at...) == "certmanager" && !s.hasCRDsForGroup("cert-manager.io") {
		s.problems.ProgramErrorf(v.user.Place(at...), instead,
			"Helm does not install Cilium: the cluster has no kind Certificate of cert-manager.io")
	}
	if at := []string{"gatewayAPI", "enabled"}; v.isTrue(at...) && !s.hasCRDsForGroup("gateway.networking.k8s.io") {
		s.problems.Warnf(v.user.Place(at...),
			"name the manifest of the Gateway API's release under spec.manifests: its kinds are then defined before Cilium comes",
			"Cilium looks for the kinds of the Gateway API only when its operator starts, and the cluster has none")
	}
}

// hasCRDsForGroup reports whether a manifest of the spec defines CRDs of an API group. A manifest given by URL is
// assumed to define them.
func (s *shared) hasCRDsForGroup(group string) bool {
	return slices.ContainsFunc(s.Cluster.Spec.Manifests.Items, func(manifest spec.Manifest) bool {
		if manifest.URL.Set {
			return true
		}
		text, _ := s.ReadFile(manifest.File.V) // a read error is reported when the machine is planned
		return bytes.Contains(text, []byte("CustomResourceDefinition")) && bytes.Contains(text, []byte(group))
	})
}
