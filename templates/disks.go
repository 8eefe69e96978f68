package templates

import "slices"

// DiskFunctionsScript returns the shell functions that describe a disk and check whether it is blank.
func DiskFunctionsScript() string { return string(textOf(templateLines("scripts/disks.sh"))) }

// PlanMountsScript returns the shell function plan_mounts, which depends on ApplyCalls. It is separate because few
// runs need it.
func PlanMountsScript() []byte {
	return textOf(slices.Concat([]Line{{Text: "step() { :; }"}}, compactTemplateLines("scripts/disks.sh"),
		compactTemplateLines("scripts/prepare/volumes.sh"),
		compactTemplateLines("scripts/prepare/mounts.sh"), compactTemplateLines("scripts/disk-users.sh"),
		compactTemplateLines("scripts/add-mounts.sh")))
}
