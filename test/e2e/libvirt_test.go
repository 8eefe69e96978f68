//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The commands of the page on virtual machines run as they are written, on a fresh Debian 13 with its libvirt. The control plane
// gets its address and installs its packages. A second run changes no disk. Without its ISO the machine starts with the
// same address and NIC name. The workers stay off, because their processors would be emulated too.
func TestCloud_Libvirt(t *testing.T) {
	const page = "boot/virtual-machines.md"
	site := serveCloudWith(t, cmp.Or(*otherCloudImage, plainImage))
	h := newLibvirtHost(t, site)
	h.run("ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519")
	key := strings.TrimSpace(h.run("cat ~/.ssh/id_ed25519.pub"))
	spec := anyKey.ReplaceAllString(pageBlock(t, page, "1. Write the spec", "yaml"), key)
	spec = anyProfile.ReplaceAllString(spec, "profile: "+cloudProfile) // the test's mirror has Debian's containerd
	must(t, os.WriteFile(h.path("home/reader/cluster.yaml"), []byte(site.complete(spec)), 0o644))
	render, _, _ := strings.Cut(strings.TrimPrefix(pageBlock(t, page, "2. Render", ""), "$ "), "\n")
	h.run(render)

	boot := pageBlock(t, page, "3. Boot the machines", "")
	h.run(boot)
	h.run("sudo virsh destroy k8s-node1 && sudo virsh destroy k8s-node2")
	console := h.console("k8s-master")
	// The workers have hardly written to their disks, so a disk that is made anew may have the same contents.
	const disks = "sudo sh -c 'stat --format \"%n %i %s %z\" /var/lib/libvirt/images/k8s-node*'"
	before := h.run(disks)
	if again := h.run(boot); strings.Count(again, ".qcow2 exists; try: sudo virsh start") != 3 || h.run(disks) != before {
		t.Errorf("the second run has changed\n%sto\n%s", before, h.run(disks))
	}
	if reserved := h.run("sudo virsh net-dumpxml default"); strings.Count(reserved, "<host mac=") != 3 {
		t.Errorf("the network does not reserve three addresses: %s", reserved)
	}

	h.says(console, "muster: prepare 1/")
	if status := h.run("gen status 2>&1 || :"); !strings.Contains(status, "the machine is on") {
		t.Errorf("gen status does not say that the control plane is on: %s", status)
	}
	h.says(console, "muster: bootstrap 1/")
	card := look{"ip -oneline -4 address show scope global", `^\d+: lan0 +inet 192\.168\.122\.130/24 [^\n]*\n$`}
	h.shows(card, look{"sudo cloud-init status --wait --long", `(?s)extended_status: done\n.*seed=/dev/sr0`},
		look{"systemctl is-active containerd", `^active\n$`}, look{"df --block-size=G --output=size /", `\b20G\n$`},
		look{"systemctl list-units --state=failed --plain --no-legend", `^$`})
	firstBoot := h.ssh("cat /proc/sys/kernel/random/boot_id")

	// A machine that is off keeps its ISO in the drive, and would not start without the file.
	h.run("sudo virsh start k8s-node1 --paused")
	h.run(pageBlock(t, page, "5. Eject the ISOs", "") + "sudo virsh start k8s-node2 --paused")
	if left := h.run("sudo ls /var/lib/libvirt/images | grep iso"); left != "k8s-node2.iso\n" {
		t.Errorf("these ISOs are left: %s", left)
	}
	h.run("sudo virsh shutdown k8s-master")
	h.wait(slow, "the machine is off", func() string {
		return strings.TrimPrefix(strings.TrimSpace(h.run("sudo virsh domstate k8s-master")), "shut off")
	})
	h.run("sudo virsh start k8s-master")
	h.shows(card, look{"lsblk --noheadings --output LABEL /dev/sr0", `^\s*$`})
	if h.ssh("cat /proc/sys/kernel/random/boot_id") == firstBoot {
		t.Error("the machine has not restarted")
	}

	h.run("for name in k8s-master k8s-node1 k8s-node2; do sudo virsh destroy $name; sudo virsh undefine $name --remove-all-storage; done")
	if left := h.run("sudo ls /var/lib/libvirt/images"); strings.Contains(left, ".qcow2") {
		t.Errorf("the machines have left %s", left)
	}
	keepPassed(t)
}

var (
	anyKey     = regexp.MustCompile(`ssh-ed25519 .+`)
	anyFailure = regexp.MustCompile(`(?m)^error: .*|muster: .*: FAILED at try.*`)
)

// pageBlock returns the first block of code in a section of a page of the manual.
func pageBlock(t testing.TB, page, title, language string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	_, section, _ := strings.Cut(string(text), "## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	_, block, _ := strings.Cut(section, "\n```"+language+"\n")
	block, _, found := strings.Cut(block, "\n```\n")
	if !found {
		t.Fatalf("%s has no block under %q", page, title)
	}
	return block + "\n"
}

// libvirtHost is what cloud/libvirt-host.sh plays. It is on the bridge, and its machines reach the site through libvirt's NAT.
type libvirtHost struct {
	*cluster // without machines
	pid      string
}

func newLibvirtHost(t *testing.T, site *cloudSite) *libvirtHost {
	t.Helper()
	h := &libvirtHost{cluster: &cluster{t: t, dir: absolute(filepath.Join(runs, t.Name())), kept: absolute(filepath.Join(last, t.Name()))}}
	must(t, os.MkdirAll(h.kept, 0o755))
	run(t, "install", "-D", build+"/gen", h.dir+"/upper/usr/local/bin/gen")
	run(t, "install", "-D", site.authority, h.dir+"/upper/usr/local/share/ca-certificates/site.crt")
	must(t, os.MkdirAll(h.dir+"/upper/home/reader/.ssh", 0o755))

	host := exec.Command("machines/cloud/libvirt-host.sh", absolute(cloud+"/libvirt")+":"+absolute(cloud+"/root"), h.dir)
	host.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNET}
	host.Stdout = os.Stdout
	host.Stderr = os.Stderr
	must(t, host.Start())
	h.pid = strconv.Itoa(host.Process.Pid)
	t.Cleanup(func() {
		must(t, host.Process.Kill())
		_ = host.Wait() // it says that it was killed
	})
	h.wait(2*time.Minute, "libvirt starts", func() string {
		if _, err := os.Stat(h.path("home/reader/started")); err != nil {
			return err.Error()
		}
		return ""
	})
	run(t, "ip", "link", "add", "libvirt", "master", bridge, "up", "type", "veth", "peer", "name", "eth0", "netns", h.pid)
	run(t, "nsenter", "--target", h.pid, "--net", "sh", "-ec",
		"ip address add 10.77.0.2/24 dev eth0; ip link set eth0 up; ip route add default via "+gateway)
	return h
}

// path returns where the test finds a file of the host.
func (h *libvirtHost) path(name string) string { return filepath.Join("/proc", h.pid, "root", name) }

// shell returns commands that the user reader runs in the home folder.
func (h *libvirtHost) shell(commands string) *exec.Cmd {
	return exec.Command("nsenter", "--target", h.pid, "--mount", "--pid", "--net",
		"/usr/bin/setpriv", "--reuid=reader", "--regid=reader", "--init-groups", "--reset-env", "/usr/bin/bash", "-c", "cd\n"+commands)
}

// run returns the output of commands whose last one succeeds.
func (h *libvirtHost) run(commands string) string {
	h.t.Helper()
	shell := h.shell(commands)
	shell.Stderr = os.Stderr
	out, err := shell.Output()
	if err != nil {
		h.t.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return string(out)
}

// console follows the console of a machine until it is off, and returns the file with its text.
func (h *libvirtHost) console(name string) string {
	h.t.Helper()
	file, err := os.Create(filepath.Join(h.kept, name))
	must(h.t, err)
	defer file.Close()
	virsh := h.shell(fmt.Sprintf("sleep infinity | script --quiet --flush --command 'sudo virsh console %s' /dev/null", name))
	virsh.Stdout = file
	virsh.Stderr = file
	must(h.t, virsh.Start())
	go func() { _ = virsh.Wait() }() // it ends with the host
	h.says(file.Name(), "Escape character is")
	return file.Name()
}

// says waits for words on a console. A failure of virsh or of a step ends the case.
func (h *libvirtHost) says(console, words string) {
	h.t.Helper()
	h.wait(slow, "the console says "+words, func() string {
		text, err := os.ReadFile(console)
		must(h.t, err)
		if strings.Contains(string(text), words) {
			return ""
		}
		if failure := anyFailure.Find(text); failure != nil {
			h.t.Fatalf("%s; see %s", failure, console)
		}
		return "see " + console
	})
}

// ssh runs a command on the control plane, as soon as the user of the page's spec can log in.
func (h *libvirtHost) ssh(command string) (out string) {
	h.t.Helper()
	h.wait(slow, "admin logs in", func() string {
		ssh := h.shell("ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new -o LogLevel=ERROR admin@192.168.122.130 '" + command + "'")
		text, _ := ssh.CombinedOutput() // the caller judges the command by its output
		out = string(text)
		if ssh.ProcessState.ExitCode() == 255 { // of ssh itself
			return "ssh says: " + out
		}
		return ""
	})
	return out
}

func (h *libvirtHost) shows(looks ...look) {
	h.t.Helper()
	for _, l := range looks {
		if out := h.ssh(l.command); !regexp.MustCompile(l.want).MatchString(out) {
			h.t.Errorf("%s does not match %q:\n%s", l.command, l.want, out)
		}
	}
}
