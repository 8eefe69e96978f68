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

// settings are what the spec sets for a program: keys of a document, or flags.
type settings struct {
	// program is what messages call it, and table the name of its settings in the tables.
	program, table string
	get            func(key string) Free
	// gates are the feature gates of the program.
	gates map[string]string
}

// settings returns those of each machine's kubelet, of kube-proxy and of the control plane's programs.
func (v *validator) settings() (all []settings) {
	if !v.versionKnown {
		return nil
	}
	for _, t := range v.targets {
		gates := patchedGates(v.kubeletDocument(t))
		maps.Copy(gates, gatesOf(t.Kubernetes.Kubelet.ExtraArgs))
		all = append(all, settings{"the kubelet", "KubeletConfiguration", v.kubeletSettings(t), gates},
			settings{"the kubelet", "kubelet", flagsAsSettings(t.Kubernetes.Kubelet.ExtraArgs), gates})
	}
	if mode := v.Spec.Kubernetes.Proxy.Mode; mode.V != "none" {
		patch, _ := v.Spec.Kubernetes.Patches.Get("KubeProxyConfiguration")
		get := patchAsSettings(patch)
		all = append(all, settings{"kube-proxy", "KubeProxyConfiguration", func(key string) Free {
			if key == "mode" {
				return Free{At: mode.At, V: mode.V}
			}
			return get(key)
		}, patchedGates(patch.V)})
	}
	for _, c := range v.components() {
		if v.knows(c.name) {
			all = append(all, settings{c.name, c.name, flagsAsSettings(c.args), gatesOf(c.args)})
		}
	}
	return all
}

// flagsAsSettings returns a function that finds a flag.
func flagsAsSettings(args Map[Value[string]]) func(key string) Free {
	return func(key string) Free {
		flag, set := args.Get(key)
		if !set {
			return Free{}
		}
		return Free{At: flag.At, V: flag.V}
	}
}

// patchAsSettings returns a function that finds a key in a document.
func patchAsSettings(patch Free) func(key string) Free {
	return func(key string) Free { return patch.Below(strings.Split(key, ".")...) }
}

// words returns the words of a setting for package kube. In documents a duration of zero means the default.
func (s settings) words(key string) (words []string, written bool) {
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
	all := v.settings()
	for _, scope := range v.scopes {
		for _, patch := range scope.Kubernetes.Patches.Entries { // kubeadm reads these
			if slices.Contains([]string{"ClusterConfiguration", "InitConfiguration", "JoinConfiguration"}, patch.Key) && v.versionKnown {
				all = append(all, settings{"kubeadm", patch.Key, patchAsSettings(patch.Value), nil})
			}
		}
	}
	limits := map[string][]kube.Limit{}
	for _, s := range all {
		if _, known := limits[s.table]; !known {
			limits[s.table] = v.version.Limits(s.table)
		}
		value := func(key string) string { words, _ := s.words(key); return strings.Join(words, ",") }
		for _, limit := range limits[s.table] {
			key := strings.TrimSuffix(strings.TrimPrefix(limit.Key, s.table+"."), "[]")
			if setting := s.get(key); setting.V != nil && limit.Checked(value) {
				v.checkLimit(s, limit, setting)
			}
		}
	}
}

// checkLimit refuses a value with which a program does not start.
func (v *validator) checkLimit(s settings, limit kube.Limit, setting Free) {
	key := limit.Key[strings.Index(limit.Key, ".")+1:]
	key, list := strings.CutSuffix(key, "[]")
	texts := textsOf(setting.V)
	if len(texts) > 0 && !list {
		texts = []string{fmt.Sprint(setting.V)}
	}
	for _, text := range texts {
		if !limit.Takes(text, setting.Keys == nil) {
			instead := limit.Instead()
			word, _, _ := strings.Cut(strings.TrimPrefix(text, "-"), "=")
			if near := problem.Nearest(word, limit.Names()); near != "" && near != word {
				instead = "did you mean " + strings.Replace(text, word, near, 1) + "?"
			}
			v.tableErrorf(setting.At, instead, "%s of %s does not start with %s %.40q", s.program, v.version, key, text)
		}
		usual := limit.Least != "" && slices.Contains(limit.Words, text) // a range's words are the defaults
		usual = usual || slices.Contains([]string{"", "false", "none", "container"}, text)
		if v.gateOff(s.gates, limit.Gate) && !usual && !strings.HasPrefix(text, "0") {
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
	for _, s := range v.settings() {
		if s.program == s.table && v.patchesPods() {
			continue // the patches may change flags of the control plane's programs
		}
		for _, pair := range v.version.Pairs(s.table) {
			mistake := pair.Mistake(s.words)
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
		flags, document := t.Kubernetes.Kubelet.ExtraArgs, patchedGates(v.kubeletDocument(t))
		flag, _ := flags.Get("feature-gates")
		v.checkGates(flag.At, "kubelet", gatesOf(flags), document)
		others := maps.Clone(document)
		maps.Copy(others, gatesOf(flags))
		config := t.Kubernetes.Kubelet.Config.Place("featureGates")
		v.checkGates(config, "kubelet", patchedGates(t.Kubernetes.Kubelet.ConfigFields()), others)
	}
	for kind, program := range map[string]string{"KubeletConfiguration": "kubelet", "KubeProxyConfiguration": "kube-proxy"} {
		patch, _ := v.Spec.Kubernetes.Patches.Get(kind)
		v.checkGates(patch.Place("featureGates"), program, patchedGates(patch.V), nil)
	}
	for _, c := range v.components() {
		if c.name == "etcd" {
			continue // etcd has feature gates of its own
		}
		gates := gatesOf(c.args)
		for _, name := range slices.Sorted(maps.Keys(gates)) {
			if own, named := strings.CutPrefix(name, "kube:"); named && v.version.NamesComponents() {
				gates[own] = gates[name]
				delete(gates, name)
			}
		}
		flag, _ := c.args.Get("feature-gates")
		v.checkGates(flag.At, c.name, gates, nil)
	}
}

// checkGates refuses feature gates with which a program of the version does not start: unknown gates, gates that
// cannot have the value, and gates that need another one. gates are the gates to check, with their values. others are
// the gates that the program gets from elsewhere.
func (v *validator) checkGates(at At, program string, gates, others map[string]string) {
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
		if near == "" || kube.HadGate(name) {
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
	v.checkNeededGates(at, program, gates, others)
}

// checkNeededGates refuses a gate that is on, while another gate that it needs is off.
func (v *validator) checkNeededGates(at At, program string, gates, others map[string]string) {
	set := map[string]string{}
	maps.Copy(set, others)
	maps.Copy(set, gates)
	if set["AllAlpha"]+set["AllBeta"] != "" {
		return // these two set many gates at once
	}
	for _, name := range v.version.Gates() {
		gate, _ := v.version.Gate(name)
		for _, needed := range gate.Needs {
			if !v.gateOff(set, name) && v.gateOff(set, needed) {
				v.programErrorf(at, "set "+needed+" to true, or "+name+" to false as well",
					"%s of %s does not start: the feature gate %s needs %s", program, v.version, name, needed)
			}
		}
	}
}

// gateOff reports whether the version has a feature gate, and it is sure to be off for a program with these gates.
func (v *validator) gateOff(gates map[string]string, name string) bool {
	gate, known := v.version.Gate(name)
	if told := cmp.Or(gates[name], gates["kube:"+name]); told != "" {
		on, _ := strconv.ParseBool(told)
		return known && !on
	}
	return known && !gate.On && gates["AllAlpha"]+gates["AllBeta"] == "" // these two set many gates at once
}

// gatesOf returns the feature gates in a program's flag, such as A=true,B=false.
func gatesOf(args Map[Value[string]]) map[string]string {
	flag, _ := args.Get("feature-gates")
	gates := map[string]string{}
	for _, gate := range strings.Split(flag.V, ",") {
		if name, value, _ := strings.Cut(gate, "="); strings.TrimSpace(name) != "" {
			gates[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return gates
}

// patchedGates returns the feature gates in a patch.
func patchedGates(patch any) map[string]string {
	gates := map[string]string{}
	for name, value := range InOrder(patch, "featureGates") {
		if value != nil {
			gates[name] = fmt.Sprint(value)
		}
	}
	return gates
}
