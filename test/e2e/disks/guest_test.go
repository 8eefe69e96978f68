//go:build e2e

package disks

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/plan"
	"muster/internal/spec"
	"muster/templates"
	"muster/test/support/tinyimage"
)

var folder = flag.String("folder", "../../../build/disks", "what image.sh has built; the consoles stay there")

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// guest is the worker of several specs at once. Its disks are the files in its folder.
type guest struct {
	t       *testing.T
	folder  string
	files   map[string][]byte
	console *os.File
	// bare leaves systemd out, and starts only udev, which saves half of a boot.
	bare bool
}

func newGuest(t *testing.T) *guest {
	g := &guest{t: t, folder: t.TempDir(), files: map[string][]byte{}, console: must(os.Create(filepath.Join(*folder, t.Name()+".log")))}
	t.Cleanup(func() { must(0, g.console.Close()) })
	g.shell("echo only-for-tests >vault.key")
	g.reinstall()
	return g
}

// shell runs commands in the guest's folder.
func (g *guest) shell(commands string) string {
	g.t.Helper()
	return tinyimage.Run(g.t, "bash", "-ec", `cd "$0"; `+commands, g.folder)
}

// reinstall gives the guest a new root disk.
func (g *guest) reinstall() {
	image := must(filepath.Abs(*folder + "/root.img"))
	tinyimage.Run(g.t, "qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", image, g.folder+"/root")
}

const baseSpec = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian13-containerd
  network: {interface: eth0, prefixLength: 24, gateway: 192.168.31.1, nameservers: [192.168.31.1]}
  nodes:
    - {name: cp, role: control-plane, address: 192.168.31.130}
    - {name: w1, role: worker, address: 192.168.31.131}
`

var diskSteps = []string{"commands-before-mounts", "volumes", "volume-ids", "mounts", "commands-before"}

// render takes baseSpec with more lines.
func (g *guest) render(lines string) *generate.Result {
	g.t.Helper()
	file := g.folder + "/cluster.yaml"
	must(0, os.WriteFile(file, []byte(baseSpec+lines), 0o600))
	var problems problem.List
	r := must(generate.FromFile(file, generate.ForTests(), &problems))
	if problems.Failed() {
		g.t.Fatal(problems.Sorted())
	}
	return r
}

// give renders baseSpec with more lines. In the guest, "first_boot NAME" then runs the worker's steps that are diskSteps.
func (g *guest) give(name, lines string) {
	g.t.Helper()
	r := g.render(lines)
	worker := r.Machines[1]
	for _, f := range worker.Config.Files {
		if f.Template == "scripts" {
			steps := slices.DeleteFunc(slices.Clone(templates.Steps), func(s templates.Step) bool {
				return !slices.Contains(diskSteps, s.Name) || !bytes.Contains(f.Contents, []byte("\nprepare_"+s.Name+")\n"))
			})
			g.files["specs/"+name+"/muster.sh"] = must(templates.Script(steps))
		}
		isOwn := slices.ContainsFunc(worker.Target.Files.Items, func(own spec.File) bool { return own.Path.V == f.Path })
		if isOwn || f.Path == plan.ConfFile {
			g.files["specs/"+name+f.Path] = f.Contents
		}
	}
	for _, f := range r.Tree {
		if f.Path == "nodes/w1/network-config" { // cloud-init passes it on to netplan
			g.files["etc/netplan/50-cloud-init.yaml"] = []byte("network:\n  " + strings.ReplaceAll(string(f.Bytes()), "\n", "\n  "))
		}
	}
}

// prelude has first_boot NAME [LINE], which adds the line to node.conf, and ends at the first step that fails.
const prelude = `first_boot() {
  cp -r /specs/$1/. /
  printf '%s\n' 'APT_LISTS= SYSCTL_FILE=' 'status() { [[ $* != *failed:* ]] || exit 1; }' "$2" >>/etc/muster/node.conf
  bash /muster.sh prepare >/dev/null
}
trap 'echo "the job has failed: $BASH_COMMAND"' ERR
udevadm settle --timeout 900
`

// The first process loads the drivers, and udev looks only at disks and NICs: all devices would take a minute.
const (
	start = `export PATH=/usr/sbin:/usr/bin
for m in devtmpfs:dev proc:proc sysfs:sys tmpfs:run; do busybox mount -t ${m%:*} none /${m#*:}; done
modprobe -a virtio_rng virtio_net virtio_scsi sd_mod ata_piix nvme
`
	trigger      = "udevadm trigger --action=add -s block -s net"
	startSystemd = `mkdir -p /run/systemd/system/systemd-udev-trigger.service.d; cd /run/systemd/system
printf '[Service]\nExecStart=\nExecStart=` + trigger + `\n' >systemd-udev-trigger.service.d/few.conf
for unit in modprobe@.service systemd-{sysusers,random-seed,journal-flush,binfmt,network-generator,udev-load-credentials}.service \
  {dev-hugepages,dev-mqueue,sys-kernel-debug,sys-kernel-tracing,tmp}.mount; do : >$unit; done
mkdir ../system-generators
for generator in /usr/lib/systemd/system-generators/*; do
  [[ $generator =~ fstab|cryptsetup|netplan ]] || : >../system-generators/${generator##*/}
done
cd /; exec /usr/lib/systemd/systemd`
	startBare = `ln -s /proc/self/fd /dev/fd; /usr/lib/systemd/systemd-udevd --daemon; ` + trigger + `
systemctl() { :; }; export -f systemctl
bash -e /job; umount /srv/*; busybox poweroff -f`
)

// drive returns QEMU's options for a file and its device. The file's name is the serial.
func drive(name, device string) string {
	return " -drive if=none,format=raw,id=" + name + ",file=" + name + " -device " + device + ",drive=" + name + ",serial=" + name
}

// boot runs commands in the guest, whose console has to match all patterns. The power is cut when a line ends in "CUT".
func (g *guest) boot(devices, commands string, patterns ...string) {
	g.t.Helper()
	console := g.runUntilOff(devices, commands)
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(console) {
			g.t.Errorf("%s lacks %q", g.console.Name(), pattern)
		}
	}
	if !regexp.MustCompile("the job has ended|CUT\n").MatchString(console) {
		g.t.Fatal(console)
	}
}

// runUntilOff returns the console's output.
func (g *guest) runUntilOff(devices, commands string) string {
	g.files["job"] = []byte(prelude + commands + "\necho the job has ended\n")
	g.files["start"] = []byte(start + startSystemd)
	if g.bare {
		g.files["start"] = []byte(start + startBare)
	}
	var job bytes.Buffer
	archive := tar.NewWriter(&job)
	for name, contents := range g.files {
		must(0, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(contents))}))
		must(archive.Write(contents))
	}
	must(0, archive.Close())
	must(0, os.WriteFile(g.folder+"/job", job.Bytes(), 0o600))

	built := must(filepath.Abs(*folder))
	args := strings.Fields("-accel tcg -m 768 -nodefaults -display none -serial stdio -no-reboot -device virtio-rng-pci" +
		" -drive if=none,format=qcow2,id=root,file=root -device virtio-blk-pci,drive=root" + drive("job", "virtio-blk-pci") +
		" -device virtio-scsi-pci " + devices)
	args = append(args, "-kernel", built+"/linux", "-initrd", built+"/initrd", "-append", "console=ttyS0 quiet loglevel=1 panic=-1 "+
		"mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests no_timer_check nowatchdog net.ifnames=0 systemd.unit=job.service "+
		"systemd.show_status=no systemd.default_device_timeout_sec=600 systemd.default_timeout_start_sec=600")
	ctx, cutPower := context.WithTimeout(g.t.Context(), 30*time.Minute)
	defer cutPower()
	qemu := exec.CommandContext(ctx, "qemu-system-x86_64", args...)
	qemu.Dir = g.folder
	qemu.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	lines := bufio.NewScanner(must(qemu.StdoutPipe()))
	qemu.Stderr = qemu.Stdout
	must(0, qemu.Start())
	var console string
	for lines.Scan() {
		console += lines.Text() + "\n"
		must(g.console.WriteString(lines.Text() + "\n"))
		if strings.HasSuffix(lines.Text(), "CUT") {
			cutPower()
		}
	}
	_ = qemu.Wait() // the console says how it has ended
	g.t.Logf("a boot took %s of processor time", qemu.ProcessState.UserTime().Round(time.Second))
	return console
}
