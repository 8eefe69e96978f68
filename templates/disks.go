package templates

import "slices"

// DiskFacts returns the functions that say what a disk is, and whether it is blank.
func DiskFacts() string { return string(textOf(sourceOf("scripts/disks.sh"))) }

// MountCalls returns the call plan_mounts, which needs ApplyCalls. Few runs make it, so other calls do not carry it.
func MountCalls() []byte {
	return textOf(slices.Concat([]Line{{Text: "step() { :; }"}}, codeOf("scripts/disks.sh"), codeOf("scripts/prepare/volumes.sh"),
		codeOf("scripts/prepare/mounts.sh"), codeOf("scripts/disk-users.sh"), codeOf("scripts/add-mounts.sh")))
}
