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
	ciliumHost = "k8sServiceHost"
	ciliumPort = "k8sServicePort"
)

// text returns the chart's value below some keys, or "" if it has none.
func (v chartValues) text(keys ...string) string {
	if value := v.get(keys...); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

// require is set for a value without which Cilium does not start. It also replaces an empty value, which a copy of the
// chart's default values has.
func (v *chartValues) require(value any, key string) {
	if v.has(key) && v.text(key) == "" {
		v.own.V = decode.Patch(v.own.V, object{key: nil})
	}
	v.set(value, key)
}

// deriveCiliumAPI tells Cilium where the API server is. With kube-proxy, an empty host works too: Cilium then uses the
// Service "kubernetes".
func (s *shared) deriveCiliumAPI() {
	v := &s.chart
	hasOtherWay := v.text("k8sServiceHostRef", "name") != "" || v.text("k8s", "apiServerURLs") != "" ||
		v.text("kubeConfigPath") != "" || strings.Contains(v.text("extraEnv"), "KUBERNETES_SERVICE_HOST")
	switch {
	case s.withoutProxyProgram() && !hasOtherWay:
		v.require(s.names.endpointHost, ciliumHost)
		v.set(s.names.endpointPort, ciliumPort)
	case !v.has("k8sServiceHostRef"): // the chart refuses both
		v.set(s.names.endpointHost, ciliumHost)
		v.set(s.names.endpointPort, ciliumPort)
	}
	if host := v.text(ciliumHost); host != "" && host != "auto" { // with auto, the chart reads the ConfigMap cluster-info
		v.require(s.names.endpointPort, ciliumPort)
		s.checkCiliumAPI(strings.ToLower(strings.Trim(host, "[]")), v.text(ciliumPort))
	}
}

// checkCiliumAPI reports an API host or port that the spec does not have. Messages quote neither, because the values may
// be private.
func (s *shared) checkCiliumAPI(host, port string) {
	const fix = "remove " + ciliumHost + " and " + ciliumPort + ": Muster sets them to the control plane endpoint"
	k := &s.Cluster.Spec.Kubernetes
	isEndpoint := strings.EqualFold(host, s.names.endpointHost) || (k.VirtualIP.Set && host == k.VirtualIP.V.String())
	if isEndpoint && port == s.names.endpointPort {
		return
	}
	at := s.chart.own.Place(ciliumPort)
	if s.chart.has(ciliumHost) && !isEndpoint {
		at = s.chart.own.Place(ciliumHost)
	}
	isControlPlanes := isEndpoint && (s.names.endpointIsOurs || k.VirtualIP.Set)
	isMachine := false
	for _, t := range s.targets {
		if !loopback(host) && !hasHost(t, host) && !(isControlPlanes && t.IsControlPlane()) {
			continue
		}
		isMachine = true
		if !s.mayServeAPI(t, port) {
			s.problems.Warnf(at, fix,
				"Cilium cannot reach the API server: nothing in the spec listens at this host and port on %s", t.Name.V)
			return
		}
	}
	address, _ := netip.ParseAddr(host) // a name is in no subnet
	switch isService := k.Networking.ServiceSubnet.V.Parsed.Contains(address) || strings.HasPrefix(host, "kubernetes.default"); {
	case isService && s.withoutProxyProgram():
		s.problems.Warnf(at, fix, "Cilium cannot reach the API server through a Service, because the cluster has no kube-proxy")
	case isService, isMachine, !isEndpoint && slices.Contains(decode.Strings(k.APIServer.CertSANs), host):
	default:
		s.problems.Add(problem.Problem{Severity: problem.Notice, At: at, Instead: fix,
			Message: "this is not the cluster's control plane endpoint, and Cilium starts only if it reaches the API server here"})
	}
}

// hasHost reports whether a name or an IP address belongs to a node.
func hasHost(t spec.Target, host string) bool {
	n := t.Node
	return n != nil && slices.Contains(append(decode.Strings(n.Aliases), n.Name.V, n.Address.V.String(), n.Address.V.IPv6.String()), host)
}

// mayServeAPI reports whether a machine's API server has a port, or whether a file, unit or command mentions the port, as the
// configuration of a local load balancer does.
func (s *shared) mayServeAPI(t spec.Target, port string) bool {
	if t.IsControlPlane() && port == strconv.Itoa(t.Kubernetes.APIServer.BindPort.V) {
		return true
	}
	return slices.ContainsFunc(t.AllTexts(s.contentsOf), func(text string) bool { return strings.Contains(text, port) })
}
