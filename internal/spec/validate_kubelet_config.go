package spec

import (
	"cmp"
	"maps"
	"strings"
	"sync"

	"muster/internal/decode"
	"muster/internal/kube"
)

var (
	kubeletConfigScopeRules  = []func(*validator, Scope){ruleReservedKubeletKeysUnchanged, ruleKubeletConfigFieldsValid}
	kubeletConfigTargetRules = []func(*validator, Target){ruleNoDuplicateKubeletSettings, ruleKubeletSocketMatchesRuntime,
		ruleNoFailSwapOnIfSwapEnabled}
)

// ConfigFields returns the KubeletConfiguration fields that kubelet.config sets, except for fields that an overriding
// scope removes.
func (k Kubelet) ConfigFields() map[string]any {
	fields, _ := decode.Patch(nil, k.Config.V).(map[string]any)
	return fields
}

// mergedKubeletConfig returns the KubeletConfiguration fields that the spec sets for a machine. In rising order of
// precedence, they come from hardening, the cluster's patch, and kubelet.config.
func (c *Cluster) mergedKubeletConfig(t Target) any {
	patch, _ := c.Spec.Kubernetes.Patches.Get("KubeletConfiguration")
	document := patch.V
	if c.IsHardened() {
		fields, _ := patch.V.(map[string]any)
		document = decode.Patch(c.HardenedKubeletConfig(), fields)
	}
	if fields := t.Kubernetes.Kubelet.ConfigFields(); len(fields) > 0 {
		return decode.Patch(document, fields)
	}
	return document
}

// reservedKubeletKeyAdvice returns advice for each KubeletConfiguration key that has a dedicated spec field or that
// Muster sets. The advice is shown to users who put such a key in the kubelet block.
var reservedKubeletKeyAdvice = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	for flag, instead := range reservedFlags("kubelet") {
		if key := kube.KubeletKey(flag); key != "" {
			all[key] = instead
		}
	}
	maps.Insert(all, Reserved("KubeletConfiguration."))
	for _, f := range settingFields() {
		for _, spelling := range f.owns {
			if key, inside := strings.CutPrefix(spelling, "KubeletConfiguration."); inside {
				all[key] = "use " + f.path
			}
		}
	}
	return all
})

// Rule: kubelet.config must not change settings that have to match the rest of the cluster, such as the cgroup driver
// and the cluster domain.
func ruleReservedKubeletKeysUnchanged(v *validator, s Scope) {
	config := s.Kubernetes.Kubelet.Config
	for inside, instead := range Reserved("KubeletConfiguration.") {
		path := strings.Split(inside, ".")
		reached, value := decode.Follow(config.V, path)
		switch {
		case len(reached) < len(path) || value == nil || v.writtenAnyway("KubeletConfiguration."+inside, value):
		case inside == "kind" || inside == "apiVersion":
			v.errorf(config.Place(path...), instead, "this is no KubeletConfiguration of kubelet.config.k8s.io/v1beta1")
		default:
			v.programErrorf(config.Place(path...), instead, "the kubelet's %s has to fit the rest of the cluster", inside)
		}
	}
}

// Rule: The kubelet's containerRuntimeEndpoint must be the socket of the machine's container runtime.
func ruleKubeletSocketMatchesRuntime(v *validator, t Target) {
	setting := v.KubeletSetting(t, "containerRuntimeEndpoint")
	if socket, _ := setting.V.(string); socket != "" && !v.isRuntimeSocket(t, socket) {
		v.programErrorf(setting.At, "remove it, or move it to kubernetes.criSocket",
			"the container runtime of %s is not at this socket", t.Name.V)
	}
}

// isRuntimeSocket reports whether a path is the socket of the machine's container runtime. /var/run and /run are
// treated as the same directory.
func (v *validator) isRuntimeSocket(t Target, socket string) bool {
	plain := func(socket string) string {
		return strings.TrimPrefix(strings.TrimPrefix(socket, "unix://"), "/var")
	}
	own := cmp.Or(t.Kubernetes.CRISocket.V, v.facts.Profiles[t.Profile.V].Socket)
	if !t.Kubernetes.CRISocket.Set && v.profile(t).Runtime.Name.V == "docker" && v.versionKnown && v.version.HasDockershim() {
		own = kube.DockershimSocket
	}
	return own == "" || plain(socket) == plain(own)
}

// Rule: A machine that keeps swap enabled must not set failSwapOn: true, because the kubelet would not start.
func ruleNoFailSwapOnIfSwapEnabled(v *validator, t Target) {
	if setting := v.KubeletSetting(t, "failSwapOn"); setting.V == true && t.System.Swap.V == "keep" {
		v.programErrorf(setting.At, "remove it, or set system: {swap: disabled}", "%s keeps its swap, and its kubelet would not start",
			t.Name.V)
	}
}

// Rule: Values in kubelet.config must have the types that KubeletConfiguration defines. Unknown fields get a warning,
// because the kubelet ignores them.
func ruleKubeletConfigFieldsValid(v *validator, s Scope) {
	config := s.Kubernetes.Kubelet.Config
	if _, mapping := config.V.(map[string]any); mapping && v.versionKnown {
		v.checkFields(config, v.version.Document("KubeletConfiguration"))
	}
}

// Rule: Each kubelet setting of a machine must come from only one source: a dedicated spec field, kubelet.config, a
// kubelet flag, or the cluster's KubeletConfiguration patch.
func ruleNoDuplicateKubeletSettings(v *validator, t Target) {
	kubelet, fields := t.Kubernetes.Kubelet, t.Kubernetes.Kubelet.ConfigFields()
	patch, _ := v.Spec.Kubernetes.Patches.Get("KubeletConfiguration")
	once := func(path []string, field string, line int) {
		var other At
		if reached, value := decode.Follow(patch.V, path); len(reached) == len(path) && value != nil {
			other = patch.Place(path...)
		}
		for i := range path { // A flag replaces a whole mapping, except for feature gates, which are merged.
			flag := kube.KubeletFlag(strings.Join(path[:i+1], "."))
			if at := kubelet.ExtraArgs.Place(flag); flag != "feature-gates" && at.Known() {
				other = at
			}
		}
		if other.Known() {
			v.errorf(other, "set it with "+field+" everywhere", "%s has %s as well, on line %d", t.Name.V, field, line)
		}
	}
	for _, path := range leafPaths(kubelet.Config.V) {
		once(path, "kubernetes.kubelet.config."+strings.Join(path, "."), kubelet.Config.Place(path...).Line)
	}
	pods := fields["maxPods"]
	if kubelet.MaxPods.Set {
		once([]string{"maxPods"}, "kubernetes.kubelet.maxPods", kubelet.MaxPods.Line)
		if pods != nil && pods != int64(kubelet.MaxPods.V) {
			v.errorf(kubelet.Config.Place("maxPods"), "keep one of the two", "%s has kubelet.maxPods as well, on line %d", t.Name.V,
				kubelet.MaxPods.Line)
		}
	}
	if taints, _ := fields["registerWithTaints"].([]any); len(taints) > 0 && t.Taints.Set {
		v.errorf(kubelet.Config.Place("registerWithTaints"), "list all of them under taints", "%s has taints as well, on line %d",
			t.Name.V, t.Taints.Line)
	}
}

// leafPaths returns the sorted paths of all nested values that are not mappings.
func leafPaths(part any) (all [][]string) {
	for key, value := range InOrder(part) {
		if _, deeper := value.(map[string]any); !deeper {
			all = append(all, []string{key})
		}
		for _, path := range leafPaths(value) {
			all = append(all, append([]string{key}, path...))
		}
	}
	return all
}
