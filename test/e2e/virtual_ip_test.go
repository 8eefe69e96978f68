//go:build e2e

package e2e

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	virtualIP         = "10.77.0.100" // of test/e2e/specs/virtual-ip.yaml
	keepalivedProfile = "./debian12-keepalived.yaml"
	// absence limits how long nobody answers at the address, and how long two machines have it.
	absence = 3 * time.Second
)

var withKeepalived = debianWith(build + "/virtual-ip/root")

// Three control planes become a cluster through a virtual IP. The first one takes the VIP, and is too slow to found the cluster, so
// the VIP has to go to the founder. Then the machine that has the VIP loses its power, is paused, and loses its API server. Each time
// another machine answers soon, and two never have the VIP for long. At last their certificates are about to expire, and they renew
// them in turn. One loses its power meanwhile.
func TestDebian12_VirtualIP(t *testing.T) {
	besideSpec(t, keepalivedProfile, `extends: debian12-containerd
name: debian12-keepalived
description: Debian 12 with keepalived
`)
	c := newCluster(t, "virtual-ip.yaml")
	c.apiPort = "8443"
	planes := []string{"cp1", "cp2", "cp3"}
	for _, name := range planes {
		c.machine(name)
	}
	both := c.watchHolders()
	c.foundsWithoutFirstHolder()
	c.ready(planes...)
	c.oneInit()
	c.noWarnings()
	a := aging{c, planes}
	a.renewsNothing()
	for range 3 {
		holder := c.settled(planes)
		c.moves("its power", holder, planes, func() { holder.cut(t) })
		holder.boot(t)

		holder = c.settled(planes)
		c.moves("its time, while it is paused", holder, planes, func() { holder.pause(t) })
		time.Sleep(2 * absence)
		holder.resume(t)

		holder = c.settled(planes)
		c.moves("its API server", holder, planes, func() { holder.killProgram(t, "kube-apiserver") })
	}
	c.settled(planes)
	if longest := both(); longest > absence {
		t.Errorf("two machines had the address for %v, which is longer than %v", longest, absence)
	} else {
		t.Logf("two machines never had the address for longer than %v", longest)
	}
	c.ready(planes...)
	a.renews()
	c.settled(planes)
}

// foundsWithoutFirstHolder boots the control planes. With the highest priority, cp1 gives the VIP up only if its check fails.
func (c *cluster) foundsWithoutFirstHolder() {
	c.t.Helper()
	slow := c.machine("cp1")
	release := slow.holdBootstrap(c.t)
	c.boot("cp1")
	c.wait(soon, "the first machine takes the VIP", func() string { return unless(len(c.holders()) > 0, "it has not") })
	c.boot("cp2", "cp3")
	c.wait(patience, "a control plane founds the cluster", func() string { return unless(len(c.initialised()) > 0, "none has") })
	if founder := c.initialised()[0]; founder == slow.name || slices.Contains(c.holders(), slow.name) {
		c.t.Fatalf("%s has founded the cluster, and the VIP is with %v", founder, c.holders())
	}
	release()
}

// holdBootstrap lets a blank machine stop between its preparation and kubeadm, until release is called.
func (m *machine) holdBootstrap(t testing.TB) (release func()) {
	t.Helper()
	m.mountDisk(t)
	dropIn := m.path("etc/systemd/system/muster-bootstrap.service.d/hold.conf")
	must(t, os.MkdirAll(filepath.Dir(dropIn), 0o755))
	must(t, os.WriteFile(dropIn, []byte("[Service]\nExecStartPre=sh -c 'until [ -e /etc/released ]; do sleep 1; done'\n"), 0o644))
	return func() { must(t, os.WriteFile(m.path("etc/released"), nil, 0o644)) }
}

// holders returns the machines that have the VIP.
func (c *cluster) holders() (names []string) {
	for _, m := range c.machines {
		if hasAddress(m.firstProcess(), virtualIP) {
			names = append(names, m.name)
		}
	}
	return names
}

// moves takes something from the machine with the address, and measures how long nobody else answers there.
func (c *cluster) moves(loses string, holder *machine, planes []string, take func()) {
	c.t.Helper()
	begin := time.Now()
	next := ""
	take()
	for next == "" || next == holder.name {
		if time.Since(begin) > time.Minute {
			c.t.Fatalf("%s lost %s, and nobody else answers at the address", holder.name, loses)
		}
		next = c.answering(virtualIP, planes)
	}
	took := time.Since(begin).Round(10 * time.Millisecond)
	c.t.Logf("%s lost %s: %s answers after %v", holder.name, loses, next, took)
	if took > absence {
		c.t.Errorf("that is longer than %v", absence)
	}
}

// watchHolders starts to look which machines have the address. The result returns for how long there were two at most.
func (c *cluster) watchHolders() (longest func() time.Duration) {
	machines := slices.Clone(c.machines)
	stop := make(chan struct{})
	result := make(chan time.Duration)
	go func() {
		var since time.Time
		var most time.Duration
		first := map[*machine]int{}
		for {
			holders := 0
			for _, m := range machines {
				if !isFirst(first[m]) {
					first[m] = m.firstProcess()
				}
				if !m.paused() && hasAddress(first[m], virtualIP) {
					holders++
				}
			}
			if holders < 2 {
				since = time.Time{}
			} else if since.IsZero() {
				since = time.Now()
			} else {
				most = max(most, time.Since(since))
			}
			select {
			case <-stop:
				result <- most
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	}()
	return func() time.Duration {
		close(stop)
		return <-result
	}
}

// answering returns the name in the certificate of the API server at an address, or "" if none is ready there.
func (c *cluster) answering(address string, names []string) string {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // which machine answers is all that counts
		DialContext: (&net.Dialer{Timeout: 200 * time.Millisecond}).DialContext,
	}}
	response, err := client.Get("https://" + net.JoinHostPort(address, cmp.Or(c.apiPort, "6443")) + "/readyz")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return ""
	}
	i := slices.IndexFunc(names, func(name string) bool { return slices.Contains(response.TLS.PeerCertificates[0].DNSNames, name) })
	if i < 0 {
		return ""
	}
	return names[i]
}

// settled waits until the API servers of all control planes are ready, also one at the address, and returns the machine that has
// the address.
func (c *cluster) settled(planes []string) *machine {
	c.t.Helper()
	c.wait(patience, "all API servers are ready", func() string {
		for i, name := range planes {
			if c.answering(fmt.Sprintf("10.77.0.1%d", i+1), planes) != name {
				return name + " does not answer"
			}
		}
		if c.answering(virtualIP, planes) == "" {
			return "nobody answers at the virtual IP"
		}
		return ""
	})
	time.Sleep(2 * absence) // keepalived looks once a second
	holders := c.holders()
	if len(holders) != 1 {
		c.t.Fatalf("%d machines have the address", len(holders))
	}
	return c.machine(holders[0])
}

// firstProcess returns the process that started all others of a machine, or 0 if the machine is off.
func (m *machine) firstProcess() int {
	pids, _ := membersOf(groupOfAll + "/" + m.name)
	i := slices.IndexFunc(pids, isFirst)
	if i < 0 {
		return 0
	}
	return pids[i]
}

// isFirst reports whether a process is the first of a machine. Those of containers are in one more process namespace.
func isFirst(pid int) bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return strings.Contains(string(status), fmt.Sprintf("\nNSpid:\t%d\t1\n", pid))
}

// hasAddress reports whether the network of a process has an address.
func hasAddress(pid int, address string) bool {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/fib_trie", pid))
	return strings.Contains(string(text), "|-- "+address+"\n")
}

// paused reports whether a machine is paused, and so has nothing that others could reach.
func (m *machine) paused() bool {
	state, err := os.ReadFile(m.freezer())
	return err == nil && string(state) != "THAWED\n"
}

func (m *machine) freezer() string {
	return filepath.Join(groups, "freezer", groupOfAll, m.name, "freezer.state")
}

// pause stops a machine as a hypervisor does. Its card stays connected, and nothing comes through.
func (m *machine) pause(t testing.TB) {
	t.Helper()
	m.freeze(t, "FROZEN", "nomaster")
}

func (m *machine) resume(t testing.TB) {
	t.Helper()
	m.freeze(t, "THAWED", "master", bridge)
}

func (m *machine) freeze(t testing.TB, state string, cable ...string) {
	t.Helper()
	if out, err := exec.Command("ip", append([]string{"link", "set", m.cable()}, cable...)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", m.name, err, out)
	}
	must(t, os.WriteFile(m.freezer(), []byte(state), 0))
}

// killProgram ends the processes of a program on a machine.
func (m *machine) killProgram(t testing.TB, name string) {
	t.Helper()
	pids, err := membersOf(groupOfAll + "/" + m.name)
	must(t, err)
	killed := false
	for _, pid := range pids {
		if comm, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); strings.TrimSpace(string(comm)) == name {
			must(t, syscall.Kill(pid, syscall.SIGKILL))
			killed = true
		}
	}
	if !killed {
		t.Fatalf("%s runs no %s", m.name, name)
	}
}
