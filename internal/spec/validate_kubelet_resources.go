package spec

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/kube"
)

// The rules in this file check how the kubelet allocates a machine's CPUs and memory.
var kubeletResourceRules = []func(*validator, Target){ruleKubeletPolicyOptionsKnown, ruleReservedMemoryMatchesReservations,
	ruleEnforceNodeAllocatableIncludesPods}

// Rule: The policy options of the CPU manager and the topology manager must exist in the cluster's Kubernetes version.
// Otherwise the kubelet does not start.
func ruleKubeletPolicyOptionsKnown(v *validator, t Target) {
	for _, key := range []string{"cpuManagerPolicyOptions", "topologyManagerPolicyOptions"} {
		options := v.KubeletSetting(t, key)
		written, _ := options.V.(map[string]any)
		if !v.versionKnown || len(written) == 0 {
			continue
		}
		var known []string
		for _, limit := range v.version.Limits("KubeletConfiguration") {
			if name, inside := strings.CutPrefix(limit.Key, "KubeletConfiguration."+key+"."); inside {
				known = append(known, name)
			}
		}
		for name := range InOrder(written) {
			if !slices.Contains(known, name) {
				v.tableErrorf(placeIn(options, name), v.oneOf(name, known),
					"the kubelet of %s does not start with the option %.40q in %s", v.version, name, key)
			}
		}
	}
}

// Rule: With the Static memory manager policy, the total of reservedMemory must equal the sum of the memory in
// kubeReserved, systemReserved and evictionHard. Otherwise the kubelet does not start.
func ruleReservedMemoryMatchesReservations(v *validator, t Target) { // Source: validateReservedMemory in pkg/kubelet/cm/memorymanager
	setting := v.KubeletSetting(t, "reservedMemory")
	list, _ := setting.V.([]any)
	_, without := t.Kubernetes.Kubelet.ExtraArgs.Get("experimental-allocatable-ignore-eviction")
	if v.KubeletSetting(t, "memoryManagerPolicy").V != "Static" || len(list) == 0 || without {
		return
	}
	var given, needed float64
	add := func(sum *float64, amount any) bool {
		bytes, ok := kube.ParseBytes(fmt.Sprint(amount))
		*sum += bytes
		return ok
	}
	for _, item := range list {
		if amount := decode.Inside(item, "limits", "memory"); amount != nil && !add(&given, amount) {
			return
		}
	}
	for key, resource := range map[string]string{"kubeReserved": "memory", "systemReserved": "memory", "evictionHard": "memory.available"} {
		amounts, written := v.KubeletSetting(t, key).V.(map[string]any)
		amount := amounts[resource]
		if key == "evictionHard" && (!written || (amount == nil && v.KubeletSetting(t, "mergeDefaultEvictionSettings").V == true)) {
			amount = "100Mi"
		}
		if amount != nil && !add(&needed, amount) { // the amount is not in bytes, but a percentage for example
			return
		}
	}
	if math.Abs(given-needed) >= 1 { // ignore differences of less than one byte
		v.programErrorf(setting.At, fmt.Sprintf("reserve %vMi in total: kubeReserved, systemReserved and evictionHard (100Mi by default) "+
			"together", needed/(1<<20)), "the kubelet of %s does not start: reservedMemory has %vMi of memory in all",
			t.Name.V, given/(1<<20))
	}
}

// Rule: If enforceNodeAllocatable lists kube-reserved or system-reserved, it should also list pods, because the list
// replaces the default [pods]. This is only a warning, because there is no other way to exclude pods deliberately.
func ruleEnforceNodeAllocatableIncludesPods(v *validator, t Target) {
	setting := v.KubeletSetting(t, "enforceNodeAllocatable")
	list := textsOf(setting.V)
	reserves := slices.ContainsFunc(list, func(word string) bool {
		name, _, _ := strings.Cut(word, "-reserved")
		// RuleComponentSettingsCompatible reports a reservation without its cgroup.
		return v.KubeletSetting(t, name+"ReservedCgroup").Text() != ""
	})
	if reserves && !slices.Contains(list, "pods") {
		v.warnf(setting.At, "add pods to it", "this list replaces the default [pods], so pods can use the reserved memory")
	}
}
