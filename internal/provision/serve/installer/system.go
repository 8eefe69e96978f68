// Package installer writes the cloud image of any cloud-init system to a machine that has booted from the network.
//
// The machine runs the kernel and initrd of Debian's installer, and a second initrd with disk drivers and install.sh.
// That script makes two calls below Boot.URL. POST report has what ParseReport reads, and gets Decision.ResponseBody or Wait.
// GET piece/ID/N gets Plan.OpenPiece. After the last piece, and after any failure, the script reports again. All that
// Decide has to know about earlier tries is on the disk, so the script and the server may stop at any moment.
//
// A system with an installer of its own makes the same calls from netboot's guard, so Decide chooses all disks.
//
// The package has no sockets and no state. Several goroutines may use its values at once.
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

// architectures have the ending of the names of UEFI programs, and the kernel's consoles. On arm64 the firmware names
// the console.
var architectures = map[string]struct{ machine, efi, consoles string }{
	"amd64": {"x86_64", "x64", " console=ttyS0,115200 console=tty0"},
	"arm64": {"aarch64", "aa64", ""},
}

// diskModulesPattern are the drivers of local disks with all that they need; Debian's initrd has only those for USB and MMC.
// Fibre Channel and iSCSI are left out, because other machines may use such disks.
const diskModulesPattern = `(drivers/(ata/.*|nvme/(common/.*|host/nvme(-core)?)|block/(virtio_blk|xen-blkfront|mtip32xx/.*)|ufs/.*` +
	`|message/fusion/mpt(base|sas|scsih|spi)|pci/controller/vmd|virtio/virtio_mmio` +
	`|scsi/((aacraid|arcmsr|esas2r|isci|libsas|megaraid|mpi3mr|mpt3sas|mvsas|pm8001|smartpqi|sym53c8xx_2)/.*|3w-.*|hpsa|hptiop|mvumi` +
	`|hisi_sas/.*|stex|raid_class|scsi_transport_(fc|sas|spi)|hv_storvsc|virtio_scsi|vmw_pvscsi|xen-scsifront)))\.ko(\.xz)?`

// NetbootFiles is what machines of one architecture boot.
type NetbootFiles struct {
	architecture string
	files        map[string][]byte
	// runID differs each time that the server starts.
	runID string
}

func netbootPackageName(architecture string) string {
	return fmt.Sprintf("debian-installer-13-netboot-%s", architecture)
}

// DescribePackages names for people what Fetch takes. Only the first package knows the release of the second.
func DescribePackages(architecture string) []string {
	return []string{netbootPackageName(architecture), "linux-image-RELEASE-" + architecture + ", with the kernel of the netboot package"}
}

// Fetch gets the boot loaders, the kernel and its modules. It takes them from packages, which every mirror has.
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
	// Each build signs its modules with a key of its own.
	if !bytes.Equal(modules["boot/vmlinuz-"+release], s.files["linux"]) {
		return nil, fmt.Errorf("Debian's packages %s and linux-image-%s have different kernels, so the disk drivers would not load: "+
			"name another mirror, or try again when this one is up to date", name, release)
	}
	delete(modules, "boot/vmlinuz-"+release)
	modules["muster"] = initScript
	s.files["muster.cpio"] = buildCPIOArchive(modules)
	// The kernel finds a second archive only at a multiple of four bytes.
	s.files["initrd.gz"] = append(s.files["initrd.gz"], make([]byte, -len(s.files["initrd.gz"])&3)...)
	return s, nil
}

// findKernelRelease finds the kernel whose modules an initrd has.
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

// buildCPIOArchive returns an archive of files and their folders, as the kernel's buffer-format.rst describes it.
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
