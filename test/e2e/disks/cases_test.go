//go:build e2e

package disks

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const ssd = "scsi-hd,product=DATA-SSD,rotation_rate=1"

// A machine has six decoys of the model that its selector asks for. It waits with no blank disk and with two, loses its
// power after the partition table and during mkfs.xfs, and finds its data after a reboot and after a reinstall. The
// disks come in another order at each boot. No decoy changes.
func TestSelectors(t *testing.T) {
	g := newGuest(t)
	g.bare = true
	g.give("data", `  system:
    mounts:
      - {path: /srv/a, label: a, diskSelector: {model: "data-*", rotational: false, minSize: 300M}, fsType: xfs, format: true}
      - {path: /srv/b, label: b, diskSelector: {transport: sata, model: A_model_with_a_long_name}, fsType: ext4, format: true}
      - {path: /srv/c, label: c, diskSelector: {transport: nvme, maxSize: 1G}, fsType: ext4, format: true}
`)
	g.shell(`truncate -s 320M ext4 lvm ceph raid luks broken blank second; truncate -s 16M sata nvme
mkfs.ext4 -q ext4; echo 'bluestore block device' | dd of=ceph conv=notrunc
printf '[inject-error]\nevent = "read_aio"\nerrno = "5"\n' >faults`)
	disks := []string{strings.Replace(drive("broken", ssd), "file=", "file=blkdebug:faults:", 1)}
	for _, name := range []string{"ext4", "lvm", "ceph", "raid", "luks"} {
		disks = append(disks, drive(name, ssd))
	}
	devices := func() string {
		disks = slices.Concat(disks[2:], disks[:2])
		return strings.Join(disks, "")
	}
	g.boot(devices(), `cd /dev/disk/by-id; vgcreate old $PWD/scsi-0*lvm
mdadm --create /dev/md0 --run --level=1 --raid-devices=2 $PWD/scsi-0*raid missing; udevadm settle; mdadm --stop /dev/md0
echo only-for-tests | cryptsetup luksFormat --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --luks2-keyslots-size 1M scsi-0*luks -
! first_boot data`, `/dev/sd. \(size: 335M, transport: scsi, rotational: false, model: "DATA-SSD"\) has ext4`, "has LVM2_member",
		"has ceph_bluestore", "has linux_raid_member", "has crypto_LUKS", "cannot be read at 0 MiB", "muster-disk-a: .* is 0,")
	const digests = "cksum ext4 lvm ceph raid luks broken second"
	before := g.shell(digests)

	disks = append(disks, drive("blank", ssd), drive("sata", "ide-hd,model=A_model_with_a_long_name"))
	g.boot(devices()+drive("second", ssd), `first_boot data || :
echo 1 >/sys/block/$(basename $(readlink /dev/disk/by-id/scsi-0*second))/device/delete
first_boot data 'sfdisk() { command sfdisk "$@"; say CUT; sleep 60; }'`, "muster-disk-a: .* is 2,", "muster-disk-b is on", "CUT")

	// The disk is slow, so that the power fails when mkfs.xfs has written only its signature.
	slow := strings.Replace(devices(), "file=blank", "file=blank,throttling.iops-write=1", 1)
	g.boot(slow, `first_boot data 'mkfs.xfs() {
  command mkfs.xfs "$1" &
  until [[ $(read_disk "$1" 0 512 | head -c 4) == XFSB ]]; do :; done
  say CUT; sleep 60; }'`, "has the unfinished muster-disk-a", "CUT")
	if inProgress := g.shell("od -An -tx1 -j$((1048576 + 126)) -N1 blank"); inProgress != " 01\n" {
		t.Errorf("mkfs.xfs was not cut off: %s", inProgress)
	}

	g.reinstall()
	disks = append(disks, drive("nvme", "nvme,logical_block_size=4096,physical_block_size=4096"))
	g.boot(devices(), "first_boot data; for n in a b c; do echo $n >/srv/$n/file; done; cat /etc/fstab", `UUID=\S+ /srv/a xfs`)
	const read = `echo "data:" $(cat /srv/?/file)`
	disks = append(disks, drive("second", ssd))
	g.bare = false
	g.boot(devices(), awaitMounts+read, "data: a b c")
	g.bare = true
	g.reinstall()
	g.boot(devices(), "first_boot data; "+read, "data: a b c")
	if after := g.shell(digests); after != before {
		t.Errorf("a decoy has changed:\n%s\n%s", before, after)
	}
}

// awaitMounts waits for what systemd mounts by itself.
const awaitMounts = "while systemctl list-jobs | grep -q mount; do sleep 3; done\n"

func page(name string) string { return string(must(os.ReadFile("../../../docs/" + name))) }

// codeBlocks returns the blocks of a language, from a heading to the end of the manual.
func codeBlocks(manual, title, language string) (blocks []string) {
	_, section, _ := strings.Cut(manual, "\n## "+title+"\n")
	for _, found := range regexp.MustCompile("(?s)```(\\w*)\n(.*?) *```").FindAllStringSubmatch(section, -1) {
		if found[1] == language {
			blocks = append(blocks, found[2])
		}
	}
	return blocks
}

// recipe returns the lines that a section adds to baseSpec.
func recipe(manual, title string) string {
	return strings.TrimPrefix(codeBlocks(manual, title, "yaml")[0], "spec:\n")
}

// giveRecipes takes the specs from the manual.
func (g *guest) giveRecipes() {
	manual := page("configure/disk-recipes.md") + page("boot/bare-metal.md") + page("configure/host-network.md")
	for name, title := range map[string]string{"raid": "RAID", "lvm": "LVM", "luks": "An encrypted data disk", "bridge": "A bridge",
		"rule": "A routing rule", "room": "Keep a data partition on the OS disk"} {
		g.give(name, recipe(manual, title))
	}
}

// The recipes for RAID, LVM, LUKS, a bridge and a routing rule boot and reboot as the manual has them. Those for disks
// keep their data in a reinstall, and so does the mount of a data partition.
func TestRecipes(t *testing.T) {
	g := newGuest(t)
	g.giveRecipes()
	var disks string
	for _, name := range []string{"raid-a", "raid-b", "lvm", "vault", "room"} {
		g.shell("truncate -s 48M " + name)
		disks += drive(name, "virtio-blk-pci")
	}
	g.shell("sgdisk --new=1:1M:0 --change-name=1:muster-data room")
	var nics string
	for _, network := range []string{"192.168.31", "10.30.0", "10.20.0"} {
		nics += " -nic user,model=virtio-net-pci,restrict=on,ipv6=off,net=" + network + ".0/24,host=" + network + ".1"
	}
	const (
		makeDisks = "for name in raid lvm luks room; do first_boot $name; done\n"
		read      = `echo "data:" $(cat /var/mnt/*/file /var/lib/containerd/file)` + "\n"
		data      = "data: local mirror vault containerd"
		network   = `until ip address show eth2 | grep -q 10.20.0.11 && bridge link | grep -q forwarding; do sleep 3; done
for to in 198.51.100.7 10.244.1.5; do ip -color=never route get $to from 10.20.0.11; done; ip -color=never route get 198.51.100.8
ip address add 10.30.0.9/24 dev br1; busybox ping -c 1 10.30.0.1; busybox ping -c 1 192.168.31.1`
	)
	routes := []string{data, "100.7 from 10.20.0.11 via 10.20.0.1 dev eth2", "10.244.1.5 from .* dev eth0", "100.8 via .* dev eth0"}
	g.boot(disks+nics, makeDisks+`for folder in /var/mnt/* /var/lib/containerd; do basename $folder >$folder/file; done
first_boot bridge; rm -r /var/lib/muster/commands; first_boot rule
`+read+network, routes...)
	g.boot(disks+nics, awaitMounts+read+network, routes...)
	g.reinstall()
	// The image has the packages, so udev has started the volumes. On most machines they come later, as in the second run.
	g.boot(disks, makeDisks+read+`umount /var/mnt/mirror /var/lib/containerd; rm -r /var/lib/muster/commands; : >/etc/fstab
systemctl daemon-reload; mdadm --stop /dev/md/mirror; vgchange --activate n; first_boot raid; first_boot lvm
`+read, "(?s)"+data+".*"+data)

	// At another reinstall a member of the mirror is new, the volume group is on another disk, and the key is wrong.
	g.reinstall()
	g.shell("rm raid-b; truncate -s 48M raid-b")
	before := g.shell("cksum lvm vault")
	g.boot(strings.Replace(disks, "serial=lvm", "serial=stranger", 1), `echo wrong >/specs/luks/etc/cryptsetup-keys.d/vault.key
for name in lvm luks; do first_boot $name || echo "$name waits"; done
udevadm wait --timeout 300 /dev/md/mirror; first_boot raid; echo "data:" $(cat /var/mnt/*/file)
mdadm /dev/md/mirror --add /dev/disk/by-id/virtio-raid-b`, "lvm waits", "luks waits", "data: mirror", "mdadm: added")
	if g.shell("cksum lvm vault") != before {
		t.Error("a recipe has changed a volume that is not its own")
	}
}
