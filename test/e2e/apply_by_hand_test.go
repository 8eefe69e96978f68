//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// upgradeByHand follows docs/reference/by-hand.md.
func (a *managed) upgradeByHand() {
	a.t.Helper()
	commands := upgradeCommands(a.t)
	a.startCommand(a.genCommand("backup", "by-hand.tar.gz.age"), a.t.Output()).end(0)
	for _, name := range a.planes() {
		a.mustSSH("alice", name, `sudo sed -i "/ image: /s#/etcd:.*#/etcd:3.5.32-0#" /etc/kubernetes/manifests/etcd.yaml`)
		a.await(soon, `3\.5\.32-0 true`, "-n", "kube-system", "get", "pod", "etcd-"+name, "-o",
			"jsonpath={.status.containerStatuses[0]['image','ready']}")
	}
	a.query("wait", "nodes", "--all", "--for=condition=Ready") // kubeadm demands it, and a kubelet has no API without its etcd
	a.awaitControlPlane()
	// kubeadm gives a Job 15 seconds, and the controller manager and the scheduler may have lost their Leases with etcd.
	a.query("create", "job", "probe", "--image="+a.system.nginx, "--", "busybox", "true")
	a.query("wait", "job/probe", "--for=condition=Complete")
	a.query("delete", "job/probe")
	values := map[string]string{"version": newerVersion[1:]}
	for _, name := range a.on() {
		a.t.Logf("%s by hand: %s", time.Now().Format(time.TimeOnly), name)
		if len(a.on()) > 1 {
			a.query("drain", name, "--ignore-daemonsets", "--delete-emptydir-data")
		}
		a.mustSSH("alice", name, withValues(commands, values))
		a.says(a.root(name, "apt-mark showhold"), "^kubeadm\nkubectl\nkubelet$")
		restarted := time.Now()
		a.await(soon, " Ready.* "+newerVersion, "get", "node", name)
		if isPlane(name) {
			a.awaitNewAPIServer(name, restarted)
			a.awaitControlPlane()
		}
		a.query("uncordon", name)
		values["step"] = "node"
	}
}

// awaitNewAPIServer waits for a container that has started after the new kubelet. That kubelet restarts the static pods,
// and the API shows the old ones as Ready meanwhile.
func (a *managed) awaitNewAPIServer(name string, kubeletStart time.Time) {
	a.t.Helper()
	a.wait(soon, "the API server of "+name+" restarts", func() string {
		text := a.query("-n", "kube-system", "get", "pod", "kube-apiserver-"+name, "-o",
			"jsonpath={.status.containerStatuses[0].state.running.startedAt}")
		started, err := time.Parse(time.RFC3339, text)
		return unless(err == nil && started.After(kubeletStart.Add(-10*time.Second)), text) // ssh ends a little after the restart
	})
}

func (a *managed) awaitControlPlane() {
	a.t.Helper()
	a.await(soon, fmt.Sprintf("^(True ?){%d}$", 4*len(a.planes())), "-n", "kube-system", "get", "pods", "-l", "tier=control-plane", "-o",
		`jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}`)
}

// upgradeCommands returns the commands of docs/reference/by-hand.md for a machine with Debian and containerd.
func upgradeCommands(t testing.TB) string {
	t.Helper()
	page := read(t, "../../docs/reference/by-hand.md")
	blocks := func(title string, want int) (commands []string) {
		_, section, _ := strings.Cut(page, "## "+title+"\n")
		section, _, _ = strings.Cut(section, "\n##")
		for i, part := range strings.Split(section, "```\n") {
			if i%2 == 1 {
				commands = append(commands, part)
			}
		}
		if len(commands) != want {
			t.Fatalf("%q in docs/reference/by-hand.md has %d blocks of commands, not %d", title, len(commands), want)
		}
		return commands
	}
	debian := blocks("Debian and Ubuntu", 3) // the second one is for CRI-O
	return blocks("Upgrade the machine", 1)[0] + debian[0] + debian[2]
}

// withValues gives other values to the variables that commands set in lines of their own, as a reader of the page does.
func withValues(commands string, values map[string]string) string {
	for name, value := range values {
		commands = regexp.MustCompile(`(?m)^`+name+`=.*$`).ReplaceAllLiteralString(commands, name+"="+value)
	}
	return commands
}
