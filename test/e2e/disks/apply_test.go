//go:build e2e

package disks

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"muster/internal/operate/apply"
	"muster/internal/operate/apply/change"
	"muster/test/support/tinyimage"
)

const (
	selectedMount = `  worker:
    system:
      mounts:
        - {path: /srv/a, label: a, diskSelector: {model: DATA-SSD}, fsType: ext4, format: true}
`
	deviceMount = "        - {path: /srv/b, device: /dev/disk/by-id/virtio-named, fsType: ext4, format: true}\n"
	both        = selectedMount + deviceMount
	virtio      = "virtio-blk-pci"
	succeeds    = "error: <nil>"
)

// attach gives the guest blank disks.
func (w *worker) attach(device string, names ...string) {
	for _, name := range names {
		w.shell("truncate -s 4M " + name)
		w.devices += drive(name, device)
	}
}

// attachDecoys gives the guest used disks that match the selector, and returns their names.
func (w *worker) attachDecoys() (names string) {
	for i, kind := range tinyimage.Decoys() {
		name := fmt.Sprint("decoy", i)
		w.attach(ssd, name)
		tinyimage.MakeDecoy(w.t, w.folder+"/"+name, kind)
		names += " " + name
	}
	return names
}

// attachCSIVolumes gives the guest two blank volumes that match the selector, and returns their names. The Node lists
// the first one, and a pod uses the second as a raw block volume.
func (w *worker) attachCSIVolumes() (names string) {
	w.attach(ssd, "vol0123abcd", "raw")
	w.Machines["w1"].Node.Status.VolumesAttached = []struct{ Name string }{{"kubernetes.io/csi/ebs.csi.aws.com^vol-0123abcd"}}
	w.atBoot = `pod=/var/lib/kubelet/plugins/kubernetes.io/csi/volumeDevices/pv/dev/pod
install -D /dev/null $pod; mount --bind /dev/disk/by-id/scsi-0*_raw $pod`
	return " vol0123abcd raw"
}

// A running worker gets two disks. The selector also matches used disks, two blank CSI volumes, and a blank disk that
// is attached after the plan. The power fails after the partition table.
func TestApplyAddsDisks(t *testing.T) {
	w := newWorker(newGuest(t), "")
	others := "cksum late" + w.attachDecoys() + w.attachCSIVolumes()
	w.attach(ssd, "late", "new")
	w.attach(virtio, "named")
	before := w.shell(others)

	w.apply(both, apply.Config{}, "", "cannot mount /srv/a: 2 blank disks match",
		`serial: late\), device: /dev/disk/by-id/scsi-\S+_late`, `serial: new\), device: /dev/disk/by-id/scsi-\S+_new`)
	w.run("unplug late; mkdir /srv/b; touch /srv/b/.file")
	w.apply(both, apply.Config{}, "", `not applied: .*model: "DATA-SSD", serial: new\).*\n +-format-disk /srv/a`,
		"cannot mount /srv/b: the directory has files")
	w.shell("cmp new late; cmp named late")

	format := apply.Config{Format: []string{"/srv/a", "/srv/b"}}
	w.run("rm /srv/b/.file")
	w.apply(both, format, "rescan; cut_after sfdisk", "FORMAT .*serial: new", "FORMAT .*serial: named", "interrupted")
	w.run("cat /etc/fstab; touch /srv/a/writable; rm /srv/a/writable", "!/srv")

	const services = "systemctl show -p MainPID containerd kubelet"
	running := w.run(services, "!=0")
	w.apply(both, format, "", "FORMAT .*serial: new", succeeds)
	w.run("mountpoint /srv/a; mountpoint /srv/b; cat /etc/fstab; "+services, `UUID=\S+ /srv/a`, "virtio-named /srv/b", running)
	w.apply(both, format, "", "nothing to change\n", "!not mounted")
	if after := w.shell(others); after != before {
		t.Errorf("another disk has changed:\n%s\n%s", before, after)
	}
}

// A worker loses both disks of its first boot, and gets new ones. The selector also matches used disks and two blank
// CSI volumes. The power fails after mkfs, and after the first new mount. Finally the old disks return.
func TestApplyReplacesDisks(t *testing.T) {
	w := newWorker(newGuest(t), both)
	others := "cksum old named" + w.attachDecoys()
	decoys := w.devices
	w.attach(ssd, "old")
	w.attach(virtio, "named")
	oldDisks := strings.TrimPrefix(w.devices, decoys)
	replace := apply.Config{Names: []string{"w1"}, Format: []string{"/srv/a", "/srv/b"}}

	w.run(`echo old | tee /srv/a/file >/srv/b/file
systemd-run --unit container unshare --mount --propagation private sh -c 'touch /run/started; exec sleep infinity'
until [[ -e /run/started ]]; do sleep 1; done; umount /srv/a`)
	preview := replace
	preview.Common.DryRun = true
	w.apply(both, preview, "", `refused: cannot mount /srv/a: its old file system is still in use \(sleep \(PID`)
	w.run("systemctl stop container")
	w.apply(both, preview, "", `mount .*serial: old\) at /srv/a, without formatting`, "/srv/b is still mounted", "!FORMAT")
	w.powerOff()

	w.devices = decoys
	others += w.attachCSIVolumes()
	w.attach(ssd, "new")
	w.attach(virtio, "spare")
	before := w.shell(others)
	withSpare := strings.Replace(both, "virtio-named", "virtio-spare", 1)
	const readState = "cat /etc/fstab /var/lib/muster/muster-disk-a; ls -A /srv/a /srv/b; lsattr -d /srv/a /srv/b"
	unchanged := "^" + regexp.QuoteMeta(w.run("unplug new; "+readState, "!file", `i\S* /srv/a\n.*i\S* /srv/b`)) + "$"
	w.apply(withSpare, replace, "", "refused: cannot mount /srv/a: .* is 0, and has to be 1", "is blank, and is a Kubernetes volume")
	w.run("rescan")
	w.apply(withSpare, apply.Config{Format: replace.Format}, "", "/srv/a is not mounted.*\n +gen apply w1 -format-disk /srv/a",
		"its data stays behind", "!FORMAT")
	w.shell("cmp new raw; cmp spare raw")

	w.apply(withSpare, replace, "cut_after mkfs.ext4", "FORMAT .*serial: new", "FORMAT .*serial: spare", "/srv/a will be empty",
		"interrupted")
	w.run(readState, unchanged)
	w.apply(withSpare, replace, "cut_after mount 'echo new >/srv/a/file; sync'", "FORMAT .*serial: new", "interrupted")
	w.run(readState, unchanged)
	w.apply(withSpare, replace, "", `mount .*serial: new\) at /srv/a, without formatting`, "FORMAT .*serial: spare", succeeds)
	w.run("echo new >/srv/b/file; grep -c /srv/ /etc/fstab", "^2\n$")
	w.powerOff()

	w.devices = oldDisks + w.devices
	w.run(awaitMounts+"cat /srv/a/file /srv/b/file", "^new\nnew\n$")
	w.apply(withSpare, replace, "", "nothing to change\n", "!not mounted|not applied")
	if after := w.shell(others); after != before {
		t.Errorf("another disk has changed:\n%s\n%s", before, after)
	}
}

// The manual's steps rotate the key of an encrypted disk, also if each command runs twice. Before that, gen apply keeps
// the old key.
func TestKeyRotation(t *testing.T) {
	manual := page("configure/disk-recipes.md")
	createKey := codeBlocks(manual, "An encrypted data disk", "")[0]
	steps := codeBlocks(manual, "Rotate the key", "sh")
	spec := recipe(manual, "An encrypted data disk")
	g := newGuest(t)
	g.shell("rm vault.key; truncate -s 48M vault; mkdir new; " + createKey + "cd new; " + createKey)
	w := newWorker(g, spec)
	w.devices = drive("vault", virtio)
	const key = "/etc/cryptsetup-keys.d/vault.key"
	w.run("echo data >/var/mnt/vault/file; cp " + key + " /root/old")

	w.shell("cp new/vault.key .")
	w.apply(spec, apply.Config{UserChoices: change.UserChoices{Overwrite: []string{key}}}, "", "not applied: disk-keys: "+key)
	w.run("cmp /root/old " + key)
	must(w.send("umask 077; cat >/etc/cryptsetup-keys.d/vault.new", must(os.ReadFile(w.folder+"/vault.key"))))
	w.run(steps[0])
	w.run(steps[0] + ":")
	w.apply(spec, apply.Config{}, "", "!not applied|warning", succeeds)
	w.run(steps[1])
	w.run(steps[1] + ":")
	w.powerOff()

	w.run(awaitMounts+"cat /var/mnt/vault/file; ls /etc/cryptsetup-keys.d", "^data\nvault.key\n$")
	w.run("cryptsetup open --test-passphrase --key-file /root/old /dev/disk/by-id/virtio-vault 2>&1 || :", "No key available")
	w.apply(spec, apply.Config{}, "", "nothing to change\n", "!not applied|warning")
}
