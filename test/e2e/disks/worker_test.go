//go:build e2e

package disks

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/operate/apply"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// worker is a guest that takes the place of the node w1 in a fake cluster. gen apply runs its real calls and jobs
// there, with real systemd and udev. The kubelet and containerd only sleep. After a power cut the guest boots again.
type worker struct {
	*guest
	*fake.Cluster
	// devices and atBoot are for the next boot.
	devices, atBoot string
	mu              sync.Mutex
	port            net.Conn
	running         sync.WaitGroup
}

const (
	sleepingUnit = "[Service]\nExecStart=/bin/sleep infinity\n"
	// skipMissingDisks ends systemd's wait for disks that are gone. A short timeout would also hit those of a slow guest.
	skipMissingDisks = `systemctl list-jobs --no-legend 'dev-disk-*.device' | while read -r job unit _; do
  [[ -e $(systemd-escape --unescape --path "${unit%.device}") ]] || systemctl cancel $job
done
`
	// agent runs the commands that arrive on a serial port. Each message begins with a line of numbers.
	agent = `
modprobe virtio_console; until [[ -e $(echo /dev/vport*p1) ]]; do sleep 1; done
exec 7<>$(echo /dev/vport*p1)
while read -r command input <&7; do
  head -c $command <&7 >/run/command; head -c $input <&7 >/run/input
  status=0; bash -e /run/command </run/input >/run/output 7>&- || status=$?
  { echo $status $(wc -c </run/output); cat /run/output; } >&7
done`
	// diskCommands unplug the SCSI disk with a serial, find all again, and cut the power after a program's next run.
	diskCommands = `unplug() { echo 1 >/sys/block/$(basename $(readlink /dev/disk/by-id/scsi-0*_$1))/device/delete; udevadm settle; }
rescan() { for host in /sys/bus/virtio/devices/*/host*/scsi_host/*; do echo - - - >$host/scan; done; udevadm settle; }
cut_after() {
  printf '#!/bin/sh\nrm $0; sync; %s "$@"; %s\necho CUT >/dev/console; sleep 600\n' $(command -v $1) "$2" >/usr/local/sbin/$1
  chmod +x /usr/local/sbin/$1
}
`
)

// newWorker has the files and disks of a first boot, for baseSpec with more lines.
func newWorker(g *guest, lines string) *worker {
	t := g.t
	spec := g.render(lines)
	w := &worker{guest: g, Cluster: fake.New(t, spec)}
	install := "cp -r /specs/worker/. /\n"
	if lines != "" {
		g.give("first", lines)
		install = "first_boot first\n" + install
	}
	modes := map[string][]string{}
	add := func(path, text, mode string) {
		g.files["specs/worker"+path] = []byte(text)
		modes[mode] = append(modes[mode], path)
	}
	for path, f := range w.Machines["w1"].Files {
		mode, _, _ := strings.Cut(f.Access, ":")
		add(path, f.Text, mode)
	}
	version := spec.Machines[1].Version.String()
	for name, answer := range map[string]string{"kubectl": "True", "kubeadm": version, "kubelet": "Kubernetes " + version} {
		add("/usr/local/bin/"+name, "#!/bin/sh\necho "+answer, "755")
	}
	for mode, paths := range modes {
		install += "chmod " + mode + " " + strings.Join(paths, " ") + "\n"
	}
	g.files["install"] = []byte(install + "systemctl enable --quiet --no-reload muster.target; systemctl start containerd; sync")
	g.files["etc/systemd/system/kubelet.service"] = []byte(sleepingUnit)
	g.files["etc/systemd/system/containerd.service"] = []byte(sleepingUnit)
	g.files["etc/systemd/system/job.service.d/a.conf"] = []byte("[Unit]\nWants=kubelet.service containerd.service muster-apply.service\n")
	t.Cleanup(w.running.Wait) // the test's context has cut the power
	return w
}

func (w *worker) powerOn() {
	w.running.Wait()
	listener := must(net.Listen("unix", w.folder+"/port"))
	w.running.Go(func() {
		defer listener.Close()
		w.runUntilOff(w.devices+" -chardev socket,id=port,path=port -device virtio-serial-pci -device virtserialport,chardev=port,nr=1",
			"if [[ ! -e /etc/muster ]]; then . /install; fi\n"+skipMissingDisks+w.atBoot+agent)
	})
	w.port = must(listener.Accept())
}

func (w *worker) send(command string, input []byte) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.port == nil {
		w.powerOn()
	}
	status, output, err := w.exchange(command, input)
	if err != nil {
		must(0, w.port.Close())
		w.port = nil
		return nil, err
	}
	if status != 0 {
		return output, fmt.Errorf("%w: see %s", kubeapi.ErrCommandFailed, w.console.Name())
	}
	return output, nil
}

func (w *worker) exchange(command string, input []byte) (status int, output []byte, err error) {
	if _, err := fmt.Fprintf(w.port, "%d %d\n%s%s", len(command), len(input), command, input); err != nil {
		return 0, nil, err
	}
	var size int
	if _, err := fmt.Fscanln(w.port, &status, &size); err != nil {
		return 0, nil, err
	}
	output = make([]byte, size)
	_, err = io.ReadFull(w.port, output)
	return status, output, err
}

// Exec passes the calls for w1 on to the guest.
func (w *worker) Exec(ctx context.Context, pod string, command []string, input []byte) ([]byte, error) {
	w.Lock()
	node := decode.Free{V: w.Objects[pod]}.Text("spec", "nodeName")
	inHostNetwork := decode.Inside(w.Objects[pod], "spec", "hostNetwork") == true
	w.Unlock()
	if node != "w1" || !inHostNetwork || !slices.Contains(command, "/bin/bash") {
		return w.Cluster.Exec(ctx, pod, command, input)
	}
	// gen's polling slows an emulated CPU, so a call waits until the job has ended or needs gen's confirmation.
	const awaitJob = "while grep -s ^running /var/lib/muster/apply/state | grep -qv confirm; do sleep 3; done; "
	return w.send(awaitJob+"exec bash -c "+shell.Quote(command[len(command)-1]), input)
}

// run runs commands in the guest. Their output has to match the patterns.
func (w *worker) run(commands string, patterns ...string) string {
	w.t.Helper()
	output, err := w.send(diskCommands+commands, nil)
	if err != nil {
		w.t.Fatalf("%s: %v\n%s", commands, err, output)
	}
	fake.Says(w.t, string(output), patterns...)
	return string(output)
}

// powerOff cuts the power. The next command boots the guest again.
func (w *worker) powerOff() {
	w.t.Helper()
	if _, err := w.send("sync; echo CUT >/dev/console; sleep 600", nil); err == nil {
		w.t.Fatal("the guest is still running")
	}
	w.running.Wait()
}

// apply runs gen apply for baseSpec with more lines. meanwhile runs in the guest between the plan and the job.
func (w *worker) apply(lines string, config apply.Config, meanwhile string, patterns ...string) {
	w.t.Helper()
	config.Spec = w.render(lines)
	config.Common.User = session.NewUserName()
	config.Common.Timeout = 15 * time.Minute
	config.Common.PollInterval = time.Second
	config.Common.Progress = w.t.Output()
	config.Common.Show = func(plan *session.Plan) { w.t.Log(plan) }
	config.Common.Confirm = func(context.Context) error {
		_, err := w.send(diskCommands+meanwhile, nil)
		return err
	}
	config.Common.Login = func(ctx context.Context) (kubeapi.ClientConfig, error) {
		access, err := w.Login(ctx)
		access.InProcess = w
		return access, err
	}
	w.Begin(fake.Run{User: config.Common.User, DryRun: config.Common.DryRun})
	plan, err := apply.Run(w.t.Context(), config)
	w.End()
	w.t.Log("error:", err)
	fake.Says(w.t, fmt.Sprintf("%verror: %v", plan, err), patterns...)
}
