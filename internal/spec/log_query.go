package spec

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"muster/internal/decode"
	"muster/internal/kube"
)

// The kubelet's log query serves a machine's journal to gen logs. A kubelet does not start if the query is enabled
// without its feature gate or without enableSystemLogHandler. Source: pkg/kubelet/apis/config/validation of
// Kubernetes 1.37.
const (
	// LogQueryKey is the field of KubeletConfiguration that enables the log query.
	LogQueryKey  = "enableSystemLogQuery"
	logQueryGate = "NodeLogQuery"
)

// LogQueryKubeletConfig returns the KubeletConfiguration fields that enable the log query on all machines. It returns
// nil if any machine's settings exclude the query, because that machine's earlier boot configs must still work.
func (c *Cluster) LogQueryKubeletConfig() map[string]any {
	defaults := c.logQueryDefaults()
	if slices.ContainsFunc(c.Targets(), func(t Target) bool { return c.excludesLogQuery(t.Kubernetes.Kubelet) }) {
		return nil
	}
	return defaults
}

// ConflictsWithLogQuery reports whether a machine's own settings, unlike the cluster's patch, exclude the log query.
func (c *Cluster) ConflictsWithLogQuery(t Target) bool {
	return c.logQueryDefaults() != nil && c.excludesLogQuery(t.Kubernetes.Kubelet) && !c.excludesLogQuery(Kubelet{})
}

// ServesJournals reports whether the kubelets of all machines answer log queries.
func (c *Cluster) ServesJournals() bool {
	isDisabled := func(t Target) bool {
		return c.KubeletSetting(t, LogQueryKey).V == false || c.KubeletSetting(t, "enableDebuggingHandlers").V == false
	}
	return c.LogQueryKubeletConfig() != nil && !slices.ContainsFunc(c.Targets(), isDisabled)
}

func (c *Cluster) logQueryDefaults() map[string]any {
	version, _ := kube.Parse(c.Spec.Kubernetes.Version.V) // a rule reports invalid versions
	if !version.HasLogQuery() {
		return nil
	}
	fields := map[string]any{LogQueryKey: true}
	if version.NeedsLogQueryGate() {
		fields["featureGates"] = map[string]any{logQueryGate: true}
	}
	return fields
}

// excludesLogQuery reports whether a kubelet's settings, together with the cluster's patch, disable something that the
// log query needs.
func (c *Cluster) excludesLogQuery(kubelet Kubelet) bool {
	defaults := c.logQueryDefaults()
	patch, _ := c.Spec.Kubernetes.Patches.Get("KubeletConfiguration")
	var document any = defaults
	if patch.V != nil {
		document = decode.Patch(document, patch.V)
	}
	document = decode.Patch(document, kubelet.ConfigFields())
	gates := featureGatesFromPatch(document)
	maps.Copy(gates, parseFeatureGatesFlag(kubelet.ExtraArgs))
	isOn := func(gate, fallback string) bool {
		on, _ := strconv.ParseBool(cmp.Or(gates[gate], fallback)) // a rule reports other values
		return on
	}
	lacksGate := defaults["featureGates"] != nil && !isOn(logQueryGate, "false")
	return lacksGate || !isOn("AllBeta", "true") || decode.Inside(document, "enableSystemLogHandler") == false
}
