package plan

import (
	"maps"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// A list or map of the spec replaces the default of kubeadm or the kubelet as a whole. The functions of this file put
// back the entries that protect something, unless the spec switches them off by name.

// keepNodeRestriction keeps the admission plugin that kubeadm enables.
func keepNodeRestriction(args map[string]string) {
	const flag, plugin = "enable-admission-plugins", "NodeRestriction"
	if !listHasEntry(args["disable-admission-plugins"], plugin) {
		ensureFlagListEntry(args, flag, plugin)
	} else if _, written := args[flag]; !written {
		args[flag] = "" // the API server does not start with a plugin in both lists
	}
}

// keepBootstrapTokenControllers keeps the controllers of bootstrap tokens, which "*" does not include.
func keepBootstrapTokenControllers(args map[string]string) {
	ensureFlagListEntry(args, "controllers", "bootstrapsigner", "bootstrap-signer-controller")
	ensureFlagListEntry(args, "controllers", "tokencleaner", "token-cleaner-controller")
}

// keepEtcdCorruptionCheck keeps the feature gate with which etcd checks its data when it starts. etcd refuses the gate next
// to the older flag for the same check, which kubeadm writes for versions of etcd without feature gates.
func (m *machine) keepEtcdCorruptionCheck(args map[string]string) {
	if _, byFlag := args["experimental-initial-corrupt-check"]; !byFlag && m.version.HasFlag("etcd", "feature-gates") {
		ensureFlagListEntry(args, "feature-gates", "InitialCorruptCheck=true")
	}
}

// ensureFlagListEntry adds an entry to the list of a flag that is written, unless the list mentions it by one of its names.
func ensureFlagListEntry(args map[string]string, flag, entry string, otherNames ...string) {
	list, written := args[flag]
	if written && !listHasEntry(list, listEntryName(entry)) && !listHasEntry(list, otherNames...) {
		args[flag] = strings.TrimPrefix(strings.TrimSuffix(list, ",")+","+entry, ",")
	}
}

// listHasEntry reports whether a list with commas has an entry with one of the names.
func listHasEntry(list string, names ...string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(entry string) bool { return slices.Contains(names, listEntryName(entry)) })
}

// listEntryName returns the NAME of NAME, -NAME, NAME=VALUE and NAME<VALUE.
func listEntryName(entry string) string {
	if end := strings.IndexAny(entry, "=<"); end >= 0 {
		entry = entry[:end]
	}
	return strings.Trim(entry, " -")
}

// defaultEvictionThresholds are the kubelet's own evictionHard. Source: pkg/kubelet/eviction/defaults_linux.go.
var defaultEvictionThresholds = map[string]string{
	"memory.available": "100Mi",
	"nodefs.available": "10%", "nodefs.inodesFree": "5%",
	"imagefs.available": "15%", "imagefs.inodesFree": "5%",
}

// applicableEvictionDefaults returns the default thresholds that all of these machines keep.
func (s *shared) applicableEvictionDefaults(targets ...spec.Target) map[string]string {
	kept := maps.Clone(defaultEvictionThresholds)
	for _, t := range targets {
		if s.Cluster.KubeletSetting(t, "mergeDefaultEvictionSettings").V == false {
			return nil
		}
		// This kubelet starts only if reservedMemory is the sum of what the spec reserves, with the threshold.
		if s.Cluster.KubeletSetting(t, "memoryManagerPolicy").V == "Static" {
			delete(kept, "memory.available")
		}
	}
	return kept
}

// missingEvictionThresholds returns a patch with the thresholds that a KubeletConfiguration would lose on these machines.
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

// keepEvictionThresholds completes the kubelet's flag. An empty one switches all thresholds off.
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
