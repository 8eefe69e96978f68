package change

import (
	"regexp"

	"muster/internal/plan"
)

// ProxyModes are those of kube-proxy.
var ProxyModes = []string{"ipvs", "iptables", "nftables"}

// WorkLeaveProxyMode returns the piece of work in Awaited for the nodes whose kube-proxy may still run in a former mode.
func WorkLeaveProxyMode(mode string) string { return "leave " + mode }

// ConfiguredProxyMode returns the mode in a KubeProxyConfiguration, or "" if that is nil.
func ConfiguredProxyMode(configuration map[string]any) string {
	settings := plan.ControlPlaneSettings{}
	settings.AddKubeadmConfig(configuration)
	return settings.ProxyMode()
}

// GainsIPVS and LosesIPVS report whether the machine gets or loses the kernel modules and firewall rules of that mode.
func (m *MachineDiff) GainsIPVS() bool {
	return m.ChangesKey("var:IPVS") && m.Conf.Text("IPVS") == "true"
}
func (m *MachineDiff) LosesIPVS() bool {
	return m.ChangesKey("var:IPVS") && m.LastApplied["var:IPVS"] == "true"
}

var proxyModeVariablePattern = regexp.MustCompile(`(?m)^KUBE_PROXY_MODE="(ipvs|iptables|nftables)"$`)

// FormerProxyMode returns the mode for which the files were made that this run replaces, or "".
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

// effectiveModules returns the items of MODULES, with the one that only moves between that list and the script for ipvs.
func (m *MachineDiff) effectiveModules(assigned string) []string {
	if m.ChangesKey("var:IPVS") {
		return append(ParseBashValues(assigned), "nf_conntrack")
	}
	return ParseBashValues(assigned)
}
