//go:build consumers

package templates

import (
	"os/exec"
	"path/filepath"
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

// The real wipefs, mkfs and mount get a disk with several contents. Only a blank one is formatted.
func TestMountsFormat(t *testing.T) {
	t.Parallel()
	const conf = "MOUNTS=('/dev/data /var/lib/etcd ext4 noatime,nofail 0 2') MOUNTS_FORMAT=(/dev/data)\n"
	for _, c := range []struct {
		name, prepare string // a command for the disk $0
		fstab         string
		want          string
		untouched     bool
	}{
		{name: "blank", prepare: "true", want: "ext4 has []"},
		{name: "with data", prepare: `mkdir -p "$0.d/member" && mkfs.ext4 -q -d "$0.d" "$0"`, want: "ext4 has [lost+found member]"},
		{name: "with partitions", prepare: `printf '\125\252' | dd of="$0" bs=1 seek=510 conv=notrunc`, want: "wrong fs type",
			untouched: true},
		{name: "with swap", prepare: `mkswap "$0"`, want: "wrong fs type", untouched: true},
		{name: "missing", want: "/dev/data: probing initialization failed: No such file"},
		{name: "taken", prepare: "true", fstab: "LABEL=other /var/lib/etcd ext4 defaults 0 0\n", untouched: true,
			want: "the image mounts something else at /var/lib/etcd"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t, []string{"prepare/mounts"}, conf)
			m.write("etc/fstab", c.fstab, 0o644)
			plug, image, before := "", filepath.Join(t.TempDir(), "disk"), ""
			if c.prepare != "" {
				shell(t, `truncate -s 32M "$0" && `+c.prepare, image)
				device := shell(t, `losetup --find --show "$0"`, image)
				t.Cleanup(func() { shell(t, `losetup --detach "$0"`, device) })
				plug, before = "mknod /dev/data b "+shell(t, `stat -c '0x%t 0x%T' "$0"`, device), shell(t, `sha256sum "$0"`, image)
			}
			p := m.start([]string{"MUSTER_RETRY=60"}, "/bin/bash", "-c", plug+`
				/bin/bash $0 prepare && echo $(findmnt -no FSTYPE /var/lib/etcd) has ["$(ls /var/lib/etcd | xargs)"]`, runner)
			p.waitFor(t, c.want)
			if c.untouched && shell(t, `sha256sum "$0"`, image) != before {
				t.Error("the disk was changed")
			}
		})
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
