package templates

// DiskFacts returns the functions that say what a disk is, and whether it is blank.
func DiskFacts() string { return string(textOf(sourceOf("scripts/disks.sh"))) }
