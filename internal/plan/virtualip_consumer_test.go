//go:build consumers

package plan

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const virtualIP = "10.99.0.100"

// virtualIPSpec is a cluster with some control planes and virtualIP.
func virtualIPSpec(controlPlanes int) string {
	text := "apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec:\n  profile: debian12-containerd\n" +
		"  kubernetes: {virtualIP: " + virtualIP + "}\n  nodes:\n"
	for i := 1; i <= controlPlanes; i++ {
		text += fmt.Sprintf("    - {name: cp%d, role: control-plane, address: 10.99.0.%d}\n", i, i)
	}
	return text
}

// host is a machine with keepalived: a network namespace whose card is at a bridge, and the planned files.
type host struct {
	t         *testing.T
	namespace string
	address   string
	root      string
	daemon    *exec.Cmd
	api       *httptest.Server
}

// hosts makes a bridge with a machine for each control plane of a spec, and for later ones. Nothing else is at the bridge.
func hosts(t *testing.T, spec string, more int) []*host {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("network namespaces need root: run the tests as root")
	}
	if _, err := exec.LookPath(keepalivedName); err != nil {
		t.Fatal("keepalived is missing: run make test-deps")
	}
	bridge := fmt.Sprintf("muster-vip-%d", os.Getpid())
	run(t, "ip", "netns", "add", bridge)
	t.Cleanup(func() { run(t, "ip", "netns", "delete", bridge) })
	run(t, "ip", "-n", bridge, "link", "add", "bridge", "type", "bridge")
	run(t, "ip", "-n", bridge, "link", "set", "bridge", "up")
	machines, _ := planned(t, spec)
	all := make([]*host, len(machines)+more)
	for i := range all {
		h := &host{t: t, namespace: fmt.Sprintf("%s-%d", bridge, i+1), address: fmt.Sprintf("10.99.0.%d", i+1), root: t.TempDir()}
		all[i] = h
		run(t, "ip", "netns", "add", h.namespace)
		t.Cleanup(func() {
			h.cutPower()
			run(t, "ip", "netns", "delete", h.namespace)
		})
		run(t, "ip", "-n", bridge, "link", "add", fmt.Sprint("port", i+1), "type", "veth", "peer", "name", "lan0", "netns", h.namespace)
		run(t, "ip", "-n", bridge, "link", "set", fmt.Sprint("port", i+1), "master", "bridge", "up")
		run(t, "ip", "-n", h.namespace, "link", "set", "lo", "up")
		run(t, "ip", "-n", h.namespace, "address", "add", h.address+"/24", "dev", "lan0")
		run(t, "ip", "-n", h.namespace, "link", "set", "lan0", "up")
	}
	configure(t, all, spec)
	return all
}

// configure writes the files of a spec's control planes.
func configure(t *testing.T, all []*host, spec string) {
	t.Helper()
	machines, _ := planned(t, spec)
	for i, m := range machines {
		for _, f := range m.Config.Files {
			if strings.HasPrefix(f.Path, "/etc/keepalived/") || path.Base(f.Path) == "virtual-ip.sh" {
				file := filepath.Join(all[i].root, f.Path)
				must(t, os.MkdirAll(filepath.Dir(file), 0o755))
				must(t, os.WriteFile(file, f.Contents, f.Mode))
			}
		}
	}
}

func run(t *testing.T, command ...string) string {
	t.Helper()
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, out)
	}
	return string(out)
}

// boot starts keepalived as its unit does.
func (h *host) boot() {
	h.t.Helper()
	log, err := os.Create(filepath.Join(h.root, "log"))
	must(h.t, err)
	defer log.Close()
	h.daemon = exec.Command("ip", "netns", "exec", h.namespace, "unshare", "--mount", "sh", "-ec", `
		mount -t tmpfs tmpfs /run
		mount --bind "$0/etc/keepalived" /etc/keepalived
		mount --bind "$0/usr/local" /usr/local
		/bin/bash /usr/local/lib/muster/virtual-ip.sh start "$1" `+keepalivedNICFile+" "+virtualIP+`
		exec keepalived --dont-fork --log-console`, h.root, h.address)
	h.daemon.Stdout, h.daemon.Stderr = log, log
	h.daemon.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(h.t, h.daemon.Start())
}

// signal sends a signal to all processes of keepalived, or only to the first one.
func (h *host) signal(s syscall.Signal, all bool) {
	h.t.Helper()
	pid := h.daemon.Process.Pid
	if all {
		must(h.t, syscall.Kill(-pid, s))
	} else {
		must(h.t, syscall.Kill(pid, s))
	}
}

// kill ends all processes of keepalived at once, which leaves the address where it is.
func (h *host) kill() {
	if h.daemon != nil {
		h.signal(syscall.SIGKILL, true)
		_ = h.daemon.Wait()
		h.daemon = nil
	}
}

// plug connects the card with the network, or disconnects it.
func (h *host) plug(state string) {
	h.t.Helper()
	run(h.t, "ip", "-n", h.namespace, "link", "set", "lan0", state)
}

// cutPower leaves nothing of the machine but its disk.
func (h *host) cutPower() {
	h.plug("down")
	h.kill()
	h.stopAPI()
	_ = exec.Command("ip", "-n", h.namespace, "address", "delete", virtualIP+"/32", "dev", "lan0").Run()
}

// inside runs a function in the machine's network. Sockets that it makes stay there.
func (h *host) inside(f func()) {
	h.t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	must(h.t, err)
	defer own.Close()
	other, err := os.Open("/run/netns/" + h.namespace)
	must(h.t, err)
	defer other.Close()
	must(h.t, unix.Setns(int(other.Fd()), unix.CLONE_NEWNET))
	defer func() { must(h.t, unix.Setns(int(own.Fd()), unix.CLONE_NEWNET)) }()
	f()
}

// startAPI starts a server in place of the API server.
func (h *host) startAPI() {
	h.t.Helper()
	var listener net.Listener
	var err error
	h.inside(func() { listener, err = net.Listen("tcp4", ":6443") })
	must(h.t, err)
	h.api = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	h.api.Listener.Close()
	h.api.Listener, h.api.TLS = listener, &tls.Config{}
	h.api.StartTLS()
}

func (h *host) stopAPI() {
	if h.api != nil {
		h.api.Close()
		h.api = nil
	}
}

func (h *host) holds() bool {
	return strings.Contains(run(h.t, "ip", "-n", h.namespace, "-4", "address", "show", "dev", "lan0"), " "+virtualIP+"/")
}

// settled waits until exactly one machine has the address, for longer than two machines take to agree. It returns that machine.
func settled(t *testing.T, all []*host, why string) *host {
	t.Helper()
	var holder *host
	var since time.Time
	begin := time.Now()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		var holders []*host
		for _, h := range all {
			if h.holds() {
				holders = append(holders, h)
			}
		}
		switch {
		case len(holders) != 1:
			holder = nil
		case holders[0] != holder:
			holder, since = holders[0], time.Now()
		case time.Since(since) > 3*time.Second:
			t.Logf("%s: %s has the address after %v", why, holder.namespace, since.Sub(begin).Round(10*time.Millisecond))
			return holder
		}
	}
	for _, h := range all {
		log, _ := os.ReadFile(filepath.Join(h.root, "log"))
		t.Logf("%s, which has the address: %t\n%s", h.namespace, h.holds(), log)
	}
	t.Fatalf("%s: no single machine has the address", why)
	return nil
}

// TestVirtualIPMoves: the real keepalived gives virtualIP to one control plane at a time, and to one with an API server if there is any.
func TestVirtualIPMoves(t *testing.T) {
	all := hosts(t, virtualIPSpec(3), 1)
	three := all[:3]
	for _, h := range three {
		h.boot()
	}
	first := settled(t, all, "before the cluster is made")

	founder := three[1]
	if founder == first {
		founder = three[2]
	}
	founder.startAPI()
	if h := settled(t, all, "kubeadm init runs"); h != founder {
		t.Fatalf("%s has the address, and the only API server runs on %s", h.namespace, founder.namespace)
	}
	for _, h := range three {
		if h != founder {
			h.startAPI()
		}
	}
	if h := settled(t, all, "the others have joined"); h != founder {
		t.Errorf("the address moved to %s without need", h.namespace)
	}

	founder.stopAPI()
	second := settled(t, all, "its API server has ended")
	if second == founder {
		t.Fatal("the address stays at a machine without an API server")
	}
	founder.startAPI()
	if h := settled(t, all, "that API server is back"); h != second {
		t.Errorf("the address moved to %s without need", h.namespace)
	}

	second.cutPower()
	third := settled(t, all, "a machine is off")
	if third == second {
		t.Fatal("the address stays at a machine that is off")
	}
	second.plug("up")
	second.boot()
	second.startAPI()
	if h := settled(t, all, "that machine is on again"); h != third {
		t.Errorf("the address moved to %s without need", h.namespace)
	}

	third.plug("down") // a machine that is paused does not answer
	third.signal(syscall.SIGSTOP, true)
	time.Sleep(5 * time.Second)
	third.plug("up")
	third.signal(syscall.SIGCONT, true)
	holder := settled(t, all, "a machine was paused")

	holder.kill() // and its unit starts it again
	holder.boot()
	holder = settled(t, all, "all of keepalived was killed")

	run(t, "ip", "-n", holder.namespace, "address", "delete", virtualIP+"/32", "dev", "lan0") // as systemd-networkd does when it restarts
	holder = settled(t, all, "another program has removed the address")

	configure(t, all, virtualIPSpec(4))
	for _, h := range three {
		h.signal(syscall.SIGHUP, false)
	}
	all[3].boot()
	if h := settled(t, all, "a control plane was added"); h != holder {
		t.Errorf("the address moved to %s without need", h.namespace)
	}
	for _, h := range three {
		h.cutPower()
	}
	if h := settled(t, all, "only the new control plane is on"); h != all[3] {
		t.Errorf("%s has the address", h.namespace)
	}
}

// TestVirtualIPAlone: one control plane alone has the address, without a message to others. With multicast it would take part in the
// elections of every other cluster in its network.
func TestVirtualIPAlone(t *testing.T) {
	all := hosts(t, virtualIPSpec(1), 0)
	all[0].boot()
	settled(t, all, "the only control plane is on")
	log, err := os.ReadFile(filepath.Join(all[0].root, "log"))
	must(t, err)
	if strings.Contains(string(log), "multicast") || strings.Contains(string(log), "WARNING") {
		t.Errorf("%s", log)
	}
}

// TestVirtualIPIgnoresStrangers: a machine that is no control plane of the spec announces a higher priority, and the
// address stays.
func TestVirtualIPIgnoresStrangers(t *testing.T) {
	all := hosts(t, virtualIPSpec(1), 1)
	plane, stranger := all[0], all[1]
	configure(t, []*host{stranger, stranger}, virtualIPSpec(2)) // it gets the files of cp2
	run(t, "sed", "-i", "s/priority .*/priority 254/", filepath.Join(stranger.root, KeepalivedConfigFile))
	plane.boot()
	settled(t, all, "the control plane is on")
	stranger.boot()
	settled(t, all[1:], "the stranger announces itself")
	log, err := os.ReadFile(filepath.Join(plane.root, "log"))
	must(t, err)
	if !plane.holds() || !strings.Contains(string(log), stranger.address+" not a unicast peer") {
		t.Errorf("the control plane has given up the address, or has not heard the stranger:\n%s", log)
	}
}

// TestKeepalivedIsUnpacked: where SELinux enforces, the extension is kept where systemd does not lay it over /usr, and
// the unit's own commands copy keepalived out of it.
func TestKeepalivedIsUnpacked(t *testing.T) {
	h := hosts(t, virtualIPSpec(1), 0)[0]
	machines, _ := planned(t, strings.Replace(virtualIPSpec(1), "debian12", "fcos", 1)+"  system: {selinux: enforcing}\n")
	if conf := fileOf(machines[0], ConfFile); strings.Contains(conf, "/etc/extensions") || !strings.Contains(conf, keepalivedSysextFile) {
		t.Errorf("the extension is fetched to another place:\n%s", conf)
	}
	var commands []string
	for _, u := range machines[0].Config.Units {
		for _, d := range u.DropIns {
			if u.Name == "keepalived.service" {
				commands = regexp.MustCompile(`(?s)ExecStart=(/.*?)\n.*ExecStartPre=(.*?)\n`).FindStringSubmatch(d.Contents)
			}
		}
	}
	if commands == nil {
		t.Fatal("keepalived's unit has no commands")
	}
	out := run(t, "ip", "netns", "exec", h.namespace, "unshare", "--mount", "sh", "-ec", `
		for folder in /opt /var/lib /etc/keepalived; do mount -t tmpfs tmpfs $folder; done
		install -D "$0/usr/local/lib/muster/virtual-ip.sh" /opt/muster/virtual-ip.sh
		install -D "$(command -v keepalived)" /var/lib/muster/extension/usr/bin/keepalived
		mkfs.ext4 -q -d /var/lib/muster/extension `+keepalivedSysextFile+` 16M
		`+commands[2]+"\n"+commands[2]+"\n"+commands[1]+" --version", h.root)
	if !strings.Contains(out, "Keepalived v") || !strings.HasPrefix(commands[1], "/opt/bin/") {
		t.Errorf("%s: %s", commands[1], out)
	}
}
