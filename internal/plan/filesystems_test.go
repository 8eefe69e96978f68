package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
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
