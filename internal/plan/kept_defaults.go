package plan

import (
	"maps"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// A list or map in the spec replaces the entire default of kubeadm or the kubelet. The functions in this file restore
// the protective default entries, unless the spec disables them explicitly.

// keepNodeRestriction keeps the NodeRestriction admission plugin enabled, as kubeadm does by default.
func keepNodeRestriction(args map[string]string) {
	const flag, plugin = "enable-admission-plugins", "NodeRestriction"
	if !listHasEntry(args["disable-admission-plugins"], plugin) {
		ensureFlagListEntry(args, flag, plugin)
	} else if _, written := args[flag]; !written {
		args[flag] = "" // the API server does not start with a plugin in both lists
	}
}

// keepBootstrapTokenControllers keeps the bootstrap token controllers enabled, which --controllers=* does not include.
func keepBootstrapTokenControllers(args map[string]string) {
	ensureFlagListEntry(args, "controllers", "bootstrapsigner", "bootstrap-signer-controller")
	ensureFlagListEntry(args, "controllers", "tokencleaner", "token-cleaner-controller")
}

// keepEtcdCorruptionCheck keeps the feature gate that makes etcd check its data at startup. etcd rejects the gate
// together with the older flag for the same check, which kubeadm sets for etcd versions without feature gates.
func (m *machine) keepEtcdCorruptionCheck(args map[string]string) {
	if _, byFlag := args["experimental-initial-corrupt-check"]; !byFlag && m.version.HasFlag("etcd", "feature-gates") {
		ensureFlagListEntry(args, "feature-gates", "InitialCorruptCheck=true")
	}
}

// ensureFlagListEntry appends entry to a flag's comma-separated list. It does nothing if the flag is not set, or if
// the list already has the entry under any of its names.
func ensureFlagListEntry(args map[string]string, flag, entry string, otherNames ...string) {
	list, written := args[flag]
	if written && !listHasEntry(list, listEntryName(entry)) && !listHasEntry(list, otherNames...) {
		args[flag] = strings.TrimPrefix(strings.TrimSuffix(list, ",")+","+entry, ",")
	}
}

// listHasEntry reports whether a comma-separated list has an entry with one of the names.
func listHasEntry(list string, names ...string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(entry string) bool { return slices.Contains(names, listEntryName(entry)) })
}

// listEntryName returns NAME for an entry of the form NAME, -NAME, NAME=VALUE or NAME<VALUE.
func listEntryName(entry string) string {
	if end := strings.IndexAny(entry, "=<"); end >= 0 {
		entry = entry[:end]
	}
	return strings.Trim(entry, " -")
}

// defaultEvictionThresholds is the kubelet's default for evictionHard. Source: pkg/kubelet/eviction/defaults_linux.go.
var defaultEvictionThresholds = map[string]string{
	"memory.available": "100Mi",
	"nodefs.available": "10%", "nodefs.inodesFree": "5%",
	"imagefs.available": "15%", "imagefs.inodesFree": "5%",
}

// applicableEvictionDefaults returns the default eviction thresholds that can be kept on all of the given machines.
func (s *shared) applicableEvictionDefaults(targets ...spec.Target) map[string]string {
	kept := maps.Clone(defaultEvictionThresholds)
	for _, t := range targets {
		if s.Cluster.KubeletSetting(t, "mergeDefaultEvictionSettings").V == false {
			return nil
		}
		// With the static memory manager, the kubelet starts only if reservedMemory equals the spec's reservations
		// plus this threshold.
		if s.Cluster.KubeletSetting(t, "memoryManagerPolicy").V == "Static" {
			delete(kept, "memory.available")
		}
	}
	return kept
}

// missingEvictionThresholds returns a patch with the default thresholds that a KubeletConfiguration's evictionHard
// omits.
func (s *shared) missingEvictionThresholds(config any, targets ...spec.Target) object {
	written, _ := decode.Inside(config, "evictionHard").(object)
	if len(written) == 0 {
		return nil
	}
	missing := object{}
	for signal, threshold := range s.applicableEvictionDefaults(targets...) {
		if written[signal] == nil {
			missing[signal] = threshold
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return object{"evictionHard": missing}
}

// keepEvictionThresholds adds the missing default thresholds to the kubelet's --eviction-hard. An empty flag disables
// all thresholds, and stays empty.
func (m *machine) keepEvictionThresholds(args map[string]string) {
	const flag = "eviction-hard"
	if args[flag] == "" {
		return
	}
	kept := m.applicableEvictionDefaults(m.Target)
	for _, signal := range slices.Sorted(maps.Keys(kept)) {
		ensureFlagListEntry(args, flag, signal+"<"+kept[signal])
	}
}
