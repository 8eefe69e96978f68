package plan

import (
	"cmp"
	"slices"
)

// ProxyMode returns kube-proxy's mode, or "" if the cluster has no kube-proxy.
func (s ControlPlaneSettings) ProxyMode() string { return s[proxyModeKey] }

// ProxyCleansUpOldMode reports whether kube-proxy, started in the new mode, removes the rules of the old mode. Source:
// platformCleanup in cmd/kube-proxy/app/server_linux.go.
func ProxyCleansUpOldMode(was, is string) bool {
	return was != "" && is != "" && (was == "nftables") != (is == "nftables")
}

// ProxyModeChange describes a change of kube-proxy's mode, and the circumstances that may forbid it.
type ProxyModeChange struct {
	From, To string
	// Upgrades is true if the control plane's Kubernetes version changes in the same run.
	Upgrades bool
	// ByDefault is true if the spec is known not to set a mode. This cannot be determined from boot configs.
	ByDefault bool
	// Workloads has the names of the CNI plugin's chart or workloads. It may also include unrelated workloads.
	Workloads []string
}

// Refusals returns a breaking change if this cluster does not support a mode change that immutableSettings allows in
// general.
func (m ProxyModeChange) Refusals() []BreakingChange {
	refuse := func(why, more string) []BreakingChange {
		return []BreakingChange{{Setting: "proxy.mode", Was: m.From, Is: m.To,
			Message: formatRefusal("proxy.mode", m.From, m.To, why, setProxyModeAdvice(m.From)+more)}}
	}
	switch {
	case !ProxyCleansUpOldMode(m.From, m.To):
		return nil
	case slices.ContainsFunc(m.Workloads, isCalicoWorkload):
		return refuse("Calico's dataplane has to change with it, which gen apply does not do",
			`, or follow docs/configure/networking.md, "Move Calico to nftables"`)
	case m.Upgrades:
		return refuse("an upgrade restarts kube-proxy without any check (the default changes with 1.35)",
			", or apply mode: "+m.To+" in a separate run, before or after the upgrade")
	case m.ByDefault:
		return refuse("the spec names no mode, and a default moves no cluster", ", or mode: "+m.To+" to move it")
	}
	return nil
}

func isCalicoWorkload(workload string) bool {
	return slices.Contains([]string{"calico", "calico-node", "tigera-operator", "canal"}, workload)
}

func setProxyModeAdvice(mode string) string {
	return "set proxy: {mode: " + cmp.Or(mode, "none") + "} under kubernetes"
}
