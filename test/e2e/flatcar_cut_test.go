//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The power goes at the end of Flatcar's initramfs, which has taken away the flag of the first boot. Ignition does not run again then, so
// all files have to be on the disk. Without /etc/fstab the files are lost, which proves that the test cuts the power at the right moment.
func TestFlatcarVM_CutAfterIgnition(t *testing.T) {
	folder := absolute(filepath.Join(runs, t.Name()))
	spec := t.TempDir() + "/cluster.yaml" // a copy, because gen writes the fingerprint into it
	run(t, "cp", "../golden/tutorial-flatcar-containerd/cluster.yaml", spec)
	run(t, build+"/gen", "-spec", spec, "-out", folder+"/out")
	node := folder + "/out/nodes/k8s-node1"
	if lost := lostFiles(t, node+"/files", cutAfterIgnition(t, folder+"/whole", node+"/config.ign", "")); len(lost) > 0 {
		t.Errorf("the machine is never set up: its flag is gone, and these files are empty or missing: %v", lost)
	}
	if lost := lostFiles(t, node+"/files", cutAfterIgnition(t, folder+"/lost", node+"/config.ign", " rd.fstab=no")); len(lost) == 0 {
		t.Error("no file is lost without /etc/fstab: this case shows nothing")
	}
	keepPassed(t)
}

// lostFiles returns the files below wanted that disk does not have with the same contents.
func lostFiles(t *testing.T, wanted, disk string) (lost []string) {
	t.Helper()
	must(t, filepath.WalkDir(wanted, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name := path[len(wanted):]
		want, err := os.ReadFile(path)
		must(t, err)
		if is, err := os.ReadFile(disk + name); err != nil || !bytes.Equal(is, want) {
			lost = append(lost, name)
		}
		return nil
	}))
	return lost
}

// cutAfterIgnition gives a document to a machine with a blank disk, and returns the folder of what is on the disk after the cut.
func cutAfterIgnition(t *testing.T, folder, document, argument string) string {
	t.Helper()
	flag := folder + "/flag"
	left := folder + "/left"
	kept := absolute(filepath.Join(last, t.Name(), filepath.Base(folder)))
	for _, dir := range []string{flag + "/flatcar", left, kept} {
		must(t, os.MkdirAll(dir, 0o755))
	}
	must(t, os.WriteFile(flag+"/flatcar/first_boot", nil, 0o644))
	run(t, "mke2fs", "-q", "-t", "ext4", "-L", "ROOT", folder+"/root", "512M")
	run(t, "mke2fs", "-q", "-t", "ext4", "-L", "EFI-SYSTEM", "-d", flag, folder+"/boot", "64M") // vfat on Flatcar

	// The kernel writes no file by itself, as on a machine that is faster than an emulated one.
	limited, cancel := context.WithTimeout(t.Context(), slow)
	defer cancel()
	out, err := exec.CommandContext(limited, "qemu-system-x86_64", "-accel", "tcg,thread=multi", "-cpu", "max,la57=off", "-smp", "2",
		"-m", "2048", "-nic", "none", "-display", "none", "-monitor", "none", "-no-reboot", "-serial", "file:"+kept+"/console",
		"-kernel", build+"/flatcar/disk/vmlinuz", "-initrd", build+"/flatcar/initramfs.img",
		"-append", "root=LABEL=ROOT rw console=ttyS0 mitigations=off tsc=reliable sysctl.vm.dirty_writeback_centisecs=0"+argument,
		"-fw_cfg", "name=opt/com.coreos/config,file="+document,
		"-drive", "if=virtio,format=raw,file="+folder+"/root", "-drive", "if=virtio,format=raw,file="+folder+"/boot").CombinedOutput()
	if err != nil {
		t.Fatalf("qemu: %v\n%s\nthe console is in %s", err, out, kept)
	}
	for _, disk := range []string{"/root", "/boot"} {
		_ = exec.Command("e2fsck", "-fy", folder+disk).Run() // after a cut there is something to repair, which it says by its status
		run(t, "debugfs", "-R", "rdump / "+left, folder+disk)
	}
	if _, err := os.Stat(left + "/flatcar/first_boot"); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("the flag of the first boot is still there; the console is in %s", kept)
	}
	return left
}
