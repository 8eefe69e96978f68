package vm

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"golang.org/x/sys/unix"

	"muster/internal/decode"
)

// kvmCreateVM is the ioctl KVM_CREATE_VM from linux/kvm.h.
const kvmCreateVM = 0xae01

var (
	virtualisationFlagPattern = regexp.MustCompile(`(?m)^flags\s*:.* (vmx|svm)\b`)
	memAvailablePattern       = regexp.MustCompile(`(?m)^MemAvailable: +(\d+) kB`)
)

func (h Host) readProcFile(name string) []byte {
	text, _ := decode.ReadFile(filepath.Join(h.Root, "proc", name), 16<<20) // callers treat an unreadable file as unknown
	return text
}

// detectAccelerator returns "kvm" if KVM can create a VM. The existence of /dev/kvm is not enough, because a container
// may have the device without a driver.
func (h Host) detectAccelerator() (string, error) {
	if cpu := h.readProcFile("cpuinfo"); h.Architecture == "amd64" && len(cpu) > 0 && !virtualisationFlagPattern.Match(cpu) {
		return "", errors.New("the processor offers no virtualisation for KVM; enable VT-x or AMD-V in the firmware, or nested " +
			"virtualisation in the hypervisor")
	}
	device, err := os.OpenFile(filepath.Join(h.Root, "dev/kvm"), os.O_RDWR, 0)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return "", errors.New("you may not use /dev/kvm; run sudo usermod -aG kvm $USER, and log in again")
	case err != nil:
		return "", fmt.Errorf("KVM is not there (%w); load the module kvm, or give the container the device", err)
	}
	defer device.Close()
	machine, err := unix.IoctlRetInt(int(device.Fd()), kvmCreateVM)
	if err != nil {
		return "",
			fmt.Errorf("/dev/kvm exists, but cannot create a machine (%w); another hypervisor, such as VirtualBox, may be running", err)
	}
	return "kvm", unix.Close(machine)
}

// freeMemoryMiB returns the host's available memory, or 0 if unknown.
func (h Host) freeMemoryMiB() int {
	found := memAvailablePattern.FindSubmatch(h.readProcFile("meminfo"))
	if found == nil {
		return 0
	}
	kib, _ := strconv.ParseInt(string(found[1]), 10, 64) // the pattern matches only digits
	return int(kib >> 10)
}
