//go:build consumers

package templates

import (
	"os/exec"
	"strings"
	"testing"
)

const growUnit = "muster-grow-root.service"

func TestRootDiskUnit(t *testing.T) {
	t.Parallel()
	e := exercise{phase: "prepare", steps: []string{"root-disk"}, slow: true, check: func(t *testing.T, m *machine) {
		wantTexts(t, m.read("etc/systemd/system/"+growUnit), "\nConditionVirtualization=!container\n")
		m.wantLink(t, "etc/systemd/system/multi-user.target.wants/"+growUnit, "/etc/systemd/system/"+growUnit)
	}}
	e.run(t)
	for _, off := range []string{"ln -s /dev/null /etc/systemd/system/" + growUnit,
		runPrepare + "; systemctl disable " + growUnit + "; echo older >/var/lib/muster/root-disk"} {
		e.machine(t).mustShell(off + "; " + runPrepare + "; ! systemctl is-enabled " + growUnit)
	}
}

// onLoopDisk makes a disk of 400 MiB in a file, with the partitions $1 and the file system $2 on the first one. Then it
// runs $3, in which boot runs the script $0. It prints the sizes of that partition and its file system, in 100 MiB.
const onLoopDisk = `set -e
mount -t tmpfs tmpfs /run
truncate -s 400M disk
printf "$1" | sfdisk -q disk
loop=$(losetup --find --show --partscan disk)
trap 'umount -q root || :; losetup -d $loop' EXIT
partx -u $loop
mkfs.$2 -q ${loop}p1
mkdir root && mount ${loop}p1 root
mkdir root/etc && echo data >root/file
boot() { bash "$0" "$PWD/root" "$PWD/record"; }
enlarge() { truncate -s +400M disk && losetup -c $loop; }
eval "$3"
grep -q data root/file
echo sizes $(($(blockdev --getsize64 ${loop}p1) / 104857600)) $(($(df -m --output=size root | tail -n 1) / 100))`

// The real growpart and xfs_growfs work on a loop device.
func TestRootDiskGrows(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/root-disk"}, "")
	m.mustShell(runPrepare)
	// Growing a mounted ext4 needs CAP_SYS_RESOURCE, which containers lack. So only the call is checked.
	const resize2fs = `resize2fs() { echo "resize2fs of ${1#$loop}"; }; export loop; export -f resize2fs; `
	const whole, later = `label: gpt\n,\n`, "boot; enlarge; boot; boot"
	for name, c := range map[string]struct{ table, kind, commands, want string }{
		"ext4":                   {whole, "ext4", resize2fs + later, "resize2fs of p1\nsizes 7 3"},
		"XFS and MBR, twice":     {`label: dos\n,\n`, "xfs", later + "; enlarge; boot", "sizes 11 11"},
		"a power cut in between": {whole, "xfs", "boot; enlarge; growpart $loop 1; boot", "sizes 7 7"},
		"space was left free":    {`label: gpt\n,190M\n`, "ext4", later, "was left free\nsizes 1 1"},
		"a new partition follows": {`label: dos\n,\n`, "ext4",
			"boot; enlarge; echo 700M, | sfdisk -q --force --append $loop; partx -u $loop; boot", "p1\nsizes 3 3"},
		"switched off": {whole, "ext4", "touch root/etc/growroot-disabled; " + later, "growroot-disabled\nsizes 3 3"},
		"switched off for cloud-init": {whole, "ext4", `mkdir root/etc/cloud
			printf 'growpart:\n  devices: [/]\n  mode: "off"\n' >root/etc/cloud/cloud.cfg; ` + later, "/etc/cloud\nsizes 3 3"},
		"switched off with no": {whole, "ext4", "mkdir root/etc/cloud; echo 'resize_rootfs: No' >root/etc/cloud/cloud.cfg; " + later,
			"/etc/cloud\nsizes 3 3"},
		"noblock is not no": {whole, "xfs", "mkdir root/etc/cloud; echo 'resize_rootfs: noblock' >root/etc/cloud/cloud.cfg; " + later,
			"sizes 7 7"},
		"another file system": {whole, "ext2", later, "ext4 or XFS\nsizes 3 3"},
	} {
		run := exec.Command("unshare", "--mount", "bash", "-c", onLoopDisk, m.path("var/lib/muster/grow-root.sh"),
			c.table, c.kind, c.commands)
		run.Dir = t.TempDir()
		if out, err := run.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), c.want+"\n") {
			t.Errorf("%s: %v\n%swant at its end\n%s", name, err, out, c.want)
		}
	}
}
