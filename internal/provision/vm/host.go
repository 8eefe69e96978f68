package vm

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"golang.org/x/mod/semver"
)

// Host describes the computer that runs the virtual machines.
type Host struct {
	// OS and Architecture use the values of GOOS and GOARCH.
	OS, Architecture string
	// Root is the directory that contains dev, proc and usr.
	Root string
	CPUs int
}

// CurrentHost describes the computer that gen is running on.
func CurrentHost() Host {
	cpus := min(runtime.NumCPU(), runtime.GOMAXPROCS(0)) // GOMAXPROCS respects a container's CPU limit
	return Host{runtime.GOOS, runtime.GOARCH, "/", cpus}
}

// qemuInstallation describes the host's QEMU for one guest architecture.
type qemuInstallation struct {
	binary string
	// accelerator is kvm, hvf or tcg. If it is tcg, emulationReason explains why there is no hardware acceleration.
	accelerator, emulationReason string
	// firmware is the path of the UEFI firmware for arm64. On amd64, QEMU's built-in BIOS boots all official images.
	firmware string
}

// qemuByArchitecture holds the QEMU binary for each architecture, and the Debian packages that it requires.
var qemuByArchitecture = map[string]struct{ binary, packages string }{
	"amd64": {"qemu-system-x86_64", "qemu-system-x86 qemu-utils"},
	"arm64": {"qemu-system-aarch64", "qemu-system-arm qemu-efi-aarch64 qemu-utils"},
}

var qemuVersionPattern = regexp.MustCompile(`QEMU emulator version (\d+\.\d+\.\d+)`)

// findQEMU locates QEMU and the firmware for a guest architecture, and checks QEMU's version.
func (h Host) findQEMU(ctx context.Context, architecture string) (e qemuInstallation, err error) {
	install := "sudo apt-get install " + qemuByArchitecture[architecture].packages + " (with dnf: qemu-kvm)"
	if h.OS == "darwin" {
		install = "brew install qemu"
	}
	if e.binary, err = exec.LookPath(qemuByArchitecture[architecture].binary); err != nil && architecture == h.Architecture {
		// Enterprise Linux ships QEMU only at this path.
		e.binary, err = exec.LookPath(filepath.Join(h.Root, "usr/libexec/qemu-kvm"))
	}
	if err != nil && architecture != h.Architecture {
		return e, fmt.Errorf("the spec is for %s, and this computer is %s: set architecture: %[2]s in the spec. To emulate %[1]s, which "+
			"is many times slower, run %[3]s", architecture, h.Architecture, install)
	}
	if err != nil {
		return e, fmt.Errorf("%s is not in PATH: run %s", qemuByArchitecture[architecture].binary, install)
	}
	if _, err := exec.LookPath("qemu-img"); err != nil {
		return e, fmt.Errorf("qemu-img is not in PATH: run %s", install)
	}
	if architecture != h.Architecture {
		e.accelerator, e.emulationReason = "tcg", fmt.Sprintf("this computer is %s; set architecture: %[1]s in the spec", h.Architecture)
	} else if e.accelerator, err = h.detectAccelerator(); err != nil {
		e.accelerator, e.emulationReason = "tcg", err.Error()
	}
	said, err := exec.CommandContext(ctx, e.binary, "-version").CombinedOutput()
	found := qemuVersionPattern.FindSubmatch(said)
	if found == nil {
		return e, fmt.Errorf("%s does not tell its version (%v: %.200q): run %s", e.binary, err, said, install)
	}
	if oldest := minQEMUVersion(e.accelerator, architecture); semver.Compare("v"+string(found[1]), "v"+oldest) < 0 {
		return e, fmt.Errorf("%s is QEMU %s, and gen up needs %s or newer: update it", e.binary, found[1], oldest)
	}
	if architecture == "amd64" {
		return e, nil
	}
	places := []string{filepath.Join(filepath.Dir(e.binary), "../share/qemu/edk2-aarch64-code.fd"), // Homebrew and upstream QEMU
		filepath.Join(h.Root, "usr/share/qemu-efi-aarch64/QEMU_EFI.fd"), filepath.Join(h.Root, "usr/share/edk2/aarch64/QEMU_EFI.fd")}
	for _, e.firmware = range places {
		if _, err := os.Stat(e.firmware); err == nil {
			return e, nil
		}
	}
	return e, fmt.Errorf("arm64 needs UEFI firmware, which is in none of %s: run %s", strings.Join(places, ", "), install)
}

// minQEMUVersion returns the oldest supported QEMU version, which is the one in Ubuntu 22.04. On Apple silicon it is
// the version that Lima requires.
func minQEMUVersion(accelerator, architecture string) string {
	if accelerator == "hvf" && architecture == "arm64" {
		return "8.2.1"
	}
	return "6.2.0"
}
