package change

import (
	"regexp"

	"muster/internal/plan"
)

// ProxyModes lists the modes of kube-proxy.
var ProxyModes = []string{"ipvs", "iptables", "nftables"}

// WorkLeaveProxyMode returns the key in ClusterRecord.PendingWork for the nodes whose kube-proxy may still run in a
// former mode.
func WorkLeaveProxyMode(mode string) string { return "leave " + mode }

// ConfiguredProxyMode returns the mode in a KubeProxyConfiguration, or "" if the configuration is nil.
func ConfiguredProxyMode(configuration map[string]any) string {
	settings := plan.ControlPlaneSettings{}
	settings.AddKubeadmConfig(configuration)
	return settings.ProxyMode()
}

// GainsIPVS and LosesIPVS report whether the machine gets or loses the kernel modules and firewall rules for
// kube-proxy's ipvs mode.
func (m *MachineDiff) GainsIPVS() bool {
	return m.ChangesKey("var:IPVS") && m.Conf.Text("IPVS") == "true"
}
func (m *MachineDiff) LosesIPVS() bool {
	return m.ChangesKey("var:IPVS") && m.LastApplied["var:IPVS"] == "true"
}

var proxyModeVariablePattern = regexp.MustCompile(`(?m)^KUBE_PROXY_MODE="(ipvs|iptables|nftables)"$`)

// FormerProxyMode returns the kube-proxy mode that the machine's current files are for, if this run replaces these
// files. Otherwise it returns "".
func (m *MachineDiff) FormerProxyMode() string {
	if m.LosesIPVS() {
		return "ipvs"
	}
	file := m.Plan.Profile.Paths.KubeletEnvironment.V
	if found := proxyModeVariablePattern.FindStringSubmatch(m.Observed[file]); found != nil && m.ChangesKey(file) {
		return found[1]
	}
	return ""
}

// effectiveModules returns the items of a MODULES value. If ipvs is enabled or disabled, it adds nf_conntrack, which
// only moves between MODULES and the ipvs script, and so stays loaded.
func (m *MachineDiff) effectiveModules(assigned string) []string {
	if m.ChangesKey("var:IPVS") {
		return append(ParseBashValues(assigned), "nf_conntrack")
	}
	return ParseBashValues(assigned)
}
