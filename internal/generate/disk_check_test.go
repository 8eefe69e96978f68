package generate

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/render"
)

func TestInstallersOfOutPXECheckTheirDisk(t *testing.T) {
	const mount = `disk: /dev/vda, system: {mounts: [{path: /data, device: /dev/disk/by-id/virtio-data, fsType: ext4}]}`
	tree, _ := generated(t, strings.Replace(fmt.Sprintf(metal, "http://192.0.2.1:8080"), "disk: /dev/vda", mount, 1), nil)
	for _, c := range []struct{ name, format, want string }{
		{"cp1", render.CloudInit, "wanted=/dev/vda\nmounts=(/dev/disk/by-id/virtio-data)\nlabels=(cidata CIDATA)\n"},
		{"flat1", render.Ignition, "wanted=/dev/sda\nmounts=()\nlabels=(ROOT OEM EFI-SYSTEM)\n"},
	} {
		var served render.Document
		for _, file := range []string{render.UserData, render.MetaData, render.IgnitionConfig} {
			served.Files = append(served.Files, render.File{Name: file, Data: tree["pxe/nodes/"+c.name+"/"+file]})
		}
		installer, err := render.ReadBack(c.format, served)
		if err != nil {
			t.Fatal(err)
		}
		var all string
		for _, f := range installer.Files {
			all += string(f.Contents)
		}
		all += fmt.Sprint(installer.Units)
		if !strings.Contains(all, c.want) || !strings.Contains(all, "ExecStartPre=/bin/bash /etc/muster/check-disk.sh") {
			t.Errorf("the installer of %s lacks its check with %q", c.name, c.want)
		}
	}
}

func TestEveryWayToMountProtectsItsDisk(t *testing.T) {
	const id = "/dev/disk/by-id/virtio-data"
	ownProfile := func(string, int64) ([]byte, error) {
		return []byte(`{extends: debian12-containerd, name: own, units: [{name: srv.mount, contents: "[Mount]\nWhat=` + id + `\n"}]}`), nil
	}
	for setting, want := range map[string]string{
		`units: [{name: data.mount, contents: "[Mount]\nWhat = ID\nWhere=/data\n"}]`:                               id,
		`units: [{name: data.mount, dropIns: [{name: a.conf, contents: "[Mount]\nOptions=noatime,logdev=ID\n"}]}]`: id,
		`files: [{path: /etc/systemd/system/data.mount, contents: "[Mount]\nWhat=ID\nWhere=/data\n"}]`:             id,
		`files: [{path: /etc/systemd/system/data.mount.d/a.conf, contents: "[Mount]\nWhat=ID\n"}]`:                 id,
		`files: [{path: /etc/fstab, contents: "LABEL=root / ext4\nID /data xfs defaults\n# /dev/sdc /old\n"}]`:     id,
		`profile: ./own.yaml`: id,
		`files: [{path: /etc/crypttab, contents: "data ID none\n"}]`:                               id,
		`units: [{name: data.mount, contents: "[Mount]\nWhat=/srv\nWhere=/data\nOptions=bind\n"}]`: "",
	} {
		text := strings.Replace(fmt.Sprintf(metal, "http://192.0.2.1:8080"), "disk: /dev/vda",
			"disk: /dev/vda, "+strings.ReplaceAll(setting, "ID", id), 1)
		text += `  check: {accept: ["spec.nodes[cp1].files[/etc/fstab].path"]}`
		var problems problem.List
		r, err := From(Source{Name: "cluster.yaml", Text: []byte(text), ReadFile: ownProfile}, ForTests(), &problems)
		if err != nil || problems.Failed() {
			t.Errorf("%s: %v %v", setting, err, problems.Sorted())
			continue
		}
		if got := strings.Join(r.Machines[0].MountedDevices(), " "); got != want {
			t.Errorf("%s: the installers spare %q, want %q", setting, got, want)
		}
	}
}
