package plan

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"muster/internal/spec"
)

// deriveCiliumValues finds the values for Cilium. Source: install/kubernetes/cilium of 1.19 and 1.20.
func (s *shared) deriveCiliumValues() {
	v, subnet := &s.chart, s.Cluster.Spec.Kubernetes.Networking.PodSubnet.V.String()
	v.set("kubernetes", "ipam", "mode") // each node has its part of the pod network from Kubernetes
	if v.get("ipam", "mode") == "cluster-pool" {
		v.set([]any{subnet}, "ipam", "operator", "clusterPoolIPv4PodCIDRList")
	}
	if s.Cluster.DualStack() {
		s.deriveCiliumIPv6()
	}
	if v.usesNativeRouting() {
		v.setNativeRoutingCIDR(subnet, "IPv4")
		// Somebody has to tell each machine the way to the pods of the others.
		if directRoutes := v.get("autoDirectNodeRoutes"); (directRoutes == nil && !v.isTrue("bgpControlPlane", "enabled")) ||
			directRoutes == true {
			v.set(true, "autoDirectNodeRoutes")
			v.set(true, "directRoutingSkipUnreachable") // a machine in another network is no error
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
	if len(s.targets) == 1 { // two replicas of the operator do not fit on one node
		v.set(int64(1), "operator", "replicas")
	}
	if mtu := s.smallestMTU(); mtu > 0 {
		v.set(int64(mtu), "MTU")
	}
	if v.isTrue("hubble", "ui", "enabled") && !v.isTrue("hubble", "ui", "standalone", "enabled") {
		v.set(true, "hubble", "relay", "enabled") // the chart refuses the pages of Hubble without it
	}
	if !s.Cluster.Spec.CNI.Cilium.Chart.Set {
		s.checkRemovedCiliumValues()
	}
}

// deriveCiliumIPv6 gives pods addresses of IPv6 too.
func (s *shared) deriveCiliumIPv6() {
	v, subnet := &s.chart, s.Cluster.Spec.Kubernetes.Networking.PodSubnet.V.IPv6.String()
	v.set(true, "ipv6", "enabled")
	if v.get("ipam", "mode") == "cluster-pool" {
		v.set([]any{subnet}, "ipam", "operator", "clusterPoolIPv6PodCIDRList")
		v.set(int64(s.Cluster.IPv6NodeMask()), "ipam", "operator", "clusterPoolIPv6MaskSize") // the chart's /120 gives too many parts
	}
	if v.usesNativeRouting() {
		v.setNativeRoutingCIDR(subnet, "IPv6")
	}
}

// setNativeRoutingCIDR sets the native routing CIDR of an IP family. An agent that masquerades does not start without it.
func (v *chartValues) setNativeRoutingCIDR(subnet, family string) {
	key := strings.ToLower(family) + "NativeRoutingCIDR"
	usesPodSubnet := slices.Contains([]string{"kubernetes", "cluster-pool"}, v.getString("ipam", "mode"))
	if usesPodSubnet && v.getString("enable"+family+"Masquerade") != "false" && !v.isTrue("ipMasqAgent", "enabled") {
		v.setRequired(subnet, key)
		return
	}
	v.set(subnet, key)
}

// usesNativeRouting reports whether Cilium sends the packets of pods without a tunnel. Up to 1.14 the value was called tunnel.
func (v chartValues) usesNativeRouting() bool {
	return v.get("routingMode") == "native" || v.get("tunnel") == "disabled"
}

// checkRemovedCiliumValues refuses values of older releases, which many guides have. Source: "fail" in the templates of the chart of 1.20.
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
	// Without kube-proxy only true is accepted in any case.
	replaces := fmt.Sprint(v.get("kubeProxyReplacement"))
	if !s.isKubeProxyDisabled() && !slices.Contains([]string{"true", "false", "<nil>", ""}, replaces) {
		problems.ProgramErrorf(v.user.Place("kubeProxyReplacement"), "remove it: it is derived from kubernetes.proxy.mode", message,
			"kubeProxyReplacement: "+replaces)
	}
}

// ciliumPorts returns the ports that Cilium needs between machines, and those at which others read its metrics. Source:
// "Firewall Rules" in Cilium's system requirements, and the host ports of the chart of 1.20.
func (v chartValues) ciliumPorts() []string {
	var ports []string
	// With native routing these two still send some packets through a tunnel.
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

// ciliumServiceMonitors are the parts of Cilium that may have an object of the kind ServiceMonitor, with whether each
// has metrics by default.
// Source: the conditions in the templates of the chart of 1.20.
var ciliumServiceMonitors = []struct {
	keys  []string
	usual bool
}{
	{[]string{"prometheus"}, false}, {[]string{"operator", "prometheus"}, true}, {[]string{"envoy", "prometheus"}, true},
	{[]string{"hubble", "relay", "prometheus"}, false}, {[]string{"hubble", "metrics"}, false},
}

// checkCiliumCRDs reports kinds that Cilium's chart needs and nobody defines. Helm does not install a chart without them, and
// without a pod network no add-on can bring them. Kinds in manifests are defined before the pod network.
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

// hasCRDsForGroup reports whether a manifest defines kinds of an API group. It may be in one that machines fetch.
func (s *shared) hasCRDsForGroup(group string) bool {
	return slices.ContainsFunc(s.Cluster.Spec.Manifests.Items, func(manifest spec.Manifest) bool {
		if manifest.URL.Set {
			return true
		}
		text, _ := s.ReadFile(manifest.File.V) // a file that cannot be read is reported with its machine
		return bytes.Contains(text, []byte("CustomResourceDefinition")) && bytes.Contains(text, []byte(group))
	})
}
