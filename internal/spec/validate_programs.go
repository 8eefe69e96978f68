package spec

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"muster/internal/base/problem"
	"muster/internal/kube"
)

// The rules of this file hold the settings of Kubernetes' programs against the tables of package kube.
var programClusterRules = []func(*validator){ruleGate, ruleLimit, rulePair}

// componentSettings are what the spec sets for a program: keys of a document, or flags.
type componentSettings struct {
	// program is what messages call it, and table the name of its settings in the tables.
	program, table string
	get            func(key string) Free
	// gates are the feature gates of the program.
	gates map[string]string
}

// collectComponentSettings returns those of each machine's kubelet, of kube-proxy and of the control plane's programs.
func (v *validator) collectComponentSettings() (all []componentSettings) {
	if !v.versionKnown {
		return nil
	}
	for _, t := range v.targets {
		gates := featureGatesFromPatch(v.mergedKubeletConfig(t))
		maps.Copy(gates, parseFeatureGatesFlag(t.Kubernetes.Kubelet.ExtraArgs))
		all = append(all, componentSettings{"the kubelet", "KubeletConfiguration", v.kubeletSettings(t), gates},
			componentSettings{"the kubelet", "kubelet", newFlagLookup(t.Kubernetes.Kubelet.ExtraArgs), gates})
	}
	if mode := v.Spec.Kubernetes.Proxy.Mode; mode.V != "none" {
		patch, _ := v.Spec.Kubernetes.Patches.Get("KubeProxyConfiguration")
		get := newPatchLookup(patch)
		all = append(all, componentSettings{"kube-proxy", "KubeProxyConfiguration", func(key string) Free {
			if key == "mode" {
				return Free{At: mode.At, V: mode.V}
			}
			return get(key)
		}, featureGatesFromPatch(patch.V)})
	}
	for _, c := range v.components() {
		if v.knows(c.name) {
			all = append(all, componentSettings{c.name, c.name, newFlagLookup(c.args), parseFeatureGatesFlag(c.args)})
		}
	}
	return all
}

// newFlagLookup returns a function that finds a flag.
func newFlagLookup(args Map[Value[string]]) func(key string) Free {
	return func(key string) Free {
		flag, set := args.Get(key)
		if !set {
			return Free{}
		}
		return Free{At: flag.At, V: flag.V}
	}
}

// newPatchLookup returns a function that finds a key in a document.
func newPatchLookup(patch Free) func(key string) Free {
	return func(key string) Free { return patch.Below(strings.Split(key, ".")...) }
}

// lookupValues returns the words of a setting for package kube. In documents a duration of zero means the default.
func (s componentSettings) lookupValues(key string) (words []string, written bool) {
	setting := s.get(key)
	if keys, mapping := setting.V.(map[string]any); mapping {
		return slices.Sorted(maps.Keys(keys)), true
	}
	words = textsOf(setting.V)
	if len(words) == 1 && setting.Keys == nil && kube.FlagKind(s.table, key) == "boolean" {
		on, _ := strconv.ParseBool(words[0]) // Kubernetes reads True and 1 as well
		words[0] = strconv.FormatBool(on)
	}
	if text, is := setting.V.(string); is && text != "0" && setting.Keys != nil {
		if length, err := time.ParseDuration(text); err == nil && length == 0 {
			return nil, false
		}
	}
	return words, setting.V != nil
}

// Rule: Kubernetes' programs start with each of their settings, which they check at their start: flags, and keys of documents.
func ruleLimit(v *validator) {
	all := v.collectComponentSettings()
	for _, scope := range v.scopes {
		for _, patch := range scope.Kubernetes.Patches.Entries { // kubeadm reads these
			if slices.Contains([]string{"ClusterConfiguration", "InitConfiguration", "JoinConfiguration"}, patch.Key) && v.versionKnown {
				all = append(all, componentSettings{"kubeadm", patch.Key, newPatchLookup(patch.Value), nil})
			}
		}
	}
	limits := map[string][]kube.Limit{}
	for _, s := range all {
		if _, known := limits[s.table]; !known {
			limits[s.table] = v.version.Limits(s.table)
		}
		value := func(key string) string { words, _ := s.lookupValues(key); return strings.Join(words, ",") }
		for _, limit := range limits[s.table] {
			key := strings.TrimSuffix(strings.TrimPrefix(limit.Key, s.table+"."), "[]")
			if setting := s.get(key); setting.V != nil && limit.IsEnforced(value) {
				v.checkLimit(s, limit, setting)
			}
		}
	}
}

// checkLimit refuses a value with which a program does not start.
func (v *validator) checkLimit(s componentSettings, limit kube.Limit, setting Free) {
	key := limit.Key[strings.Index(limit.Key, ".")+1:]
	key, list := strings.CutSuffix(key, "[]")
	texts := textsOf(setting.V)
	if len(texts) > 0 && !list {
		texts = []string{fmt.Sprint(setting.V)}
	}
	for _, text := range texts {
		if !limit.Accepts(text, setting.Keys == nil) {
			instead := limit.Advice()
			word, _, _ := strings.Cut(strings.TrimPrefix(text, "-"), "=")
			if near := problem.Nearest(word, limit.Choices()); near != "" && near != word {
				instead = "did you mean " + strings.Replace(text, word, near, 1) + "?"
			}
			v.tableErrorf(setting.At, instead, "%s of %s does not start with %s %.40q", s.program, v.version, key, text)
		}
		usual := limit.Least != "" && slices.Contains(limit.Words, text) // a range's words are the defaults
		usual = usual || slices.Contains([]string{"", "false", "none", "container"}, text)
		if v.isGateDisabled(s.gates, limit.Gate) && !usual && !strings.HasPrefix(text, "0") {
			write := "featureGates: {" + limit.Gate + ": true}"
			if setting.Keys == nil { // a flag sets it
				write = "feature-gates: " + limit.Gate + "=true"
			}
			v.tableErrorf(setting.At, "remove it, or set "+write+" as well",
				"%s of %s does not start with %s: the feature gate %s is off", s.program, v.version, key, limit.Gate)
		}
	}
}

// Rule: Settings of Kubernetes' programs that need each other are written together, and settings that exclude each other are not.
// Otherwise the program does not start (a warning for the flag image-gc-high-threshold).
func rulePair(v *validator) {
	for _, s := range v.collectComponentSettings() {
		if s.program == s.table && v.patchesPods() {
			continue // the patches may change flags of the control plane's programs
		}
		for _, pair := range v.version.PairConstraints(s.table) {
			mistake := pair.Check(s.lookupValues)
			if mistake == nil {
				continue
			}
			report, setting := v.tableErrorf, s.get(mistake.Key)
			if mistake.Key == "imageGCHighThresholdPercent" && setting.Keys == nil { // released versions of muster accept the flag
				report = v.warnf
			}
			report(setting.At, mistake.Instead, "%s does not start %s", s.program, mistake.What)
		}
	}
}

// Rule: Kubernetes' programs have each feature gate in their flags and documents, in the version, and the gate can have its value.
func ruleGate(v *validator) {
	for _, t := range v.targets {
		flags, document := t.Kubernetes.Kubelet.ExtraArgs, featureGatesFromPatch(v.mergedKubeletConfig(t))
		flag, _ := flags.Get("feature-gates")
		v.checkFeatureGates(flag.At, "kubelet", parseFeatureGatesFlag(flags), document)
		others := maps.Clone(document)
		maps.Copy(others, parseFeatureGatesFlag(flags))
		config := t.Kubernetes.Kubelet.Config.Place("featureGates")
		v.checkFeatureGates(config, "kubelet", featureGatesFromPatch(t.Kubernetes.Kubelet.ConfigFields()), others)
	}
	for kind, program := range map[string]string{"KubeletConfiguration": "kubelet", "KubeProxyConfiguration": "kube-proxy"} {
		patch, _ := v.Spec.Kubernetes.Patches.Get(kind)
		v.checkFeatureGates(patch.Place("featureGates"), program, featureGatesFromPatch(patch.V), nil)
	}
	for _, c := range v.components() {
		if c.name == "etcd" {
			continue // etcd has feature gates of its own
		}
		gates := parseFeatureGatesFlag(c.args)
		for _, name := range slices.Sorted(maps.Keys(gates)) {
			if own, named := strings.CutPrefix(name, "kube:"); named && v.version.NamesComponents() {
				gates[own] = gates[name]
				delete(gates, name)
			}
		}
		flag, _ := c.args.Get("feature-gates")
		v.checkFeatureGates(flag.At, c.name, gates, nil)
	}
}

// checkFeatureGates refuses feature gates with which a program of the version does not start: unknown gates, gates that
// cannot have the value, and gates that need another one. gates are the gates to check, with their values. others are
// the gates that the program gets from elsewhere.
func (v *validator) checkFeatureGates(at At, program string, gates, others map[string]string) {
	if !v.versionKnown || !v.version.Known() || len(gates) == 0 { // gates come and go with each version
		return
	}
	names := slices.Sorted(maps.Keys(gates))
	var instead, gone []string
	for _, name := range names {
		if _, known := v.version.Gate(name); known {
			continue
		}
		near := problem.Nearest(name, v.version.Gates())
		if near == "" || kube.HasGateInAnyVersion(name) {
			gone = append(gone, fmt.Sprintf("%.70s", name))
		} else {
			instead = append(instead, fmt.Sprintf("use %s instead of %.70s", near, name))
		}
	}
	if len(gone) > 0 {
		instead = append(instead, "remove "+strings.Join(gone, ", "))
	}
	if len(instead) > 0 {
		v.programErrorf(at, strings.Join(instead, ", "),
			"%s of %s does not start with feature gates that it does not know", program, v.version)
		return
	}
	for _, name := range names {
		on, err := strconv.ParseBool(gates[name])
		gate, _ := v.version.Gate(name)
		switch {
		case err != nil:
			v.programErrorf(at, "use "+name+"=true or "+name+"=false",
				"%s does not start: the feature gate %s is neither true nor false", program, name)
		case gate.Locked && gate.On != on:
			v.programErrorf(at, "remove "+name,
				"%s of %s does not start: the feature gate %s is always %t", program, v.version, name, gate.On)
		}
	}
	v.checkGateDependencies(at, program, gates, others)
}

// checkGateDependencies refuses a gate that is on, while another gate that it needs is off.
func (v *validator) checkGateDependencies(at At, program string, gates, others map[string]string) {
	set := map[string]string{}
	maps.Copy(set, others)
	maps.Copy(set, gates)
	if set["AllAlpha"]+set["AllBeta"] != "" {
		return // these two set many gates at once
	}
	for _, name := range v.version.Gates() {
		gate, _ := v.version.Gate(name)
		for _, needed := range gate.Needs {
			if !v.isGateDisabled(set, name) && v.isGateDisabled(set, needed) {
				v.programErrorf(at, "set "+needed+" to true, or "+name+" to false as well",
					"%s of %s does not start: the feature gate %s needs %s", program, v.version, name, needed)
			}
		}
	}
}

// isGateDisabled reports whether the version has a feature gate, and it is sure to be off for a program with these gates.
func (v *validator) isGateDisabled(gates map[string]string, name string) bool {
	gate, known := v.version.Gate(name)
	if told := cmp.Or(gates[name], gates["kube:"+name]); told != "" {
		on, _ := strconv.ParseBool(told)
		return known && !on
	}
	return known && !gate.On && gates["AllAlpha"]+gates["AllBeta"] == "" // these two set many gates at once
}

// parseFeatureGatesFlag returns the feature gates in a program's flag, such as A=true,B=false.
func parseFeatureGatesFlag(args Map[Value[string]]) map[string]string {
	flag, _ := args.Get("feature-gates")
	gates := map[string]string{}
	for _, gate := range strings.Split(flag.V, ",") {
		if name, value, _ := strings.Cut(gate, "="); strings.TrimSpace(name) != "" {
			gates[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return gates
}

// featureGatesFromPatch returns the feature gates in a patch.
func featureGatesFromPatch(patch any) map[string]string {
	gates := map[string]string{}
	for name, value := range InOrder(patch, "featureGates") {
		if value != nil {
			gates[name] = fmt.Sprint(value)
		}
	}
	return gates
}
