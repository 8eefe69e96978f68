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

// freeMemoryMiB returns the host's total memory, or 0 if unknown. All memory counts as free, because macOS fills it
// and compresses it on demand.
func (Host) freeMemoryMiB() int {
	bytes, _ := unix.SysctlUint64("hw.memsize")
	return int(bytes >> 20)
}
