//go:build consumers

package templates

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// volumes are commands that fill the image disk. testdata/disks/lvm is the start of a disk after vgcreate of LVM 2.03.16.
// mdadm needs the kernel's driver, so the member of a RAID has only the first fields of a superblock, and data at 2 MiB.
var volumes = []struct{ name, program, make string }{
	{"ext4", "mkfs.ext4", "mkfs.ext4 -q -b 4096 disk"},
	{"ext4 with small blocks", "mkfs.ext4", "mkfs.ext4 -q -b 1024 disk"},
	{"ext2", "mkfs.ext2", "mkfs.ext2 -q -N 1000 disk"},
	{"XFS", "mkfs.xfs", "mkfs.xfs -q disk"},
	{"XFS with large sectors", "mkfs.xfs", "mkfs.xfs -q -s size=4096 disk"},
	{"btrfs", "mkfs.btrfs", "mkfs.btrfs -q disk"},
	{"F2FS", "mkfs.f2fs", "mkfs.f2fs -q disk"},
	{"FAT", "mkfs.vfat", "mkfs.vfat -F 32 disk"},
	{"LUKS1", "cryptsetup", luks + "luks1"},
	{"LUKS2", "cryptsetup", luks + "luks2 --luks2-keyslots-size 1M"},
	{"LVM", "mkfs.ext4", `mkfs.ext4 -q -E offset=1048576 disk 16M && dd if="$TESTDATA/lvm" of=disk conv=notrunc`},
	{"RAID", "mkfs.ext4", `mkfs.ext4 -q -E offset=2097152 disk 16M && ` +
		`printf '\xfc\x4e\x2b\xa9\x01' | dd of=disk bs=4k seek=1 conv=notrunc`},
	{"MBR", "sfdisk", "echo , | sfdisk -q --no-tell-kernel disk && mkfs.ext4 -q -E offset=1048576 disk 16M"},
	{"GPT", "sfdisk", "echo , | sfdisk -q --no-tell-kernel -X gpt disk && mkfs.ext4 -q -E offset=1048576 disk 16M"},
}

const luks = "printf 'only for tests' | cryptsetup luksFormat -q --disable-locks --pbkdf pbkdf2 " +
	"--pbkdf-force-iterations 1000 disk - --type "

// formats returns for each change whether the step would format an image after the commands first and that change. It
// runs the real wipefs, and a mkfs that only says so.
func formats(t *testing.T, first string, changes []string) map[string]bool {
	t.Helper()
	testdata, err := filepath.Abs("testdata/disks")
	must(t, err)
	commands := fmt.Sprintf(`TESTDATA=%q LC_ALL=C
set -o pipefail
blockdev() { stat -c %%s "$2"; }
commit() { :; }
rm() { :; }
mkfs.new() { echo formatted; }
put() { head -c "$2" "/dev/$1" | dd of=disk bs=512 seek="${3:-0}" conv=notrunc status=none; }
truncate -s 320M disk
%s
mkdir run
RUN=run
dd if=disk of=start bs=1M count=5 status=none
`, testdata, first)
	for i, change := range changes {
		commands += fmt.Sprintf("%s\n(format disk new) >result-%d 2>&1 &\nwait $! || :\n", change, i)
		commands += "dd if=start of=disk bs=1M conv=notrunc\n"
	}
	folder := t.TempDir()
	out, err := inFolder(t, folder, commands, "lib.sh", "runner.sh", "prepare/mounts.sh")
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	formatted := map[string]bool{}
	for i, change := range changes {
		result, err := os.ReadFile(fmt.Sprintf("%s/result-%d", folder, i))
		must(t, err)
		formatted[change] = strings.HasSuffix(string(result), "formatted\n")
		if !formatted[change] && strings.Contains(string(result), "records in") && !strings.Contains(string(result), "is not formatted") {
			t.Errorf("after %q nothing says why: %s", change, result)
		}
	}
	return formatted
}

func TestVolumeWithADamagedStartIsNotFormatted(t *testing.T) {
	t.Parallel()
	damages := []string{"true", "put zero 512", "put zero 1K", "put zero 1K 1", "put zero 1K 2", "put zero 8K", "put zero 32K",
		"put urandom 512", "put urandom 1K 2", "put urandom 8K", "put urandom 1M", "put urandom 5M", "echo oops 1<>disk"}
	for _, v := range volumes {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			needs(t, v.program)
			for damage, formatted := range formats(t, v.make, damages) {
				if formatted {
					t.Errorf("after %q the disk is formatted", damage)
				}
			}
		})
	}
}

func TestVolumeThatWasGivenUpIsFormatted(t *testing.T) {
	t.Parallel()
	for _, v := range volumes {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			needs(t, v.program)
			changes := []string{"wipefs -qaf disk", "wipefs -qaf disk && put zero 4M"}
			if v.name == "btrfs" || v.name == "RAID" { // their superblocks come later, so wipefs leaves a first block of zeros
				changes = changes[1:]
			}
			for change, formatted := range formats(t, v.make, changes) {
				if !formatted {
					t.Errorf("after %q the disk is not formatted", change)
				}
			}
		})
	}
}

func TestNewDiskIsFormatted(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"true", "head -c 24M /dev/urandom >disk", `head -c 24M /dev/zero | tr '\0' '\377' >disk`,
		"mkswap disk && wipefs -qa disk"} {
		if !formats(t, first, []string{"true"})["true"] {
			t.Errorf("after %q the disk is not formatted", first)
		}
	}
}

// An encrypted volume is noise too, except for its header. A GPT has a second header at the end of the disk.
func TestDataThatLookNewAreNotFormatted(t *testing.T) {
	t.Parallel()
	for first, damage := range map[string]string{
		"head -c 24M /dev/urandom >disk":                                   "put zero 512",
		"head -c 24M /dev/urandom >disk && mkfs.ext4 -q -E nodiscard disk": "put zero 1M",
		"echo , | sfdisk -q --no-tell-kernel -X gpt disk":                  "put zero 5M",
	} {
		if formats(t, first, []string{damage})[damage] {
			t.Errorf("after %q and %q the disk is formatted", first, damage)
		}
	}
}

func needs(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Fatalf("%s is not installed: run make test-deps", program)
	}
}
