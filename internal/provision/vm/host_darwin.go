package vm

import (
	"errors"

	"golang.org/x/sys/unix"
)

func (Host) detectAccelerator() (string, error) {
	if supported, err := unix.SysctlUint32("kern.hv_support"); err != nil || supported == 0 {
		return "", errors.New("this Mac has no Hypervisor framework (sysctl kern.hv_support); it may be a virtual machine itself")
	}
	return "hvf", nil
}

// freeMemoryMiB is in MiB, and 0 if it is not known. macOS fills all memory and compresses it, so all of it counts.
func (Host) freeMemoryMiB() int {
	bytes, _ := unix.SysctlUint64("hw.memsize")
	return int(bytes >> 20)
}
