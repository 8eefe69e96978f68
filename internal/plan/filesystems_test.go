package plan

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/rendezvous/backup"
)

// TestFileSystems: a folder is mounted before those in it, a node's entry replaces the cluster's, and programs wait for their data.
func TestFileSystems(t *testing.T) {
	machines, _ := planned(t, small+`      system: {mounts: [{path: /data, device: /dev/sdc, fsType: xfs, format: true}]}
  containerd: {config: {root: /data/containerd}}
  system:
    mounts:
      - {path: /data/media, device: "nas:/media", fsType: nfs, options: [ro, vers=4.2]}
      - {path: /data, device: /dev/sdb, fsType: ext4}
`)
	const more = "nofail,x-systemd.before=kubelet.service"
	want := "MOUNTS=('/dev/sdc /data xfs " + more + " 0 2' 'nas:/media /data/media nfs ro,vers=4.2," + more + " 0 0')\n" +
		"MOUNTS_FORMAT=(/dev/sdc)\n"
	if conf := fileOf(machines[0], ConfFile); !strings.Contains(conf, want) {
		t.Errorf("node.conf lacks\n%s\nin\n%s", want, conf)
	}
	for unit, folder := range map[string]string{"containerd.service": "/data/containerd", "kubelet.service": "/var/lib/etcd"} {
		if !slices.ContainsFunc(machines[0].Config.Units, func(u node.Unit) bool {
			return u.Name == unit && strings.Contains(fmt.Sprint(u.DropIns), folder)
		}) {
			t.Errorf("%s does not wait for %s", unit, folder)
		}
	}
}

// TestMountOrder: what a bind mount or an image comes from is mounted before it, whatever the paths are called.
func TestMountOrder(t *testing.T) {
	machines, _ := planned(t, small+`  system:
    mounts:
      - {path: /var/lib/kubelet/disk, device: /dev/disk/by-id/pods, fsType: ext4}
      - {path: /var/lib/kubelet, device: /zone/pods, fsType: none, options: [bind]}
      - {path: /all, device: /srv, fsType: none, options: [rbind]}
      - {path: /again, device: /all/media, fsType: none, options: [bind]}
      - {path: /image, device: /zone/disk.img, fsType: ext4, options: [loop]}
      - {path: /srv/media, device: "nas:/media", fsType: nfs}
      - {path: /zone, device: /dev/disk/by-id/zone, fsType: ext4}
`)
	var got []string
	for _, line := range regexp.MustCompile(`'\S+ (\S+) \S+ \S*nofail`).FindAllStringSubmatch(fileOf(machines[0], ConfFile), -1) {
		got = append(got, line[1])
	}
	if want := "/zone /image /srv/media /var/lib/kubelet /var/lib/kubelet/disk /all /again"; strings.Join(got, " ") != want {
		t.Errorf("the order is %v, not %s", got, want)
	}
}

// TestBackupNeedsItsMount: the command for backups runs only if the file system that it names is mounted, and tries to
// mount it.
func TestBackupNeedsItsMount(t *testing.T) {
	for _, c := range []struct{ command, mount, want string }{
		{"echo copied to /srv/off-site/", "false", "/srv/off-site is not mounted\n"},
		{"echo copied to /srv/off-site/", "true", "/srv/off-site is not mounted\n"}, // as with nofail and no device
		{`echo copied to "/srv/off-site"`, "mounted=1", "copied to /srv/off-site\n"},
		{"echo copied to far:/srv/off-site /srv/off-site2", "false", "copied to far:/srv/off-site /srv/off-site2\n"},
		{"echo copied to /srv/usb", "false", "copied to /srv/usb\n"},
	} {
		machines, _ := planned(t, small+"  backup: {command: '"+c.command+`'}
  system:
    mounts:
      - {path: /srv/off-site, device: "nas:/vault", fsType: nfs}
      - {path: /srv/usb, device: LABEL=usb, fsType: ext4, options: [noauto]}
`)
		var s backup.Settings
		if err := json.Unmarshal([]byte(fileOf(machines[0], backup.SettingsPath)), &s); err != nil {
			t.Fatal(err)
		}
		programs := "mountpoint() { [[ $mounted ]]; }; mount() { " + c.mount + "; }\n"
		out, err := exec.Command("bash", "-ec", programs+s.Command).CombinedOutput()
		if string(out) != c.want || (err == nil) != strings.HasPrefix(c.want, "copied") {
			t.Errorf("%s, where mount does %s: %q (%v)", c.command, c.mount, out, err)
		}
		if !slices.ContainsFunc(machines[0].Config.Units, func(u node.Unit) bool {
			return u.Name == "muster-backup.service" &&
				strings.Contains(u.Contents, "\nWants=srv-off\\x2dsite.mount\nAfter=srv-off\\x2dsite.mount\n")
		}) {
			t.Error("the unit does not try the mount again")
		}
	}
}
