package templates

import "slices"

// ApplyScript returns the script that runs a job of gen apply. It includes the first-boot steps whose functions
// ApplySteps call. manager is the machine's package manager, or empty.
func ApplyScript(manager string) ([]byte, error) {
	called := []string{"prepare/packages-" + manager, "prepare/binaries", "prepare/images", "prepare/runtime-containerd",
		"prepare/runtime-docker", "prepare/runtime-crio", "prepare/offload", "prepare/kernel-arguments", "prepare/raspberry-pi",
		"prepare/volumes", "prepare/mounts", "prepare/holds-" + manager, "prepare/image-sources", "bootstrap/kubeconfig",
		"bootstrap/addons"}
	steps := slices.DeleteFunc(slices.Clone(Steps), func(s Step) bool { return !slices.Contains(called, s.ID()) })
	for _, s := range ApplySteps {
		steps = append(steps, s.Step)
	}
	lines, err := defining(steps)
	return textOf(slices.Concat(declareVariables(slices.Concat(Variables, JobVariables)), lines, compactTemplateLines("scripts/cluster.sh"),
		compactTemplateLines("scripts/originals.sh"), compactTemplateLines("scripts/updates.sh"),
		compactTemplateLines("scripts/removal.sh"), compactTemplateLines("scripts/job.sh"),
		compactTemplateLines("scripts/room.sh"), compactTemplateLines("scripts/minor-lists.sh"),
		compactTemplateLines("scripts/shorthands.sh"), compactTemplateLines("scripts/apply.sh"))), err
}

// ApplyCalls returns the shell functions that gen apply calls on a machine through a pod on that machine.
func ApplyCalls() []byte {
	return textOf(slices.Concat(declareVariables(slices.Concat(Variables, CallVariables)),
		compactTemplateLines("scripts/lib.sh"), compactTemplateLines("scripts/record.sh"), compactTemplateLines("scripts/cluster.sh"),
		compactTemplateLines("scripts/originals.sh"), compactTemplateLines("scripts/authorized-keys.sh"),
		compactTemplateLines("scripts/addon-calls.sh"), compactTemplateLines("scripts/packages.sh"), compactTemplateLines("scripts/apt.sh"),
		compactTemplateLines("scripts/cri.sh"), compactTemplateLines("scripts/keys.sh"), compactTemplateLines("scripts/yum.sh"),
		compactTemplateLines("scripts/missing-downloads.sh"),
		compactTemplateLines("scripts/updates.sh"), compactTemplateLines("scripts/list-updates.sh"),
		compactTemplateLines("scripts/reboot.sh"),
		compactTemplateLines("scripts/room.sh"), compactTemplateLines("scripts/old-kernels.sh"), compactTemplateLines("scripts/readers.sh"),
		compactTemplateLines("scripts/shorthands.sh"),
		compactTemplateLines("scripts/minor-lists.sh"), compactTemplateLines("scripts/read-disks.sh"),
		compactTemplateLines("scripts/calls.sh")))
}

// ChartRenderingScript returns the shell function render_chart, which depends on ApplyCalls. It is sent to a machine only
// when needed.
func ChartRenderingScript() []byte {
	return textOf(slices.Concat(compactTemplateLines("scripts/fetch.sh"), compactTemplateLines("scripts/addons.sh"),
		compactTemplateLines("scripts/crds.sh"),
		compactTemplateLines("scripts/render-chart.sh")))
}
