//go:build consumers

package templates

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestMounts(t *testing.T) {
	t.Parallel()
	const lines = "tmpfs /srv/data tmpfs nofail 0 0\ntmpfs /srv/data/inner tmpfs size=1m,nofail 0 0\n"
	exercise{
		phase: "prepare", steps: []string{"mounts"},
		conf: "MOUNTS=('" + strings.ReplaceAll(strings.TrimSpace(lines), "\n", "' '") + "')\n",
		setup: func(m *machine) {
			m.write("etc/fstab", "UUID=1 / ext4 defaults 0 1", 0o644) // its last line has no end
			m.unit("containerd.service", "")
			m.link("containerd.service")
		},
		check: func(t *testing.T, m *machine) {
			if got, want := m.read("etc/fstab"), "UUID=1 / ext4 defaults 0 1\n"+lines; got != want {
				t.Errorf("/etc/fstab is %q, not %q", got, want)
			}
			if m.runExists("active/containerd.service") {
				t.Error("containerd still runs with the folders that it had before")
			}
		},
	}.run(t)
}

// formatConf lets the step format /dev/data, and mountData runs it and says what is mounted then.
const (
	formatConf = "MOUNTS=('/dev/data /var/lib/etcd ext4 noatime,nofail 0 2') MOUNTS_FORMAT=(/dev/data)\n"
	mountData  = `
/bin/bash $0 prepare && echo $(findmnt -no FSTYPE /var/lib/etcd) has ["$(ls /var/lib/etcd | xargs)"]`
	// withData and eraseStart are commands for the image $0.
	withData   = `mkdir -p "$0.d/member" && mkfs.ext4 -q -d "$0.d" "$0"`
	eraseStart = ` && dd if=/dev/zero of="$0" conv=notrunc count=1 bs=`
)

// newImage returns a disk image after a command has prepared it.
func newImage(t *testing.T, prepare string) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "disk")
	shell(t, `truncate -s 32M "$0" && `+prepare, image)
	return image
}

// plug returns the command that gives a machine a loop device as /dev/data. The device is detached when the test ends.
func plug(t *testing.T, device string) string {
	t.Helper()
	t.Cleanup(func() { shell(t, `losetup --detach "$0"`, device) })
	return "mknod /dev/data b " + shell(t, `stat -c '0x%t 0x%T' "$0"`, device)
}

// The real wipefs, mkfs and mount get a disk with several contents. Only a blank one is formatted.
func TestMountsFormat(t *testing.T) {
	t.Parallel()
	const damaged = "/dev/data has data behind an erased first block, and is not formatted"
	for _, c := range []struct {
		name, prepare     string // a command for the disk $0
		fstab, formatting string
		want              string
		untouched         bool
	}{
		{name: "blank", prepare: "true", want: "ext4 has []"},
		{name: "new and encrypted", prepare: `yes noise | head -c 32M >"$0"`, want: "ext4 has []"},
		{name: "wiped", prepare: withData + ` && wipefs --all "$0"`, want: "ext4 has []"},
		{name: "with data", prepare: withData, want: "ext4 has [lost+found member]"},
		{name: "with partitions", prepare: `printf '\125\252' | dd of="$0" bs=1 seek=510 conv=notrunc`, want: "wrong fs type",
			untouched: true},
		{name: "with swap", prepare: `mkswap "$0"`, want: "wrong fs type", untouched: true},
		{name: "without its first block", prepare: withData + eraseStart + "4k", want: damaged, untouched: true},
		{name: "without its partition table", prepare: `mkfs.ext4 -q -E offset=1048576 "$0" 16M`, want: damaged, untouched: true},
		{name: "given up", prepare: withData + eraseStart + "4M", want: "ext4 has []"},
		{name: "another one half formatted", prepare: withData + eraseStart + "4k", formatting: "/dev/other", want: damaged,
			untouched: true},
		{name: "without a size", prepare: `truncate -s 0 "$0"`, want: "/dev/data has no size yet"},
		{name: "missing", want: "/dev/data: probing initialization failed: No such file"},
		{name: "taken", prepare: "true", fstab: "LABEL=other /var/lib/etcd ext4 defaults 0 0\n", untouched: true,
			want: "the image mounts something else at /var/lib/etcd"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t, []string{"prepare/mounts"}, formatConf)
			m.write("etc/fstab", c.fstab, 0o644)
			if c.formatting != "" {
				m.write("var/lib/muster/formatting", c.formatting+"\n", 0o644)
			}
			var command, image, before string
			if c.prepare != "" {
				image = newImage(t, c.prepare)
				command, before = plug(t, shell(t, `losetup --find --show "$0" 2>/dev/null`, image)), shell(t, `sha256sum "$0"`, image)
			}
			m.start([]string{"MUSTER_RETRY=60"}, "/bin/bash", "-c", command+mountData, runner).waitFor(t, c.want)
			if c.untouched && shell(t, `sha256sum "$0"`, image) != before {
				t.Error("the disk was changed")
			}
			if c.want == "ext4 has []" && m.exists("var/lib/muster/formatting") {
				t.Error("the machine would take the disk for half formatted later")
			}
		})
	}
}

// What an interrupted mkfs has left looks like a damaged file system. The next try formats it all the same.
func TestMountsInterruptedFormat(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/mounts"}, formatConf)
	m.write("usr/local/sbin/mkfs.ext4", `#!/bin/sh
rm "$0" && /usr/sbin/mkfs.ext4 "$@" && dd if=/dev/zero of=/dev/data bs=4k count=1 conv=fsync
exit 1`, 0o755)
	disk := plug(t, shell(t, `losetup --find --show "$0"`, newImage(t, "true")))
	m.start(nil, "/bin/bash", "-c", disk+mountData, runner).waitFor(t, "FAILED at try 1", "ext4 has []")
}

// failsForWipefs are commands after which the reads of a flakyDisk fail just while wipefs runs.
const failsForWipefs = `
wipefs() { : >/standin/failing; /usr/sbin/wipefs "$@"; set -- $?; rm /standin/failing; return $1; }
export -f wipefs`

// A disk with data is not formatted if its reads fail, although its writes work.
func TestMountsUnreadableDisk(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, first, want string }{
		{"all the time", ": >/standin/failing", "/dev/data cannot be read, so it is not formatted"},
		{"only while wipefs reads", failsForWipefs, "ext4 has [lost+found member]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t, []string{"prepare/mounts"}, formatConf)
			image := newImage(t, withData)
			disk := newFlakyDisk(t, image, filepath.Join(m.base, "standin/failing"))
			m.start([]string{"MUSTER_RETRY=60"}, "/bin/bash", "-c", plug(t, disk.device)+"\n"+c.first+mountData, runner).waitFor(t, c.want)
			if files := shell(t, `debugfs -R ls "$0"`, image); !strings.Contains(files, "member") || disk.failed.Load() == 0 {
				t.Errorf("%d reads failed, and the disk has: %s", disk.failed.Load(), files)
			}
		})
	}
}

// The source of a bind mount is made on its disk, and not below the disk's folder while the disk is missing.
func TestMountsBind(t *testing.T) {
	t.Parallel()
	const conf = `MOUNTS=('/dev/data /bulk ext4 nofail 0 2' '/bulk/my\040images /var/lib/containerd none bind,nofail 0 0'
'/srv/self /srv/self none rbind,nofail 0 0')` + "\n"
	m := newMachine(t, []string{"prepare/mounts"}, conf)
	m.start([]string{"MUSTER_RETRY=60"}, "/bin/bash", runner, "prepare").
		waitFor(t, "/dev/data is not there, so nothing is mounted at /bulk")
	if m.exists("bulk/my images") {
		t.Error("the source was made on the root disk")
	}
	m = newMachine(t, []string{"prepare/mounts"}, conf)
	disk := plug(t, shell(t, `losetup --find --show "$0"`, newImage(t, withData)))
	m.start([]string{"MUSTER_RETRY=60"}, "/bin/bash", "-c", disk+`
/bin/bash $0 prepare && touch /var/lib/containerd/layer /srv/self/file && echo the disk has /bulk/*/layer`, runner).
		waitFor(t, "the disk has /bulk/my images/layer")
}

// Nothing is written below a mount's folder while its file system is missing.
func TestMountsMissingLater(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/mounts"}, "MOUNTS=('tmpfs /srv/vault tmpfs nofail 0 0')\n")
	if out, err := m.run(nil, "/bin/bash", "-c", "/bin/bash $0 prepare && cp /etc/hostname /srv/vault/", runner); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if out, err := m.run(nil, "/bin/cp", "/etc/hostname", "/srv/vault/"); err == nil || !strings.Contains(out, "Operation not permitted") {
		t.Errorf("in a boot without the file system: %v: %s", err, out)
	}
}

// shell runs a command on the host, with one argument as $0.
func shell(t *testing.T, command, argument string) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", command, argument).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// The manual's recipe replaces the file system of a cloud's ephemeral disk, which is mounted, and does so only once.
func TestRecipeWipesOnce(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/boot/clouds.md")
	must(t, err)
	_, recipe, _ := strings.Cut(string(page), "name: wipe-ephemeral.service")
	recipe, _, _ = strings.Cut(recipe, "[Install]")
	unit := "unit() {\n"
	for _, line := range regexp.MustCompile(`(ConditionPathExists|ExecStart)=-?(.*)`).FindAllStringSubmatch(recipe, -1) {
		if line[1] == "ConditionPathExists" {
			unit += "test -e "
		}
		unit += line[2] + " || return 0\n"
	}
	m := newMachine(t, []string{"prepare/mounts"}, "MOUNTS=('LABEL=scratch /var/lib/containerd ext4 nofail 0 2')\n")
	m.write("etc/fstab", "/dev/data /mnt auto defaults,nofail,comment=cloudconfig 0 2\n", 0o644)
	disk := plug(t, shell(t, `losetup --find --show "$0"`, newImage(t, withData+` && e2label "$0" ephemeral0`)))
	m.start([]string{"MUSTER_RETRY=60"}, "/bin/bash", "-ec", disk+"\n"+unit+`}
udev() { rm -rf /dev/disk; mkdir -p /dev/disk/by-label; ln -s ../../data "/dev/disk/by-label/$(e2label /dev/data)"; }
udev; mount /mnt; unit
udev; /bin/bash $0 prepare; touch /var/lib/containerd/layer; umount /var/lib/containerd
unit; mount -a
echo the disk has [$(ls /var/lib/containerd)] and /mnt [$(ls /mnt)]`, runner).waitFor(t, "the disk has [layer lost+found] and /mnt []")
}
