//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// installedBuild is what machines/installed/machine.mk made.
const installedBuild = build + "/installed"

// What each installed machine has before the case begins.
const (
	ownerPassword = "only-for-tests"
	ownerHostname = "web1"
	ownerHosts    = "127.0.0.1 localhost\n127.0.1.1 " + ownerHostname + "\n10.77.0.50 nas.example.com nas\n"
	ownerKey      = placeholder + " of the owner"
	confirmed     = "--hostname=" + ownerHostname
)

// installed is a managed cluster whose machines have an OS and an owner: admin, with Alice's key and a password for sudo.
//
// install.sh runs only through SSH. The test's network namespace has no route to any machine but its containers.
type installed struct {
	*managed
}

// ownerShape is how an OS was installed.
type ownerShape struct {
	layer   string // over the plain root, or ""
	sshPort int
	// files are written to the disk, and seed is what a provider gives to cloud-init. ADDRESS is the machine's.
	files, seed map[string]string
}

var (
	fromProvider = ownerShape{sshPort: 22, seed: map[string]string{
		"meta-data": "instance-id: provider-1\nlocal-hostname: " + ownerHostname + "\n",
		"user-data": "#cloud-config\nmanage_etc_hosts: true\nusers: []\n",
		"network-config": "version: 2\nethernets: {host0: {addresses: [ADDRESS/24], routes: [{to: default, via: " + gateway + "}], " +
			"accept-ra: false}}\n",
	}}
	withIfupdown = ownerShape{layer: installedBuild + "/ifupdown", sshPort: 2222, files: map[string]string{
		"etc/network/interfaces": "auto lo host0\niface lo inet loopback\niface host0 inet static\n  address ADDRESS/24\n  gateway " +
			gateway + "\n",
	}}
	likeRocky = ownerShape{layer: installedBuild + "/rocky", sshPort: 22, files: map[string]string{
		"etc/NetworkManager/system-connections/host0.nmconnection": "[connection]\nid=host0\ntype=ethernet\ninterface-name=host0\n" +
			"[ipv4]\nmethod=manual\naddress1=ADDRESS/24," + gateway + "\n[ipv6]\nmethod=disabled\n",
	}}
)

// newInstalled writes a spec with the cloud-init node cp1. Its user admin keeps the password for sudo.
func newInstalled(t testing.TB, settings string) *installed {
	t.Helper()
	s := &installed{newManaged(t, settings)}
	s.writeSpec(strings.Replace(trimmed(t, s.spec()), "NOPASSWD:ALL", "ALL", 1))
	must(t, os.MkdirAll(filepath.Join(s.dir, "bin"), 0o755))
	for _, client := range []string{"ssh", "scp"} {
		real, err := exec.LookPath(client)
		must(t, err)
		wrapper := fmt.Sprintf("#!/bin/sh\nexec %s -F %s \"$@\"\n", real, absolute(s.dir+"/ssh_config"))
		must(t, os.WriteFile(filepath.Join(s.dir, "bin", client), []byte(wrapper), 0o755))
	}
	must(t, os.Symlink(absolute(build+"/gen"), filepath.Join(s.dir, "bin/gen")))
	// A changed host key fails every later connection.
	s.configureSSH("Host *", "IdentityFile "+absolute(s.dir+"/alice"), "IdentityAgent none", "PasswordAuthentication no",
		"StrictHostKeyChecking accept-new", "UserKnownHostsFile "+absolute(s.dir+"/known_hosts"), "LogLevel ERROR", "ConnectTimeout 20")
	return s
}

func (s *installed) configureSSH(lines ...string) {
	s.t.Helper()
	file, err := os.OpenFile(s.dir+"/ssh_config", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(s.t, err)
	_, err = fmt.Fprintln(file, strings.Join(lines, "\n"))
	must(s.t, err)
	must(s.t, file.Close())
}

// changeNode merges settings into a node of the spec, and removes its network.
func (s *installed) changeNode(name, settings string) {
	s.t.Helper()
	spec := parse(s.t, trimmed(s.t, s.spec()))
	for _, item := range spec["spec"].(map[string]any)["nodes"].([]any) {
		if node := item.(map[string]any); node["name"] == name {
			delete(node, "network")
			merge(node, parse(s.t, settings))
		}
	}
	s.writeSpec(encode(s.t, spec))
}

// add makes a node of the spec an installed one, and boots its machine with the owner's OS.
func (s *installed) add(name string, shape ownerShape) {
	s.t.Helper()
	if name != "cp1" {
		s.addNode(name)
	}
	s.changeNode(name, "platform: installed")
	s.configureSSH("Host "+nodeAddress(name), fmt.Sprint("Port ", shape.sshPort))

	m := s.machine(name)
	m.seed = absolute(filepath.Join(s.dir, name+"-provider"))
	m.system.layers = []string{s.site.trust, applyBuild + "/mirror/image", plainRoot}
	if shape.layer != "" {
		m.system.layers = []string{s.site.trust, applyBuild + "/mirror/image", shape.layer, plainRoot}
	}
	m.mountDisk(s.t)
	write := func(folder string, files map[string]string, mode os.FileMode) {
		must(s.t, os.MkdirAll(folder, 0o755))
		for file, text := range files {
			path := filepath.Join(folder, file)
			must(s.t, os.MkdirAll(filepath.Dir(path), 0o755))
			must(s.t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "ADDRESS", nodeAddress(name))), mode))
		}
	}
	write(m.seed, shape.seed, 0o644)
	write(m.path(""), shape.files, 0o600)
	write(m.path(""), map[string]string{
		"etc/hostname":                           ownerHostname + "\n",
		"etc/hosts":                              ownerHosts,
		"etc/fstab":                              "/swap.img none swap sw,noauto 0 0\n",
		"etc/ssh/sshd_config.d/owner.conf":       fmt.Sprintln("Port", shape.sshPort),
		"etc/systemd/resolved.conf.d/owner.conf": "[Resolve]\nDNS=" + gateway + "\n",
		"owner.pub":                              trimmed(s.t, s.dir+"/alice.pub") + "@laptop\n" + ownerKey + "\n",
	}, 0o644)
	run(s.t, "chroot", m.path(""), "sh", "-ec", `useradd -m -s /bin/bash -G sudo admin
		install -d -m 700 -o admin /home/admin/.ssh
		install -m 600 -o admin /owner.pub /home/admin/.ssh/authorized_keys
		systemctl -q mask apt-daily.timer apt-daily-upgrade.timer
		echo admin:`+ownerPassword+" | chpasswd -c SHA512")
	m.boot(s.t)
	s.awaitSSH(name)
}

func login(name string) string { return "admin@" + nodeAddress(name) }

// awaitSSH waits until the owner can log in, and the machine has finished booting.
func (s *installed) awaitSSH(name string) {
	s.t.Helper()
	s.wait(soon, "the owner logs in to "+name, func() string {
		out, code := s.onComputer("ssh " + login(name) + " '! systemctl list-jobs | grep -e cloud- -e multi-user'")
		return unless(code == 0, out)
	})
}

// typist plays the user at a terminal: it answers each question once it has appeared.
type typist struct {
	screen   bytes.Buffer
	answered int
	answers  map[string]string
	keyboard *os.File
}

func (p *typist) Write(output []byte) (int, error) {
	p.screen.Write(output)
	for question, answer := range p.answers {
		if bytes.Contains(p.screen.Bytes()[p.answered:], []byte(question)) {
			p.answered = p.screen.Len()
			if _, err := fmt.Fprintln(p.keyboard, answer); err != nil {
				return 0, err
			}
		}
	}
	return len(output), nil
}

// startOnComputer runs commands at a terminal of the operator's computer. The user types hostname when asked.
// Cancelling ctx closes the terminal.
func (s *installed) startOnComputer(ctx context.Context, commands, hostname string) (end func() (out string, code int)) {
	s.t.Helper()
	keys, keyboard, err := os.Pipe()
	must(s.t, err)
	user := &typist{keyboard: keyboard, answers: map[string]string{"password for admin": ownerPassword, "to continue: ": hostname}}
	ctx, cancel := context.WithTimeout(ctx, patience)
	terminal := exec.CommandContext(ctx, "script", "--quiet", "--return", "--command", commands, "/dev/null")
	terminal.Dir = s.computer
	terminal.Env = []string{"PATH=" + absolute(s.dir+"/bin") + ":" + os.Getenv("PATH"), "HOME=" + absolute(s.computer), "SHELL=/bin/bash"}
	terminal.Env = append(terminal.Env, trustClone...)
	terminal.Stdin = keys
	terminal.Stdout = user
	terminal.Stderr = user
	must(s.t, terminal.Start())
	return func() (string, int) {
		_ = terminal.Wait() // the exit code is returned
		cancel()
		keys.Close()
		keyboard.Close()
		return strings.ReplaceAll(user.screen.String(), "\r", ""), terminal.ProcessState.ExitCode()
	}
}

func (s *installed) onComputer(commands string) (out string, code int) {
	s.t.Helper()
	return s.startOnComputer(s.t.Context(), commands, ownerHostname)()
}

// mustOnComputer demands the exit code of commands, and returns their output.
func (s *installed) mustOnComputer(want int, commands string) string {
	s.t.Helper()
	out, code := s.onComputer(commands)
	s.t.Logf("$ %s\n%s", commands, out)
	if code != want {
		s.t.Fatalf("exit code %d, want %d", code, want)
	}
	return out
}

// delivery returns the commands that copy a node's script to its machine, and run a command there with sudo.
func delivery(name, command string) string {
	return fmt.Sprintf("scp -q out/nodes/%s/install.sh %s: && ssh -t %[2]s sudo %s", name, login(name), command)
}

// install runs a node's script, and demands its exit code.
func (s *installed) install(code int, name, flags string) string {
	s.t.Helper()
	return s.mustOnComputer(code, delivery(name, "bash install.sh "+flags))
}

// listOwnersState prints what the script must never change.
const listOwnersState = `shopt -s nullglob; getent shadow admin root; ip -4 -o address show host0 | cut -d'\' -f1 | cut -d' ' -f2-
ip -4 route show default; grep 'of the owner' /home/admin/.ssh/authorized_keys
sha256sum /etc/ssh/ssh_host_* /etc/netplan/* /etc/network/interface[s] /etc/NetworkManager/system-connections/*`

// listDisk prints each file that a refused script must leave alone. Running steps update /etc/issue.d.
const listDisk = `uname -n; ls -d /var/lib/muster* /usr/local/lib/muster* 2>/dev/null || :
find /etc /home/admin/.ssh /var/lib/muster* -path /etc/issue.d -prune -o -printf '%p %m %s %T@\n' 2>/dev/null | sort`

// awaitsRendezvous waits until a worker has finished its last prepare step.
func (s *installed) awaitsRendezvous(name string) {
	s.t.Helper()
	s.wait(patience, name+" has finished its prepare steps", func() string {
		state := s.root(name, "systemctl is-active muster-prepare.service || :")
		return unless(state == "active", state)
	})
}

// hasNoCopyOfCredential searches a worker's disk and /run for its grant, which may only be at its own path.
func (s *installed) hasNoCopyOfCredential(name string) {
	s.t.Helper()
	grant, _, _ := strings.Cut(trimmed(s.t, s.dir+"/out/nodes/"+name+"/files/etc/muster/rendezvous/grant"), "\n")
	must(s.t, os.WriteFile(s.machine(name).path("grant-to-find"), []byte(grant), 0o600))
	copies := s.root(name, "grep -rlsF -D skip -f /grant-to-find /etc /home /root /run /tmp /var/tmp /var/lib/muster /var/log || :\n"+
		"rm /grant-to-find")
	s.says(copies, "^(/etc/muster/rendezvous/grant)?$")
}

// isCluster waits until the machines are Ready, and a pod resolves a name and reaches a service.
func (s *installed) isCluster(names ...string) {
	s.t.Helper()
	s.wait(patience, "a control plane founds the cluster", func() string { return unless(len(s.initialised()) > 0, "none has") })
	s.query("apply", "-f", "machines/prebuilt/corefile.yaml")
	s.query("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns", "--wait=false")
	s.ready(names...)
	s.query("apply", "-f", "machines/apply/web.yaml")
	s.healthy()
	s.query("exec", "deployment/web", "--", "busybox", "wget", "-q", "-O-", "http://web.default.svc.cluster.local/")
}
