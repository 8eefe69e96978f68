package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

const (
	ciliumAPIHostKey = "k8sServiceHost"
	ciliumAPIPortKey = "k8sServicePort"
)

// getString returns the Helm value at the key path as a string, or "" if it is not set.
func (v chartValues) getString(keys ...string) string {
	if value := v.get(keys...); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

// setOverridingEmpty sets a Helm value that Cilium needs to start. Unlike set, it also overrides an empty user value, as
// found in a copy of the chart's default values.
func (v *chartValues) setOverridingEmpty(value any, key string) {
	if v.isSetByUser(key) && v.getString(key) == "" {
		v.user.V = decode.Patch(v.user.V, object{key: nil})
	}
	v.set(value, key)
}

// deriveCiliumAPIEndpoint sets the API server's host and port for Cilium. With kube-proxy, an empty host also works:
// Cilium then uses the Service "kubernetes".
func (s *shared) deriveCiliumAPIEndpoint() {
	v := &s.chart
	hasOtherWay := v.getString("k8sServiceHostRef", "name") != "" || v.getString("k8s", "apiServerURLs") != "" ||
		v.getString("kubeConfigPath") != "" || strings.Contains(v.getString("extraEnv"), "KUBERNETES_SERVICE_HOST")
	switch {
	case s.isKubeProxyDisabled() && !hasOtherWay:
		v.setOverridingEmpty(s.names.endpointHost, ciliumAPIHostKey)
		v.set(s.names.endpointPort, ciliumAPIPortKey)
	case !v.isSetByUser("k8sServiceHostRef"): // the chart rejects k8sServiceHostRef together with k8sServiceHost
		v.set(s.names.endpointHost, ciliumAPIHostKey)
		v.set(s.names.endpointPort, ciliumAPIPortKey)
	}
	if host := v.getString(ciliumAPIHostKey); host != "" && host != "auto" { // with auto, the chart reads the ConfigMap cluster-info
		v.setOverridingEmpty(s.names.endpointPort, ciliumAPIPortKey)
		s.checkCiliumAPIEndpoint(strings.ToLower(strings.Trim(host, "[]")), v.getString(ciliumAPIPortKey))
	}
}

// checkCiliumAPIEndpoint reports an API server host or port in Cilium's values that matches nothing in the spec. The
// messages quote neither, because the values may be private.
func (s *shared) checkCiliumAPIEndpoint(host, port string) {
	const fix = "remove " + ciliumAPIHostKey + " and " + ciliumAPIPortKey + ": Muster sets them to the control plane endpoint"
	k := &s.Cluster.Spec.Kubernetes
	isEndpoint := strings.EqualFold(host, s.names.endpointHost) || (k.VirtualIP.Set && host == k.VirtualIP.V.String())
	if isEndpoint && port == s.names.endpointPort {
		return
	}
	at := s.chart.user.Place(ciliumAPIPortKey)
	if s.chart.isSetByUser(ciliumAPIHostKey) && !isEndpoint {
		at = s.chart.user.Place(ciliumAPIHostKey)
	}
	isControlPlanes := isEndpoint && (s.names.endpointIsOurs || k.VirtualIP.Set)
	isMachine := false
	for _, t := range s.targets {
		if !isLoopbackHost(host) && !nodeHasNameOrIP(t, host) && !(isControlPlanes && t.IsControlPlane()) {
			continue
		}
		isMachine = true
		if !s.mayServeAPI(t, port) {
			s.problems.Warnf(at, fix,
				"Cilium cannot reach the API server: nothing in the spec listens at this host and port on %s", t.Name.V)
			return
		}
	}
	address, _ := netip.ParseAddr(host) // a host name yields an invalid address, which is in no subnet
	switch isService := k.Networking.ServiceSubnet.V.Parsed.Contains(address) || strings.HasPrefix(host, "kubernetes.default"); {
	case isService && s.isKubeProxyDisabled():
		s.problems.Warnf(at, fix, "Cilium cannot reach the API server through a Service, because the cluster has no kube-proxy")
	case isService, isMachine, !isEndpoint && slices.Contains(decode.Strings(k.APIServer.CertSANs), host):
	default:
		s.problems.Add(problem.Problem{Severity: problem.Notice, At: at, Instead: fix,
			Message: "this is not the cluster's control plane endpoint, and Cilium starts only if it reaches the API server here"})
	}
}

// nodeHasNameOrIP reports whether host is the node's name, one of its aliases or one of its IP addresses.
func nodeHasNameOrIP(t spec.Target, host string) bool {
	n := t.Node
	return n != nil && slices.Contains(append(decode.Strings(n.Aliases), n.Name.V, n.Address.V.String(), n.Address.V.IPv6.String()), host)
}

// mayServeAPI reports whether the machine's API server listens on the port, or whether a file, unit or command
// mentions the port, such as the configuration of a local load balancer.
func (s *shared) mayServeAPI(t spec.Target, port string) bool {
	if t.IsControlPlane() && port == strconv.Itoa(t.Kubernetes.APIServer.BindPort.V) {
		return true
	}
	return slices.ContainsFunc(t.AllTexts(s.contentsOf), func(text string) bool { return strings.Contains(text, port) })
}
