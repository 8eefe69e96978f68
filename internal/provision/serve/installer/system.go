// Package installer writes the cloud image of any cloud-init OS to the disk of a machine that has booted from the
// network. Start reading at Decide.
//
// The machine boots the kernel and initrd of Debian's installer, plus a second initrd with disk drivers and
// install.sh. That script makes two kinds of requests under BootOptions.URL:
//
//   - POST report sends the input of ParseReport, and receives Decision.ResponseBody or WaitResponse.
//   - GET piece/ID/N receives the data from WritePlan.OpenPiece.
//
// The script sends a new report after the last piece, and after any failure. Everything that Decide needs to know
// about earlier attempts is on the disk, so the script and the server may stop at any time.
//
// For an OS with a native installer, the guard script of package netboot makes the same requests, so Decide chooses
// the disk for every OS.
//
// The package opens no sockets and stores no state. Its values are safe for concurrent use.
package installer

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"

	"muster/internal/download/debian"
	"muster/internal/generate/netboot"
)

//go:embed install.sh
var installScript string

var initScript = []byte(netboot.DiskShellFunctions + installScript)

// architectures holds each architecture's uname -m value, the suffix of its UEFI binaries, and its kernel console
// arguments. On arm64 the firmware selects the console.
var architectures = map[string]struct{ machine, efi, consoles string }{
	"amd64": {"x86_64", "x64", " console=ttyS0,115200 console=tty0"},
	"arm64": {"aarch64", "aa64", ""},
}

// diskModulesPattern matches the kernel modules for local disks, and their dependencies. Debian's initrd has only the
// USB and MMC drivers. Fibre Channel and iSCSI are omitted, because other machines may be using such disks.
const diskModulesPattern = `(drivers/(ata/.*|nvme/(common/.*|host/nvme(-core)?)|block/(virtio_blk|xen-blkfront|mtip32xx/.*)|ufs/.*` +
	`|message/fusion/mpt(base|sas|scsih|spi)|pci/controller/vmd|virtio/virtio_mmio` +
	`|scsi/((aacraid|arcmsr|esas2r|isci|libsas|megaraid|mpi3mr|mpt3sas|mvsas|pm8001|smartpqi|sym53c8xx_2)/.*|3w-.*|hpsa|hptiop|mvumi` +
	`|hisi_sas/.*|stex|raid_class|scsi_transport_(fc|sas|spi)|hv_storvsc|virtio_scsi|vmw_pvscsi|xen-scsifront)))\.ko(\.xz)?`

// NetbootFiles holds the installer's boot loaders, kernel and initrds for one architecture.
type NetbootFiles struct {
	architecture string
	files        map[string][]byte
	// runID is a random string that changes each time the server starts.
	runID string
}

func netbootPackageName(architecture string) string {
	return fmt.Sprintf("debian-installer-13-netboot-%s", architecture)
}

// DescribePackages lists, for use in messages, the Debian packages that Fetch downloads. The kernel package's name has
// a placeholder, because its version is only known from the netboot package.
func DescribePackages(architecture string) []string {
	return []string{netbootPackageName(architecture), "linux-image-RELEASE-" + architecture + ", with the kernel of the netboot package"}
}

// Fetch downloads the boot loaders, the kernel and its modules. It extracts them from Debian packages, because every
// mirror has those.
func Fetch(ctx context.Context, archive *debian.Archive, architecture string) (*NetbootFiles, error) {
	facts, known := architectures[architecture]
	if !known {
		return nil, fmt.Errorf("there is no installer for %s, only for amd64 and arm64", architecture)
	}
	name := netbootPackageName(architecture)
	files, err := archive.ExtractFiles(ctx, architecture, name,
		`.*/text/debian-installer/\w+/(linux|initrd\.gz|\w+\.efi|pxelinux\.0|boot-screens/ldlinux\.c32)`)
	if err != nil {
		return nil, err
	}
	s := &NetbootFiles{architecture, map[string][]byte{}, rand.Text()}
	for name, data := range files {
		s.files[path.Base(name)] = data
	}
	for _, needed := range []string{"linux", "initrd.gz", "bootnet" + facts.efi + ".efi", "grub" + facts.efi + ".efi"} {
		if s.files[needed] == nil {
			return nil, fmt.Errorf("Debian's package %s has no %s: look for a newer gen", name, needed)
		}
	}
	release, err := findKernelRelease(s.files["initrd.gz"])
	if err != nil {
		return nil, fmt.Errorf("the initrd of Debian's package %s: %w", name, err)
	}
	modules, err := archive.ExtractFiles(ctx, architecture, "linux-image-"+release,
		`boot/vmlinuz-.*|usr/lib/modules/[^/]+/kernel/`+diskModulesPattern)
	if err != nil {
		return nil, err
	}
	// The kernels must be identical, because each kernel build signs its modules with a different key.
	if !bytes.Equal(modules["boot/vmlinuz-"+release], s.files["linux"]) {
		return nil, fmt.Errorf("Debian's packages %s and linux-image-%s have different kernels, so the disk drivers would not load: "+
			"name another mirror, or try again when this one is up to date", name, release)
	}
	delete(modules, "boot/vmlinuz-"+release)
	modules["muster"] = initScript
	s.files["muster.cpio"] = buildCPIOArchive(modules)
	// Pad the initrd, because the kernel finds the second archive only at an offset that is a multiple of four bytes.
	s.files["initrd.gz"] = append(s.files["initrd.gz"], make([]byte, -len(s.files["initrd.gz"])&3)...)
	return s, nil
}

// findKernelRelease returns the kernel release of the modules in an initrd.
func findKernelRelease(initrd []byte) (string, error) {
	unpacked, err := gzip.NewReader(bytes.NewReader(initrd))
	if err != nil {
		return "", err
	}
	data, err := io.ReadAll(io.LimitReader(unpacked, 1<<30))
	if found := regexp.MustCompile(`lib/modules/([0-9][-+.\w]*)/kernel\x00`).FindSubmatch(data); found != nil {
		return string(found[1]), nil
	}
	return "", errors.Join(errors.New("it has no modules"), err)
}

// buildCPIOArchive returns a cpio archive of files and their parent directories, in the format of the kernel's
// buffer-format.rst.
func buildCPIOArchive(files map[string][]byte) []byte {
	var out []byte
	add := func(name string, mode int, data []byte) {
		out = fmt.Appendf(out, "070701%08x%08x%016x%08x%08x%08x%032x%08x%08x%s\x00", 0, mode, 0, 1, 0, len(data), 0, len(name)+1, 0, name)
		out = append(append(out, make([]byte, -len(out)&3)...), data...)
		out = append(out, make([]byte, -len(out)&3)...)
	}
	modes := map[string]int{}
	for name := range files {
		for modes[name] = 0o100755; path.Dir(name) != "."; name = path.Dir(name) {
			modes[path.Dir(name)] = 0o40755
		}
	}
	for _, name := range slices.Sorted(maps.Keys(modes)) {
		add(name, modes[name], files[name])
	}
	add("TRAILER!!!", 0, nil)
	return out
}
