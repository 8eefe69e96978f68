package templates

import (
	"slices"
	"strings"
)

// JobVariables lists the variables that gen writes into job.conf, in addition to JobOverrides. A name that ends in []
// is an array. Tests compare the list with the scripts and with package apply.
var JobVariables = []string{
	"id", "node", "version", "manager", "rendezvous_port", "restore_files", "steps[]",
	"file_paths[]", "file_sources[]", "file_modes[]", "file_owners[]", "file_seen[]", "new_files[]", "also_kept[]", "stale_keys[]",
	"new_users[]", "key_users[]", "groups_joined[]", "groups_left[]", "kubeconfig_users[]",
	"mount_plan[]", "replaced_mounts[]", "replaced_sources[]", "attached_volumes[]",
	"units_on[]", "units_off[]", "units_masked[]", "units_unmasked[]",
	"packages[]", "urls[]", "url_digests[]", "images[]", "key_ends[]", "disk_floor",
	"arguments_added[]", "arguments_dropped[]", "rules_opened[]", "rules_closed[]", "rules_overlapped[]", "table_was_lost",
	"readers[]", "cri_dockerd", "crio_packages[]", "containerd_packages[]", "old_runtime[]", "patches", "old_kernels[]",
	"planned_updates[]",
	"etcd_image", "kubeadm_packages[]", "upgrade[]", "folders[]", "restarts[]",
	"new_kubelet", "kubelet_packages[]", "flags_added[]", "flags_dropped[]",
	"cni_files[]", "addons[]", "forced_addons[]", "scaled_addons[]", "kept_replicas[]", "overwritten[]",
	"node_uid", "servers[]", "retired_units[]",
}

// JobOverrides lists the first-boot variables that job.conf may override.
var JobOverrides = []string{
	"WAIT", "POLL", "BOOT_LOADER", "PACKAGES_BASE[]", "PACKAGES_RUNTIME[]", "PACKAGES_KUBERNETES[]", "PACKAGES_EXTRA[]",
	"BINARY_PATHS[]", "BINARY_EXTRACT[]", "BINARY_URLS[]", "BINARY_DIGESTS[]",
	"MOUNTS[]", "MOUNTS_FORMAT[]", "MOUNTS_NAMED[]", "MOUNTS_SELECTED[]", "MOUNTS_RANDOM[]", "MOUNTS_IN_CLOUD",
	"UPDATES_RELEASE",
}

// IsJobVariable reports whether job.conf may set the variable.
func IsJobVariable(name string) bool {
	return slices.ContainsFunc(slices.Concat(JobVariables, JobOverrides), func(v string) bool { return v == name || v == name+"[]" })
}

// CallVariables lists the variables that gen sets for the functions in ApplyCalls, in addition to the node.conf
// Variables.
var CallVariables = []string{
	"paths[]", "texts[]", "units[]", "services[]", "ports[]",
	"manager", "packages[]", "urls[]", "images[]", "source_paths[]", "source_texts[]", "disk_floor",
}

// declareVariables returns shell lines that initialize the variables as empty, because node.conf and gen omit empty
// values. After these lines, reading any other unset variable is an error.
func declareVariables(variables []string) []Line {
	var assignments []string
	for _, v := range variables {
		if name, isArray := strings.CutSuffix(v, "[]"); isArray {
			assignments = append(assignments, name+"=()")
		} else {
			assignments = append(assignments, name+"=''")
		}
	}
	lines := []Line{{Text: "# shellcheck disable=SC2034"}, {Text: strings.Join(assignments, " ")}}
	return append(lines, compactTemplateLines("scripts/strict.sh")...)
}
