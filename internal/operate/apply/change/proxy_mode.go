package change

import (
	"regexp"

	"muster/internal/plan"
)

// ProxyModes are those of kube-proxy.
var ProxyModes = []string{"ipvs", "iptables", "nftables"}

// LeaveMode returns the piece of work in Awaited for the nodes whose kube-proxy may still run in a former mode.
func LeaveMode(mode string) string { return "leave " + mode }

// ProxyModeIn returns the mode in a KubeProxyConfiguration, or "" if that is nil.
func ProxyModeIn(configuration map[string]any) string {
	settings := plan.ControlPlaneSettings{}
	settings.AddKubeadmConfig(configuration)
	return settings.ProxyMode()
}

// GainsIPVS and LosesIPVS report whether the machine gets or loses the kernel modules and firewall rules of that mode.
func (m *Machine) GainsIPVS() bool { return m.Changes("var:IPVS") && m.Conf.Text("IPVS") == "true" }
func (m *Machine) LosesIPVS() bool {
	return m.Changes("var:IPVS") && m.LastApplied["var:IPVS"] == "true"
}

var notedProxyMode = regexp.MustCompile(`(?m)^KUBE_PROXY_MODE="(ipvs|iptables|nftables)"$`)

// FormerProxyMode returns the mode for which the files were made that this run replaces, or "".
func (m *Machine) FormerProxyMode() string {
	if m.LosesIPVS() {
		return "ipvs"
	}
	file := m.Plan.Profile.Paths.KubeletEnvironment.V
	if found := notedProxyMode.FindStringSubmatch(m.Observed[file]); found != nil && m.Changes(file) {
		return found[1]
	}
	return ""
}

// allModules returns the items of MODULES, with the one that only moves between that list and the script for ipvs.
func (m *Machine) allModules(assigned string) []string {
	if m.Changes("var:IPVS") {
		return append(Items(assigned), "nf_conntrack")
	}
	return Items(assigned)
}
