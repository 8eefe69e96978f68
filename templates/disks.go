package templates

import "slices"

// DiskFunctionsScript returns the functions that say what a disk is, and whether it is blank.
func DiskFunctionsScript() string { return string(textOf(templateLines("scripts/disks.sh"))) }

// PlanMountsScript returns the call plan_mounts, which needs ApplyCalls. Few runs make it, so other calls do not carry it.
func PlanMountsScript() []byte {
	return textOf(slices.Concat([]Line{{Text: "step() { :; }"}}, compactTemplateLines("scripts/disks.sh"),
		compactTemplateLines("scripts/prepare/volumes.sh"),
		compactTemplateLines("scripts/prepare/mounts.sh"), compactTemplateLines("scripts/disk-users.sh"),
		compactTemplateLines("scripts/add-mounts.sh")))
}
