//go:build linux

package vm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"muster/internal/download/osimage"
	"muster/profiles"
	"muster/test/support/qemutest"
)

var guests = qemutest.QEMU{Addresses: map[string]netip.Addr{"cp": netip.MustParseAddr("192.0.2.11"),
	"w1": netip.MustParseAddr("192.0.2.12")}}

func answer(port uint16) string {
	c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return "closed"
	}
	defer c.Close()
	text, _ := io.ReadAll(c)
	return string(text)
}

func listen(t *testing.T, port uint16) (uint16, func() error) {
	l, err := net.Listen("tcp4", fmt.Sprint("127.0.0.1:", port))
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l.Addr().(*net.TCPAddr).AddrPort().Port(), l.Close
}

func forward(f ...PortForward) func(*UpOptions) {
	return func(s *UpOptions) { s.Forwards = append([]PortForward{}, f...) }
}

func (d *desk) starts(node string) []string {
	return strings.Split(strings.TrimSpace(d.read(node, qemutest.Starts)), "\n")
}

func TestDailyUse(t *testing.T) {
	guests.Install(t)
	d := newDesk(t)
	one, two := wish(t, static, cp), wish(t, static, cp, w1)
	says(t, d.mustUp(one), `warning: QEMU has to emulate amd64.*started cp at 192.0.2.11: 2 CPUs, 3 GiB, debian.qcow2`)
	says(t, d.read("cp", diskFile), `-b image -F qcow2 \S+ 21474836480$`)
	must(t, os.WriteFile(d.machinePath("cp", diskFile), []byte("work"), 0o600))
	seed := d.read("cp", seedFile)
	must(t, os.RemoveAll(filepath.Join(d.start.Host.Root, "cache")))

	web, free := listen(t, 0)
	must(t, free())
	said := d.mustUp(two, forward(PortForward{web, 22, "w1"}), func(s *UpOptions) { s.Memory = Sizes{"": 4096, "worker": 1536} })
	says(t, said, `boot config of cp has changed.*cp runs, and gets its new size.*started w1 at 192.0.2.12: 2 CPUs, 1.5 GiB`)
	if len(d.starts("cp")) != 1 || d.fetched != 1 || d.read("w1", imageFile) != "an image" {
		t.Errorf("cp was started %d times, and %d images were fetched", len(d.starts("cp")), d.fetched)
	}
	ports := maps.Clone(d.state.Ports)
	reached := func() string {
		return fmt.Sprint(answer(ports[sshPortKeyPrefix+"cp"]), " ", answer(ports[sshPortKeyPrefix+"w1"]), " ", answer(web))
	}
	says(t, reached(), "^cp w1 w1$")
	must(t, filepath.WalkDir(d.Dir, func(path string, e fs.DirEntry, _ error) error {
		if info, _ := e.Info(); info.Mode().Perm()&0o077 != 0 && info.Mode()&fs.ModeSocket == 0 {
			t.Errorf("%s has the mode %s", path, info.Mode())
		}
		return nil
	}))

	says(t, d.down(DownOptions{SecretsFingerprint: "ours", Timeout: time.Minute}), "^shutting down cp and w1\n$")
	says(t, d.read("cp", consoleLog), "Power down")
	says(t, reached(), "^closed closed closed$")

	d.mustUp(two)
	says(t, reached(), "^cp w1 w1$")
	if starts := d.starts("cp"); starts[1] != strings.Replace(starts[0], "-m 3072", "-m 4096", 1) {
		t.Errorf("the machine is another one:\n%s", strings.Join(starts, "\n"))
	}
	if d.read("cp", diskFile) != "work" || d.read("cp", seedFile) != seed {
		t.Error("the disk or the seed ISO was replaced")
	}

	says(t, d.mustUp(one, forward()), "w1 is not in the spec.*gen down -delete w1")
	says(t, reached(), "^cp w1 closed$")
	d.down(DownOptions{Nodes: []string{"w1"}, Delete: true})
	says(t, answer(ports[sshPortKeyPrefix+"cp"])+d.read("cp", diskFile), "^cpwork$")

	d.write("state/k8s/kubeconfig.0123abcd", "")
	d.down(DownOptions{SecretsFingerprint: "ours", Delete: true})
	says(t, reached(), "^closed closed closed$")
	d.leavesNothing()
}

func TestRefusesBeforeAnythingStarts(t *testing.T) {
	taken, _ := listen(t, 0)
	plain, arm := wish(t, static, cp, w1), wish(t, static+"\narchitecture: arm64", cp)
	remove := func(name string) func(*desk) {
		return func(d *desk) { must(d.t, os.Remove(filepath.Join(os.Getenv("PATH"), name))) }
	}
	for _, c := range []struct {
		want    string
		w       *Request
		prepare func(*desk)
	}{
		{"qemu-system-x86_64 is not in PATH: run sudo apt-get install qemu-system-x86", plain, remove("qemu-system-x86_64")},
		{"qemu-img is not in PATH", plain, remove("qemu-img")},
		{"is QEMU 6.1.1, and gen up needs 6.2.0", plain, func(d *desk) { qemutest.QEMU{Version: "6.1.1"}.Install(d.t) }},
		{"arm64 needs UEFI firmware.*qemu-efi-aarch64", arm, nil},
		{"need 5 GiB of memory, and this computer has 3.8 GiB", plain,
			func(d *desk) { d.write("proc/meminfo", "MemAvailable:  4000000 kB") }},
		{"cannot be forwarded .*address already in use", plain, func(d *desk) { d.start.Forwards = []PortForward{{taken, 80, ""}} }},
		{"already used by a forward", plain, func(d *desk) { d.start.Forwards = []PortForward{{19080, 80, ""}, {19080, 81, ""}} }},
		{"cannot be forwarded to 10.0.0.1: specify a node", plain,
			func(d *desk) { d.start.Forwards = []PortForward{{19080, 80, "10.0.0.1"}} }},
		{`"w2" in -memory, -cpus or -disk is neither`, plain, func(d *desk) { d.start.CPUs = Sizes{"w2": 1} }},
		{"set MUSTER_STATE to a shorter directory", plain, func(d *desk) { d.Cluster = d.find(strings.Repeat("k", 70)) }},
		{"cp and w1 differ in profile or architecture", wish(t, static+"\nworker: {profile: ubuntu2404-containerd}\n"+
			"profile: debian13-containerd", cp, w1), func(d *desk) { d.start.UserImage = "own.qcow2" }},
		{"add 192.0.2.1/32 to system.firewallFrom", wish(t, static+"\nsystem: {firewall: ports, firewallFrom: [203.0.113.0/24], "+
			"firewallTrusted: [192.0.2.8/29]}", cp), nil},
		{"10.0.0.0/8 overlaps with pods or services", wish(t, "", "{name: cp, role: control-plane, address: 10.1.0.1}",
			"{name: w1, role: worker, address: 10.200.0.1}"), nil},
	} {
		t.Run(c.want, func(t *testing.T) {
			guests.Install(t)
			d := newDesk(t)
			if c.prepare != nil {
				c.prepare(d)
			}
			says(t, d.up(c.w), "error: [^\n]*"+c.want)
			d.leavesNothing()
			if d.fetched > 0 {
				t.Error("an image was fetched")
			}
		})
	}
}

func TestFailures(t *testing.T) {
	qemutest.QEMU{Failure: "qemu: cannot set up guest memory"}.Install(t)
	d, w := newDesk(t), wish(t, static, cp)
	says(t, d.up(w, func(s *UpOptions) { s.Disk = Sizes{"": 1024} }), "debian.qcow2 has a disk of 3.1 GiB: set -disk to at least that")
	d.leavesNothing()
	says(t, d.up(w), "QEMU does not start cp: exit status 1: qemu: cannot set up guest memory")
	if d.IsNetworkRunning() {
		t.Error("the network runs without a machine")
	}
	qemutest.QEMU{Deaf: true}.Install(t)
	d.mustUp(w)
	says(t, d.down(DownOptions{Timeout: time.Millisecond}), "cutting the power of cp after 1ms")
	must(t, os.Remove(d.machinePath("cp", imageFile)))
	says(t, d.up(w), "rests on .*cache/image, which is gone")
}

func TestNeverReplacesOrDeletesWhatIsNotNamed(t *testing.T) {
	guests.Install(t)
	d, w := newDesk(t), wish(t, static, cp, w1)
	d.mustUp(w)
	must(t, os.WriteFile(d.machinePath("w1", diskFile), []byte("work"), 0o600))
	down := func(s DownOptions) error {
		s.Delete = true
		_, _, err := d.Down(t.Context(), s)
		return err
	}
	others := "other secrets, created from /k8s/cluster.yaml.*gen down -cluster k8s -delete"
	says(t, d.up(w, func(s *UpOptions) { s.SecretsFingerprint = "theirs" }), others)
	says(t, down(DownOptions{SecretsFingerprint: "theirs"}), others)
	says(t, down(DownOptions{Nodes: []string{"w1", ".."}}), `there is no virtual machine "\.\.": name one of cp, w1`)
	says(t, d.up(wish(t, static, cp, strings.Replace(w1, ".12", ".13", 1))), "w1 was created as a worker for amd64 at 192.0.2.12")
	says(t, d.up(wish(t, static, cp, strings.Replace(w1, "w1", "w2", 1))), "w1 and w2 would both have 192.0.2.12")
	says(t, d.up(wish(t, strings.Replace(static, "24", "23", 1), cp, w1)), "another network than its machines")
	for _, file := range []string{d.machinePath("w1", machineFile), d.path(clusterFile)} {
		must(t, os.WriteFile(file, []byte("{"), 0o600))
		says(t, d.up(w), "cannot be read.*-delete")
		must(t, os.Remove(file))
		says(t, d.up(w), "is missing.*-delete")
	}
	says(t, down(DownOptions{SecretsFingerprint: "ours"}), "cannot tell which cluster")
	if d.read("w1", diskFile) != "work" || len(d.filterRunning([]string{"cp", "w1"})) != 2 {
		t.Error("a machine was touched")
	}
	must(t, os.WriteFile(d.path("cluster.secrets"), nil, 0o600))
	must(t, down(DownOptions{}))
	must(t, os.Remove(d.path("cluster.secrets")))
	for _, name := range []string{"", ".", "..", "a/b", "/"} {
		_, err := FindCluster(name)
		says(t, err, "not a cluster")
	}
}

func (d *desk) kill(file string) {
	must(d.t, syscall.Kill(d.pid(file), syscall.SIGKILL))
	if !eventually(func() bool { return !isProcessRunning(file) }) {
		d.t.Fatal(file + " stays locked")
	}
}

// After a restart of the host the files are still there, and their numbers are those of other processes.
func TestStaleStateEndsNoOtherProcess(t *testing.T) {
	bystander := exec.Command("sleep", "600")
	must(t, bystander.Start())
	guests.Install(t)
	d, w := newDesk(t), wish(t, static, cp)
	for _, next := range []func(){func() { d.mustUp(w) }, func() { d.down(DownOptions{Timeout: time.Minute}) },
		func() { d.down(DownOptions{Delete: true}) }} {
		d.mustUp(w)
		for _, file := range []string{d.machinePath("cp", pidFile), d.path(networkDir, pidFile)} {
			d.kill(file)
			must(t, os.WriteFile(file, fmt.Appendln(nil, bystander.Process.Pid), 0o600))
		}
		next()
	}
	d.leavesNothing()
	must(t, bystander.Process.Signal(syscall.SIGUSR1))
	says(t, bystander.Wait(), "user defined signal 1")
}

func TestMachinesRestartWhenTheirNetworkWasKilled(t *testing.T) {
	guests.Install(t)
	d, w := newDesk(t), wish(t, static, cp)
	d.mustUp(w)
	d.kill(d.path(networkDir, pidFile))
	says(t, d.mustUp(w), "have to restart: cp\nshutting down cp\nstarted cp")
	says(t, answer(d.state.Ports[sshPortKeyPrefix+"cp"]), "^cp$")
}

func TestTwoRunsAtOnceStartOneCluster(t *testing.T) {
	guests.Install(t)
	d := newDesk(t)
	var runs sync.WaitGroup
	for range 2 {
		c, w := d.find("k8s"), wish(t, static, cp, w1)
		runs.Go(func() {
			if _, err := c.Up(t.Context(), w, d.start); err != nil {
				t.Error(err)
			}
		})
	}
	runs.Wait()
	if len(d.starts("cp"))+len(d.starts("w1")) != 2 || d.fetched != 1 {
		t.Error(d.said)
	}
}

func TestPortsOfTwoClusters(t *testing.T) {
	guests.Install(t)
	d := newDesk(t)
	d.mustUp(wish(t, static, cp))
	d.down(DownOptions{Timeout: time.Minute})
	first := d.state.hostPorts()
	var other *Cluster // one that begins at the same port
	for i := 0; other == nil || other.firstCandidatePort() != d.firstCandidatePort(); i++ {
		other, _ = FindCluster(fmt.Sprint("k", i))
	}
	other = d.find(other.Name)
	_, err := other.Up(t.Context(), wish(t, static, cp), d.start)
	must(t, err)
	if slices.ContainsFunc(other.state.hostPorts(), func(port uint16) bool { return slices.Contains(first, port) }) {
		t.Errorf("%v takes one of %v", other.state.Ports, first)
	}
	listen(t, d.state.Ports[sshPortKeyPrefix+"cp"])
	says(t, d.mustUp(wish(t, static, cp)), `port \d+ is taken, so SSH on cp is now at \d+\nstarted`)
	says(t, answer(d.state.Ports[sshPortKeyPrefix+"cp"])+answer(other.state.Ports[sshPortKeyPrefix+"cp"]), "^cpcp$")
}

func TestInterruptedDownloadLeavesNothing(t *testing.T) {
	guests.Install(t)
	d := newDesk(t)
	ctx, cancel := context.WithCancel(t.Context())
	get := d.start.FetchImage
	d.start.FetchImage = func(ctx context.Context, p *profiles.Profile, architecture, own string) (osimage.Image, error) {
		cancel()
		return get(ctx, p, architecture, own)
	}
	if _, err := d.Up(ctx, wish(t, static, cp), d.start); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	d.leavesNothing()
}

func TestLargeIgnitionConfigComesFromGateway(t *testing.T) {
	guests.Install(t)
	d := newDesk(t)
	w := wish(t, "profile: flatcar-containerd", cp, w1)
	w.nodes[0].bootConfig, w.nodes[1].bootConfig = make([]byte, maxFwCfgSize+1), []byte("small")
	d.mustUp(w)
	var pointer struct {
		Ignition struct {
			Config struct {
				Replace struct {
					Source       string
					Verification struct{ Hash string }
				}
			}
		}
	}
	must(t, json.Unmarshal([]byte(d.read("cp", fwCfgFile)), &pointer))
	digest := w.nodes[0].Digest
	says(t, pointer.Ignition.Config.Replace, "^{http://192.0.2.254:7445/"+digest+" {sha512-"+digest+"}}$")
	says(t, d.read("w1", fwCfgFile), "^small$")
}

func TestSSHArguments(t *testing.T) {
	guests.Install(t)
	d := newDesk(t)
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+"
	d.mustUp(wish(t, static+"\ncontrolPlane: {users: [{name: nokey}, {name: ops, sshAuthorizedKeys: ["+key+"]}]}", cp, w1))
	ssh := func(login string) string { return fmt.Sprint(d.sshArguments(login, []string{"uptime"})) }
	says(t, ssh("cp"), fmt.Sprintf(`-p %d -l ops .*cp/known_hosts.* 127.0.0.1 uptime\]`, d.state.Ports[sshPortKeyPrefix+"cp"]))
	says(t, ssh("debian@w1"), "-l debian ")
	says(t, ssh("w1"), "w1 was created without a user who has an SSH key")
	d.down(DownOptions{Nodes: []string{"cp"}})
	says(t, ssh("cp"), "cp is off")
}

func TestDoing(t *testing.T) {
	d := newDesk(t)
	const failed = "muster: prepare 3/9 packages\r\nmuster: prepare 3/9: FAILED at try 1 (exit 100): installing\r\nmuster:   | first\r\n" +
		"muster:   | E: no such package\r\nmuster:   what to do: see the mirror\r\nmuster:   tried again in 5 s\r\n"
	for console, want := range map[string]string{
		"\x1b[2J[ \x1b[0;32mOK\x1b[0m ] booted\r\n":                  `^\|$`,
		"cp login: muster: prepare 1/9 clock\r\nmuster: half a li":   `^prepare 1/9 clock\|$`,
		"muster: prepare 1/9 clock\r\nmuster: cp: an old status\r\n": `^prepare 1/9 clock\|$`,
		"muster: " + strings.Repeat("x", 70) + "\n":                  `^x{59}…\|$`,
		failed + "muster: prepare 3/9 packages\r\n":                  `packages\|.*try 1.* \| E: no such package; what to do: see the m`,
		failed + "muster: prepare 3/9: done (3 s)\r\n":               `done \(3 s\)\|$`,
		"You are in emergency mode. After logging in\r\n":            `\|You are in emergency mode; what to do: see gen console cp`,
		"You are in emergency mode. After logging in\r\ncp login: ":  `^\|$`,
		"[ 1.0] Kernel panic - not syncing: VFS\r\n":                 `\|Kernel panic - not syncing: VFS;`,
	} {
		d.write("state/k8s/machines/cp/console.log", console)
		step, failure := d.Doing("cp")
		says(t, step+"|"+failure, want)
	}
}

func TestEmulatedMachinesOnFewCPUs(t *testing.T) {
	guests.Install(t)
	for _, c := range []struct {
		host          int
		asked         Sizes
		fitted        bool
		plane, worker string
		warns         bool
	}{
		{4, nil, true, "2 CPUs", "2 CPUs", false},
		{3, nil, true, "2 CPUs", "1 CPU,", false},
		{2, nil, true, "1 CPU,", "1 CPU,", true},
		{2, nil, false, "2 CPUs", "1 CPU,", true}, // kubeadm would refuse it with one
		{3, Sizes{"worker": 2}, true, "1 CPU,", "2 CPUs", true},
		{4, Sizes{"": 3}, true, "3 CPUs", "3 CPUs", true},
	} {
		t.Run(fmt.Sprint(c.host, c.asked, c.fitted), func(t *testing.T) {
			w := wish(t, static, cp, w1)
			w.findNode("cp").Emulated = c.fitted
			said := newDesk(t).mustUp(w, func(s *UpOptions) { s.Host.CPUs, s.CPUs = c.host, c.asked })
			says(t, said, `started cp at \S+ `+c.plane+`.*started w1 at \S+ `+c.worker)
			if strings.Contains(said, "this computer is too small") != c.warns {
				t.Errorf("want a warning: %t\n%s", c.warns, said)
			}
		})
	}
}

func TestAppliedBootConfigHasNotChanged(t *testing.T) {
	guests.Install(t)
	d := newDesk(t)
	first := wish(t, static, cp, w1)
	second := wish(t, static+"\nsystem: {timezone: Europe/Paris}", cp, w1)
	d.mustUp(first)
	must(t, d.RecordApplied(t.Context(), second, func(m Machine) bool { return m.Name == "cp" }))
	says(t, d.mustUp(second), "boot config of w1 has changed.*gen apply")
	says(t, d.mustUp(first), "boot config of cp has changed")
}
