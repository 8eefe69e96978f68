//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const shapes = build + "/shapes" // what machines/ubuntu/machine.mk made

// inUbuntusShape returns Debian 13 with what Ubuntu's cloud image has. Its machines install containerd and Kubernetes
// themselves.
func inUbuntusShape(release string) system {
	s := debianWith("")
	s.layers = []string{shapes + "/mirror-" + release + "/image", shapes + "/" + release, plain13Root}
	return s
}

// A control plane and a worker in the shape of Ubuntu 24.04 boot the spec of gen init, and install containerd 2 and
// Kubernetes. They have Ubuntu's groups and default user, unattended-upgrades, needrestart and AppArmor's programs.
// The user admin logs in by SSH and has sudo, and cloud-init is not degraded. The key of Kubernetes' packages has
// expired at the spec's URL, and only that of a later version has its extended copy.
func TestUbuntu_2404(t *testing.T) {
	u := newUbuntu(t, "24.04", build+"/layer")
	u.mirror = withExpiredKey(t, u.mirror)
	u.boot(false)
	u.shows(look{"sudo apt-get -o APT::Update::Error-Mode=any update", `pkgs\.k8s\.io`})
	u.shows(look{"dpkg-query --show --showformat '${db:Status-Status}' containerd", `^installed$`})
}

// The same in the shape of Ubuntu 26.04, which also has Rust's coreutils, sudo-rs and chrony. The NIC is up with an
// address from DHCP before cloud-init runs, and the spec finds it by its MAC. The worker has only its own address
// after a restart too.
func TestUbuntu_2604(t *testing.T) {
	serveDHCP(t, "10.77.0.200", "10.77.0.209")
	u := newUbuntu(t, "26.04", build+"/debian13/layer")
	u.boot(true)
	u.shows(
		look{"dpkg-query --show --showformat '${db:Status-Status}' containerd-stable", `^installed$`},
		look{"cat /run/initramfs-address", ` inet 10\.77\.0\.20\d/24 `},
		look{"realpath /usr/bin/tail", `^/usr/bin/coreutils\n$`},
		look{"sudo --version 2>&1", `^sudo-rs `},
		look{"systemctl is-active chrony", `^active\n$`},
	)
	u.c.restart((*machine).stop, "k8s-node1")
	u.c.ready(ubuntuNodes...)
	u.shows(look{"ip -oneline -4 address show dev lan0", `^[^\n]* inet 10\.77\.0\.1[12]/24 [^\n]*\n$`})
}

// ubuntuNodes are the first two machines of the spec of gen init. The third is like the second, and is taken out.
var ubuntuNodes = []string{"k8s-master", "k8s-node1"}

// ubuntu is a cluster from the spec of gen init, and the person who wrote that spec.
type ubuntu struct {
	t          *testing.T
	home, spec string
	// mirror is the folder with the package sources, and layer that with the Kubernetes in them.
	mirror, layer string
	c             *cluster
}

// newUbuntu runs gen init. The spec gets the addresses of the test's network, and the layer's version of Kubernetes.
func newUbuntu(t *testing.T, release, layer string) *ubuntu {
	t.Helper()
	u := &ubuntu{t: t, home: t.TempDir(), mirror: shapes + "/mirror-" + release, layer: layer}
	profile := "ubuntu" + strings.ReplaceAll(release, ".", "") + "-containerd"
	version, err := exec.Command(layer+"/usr/bin/kubeadm", "version", "-o", "short").Output()
	must(t, err)
	u.spec = anyVersion.ReplaceAllString(genInit(t, u.home, "-profile", profile), "version: "+strings.TrimSpace(string(version)))
	u.spec = strings.ReplaceAll(u.spec, "192.0.2.", "10.77.0.")
	return u
}

func ubuntuAddress(node int) string { return fmt.Sprintf("10.77.0.%d", 11+node) }
func ubuntuMAC(node int) string     { return fmt.Sprintf("52:54:00:77:00:%d", 11+node) }

// boot waits until the machines are a cluster, and checks what all releases have in common. With byMAC the spec is
// changed as its comment recommends for a NIC whose name is not known.
func (u *ubuntu) boot(byMAC bool) {
	t := u.t
	t.Helper()
	image := serveSites(t, u.mirror, u.layer, plain13Root)
	spec := inContainer(t, u.spec, u.mirror)
	settings := spec["spec"].(map[string]any)
	settings["network"] = parse(t, u.spec)["spec"].(map[string]any)["network"] // here the NIC has the name of a VM's
	settings["nodes"] = settings["nodes"].([]any)[:len(ubuntuNodes)]
	if byMAC {
		remove(t, settings, "network.interface")
		for i, node := range settings["nodes"].([]any) {
			node.(map[string]any)["mac"] = ubuntuMAC(i)
		}
	}
	c := clusterOf(t, withKeyOfProfiles(t, encode(t, spec)))
	u.c = c
	c.system.kubectl = u.layer + "/usr/bin/kubectl"
	c.system.layers = slices.Concat([]string{image}, c.system.layers)
	for i, name := range ubuntuNodes {
		m := c.machine(name)
		m.mountDisk(t)
		must(t, os.WriteFile(m.path("etc/nic"), []byte("MAC="+ubuntuMAC(i)+"\n"), 0o644))
	}
	c.boot(ubuntuNodes...)
	c.wait(5*time.Minute, "the machines answer at the addresses of the spec", func() string {
		for i := range ubuntuNodes {
			ssh, err := net.DialTimeout("tcp", ubuntuAddress(i)+":22", time.Second)
			if err != nil {
				return err.Error()
			}
			ssh.Close()
		}
		return ""
	})
	// Now, because the first boot switches cloud-init off at its end.
	u.shows(look{"sudo cloud-init status --wait --long", `(?m)^extended_status: done$`}, look{"sudo id --user", `^0\n$`})
	c.ready(ubuntuNodes...)
	c.works()
	u.shows(
		look{"id ubuntu", `\(lxd\)`},
		look{"getent group admin", `^admin:x:\d+:\n$`},
		look{"id --name --groups | tr ' ' '\\n' | grep -cx admin || :", `^0\n$`}, // Ubuntu's sudoers gives that group all rights
		look{"systemctl show --value --property Result,ExecMainCode apt-daily-upgrade.service", `^success\n1\n$`},
		look{"sudo needrestart -b -r l 2>&1", `^(NEEDRESTART-.*\n)+$`},
		look{"apt-mark showhold", `^kubeadm\nkubectl\nkubelet\n$`},
	)
	if nodes := u.ssh(0, "kubectl get nodes"); strings.Count(nodes, " Ready ") != len(ubuntuNodes) {
		t.Errorf("the kubectl of the user admin shows\n%s", nodes)
	}
}

// shows runs commands on each machine, and compares what they print.
func (u *ubuntu) shows(looks ...look) {
	u.t.Helper()
	for i, name := range ubuntuNodes {
		for _, l := range looks {
			if out := u.ssh(i, l.command); !regexp.MustCompile(l.want).MatchString(out) {
				u.t.Errorf("on %s, %s does not match %q:\n%s", name, l.command, l.want, out)
			}
		}
	}
}

// ssh runs a command as the user of the spec, and returns its output. A command that fails also fails the test.
func (u *ubuntu) ssh(node int, command string) string {
	u.t.Helper()
	var out []byte
	var err error
	u.c.wait(2*time.Minute, "admin logs in to "+ubuntuNodes[node], func() string {
		ssh := exec.Command("timeout", "5m", "ssh", "-F", "none", "-i", filepath.Join(u.home, ".ssh/id_ed25519"), "-o", "BatchMode=yes",
			"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR",
			"admin@"+ubuntuAddress(node), command)
		out, err = ssh.CombinedOutput()
		if ssh.ProcessState.ExitCode() == 255 { // of ssh itself
			return string(out) + err.Error()
		}
		return ""
	})
	if err != nil {
		u.t.Errorf("on %s, %s: %v\n%s", ubuntuNodes[node], command, err, out)
	}
	return string(out)
}
