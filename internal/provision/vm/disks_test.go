//go:build linux

package vm

import (
	"fmt"
	"testing"
)

func TestDisksFitTheSelectors(t *testing.T) {
	guests.Install(t)
	w, said := fit(t, static+`
rootSize: 50Gi
commands: {beforeMounts: [vgcreate data /dev/disk/by-id/virtio-lvm]}
system:
  mounts:
    - {path: /srv/a, label: a, diskSelector: {minSize: 1T, model: "Samsung*"}, fsType: ext4, format: true}
    - {path: /srv/b, label: b, diskSelector: {maxSize: 1G, transport: nvme}, fsType: ext4, format: true}
    - {path: /srv/c, device: /dev/disk/by-partlabel/muster-data, fsType: ext4, format: true}
    - {path: /srv/d, device: /dev/data/d, fsType: ext4, format: true}`, cp)
	says(t, said, "^notice: commands run unchanged under gen up[^\n]*\n$")
	d := newDesk(t)
	d.mustUp(w)
	for serial, size := range map[string]int64{"muster-selected-0": 953675 << 20, "muster-selected-1": 953 << 20,
		"muster-data": 20 << 30, "lvm": 20 << 30} {
		says(t, d.read("cp", dataDiskFileName(serial)), fmt.Sprint(" ", size, "$"))
		says(t, d.starts("cp")[0], "serial="+serial)
	}
	says(t, w.nodes[0].plan.Variables().Text("MOUNTS_SELECTED"), `^muster-disk-a ext4 1000000716800 1000000716800 [^"]*"\.\*"`)
}
