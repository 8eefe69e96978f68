//go:build e2e

package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// machine is a blank machine with a disk, a console and a power button. It boots from a folder that gen wrote, as
// from a read-only medium.
type machine struct {
	name   string
	system system
	seed   string // the documents
	disk   string // the folder of what the machine writes
	kept   string // the folder of what is kept for reading
	noNIC  bool   // it starts without one, and is not on the bridge
	device string // a loop device of the host that it has as a data disk, or ""
	// otherCable has the names of a second NIC on the host and in the machine, as HOST:MACHINE, or is "".
	otherCable string

	host    *exec.Cmd
	ended   chan struct{}
	console io.Writer
	booted  time.Time // the first time

	mu    sync.Mutex
	steps []step
}

// step is a line on the machine's console about a finished step.
type step struct {
	at    time.Duration // since the first boot
	name  string
	share float64 // of the steps of its phase, up to this one
}

// newMachine makes a machine that has never been booted. Its power is cut when the case ends.
func newMachine(t testing.TB, system system, name, seed, disk, kept string) *machine {
	t.Helper()
	m := &machine{name: name, system: system, seed: absolute(seed), disk: absolute(disk), kept: absolute(kept)}
	must(t, os.MkdirAll(filepath.Join(m.kept, "journal"), 0o755))
	console, err := os.Create(filepath.Join(m.kept, "console"))
	must(t, err)
	m.console = console
	t.Cleanup(func() {
		m.cut(t)
		m.writeJournal(t)
		if t.Failed() {
			m.keepPodLogs(t)
		}
		m.wipe(t)
		console.Close()
	})
	return m
}

// path returns where the host can read a file of the machine.
func (m *machine) path(name string) string { return filepath.Join(m.disk, "root", name) }

func (m *machine) has(name string) bool {
	_, err := os.Stat(m.path(name))
	return err == nil
}

// powerScript runs a machine. Its arguments are the files of members of the control groups, "--", and the command. If the
// machine wants to restart, which nspawn says by its exit status, the script starts it again.
//
// With cgroup v2 a group has either processes, or controllers for the groups below it. nspawn makes such groups below its
// own. So each start gets a new group in the folder STARTS, apart from the script.
const powerScript = `for file; do case $file in --) shift; break ;; esac; echo $$ >"$file" || exit; shift; done
start() (
  if [ -n "$STARTS" ]; then mkdir "$STARTS/start$count" && echo 0 >"$STARTS/start$count/cgroup.procs" || exit; fi
  exec "$@"
)
trap : TERM
count=1
while start "$@"; [ $? = 133 ]; do
  count=$((count + 1))
  echo '--- starts again'
done`

// boot switches the machine on, and does not change its disk.
func (m *machine) boot(t testing.TB) {
	t.Helper()
	must(t, m.system.checkHost())
	m.mountDisk(t)
	group := groupOfAll + "/" + m.name
	starts := ""
	if cgroupV2 {
		starts = filepath.Join(groups, group)
		group += "/power"
	}
	members, err := makeGroup(group)
	must(t, err)
	m.host = exec.Command("/bin/sh", slices.Concat([]string{"-c", powerScript, "machine"}, members, m.nspawn())...)
	m.host.Env = append(os.Environ(), "SYSTEMD_NSPAWN_API_VFS_WRITABLE=1", "STARTS="+starts)
	m.host.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	output, err := m.host.StdoutPipe()
	must(t, err)
	m.host.Stderr = m.host.Stdout
	if m.booted.IsZero() {
		m.booted = time.Now()
	}
	must(t, m.host.Start())
	m.ended = make(chan struct{})
	go m.follow(m.host, output, m.ended)
}

// nspawn returns the command that runs the machine.
func (m *machine) nspawn() []string {
	network := "--network-bridge=" + bridge
	if m.noNIC {
		network = "--private-network"
	}
	command := []string{"--", "systemd-nspawn", "--quiet", "--directory=" + m.path(""), "--machine=" + m.name, "--hostname=blank",
		"--register=no", "--keep-unit", "--boot", "--console=read-only", network,
		"--resolv-conf=off", "--timezone=off", "--link-journal=no", "--kill-signal=SIGRTMIN+4",
		"--capability=all", "--system-call-filter=add_key keyctl bpf perf_event_open @keyring @privileged @module",
		"--bind=/dev/kmsg", "--bind=/dev/fuse",
		"--bind=" + filepath.Join(m.kept, "journal") + ":/var/log/journal"}
	if m.system.ignition {
		command = append(command, "--bind-ro="+m.path("usr")+":/usr")
	} else {
		command = append(command, "--bind-ro="+m.seed+":/var/lib/cloud/seed/nocloud")
	}
	for _, name := range m.system.folders {
		command = append(command, "--bind="+filepath.Join(m.disk, name)+":/var/lib/"+name)
	}
	if m.otherCable != "" {
		command = append(command, "--network-veth-extra="+m.otherCable)
	}
	if m.device != "" {
		command = append(command, "--bind="+m.device)
	}
	return command
}

// mountDisk mounts the machine's own files over the image that all machines start from. Ignition runs on a new disk.
func (m *machine) mountDisk(t testing.TB) {
	t.Helper()
	for _, name := range append([]string{"upper", "work", "root"}, m.system.folders...) {
		must(t, os.MkdirAll(filepath.Join(m.disk, name), 0o755))
	}
	if m.has("etc") {
		return
	}
	var layers []string
	for _, layer := range m.system.layers {
		layers = append(layers, absolute(layer))
	}
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", strings.Join(layers, ":"), filepath.Join(m.disk, "upper"),
		filepath.Join(m.disk, "work"))
	if err := syscall.Mount("overlay", m.path(""), "overlay", 0, options); err != nil {
		t.Fatalf("%s: cannot mount the disk: %v", m.name, err)
	}
	if m.system.ignition {
		m.ignite(t)
	}
}

var stepDone = regexp.MustCompile(`muster: (\S+) ([0-9]+)/([0-9]+) (\S+): (?:done|nothing to do)`)

// follow writes the console to a file with times, and notes the finished steps.
func (m *machine) follow(host *exec.Cmd, output io.Reader, ended chan<- struct{}) {
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		at := time.Since(m.booted)
		fmt.Fprintf(m.console, "%8.1f %s\n", at.Seconds(), lines.Text())
		if match := stepDone.FindStringSubmatch(lines.Text()); match != nil {
			number, _ := strconv.ParseFloat(match[2], 64) // both are digits
			count, _ := strconv.ParseFloat(match[3], 64)
			m.mu.Lock()
			m.steps = append(m.steps, step{at, match[1] + " " + match[4], number / count})
			m.mu.Unlock()
		}
	}
	_, _ = io.Copy(io.Discard, output) // a line longer than the buffer must not block the machine
	_ = host.Wait()                    // a machine whose power was cut has no status to speak of
	fmt.Fprintf(m.console, "%8.1f --- off\n", time.Since(m.booted).Seconds())
	close(ended)
}

// stepsDone returns the finished steps in their order.
func (m *machine) stepsDone() []step {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.steps)
}

// hasSaid returns the words that are missing on the console.
func (m *machine) hasSaid(words string) string {
	console, err := os.ReadFile(filepath.Join(m.kept, "console"))
	switch {
	case err != nil:
		return err.Error()
	case !strings.Contains(string(console), words):
		return fmt.Sprintf("its console does not say %q", words)
	}
	return ""
}

// running reports whether the machine is on.
func (m *machine) running() bool {
	if m.host == nil {
		return false
	}
	select {
	case <-m.ended:
		return false
	default:
		return true
	}
}

// stop presses the power button and waits until the machine is off.
func (m *machine) stop(t testing.TB) {
	t.Helper()
	if !m.running() {
		return
	}
	must(t, syscall.Kill(-m.host.Process.Pid, syscall.SIGTERM)) // the shell, which waits, and nspawn
	select {
	case <-m.ended:
	case <-time.After(3 * time.Minute):
		t.Fatalf("%s does not shut down; see %s", m.name, m.kept)
	}
	m.cut(t)
}

// cut cuts the power.
func (m *machine) cut(t testing.TB) {
	t.Helper()
	if m.host == nil {
		return
	}
	_ = m.host.Process.Kill() // off already, perhaps
	must(t, killGroup(groupOfAll+"/"+m.name))
	<-m.ended
	must(t, removeGroups(groupOfAll+"/"+m.name))
	m.unplug(t)
	m.host = nil
}

// unplug removes the network card of a machine that has ended, because the next machine has the same name. The kernel
// would remove it only when the machine's last connections have timed out.
func (m *machine) unplug(t testing.TB) {
	t.Helper()
	if !m.pluggedIn(t) {
		return
	}
	if out, err := exec.Command("ip", "link", "delete", m.cable()).CombinedOutput(); err != nil && m.pluggedIn(t) {
		t.Fatalf("%s: cannot take the cable away: %v: %s", m.name, err, out)
	}
}

func (m *machine) cable() string { return "vb-" + m.name }

func (m *machine) pluggedIn(t testing.TB) bool {
	t.Helper()
	all, err := net.Interfaces() // not /sys, which shows the interfaces of the network that it was mounted in
	must(t, err)
	return slices.ContainsFunc(all, func(i net.Interface) bool { return i.Name == m.cable() })
}

// wipe gives a machine that is off a blank disk.
func (m *machine) wipe(t testing.TB) {
	t.Helper()
	if m.running() {
		t.Fatalf("%s is on: its disk cannot be taken out", m.name)
	}
	if err := syscall.Unmount(m.path(""), 0); err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("%s: cannot unmount the disk: %v", m.name, err)
	}
	must(t, os.RemoveAll(m.disk))
}

// writeJournal writes the kept journal as text.
func (m *machine) writeJournal(t testing.TB) {
	t.Helper()
	text, err := os.Create(filepath.Join(m.kept, "journal.txt"))
	must(t, err)
	defer text.Close()
	show := exec.Command("journalctl", "--directory="+filepath.Join(m.kept, "journal"), "--output=short-precise", "--no-pager")
	show.Stdout = text
	show.Stderr = text
	if err := show.Run(); err != nil {
		t.Errorf("%s: cannot read the journal: %v; see %s", m.name, err, text.Name())
	}
}

// keepPodLogs copies the logs of the pods from the disk. The journal does not have them.
func (m *machine) keepPodLogs(t testing.TB) {
	t.Helper()
	const logs = "var/log/pods"
	if !m.has(logs) {
		return
	}
	if out, err := exec.Command("cp", "-r", m.path(logs), m.kept).CombinedOutput(); err != nil {
		t.Errorf("%s: cannot keep the logs of the pods: %v: %s", m.name, err, out)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
