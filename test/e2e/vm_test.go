//go:build e2e

package e2e

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	// slow limits the time of an emulated machine. A quarter of an hour is usual with two cores for itself.
	slow = 45 * time.Minute

	address     = "10.77.0.140" // of test/e2e/specs/machine.yaml
	placeholder = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA reader"
)

// A whole machine with Debian's own kernel and GRUB boots from seed.iso, and restarts once for system.kernelArguments. It
// serves IPv4 and IPv6 by ipvs behind Muster's own firewall, and switches a feature of flannel's interface off. It has a
// second NIC, and separate disks for etcd and containerd. All that holds after a restart too.
func TestDebian12VM_IPVS(t *testing.T) {
	const images = build + "/layer/opt/images"
	archives := serveArchives(t, images+"/node.tar", images+"/control-plane.tar") // the mount hides the images of the disk
	spec := withRecipes(t, "machine.yaml", "", "Checksum offload", "Separate disks for etcd and containerd")
	c := withBothFamilies(t, parse(t, spec), kernelArguments, `
images: {preload: `+archives+`}
system: {firewall: ports}
network: {gateway: "10.77.0.1,fd00:77::1", ethernets: {enp0s7: {dhcp4: true}}}
nodes: [{name: machine, role: control-plane, address: "`+address+`,fd00:77::140", taints: []}]`)
	looks := []look{
		{"sudo ipvsadm -Ln", `TCP  \[fd00:10:96::`},
		{"/usr/sbin/ethtool -k flannel.1", `tx-checksum-ip-generic: off\n`},
	}
	v := newVM(c, "machine")
	v.letIn()
	looks = append(looks, v.addNIC())
	looks = append(looks, v.addDisks()...)
	serveTime(t, gateway)
	v.restartsForArguments()
	v.ready()
	c.carriesBothFamilies(patience, func() {
		v.servesByIPVS()
		v.isWhole(append(looks, seedWasRead...)...)
		v.reboot()
	})
	v.servesByIPVS()
	v.isWhole(append(looks, seedIsIgnored)...)
	c.noWarnings()
	v.stop()
}

// cloud-init reads the seed ISO at the first boot. Later it is off, although the ISO is still there.
var (
	seedWasRead = []look{
		{"cat /run/cloud-init/result.json", `DataSourceNoCloud \[seed=/dev/vdb\]`},
		{"cat /run/cloud-init/result.json", `"errors": \[\]`},
	}
	seedIsIgnored = look{"ls /run/cloud-init/disabled", `^/run/cloud-init/disabled\n$`}
)

// A whole machine with the tutorial's profile installs its packages by yum, and serves by ipvs with Docker and Kubernetes 1.17.
func TestCentOS7VM_IPVS(t *testing.T) {
	c := newCluster(t, "centos7-machine.yaml")
	v := newVM(c, "machine")
	v.letIn()
	serveTime(t, gateway)
	v.boot()
	v.ready()
	v.isWhole(seedWasRead...)
	v.servesByIPVS()
	c.nginx(1)
	v.reboot()
	v.ready()
	v.isWhole(seedIsIgnored)
	v.servesByIPVS()
	c.nginxAnswers(1)
	c.table()
	c.oneInit()
	c.noWarnings()
	v.stop()
}

// serveArchives serves archives of images, and returns their list for images.preload.
func serveArchives(t testing.TB, files ...string) string {
	t.Helper()
	folder := t.TempDir()
	serve(t, folder)
	var entries []string
	for _, file := range files {
		name := filepath.Base(file)
		must(t, os.Symlink(absolute(file), filepath.Join(folder, name)))
		entries = append(entries, fmt.Sprintf(`{url: "http://%s/%s", sha256: %q}`, webAddress, name, digest(t, file)))
	}
	return "[" + strings.Join(entries, ", ") + "]"
}

// addNIC gives a machine a second NIC with DHCP. It returns what the machine shows if it uses it.
func (v *vm) addNIC() look {
	v.more = append(v.more, "-netdev", "user,id=second,ipv6=off", "-device", "virtio-net-pci,netdev=second,addr=7,romfile=")
	return look{"ip -4 -o address show enp0s7", `inet 10\.0\.2\.15/24`}
}

// addDisks gives a machine two blank disks. It returns what the machine shows if it uses them.
func (v *vm) addDisks() []look {
	v.c.t.Helper()
	for at, name := range []string{"etcd", "containerd"} {
		run(v.c.t, "qemu-img", "create", "-q", "-f", "qcow2", v.file(name+".qcow2"), "6G")
		v.more = append(v.more, "-drive", "if=none,format=qcow2,cache=unsafe,id="+name+",file="+v.file(name+".qcow2"),
			"-device", fmt.Sprintf("virtio-blk-pci,drive=%s,serial=%s,addr=%#x", name, name, 0x10+at))
	}
	return []look{
		{"findmnt -no SOURCE,FSTYPE /var/lib/etcd && readlink -f /dev/disk/by-id/virtio-etcd", `^(/dev/vd.) +ext4\n/dev/vd.\n$`},
		{"findmnt -no FSTYPE /var/lib/containerd", `^ext4\n$`},
		{"sudo ls /var/lib/etcd /var/lib/containerd", `(?s)io\.containerd.*member`},
		{"systemctl show --property=Requires kubelet containerd", `(?s)var-lib-etcd\.mount.*var-lib-containerd\.mount`},
	}
}

// vm is a machine under QEMU. Nobody can read its disk while it is on. So the harness logs in over ssh as a user of
// the spec, and copies files to the place where it looks for a machine's files.
type vm struct {
	*machine
	c    *cluster
	more []string // parts that not every machine has, as arguments of QEMU
	grub bool     // QEMU starts the disk's GRUB, and not its kernel
}

// newVM makes a machine of c.
func newVM(c *cluster, name string) *vm {
	c.t.Helper()
	v := &vm{machine: c.machine(name), c: c}
	must(c.t, os.MkdirAll(v.path(""), 0o755))
	run(c.t, "qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", absolute(c.system.whole.disk+"/disk.raw"), v.file("disk.qcow2"))
	v.plugIn()
	c.t.Cleanup(v.keepJournal)
	return v
}

// plugIn connects the machine's first NIC to the bridge.
func (v *vm) plugIn() {
	t := v.c.t
	t.Helper()
	run(t, "ip", "tuntap", "add", "mode", "tap", "name", "tap0")
	t.Cleanup(func() { run(t, "ip", "link", "delete", "tap0") }) // after the machine is off
	run(t, "ip", "link", "set", "tap0", "master", bridge, "up")
}

func (v *vm) file(name string) string { return filepath.Join(v.disk, name) }

// letIn adds an SSH key of the harness to the spec.
func (v *vm) letIn() {
	v.c.t.Helper()
	run(v.c.t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "reader", "-f", v.file("key"))
	public, err := os.ReadFile(v.file("key.pub"))
	must(v.c.t, err)
	v.c.edit(placeholder, strings.TrimSpace(string(public)))
}

// boot switches the machine on, and does not change its disk.
func (v *vm) boot() {
	v.c.t.Helper()
	v.start(exec.Command("qemu-system-x86_64", v.qemu()...))
}

// start runs QEMU and follows the console.
func (v *vm) start(qemu *exec.Cmd) {
	v.c.t.Helper()
	if v.booted.IsZero() {
		v.booted = time.Now()
	}
	v.host = qemu
	output, err := v.host.StdoutPipe()
	must(v.c.t, err)
	v.host.Stderr = v.host.Stdout
	must(v.c.t, v.host.Start())
	v.ended = make(chan struct{})
	go v.follow(v.host, output, v.ended)
}

// emulated returns the processor and the kernel on the disk. The processor is emulated on every host, so that the
// case is the same everywhere. It has four levels of page tables, and its kernel no mitigations, because both would
// make the emulation slower.
func (v *vm) emulated() []string {
	disk := absolute(v.system.whole.disk)
	processor := []string{"-accel", "tcg,thread=multi,tb-size=1024", "-cpu", "max,la57=off"}
	if v.grub {
		return append(processor, "-kernel", disk+"/grub.img")
	}
	return append(processor, "-kernel", disk+"/vmlinuz", "-initrd", disk+"/initrd.img",
		"-append", "root=LABEL=root rw console=ttyS0 mitigations=off tsc=reliable no_timer_check nowatchdog"+v.system.whole.kernel)
}

// qemu returns the arguments for the machine's parts.
func (v *vm) qemu() []string {
	command := []string{"-name", v.name, "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
		"-machine", "q35", "-smp", "2", "-m", "4096",
		"-serial", "stdio", "-monitor", "unix:" + v.file("monitor") + ",server=on,wait=off",
		"-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device",
		"virtio-net-pci,netdev=net,addr=3,mac=52:54:00:77:00:8c,romfile=",
		"-drive", "id=disk,if=none,format=qcow2,cache=unsafe,file=" + v.file("disk.qcow2"), "-device", "virtio-blk-pci,drive=disk,addr=4",
		"-device", "virtio-rng-pci,addr=6"}
	command = append(append(command, v.emulated()...), v.more...)
	if v.system.ignition {
		return append(command, "-fw_cfg", "name=opt/com.coreos/config,file="+filepath.Join(v.seed, "config.ign"))
	}
	return append(command, "-drive", "id=seed,if=none,format=raw,readonly=on,file="+filepath.Join(v.seed, "seed.iso"),
		"-device", "virtio-blk-pci,drive=seed,addr=5")
}

// order gives a command to QEMU. The caller closes the connection when QEMU has acted.
func (v *vm) order(command string) net.Conn {
	v.c.t.Helper()
	monitor, err := net.Dial("unix", v.file("monitor"))
	must(v.c.t, err)
	_, err = monitor.Write([]byte(command + "\n"))
	must(v.c.t, err)
	return monitor
}

// stop presses the power button and waits until the machine is off.
func (v *vm) stop() {
	v.c.t.Helper()
	defer v.order("system_powerdown").Close()
	select {
	case <-v.ended:
		v.host = nil
	case <-time.After(15 * time.Minute):
		v.c.t.Fatalf("%s does not shut down; see %s", v.name, v.kept)
	}
}

// reboot switches the machine off and on, and waits until the cluster has seen it.
func (v *vm) reboot() {
	v.c.t.Helper()
	before, err := v.c.nodes("{.status.nodeInfo.bootID}")
	must(v.c.t, err)
	v.stop()
	v.boot()
	v.c.wait(slow, "the node reports a new boot", func() string {
		now, err := v.c.nodes("{.status.nodeInfo.bootID}")
		switch {
		case err != nil:
			return err.Error()
		case now[v.name] == before[v.name]:
			return "it has reported none"
		}
		return ""
	})
}

// done waits until the machine says that it is done. It reads the console first, because everything else costs the
// machine time.
func (v *vm) done() {
	v.c.t.Helper()
	v.c.wait(slow, "the machine is done", func() string {
		if !v.running() {
			v.c.t.Fatalf("%s went off by itself; see %s", v.name, v.kept)
		}
		steps := v.stepsDone()
		if len(steps) == 0 {
			return "no step is done"
		}
		if name := steps[len(steps)-1].name; name != "verify done" {
			return "the last step that was done is " + name
		}
		return ""
	})
	// The cluster looks for this file, and the machine's own disk cannot be read while it is on.
	must(v.c.t, os.MkdirAll(v.path("var/lib/muster"), 0o755))
	must(v.c.t, os.WriteFile(v.path("var/lib/muster/done"), nil, 0o600))
}

// ready waits until the machine is done, and Kubernetes says that its node is Ready.
func (v *vm) ready() {
	v.c.t.Helper()
	v.done()
	for _, name := range []string{"etc/hosts", "etc/kubernetes/admin.conf", "var/lib/muster/done", "var/lib/muster/init.done"} {
		must(v.c.t, os.MkdirAll(filepath.Dir(v.path(name)), 0o755))
		must(v.c.t, os.WriteFile(v.path(name), []byte(v.tell("sudo cat /"+name)), 0o600))
	}
	v.c.ready(v.name)
}

// tell runs a command that changes nothing on the machine, and returns its output.
func (v *vm) tell(command string) string {
	v.c.t.Helper()
	ssh := exec.Command("ssh", "-F", "none", "-i", v.file("key"), "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o",
		"UserKnownHostsFile=/dev/null",
		"-o", "LogLevel=ERROR", "-o", "ConnectTimeout=60", "reader@"+address, command)
	var stderr strings.Builder
	ssh.Stderr = &stderr
	out, err := ssh.Output()
	if err != nil {
		v.c.t.Fatalf("%s on %s: %v: %s%s", command, v.name, err, out, stderr.String())
	}
	return string(out)
}

// look is a command that changes nothing, and the pattern that its output has to match.
type look struct{ command, want string }

// isWhole checks what containers on a shared kernel cannot show, and more.
func (v *vm) isWhole(more ...look) {
	v.c.t.Helper()
	for _, look := range append(append([]look{
		{"systemd-detect-virt", `^qemu\n$`},
		{"cut -d' ' -f1 /proc/modules", `(?s)\bbr_netfilter\b`},
		{"cut -d' ' -f1 /proc/modules", `(?s)\bip_vs_rr\b`},
		{"cat /proc/sys/net/bridge/bridge-nf-call-iptables", `^1\n$`},
		{"systemctl is-active muster-modules muster-rendezvous kubelet", `^active\nactive\nactive\n$`},
		{"systemctl list-units --state=failed --plain --no-legend", `^$`},
	}, v.system.whole.looks...), more...) {
		v.shows(look)
	}
}

func (v *vm) shows(l look) {
	v.c.t.Helper()
	if is := v.tell(l.command); !regexp.MustCompile(l.want).MatchString(is) {
		v.c.t.Errorf("%s on %s says %q, not %s", l.command, v.name, is, l.want)
	}
}

var (
	virtualServer = regexp.MustCompile(`^(TCP|UDP) +(\S+)`)
	realServer    = regexp.MustCompile(`^ +-> (\S+:[0-9]+) `)
)

// servesByIPVS waits until the kernel's table has the cluster's own services, each with a server, and asks one of
// them.
func (v *vm) servesByIPVS() {
	v.c.t.Helper()
	v.c.wait(slow, "ipvs has the services", func() string {
		servers := map[string]int{}
		at := ""
		for line := range strings.Lines(v.tell("sudo ipvsadm -Ln")) {
			if match := virtualServer.FindStringSubmatch(line); match != nil {
				at = match[1] + " " + match[2]
			} else if realServer.MatchString(line) {
				servers[at]++
			}
		}
		for _, service := range []string{"TCP 10.96.0.1:443", "TCP 10.96.0.10:53", "UDP 10.96.0.10:53"} {
			if servers[service] == 0 {
				return fmt.Sprintf("nothing serves %s: %v", service, servers)
			}
		}
		return ""
	})
	const patientCurl = "curl --silent --show-error --fail --retry 20 --retry-delay 5 --retry-all-errors"
	if is := v.tell(patientCurl + " --cacert /etc/kubernetes/pki/ca.crt https://10.96.0.1/livez"); is != "ok" {
		v.c.t.Errorf("the API server says %q by the address of its service", is)
	}
	v.c.t.Logf("ipvsadm -Ln:\n%s", v.tell("sudo ipvsadm -Ln"))
}

// keepJournal reads the journal from the disk when the power is cut, because a machine that cannot be reached has a
// journal too.
func (v *vm) keepJournal() {
	v.cut(v.c.t)
	raw := v.file("disk.raw")
	run(v.c.t, "qemu-img", "convert", "-O", "raw", v.file("disk.qcow2"), raw)
	_ = exec.Command("e2fsck", "-fy", raw).Run() // after a cut there is something to repair, which it says by its status
	must(v.c.t, os.RemoveAll(filepath.Join(v.kept, "journal")))
	run(v.c.t, "debugfs", "-R", "rdump /var/log/journal "+v.kept, raw)
}

// serveTime answers requests for the time at an address, because the machines' network needs a time server.
func serveTime(t testing.TB, address string) {
	t.Helper()
	server, err := net.ListenPacket("udp", address+":123")
	must(t, err)
	t.Cleanup(func() { server.Close() })
	go func() {
		request := make([]byte, 1024)
		for {
			n, from, err := server.ReadFrom(request)
			if err != nil {
				return
			}
			if n >= 48 {
				_, _ = server.WriteTo(timeAnswer(request[:48], time.Now()), from) // who gets none asks again
			}
		}
	}()
}

// timeAnswer is an answer of NTP version 4: a server of stratum 1.
func timeAnswer(request []byte, now time.Time) []byte {
	const since1900 = 2208988800 // seconds up to 1970
	stamp := binary.BigEndian.AppendUint32(nil, uint32(now.Unix()+since1900))
	stamp = binary.BigEndian.AppendUint32(stamp, uint32(uint64(now.Nanosecond())<<32/1e9))
	answer := []byte{0<<6 | 4<<3 | 4, 1, request[2], 0xec} // no leap second, version 4, a server; its stratum, how often, how exact
	answer = append(answer, make([]byte, 8)...)            // no way to the reference clock, no error
	answer = append(answer, "LOCL"...)
	return bytes.Join([][]byte{answer, stamp, request[40:48], stamp, stamp}, nil)
}

func run(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}
