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

// Host is the computer that runs the machines.
type Host struct {
	// OS and Architecture are Go's words.
	OS, Architecture string
	// Root has /dev, /proc and /usr.
	Root string
	CPUs int
}

// CurrentHost returns the computer that gen runs on.
func CurrentHost() Host {
	cpus := min(runtime.NumCPU(), runtime.GOMAXPROCS(0)) // the second knows the CPU limit of a container
	return Host{runtime.GOOS, runtime.GOARCH, "/", cpus}
}

// qemuInstallation is a QEMU for one architecture, as this host can run it.
type qemuInstallation struct {
	binary string
	// accelerator is kvm, hvf or tcg. emulationReason says why it is tcg.
	accelerator, emulationReason string
	// firmware is the file of UEFI for arm64. On amd64 QEMU's own BIOS boots all official images.
	firmware string
}

// qemuByArchitecture has QEMU's binary for each, and Debian's packages that it needs.
var qemuByArchitecture = map[string]struct{ binary, packages string }{
	"amd64": {"qemu-system-x86_64", "qemu-system-x86 qemu-utils"},
	"arm64": {"qemu-system-aarch64", "qemu-system-arm qemu-efi-aarch64 qemu-utils"},
}

var qemuVersionPattern = regexp.MustCompile(`QEMU emulator version (\d+\.\d+\.\d+)`)

// findQEMU finds and checks what machines of an architecture need.
func (h Host) findQEMU(ctx context.Context, architecture string) (e qemuInstallation, err error) {
	install := "sudo apt-get install " + qemuByArchitecture[architecture].packages + " (with dnf: qemu-kvm)"
	if h.OS == "darwin" {
		install = "brew install qemu"
	}
	if e.binary, err = exec.LookPath(qemuByArchitecture[architecture].binary); err != nil && architecture == h.Architecture {
		e.binary, err = exec.LookPath(filepath.Join(h.Root, "usr/libexec/qemu-kvm")) // Enterprise Linux has no other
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
	places := []string{filepath.Join(filepath.Dir(e.binary), "../share/qemu/edk2-aarch64-code.fd"), // Homebrew, and QEMU's own
		filepath.Join(h.Root, "usr/share/qemu-efi-aarch64/QEMU_EFI.fd"), filepath.Join(h.Root, "usr/share/edk2/aarch64/QEMU_EFI.fd")}
	for _, e.firmware = range places {
		if _, err := os.Stat(e.firmware); err == nil {
			return e, nil
		}
	}
	return e, fmt.Errorf("arm64 needs UEFI firmware, which is in none of %s: run %s", strings.Join(places, ", "), install)
}

// minQEMUVersion is that of Ubuntu 22.04. On Apple silicon it is the one that Lima demands there.
func minQEMUVersion(accelerator, architecture string) string {
	if accelerator == "hvf" && architecture == "arm64" {
		return "8.2.1"
	}
	return "6.2.0"
}
