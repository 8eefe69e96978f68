package templates

import "slices"

// ApplyScript returns the script that runs a job of gen apply. It also has the first boot's steps whose functions
// ApplySteps call. manager is the machine's package manager, or empty.
func ApplyScript(manager string) ([]byte, error) {
	called := []string{"prepare/packages-" + manager, "prepare/binaries", "prepare/images", "prepare/runtime-containerd",
		"prepare/runtime-docker", "prepare/runtime-crio", "prepare/offload", "prepare/kernel-arguments", "prepare/raspberry-pi",
		"prepare/volumes", "prepare/mounts", "prepare/holds-" + manager, "bootstrap/kubeconfig", "bootstrap/addons"}
	steps := slices.DeleteFunc(slices.Clone(Steps), func(s Step) bool { return !slices.Contains(called, s.ID()) })
	for _, s := range ApplySteps {
		steps = append(steps, s.Step)
	}
	lines, err := defining(steps)
	return textOf(slices.Concat(declaring(slices.Concat(Variables, JobVariables)), lines, codeOf("scripts/cluster.sh"),
		codeOf("scripts/originals.sh"), codeOf("scripts/updates.sh"), codeOf("scripts/removal.sh"), codeOf("scripts/job.sh"),
		codeOf("scripts/room.sh"), codeOf("scripts/minor-lists.sh"), codeOf("scripts/shorthands.sh"), codeOf("scripts/apply.sh"))), err
}

// ApplyCalls returns the functions that gen apply calls on a machine through its pod.
func ApplyCalls() []byte {
	return textOf(slices.Concat(declaring(slices.Concat(Variables, CallVariables)),
		codeOf("scripts/lib.sh"), codeOf("scripts/record.sh"), codeOf("scripts/cluster.sh"), codeOf("scripts/originals.sh"),
		codeOf("scripts/addon-calls.sh"), codeOf("scripts/packages.sh"), codeOf("scripts/apt.sh"),
		codeOf("scripts/cri.sh"), codeOf("scripts/keys.sh"), codeOf("scripts/yum.sh"), codeOf("scripts/missing-downloads.sh"),
		codeOf("scripts/updates.sh"), codeOf("scripts/list-updates.sh"), codeOf("scripts/reboot.sh"),
		codeOf("scripts/room.sh"), codeOf("scripts/old-kernels.sh"), codeOf("scripts/readers.sh"), codeOf("scripts/shorthands.sh"),
		codeOf("scripts/minor-lists.sh"), codeOf("scripts/read-disks.sh"), codeOf("scripts/calls.sh")))
}

// RenderChart returns the call render_chart, which needs ApplyCalls. It is sent only when a plan needs it.
func RenderChart() []byte {
	return textOf(slices.Concat(codeOf("scripts/fetch.sh"), codeOf("scripts/addons.sh"), codeOf("scripts/crds.sh"),
		codeOf("scripts/render-chart.sh")))
}
