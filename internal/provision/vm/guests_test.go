//go:build e2e && linux

package vm

import (
	"context"
	"crypto/sha512"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"muster/internal/download/osimage"
	"muster/profiles"
)

// withGuests returns a desk with the real QEMU and the images of test/e2e/machines/tinyguest, whose run.sh runs these tests.
func withGuests(t *testing.T) *desk {
	if os.Geteuid() == 0 {
		t.Fatal("run make test-guests, which runs these tests as nobody")
	}
	d := newDesk(t)
	must(t, os.Symlink("/usr", filepath.Join(d.start.Host.Root, "usr"))) // for the firmware; there is no /dev/kvm
	d.start.Memory, d.start.CPUs = Sizes{"": 256}, Sizes{"": 1}
	d.start.FetchImage = func(_ context.Context, _ *profiles.Profile, architecture, _ string) (osimage.Image, error) {
		return osimage.Image{Path: architecture + ".img", Format: "raw", Name: "tiny"}, nil
	}
	version, _ := exec.Command("qemu-system-x86_64", "-version").Output()
	t.Log(strings.SplitN(string(version), "\n", 2)[0])
	return d
}

func (d *desk) boot(w *Request, changes ...func(*UpOptions)) {
	d.t.Helper()
	d.mustUp(w, changes...)
	for _, n := range w.nodes {
		for begin := time.Now(); ; time.Sleep(time.Second) {
			if step, failure := d.Doing(n.Name); step == "tiny: done (0 s)" {
				break
			} else if failure != "" || time.Since(begin) > 5*time.Minute {
				d.t.Fatalf("%s does not boot:\n%s", n.Name, d.readConsoleTail(n.Name, 4096))
			}
		}
	}
}

// in runs a command as gen ssh does, and demands an output.
func (d *desk) in(node, command, want string) {
	d.t.Helper()
	args, err := d.sshArguments("root@"+node, []string{"-F", "none", "-o", "LogLevel=ERROR", "PATH=/bin;", command})
	must(d.t, err)
	out, _ := exec.Command(args[0], args[1:]...).CombinedOutput()
	says(d.t, string(out), want)
}

const nicName = "udevadm test-builtin net_id /sys/class/net/eth0 2>/dev/null | grep -E 'NAME_(ONBOARD|SLOT|PATH)=' | " +
	"sed 's/PATH/3/; s/SLOT/2/; s/ONBOARD/1/' | sort | head -n 1 | cut -d= -f2" // in the order of systemd's NamePolicy

func TestGuestsShareANetwork(t *testing.T) {
	d := withGuests(t)
	large := strings.Repeat("0123456789", 2_000_000)
	for _, address := range []string{"198.51.100.7:8080", "192.0.2.7:8080", "127.0.0.1:8080"} {
		l, err := net.Listen("tcp", address)
		must(t, err)
		defer l.Close()
		go func() {
			_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/":
					fmt.Fprint(w, "outside")
				case "/large":
					fmt.Fprint(w, large)
				}
			}))
		}()
	}
	w := wish(t, static+"\nkubernetes: {virtualIP: 192.0.2.100, controlPlaneEndpoint: k8s.example.com}\n"+
		"controlPlane: {system: {mounts: [{path: /var/lib/etcd, device: /dev/disk/by-id/virtio-etcd, fsType: ext4, format: true}]}}",
		cp, "{name: w1, role: worker, address: 192.0.2.12, network: {interface: ens192}}")
	d.boot(w, forward(PortForward{8081, 80, "192.0.2.100"}))
	d.in("cp", nicName, "^enp1s0\n$")
	d.in("w1", nicName, "^ens192\n$")
	d.in("cp", "cat /sys/block/vdb/serial; dd if=/dev/vdc bs=8 skip=4101 count=1", "(?i)^etcdcidata")
	d.in("cp", "wget -qO- http://198.51.100.7:8080/; wget -qO- http://192.0.2.7:8080/", "^outsideoutside$")
	d.in("cp", "wget -qO- -T 5 http://192.0.2.1:8080/", "can't connect")
	d.in("cp", "nslookup -type=a k8s.example.com. 192.0.2.53; nslookup -type=a k8s.example.com.", "192.0.2.100.*192.0.2.100")
	d.in("cp", "wget -qO /run/large http://198.51.100.7:8080/large; wc -c /run/large", "^20000000 ")
	for i, node := range []string{"cp", "w1"} {
		d.in(node, fmt.Sprintf("echo %s >/run/index.html; httpd -h /run; ip address add fd00::%d/64 dev eth0", node, i+1), "^$")
	}
	d.in("w1", "wget -qO- http://192.0.2.11/large | wc -c", "^20000000\n$")
	d.in("w1", "ping -c 2 -s 1472 192.0.2.11; wget -qO- 'http://[fd00::1]/'", " 0% packet loss.*cp\n$")

	page := func() string {
		out, _ := exec.Command("curl", "-sm", "20", "--noproxy", "*", "http://127.0.0.1:8081/").Output()
		return string(out)
	}
	const take = "ip address add 192.0.2.100/24 dev eth0; arping -qU -c 1 -I eth0 192.0.2.100"
	d.in("cp", take, "^$")
	says(t, page(), "^cp\n$")
	d.in("cp", "ip address del 192.0.2.100/24 dev eth0", "^$")
	d.in("w1", take, "^$")
	says(t, page(), "^w1\n$")

	paused := d.pid(d.machinePath("w1", pidFile))
	must(t, syscall.Kill(paused, syscall.SIGSTOP))
	d.in("cp", "ping -q -c 40 -i 0.01 -W 1 -s 60000 192.0.2.12 >/dev/null; wget -qO- http://198.51.100.7:8080/", "^outside$")
	must(t, syscall.Kill(paused, syscall.SIGCONT))

	d.in("w1", "echo kept >/disk/note", "^$")
	says(t, d.down(DownOptions{Timeout: DefaultShutdownTimeout}), "^shutting down cp and w1\n$")
	says(t, d.readConsoleTail("w1", 4096), "Power down")
	d.boot(w)
	d.in("w1", "cat /disk/note", "^kept\n$")
	d.down(DownOptions{Delete: true})
	says(t, answer(8081), "^closed$")
	d.leavesNothing()
}

func TestGuestsGetIgnitionConfigsAndNICNames(t *testing.T) {
	for _, nic := range []string{"eno1", "enp0s3", "enp3s0", "ens18"} {
		t.Run(nic, func(t *testing.T) {
			d := withGuests(t)
			w := wish(t, "profile: fcos-containerd\n"+strings.Replace(static, "enp1s0", nic, 1), cp)
			w.nodes[0].bootConfig = append(w.nodes[0].bootConfig, make([]byte, maxFwCfgSize)...)
			d.boot(w)
			d.in("cp", nicName, "^"+nic+"\n$")
			d.in("cp", `cd /sys/firmware/qemu_fw_cfg/by_name/opt && cmp */config/raw &&
				wget -qO- $(grep -o 'http[^"]*' com.coreos/config/raw) | sha512sum`,
				fmt.Sprintf("^%x ", sha512.Sum512(w.nodes[0].bootConfig)))
			says(t, d.down(DownOptions{Timeout: DefaultShutdownTimeout}), "^shutting down cp\n$")
		})
	}
}

func TestGuestOnALaptop(t *testing.T) {
	d, w := withGuests(t), wish(t, static, cp)
	freeSpace = availableBytes
	t.Setenv(StateDirEnvVar, "small")
	d.Cluster = d.find("k8s")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "proxy for ", r.Host) }))
	defer proxy.Close()
	setProxy(t, "HTTP_PROXY="+proxy.URL)
	d.start.Proxy = HostProxy(w.cluster)
	d.boot(w)
	d.in("cp", "http_proxy="+d.start.Proxy.HTTP+" wget -qO- http://packages.test/", "^proxy for packages.test$")
	d.in("cp", "nslookup -type=a packages.test.", "SERVFAIL")
	d.in("cp", "cat >/run/clock <<'END'\n"+clockScript+"END\nsetsid sh /run/clock >/run/set 2>&1 </dev/null & sleep 5", "^$")

	says(t, os.WriteFile("small/filler", make([]byte, 160<<20), 0o600), "no space left")
	d.in("cp", "setsid sh -c 'sleep 2; cp /bin/dropbear /disk/copy; touch /run/copied' >/dev/null 2>&1 </dev/null &", "^$")
	if !eventually(func() bool { return d.isPaused("cp") }) {
		t.Fatal("the full disk is not noticed")
	}
	says(t, d.up(w), "error: cp is paused")
	says(t, fmt.Sprint(d.Down(t.Context(), DownOptions{Timeout: DefaultShutdownTimeout})), "It stays on")
	says(t, fmt.Sprint(ListClusters()), "cp paused")
	time.Sleep(15 * time.Second) // its clock stands still, as while the host sleeps
	must(t, os.Remove("small/filler"))
	says(t, d.mustUp(w), "has resumed")
	d.in("cp", "until [ -e /run/copied ]; do sleep 1; done; echo 3 >/proc/sys/vm/drop_caches; cmp /bin/dropbear /disk/copy", "^$")
	d.in("cp", "sleep 4; cat /run/set", "^[^\n]*UTC[^\n]*\n$")
	d.in("cp", fmt.Sprintf("[ $(date +%%s) -gt %d ] && echo in time", time.Now().Unix()-5), "in time")
}

func TestGuestOfArm64(t *testing.T) {
	for _, nic := range []string{"enp1s0", "ens18"} {
		t.Run(nic, func(t *testing.T) {
			d := withGuests(t)
			d.start.Memory = Sizes{"": 512}
			d.boot(wish(t, "architecture: arm64\n"+strings.Replace(static, "enp1s0", nic, 1), cp))
			d.in("cp", "uname -m; "+nicName, "^aarch64\n"+nic+"\n$")
			says(t, d.down(DownOptions{Timeout: DefaultShutdownTimeout}), "^shutting down cp\n$")
		})
	}
}
