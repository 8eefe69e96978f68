package serve

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// inOwnNetwork reports whether the test runs in a process of its own, in a network that has only the loopback interface.
// If not, it runs the test so.
func inOwnNetwork(t *testing.T, variables ...string) bool {
	t.Helper()
	const inside = "MUSTER_TEST_OWN_NETWORK"
	if os.Getenv(inside) != "" {
		setLoopbackUp(t)
		return true
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can become another user")
	}
	child := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$", "-test.v")
	child.Env = append(variables, inside+"=1")
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	out, err := child.CombinedOutput()
	if os.IsPermission(err) {
		t.Skip("this root may not make a network namespace")
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	has(t, string(out), "--- PASS: "+t.Name())
	return false
}

func setLoopbackUp(t *testing.T) {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	must(t, err)
	defer unix.Close(socket)
	request, err := unix.NewIfreq("lo")
	must(t, err)
	request.SetUint16(unix.IFF_UP)
	must(t, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request))
}

var loopback = Link{Name: "lo", Address: netip.MustParsePrefix("127.0.0.2/8"), Port: 7480}

func TestOpenGivesRootUp(t *testing.T) {
	if !inOwnNetwork(t, "SUDO_UID=4711", "SUDO_GID=4711", "SUDO_USER=reader") {
		return
	}
	_, err := SwitchToSudoUser()
	must(t, err)
	ports, err := OpenPorts(loopback)
	must(t, err)
	defer ports.Close()
	threads, err := filepath.Glob("/proc/self/task/*/status")
	must(t, err)
	want := regexp.MustCompile(`(?s)\nUid:(\t4711){4}\nGid:(\t4711){4}\n.*\nCapPrm:\t0+\n`)
	for _, thread := range threads {
		status := readFile(t, thread)
		if !want.Match(status) {
			t.Fatalf("a thread has kept some of root:\n%s", status)
		}
	}
	if len(threads) == 0 || syscall.Setresuid(-1, 0, -1) == nil {
		t.Error("gen can become root again")
	}
}

// Without that, broadcasts of all networks of this computer would be answered.
func TestPortsAreBoundToTheInterface(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	ports, err := OpenPorts(loopback)
	must(t, err)
	defer ports.Close()
	for name, port := range map[string]any{"DHCP": ports.DHCP, "PXE": ports.PXE, "TFTP": ports.TFTP, "HTTP": ports.HTTP} {
		raw, err := port.(syscall.Conn).SyscallConn()
		must(t, err)
		must(t, raw.Control(func(fd uintptr) {
			device, err := unix.GetsockoptString(int(fd), unix.SOL_SOCKET, unix.SO_BINDTODEVICE)
			if device != "lo" {
				t.Errorf("%s is bound to %q: %v", name, device, err)
			}
		}))
	}
	_, err = OpenPorts(loopback)
	has(t, err, "stop the program that has this port")
}
