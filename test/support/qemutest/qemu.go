//go:build unix

package qemutest

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const variable = "QEMUTEST"

// Starts is the file in a machine's folder to which the stand-in adds a line with its arguments at each start.
const Starts = "starts"

// Paused is a file that a test puts into a machine's folder. The machine then acts as on a full disk, until it gets cont.
const Paused = "paused"

// Files in the folder of a machine with an External guest.
const (
	// Cable is a socket with the frames of the NIC. The machine goes off when its one connection ends.
	Cable = "cable"
	// Pressed appears when the power button is pressed.
	Pressed = "pressed"
)

// QEMU says how the stand-in behaves.
type QEMU struct {
	// Version is 7.2.0 if it is empty.
	Version string
	// Failure is printed in place of a start.
	Failure string
	// Deaf ignores the power button, and cont.
	Deaf bool
	// Console is what each machine shows. It echoes what is typed.
	Console string
	// Addresses are those of the guests, by node. Port 22 of a guest answers with the node's name.
	Addresses map[string]netip.Addr
	// Ports of a guest lead to HOST:PORT on the test's loopback.
	Ports map[uint16]string
	// External leaves it to the test to run the guests.
	External bool
}

// Install makes the stand-ins the only binaries in PATH, and returns their folder. TestMain has to call RunIfAsked.
func (q QEMU) Install(t testing.TB) string {
	folder := filepath.Join(t.TempDir(), "bin")
	self, err := os.Executable()
	must(err)
	must(os.Mkdir(folder, 0o755))
	for _, name := range []string{"qemu-system-x86_64", "qemu-system-aarch64", "qemu-img"} {
		must(os.Symlink(self, filepath.Join(folder, name)))
	}
	text, err := json.Marshal(q)
	must(err)
	t.Setenv(variable, string(text))
	t.Setenv("PATH", folder)
	t.Setenv("GORACE", "atexit_sleep_ms=0")
	return folder
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// RunIfAsked never returns if this process is a stand-in.
func RunIfAsked() {
	name, args := filepath.Base(os.Args[0]), os.Args[1:]
	if !strings.HasPrefix(name, "qemu-") {
		return
	}
	q := QEMU{}
	must(json.Unmarshal([]byte(os.Getenv(variable)), &q))
	switch {
	case name == "qemu-img":
		must(os.WriteFile(args[len(args)-2], []byte(strings.Join(args, " ")), 0o644))
	case args[0] == "-version" && q.Version == "":
		fmt.Println("QEMU emulator version 7.2.0 (Debian 1:7.2+dfsg-7)")
	case args[0] == "-version":
		fmt.Println("QEMU emulator version", q.Version)
	case q.Failure != "":
		fmt.Fprintln(os.Stderr, q.Failure)
		os.Exit(1)
	default:
		q.run(args)
	}
	os.Exit(0)
}

func (q QEMU) run(args []string) {
	value := func(flag string) string { return args[slices.Index(args, flag)+1] }
	starts, err := os.OpenFile(Starts, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(err)
	fmt.Fprintln(starts, strings.Join(args, " "))
	pid, err := unix.Open(value("-pidfile"), unix.O_WRONLY|unix.O_CREAT, 0o600)
	must(err)
	must(unix.FcntlFlock(uintptr(pid), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
	_, err = unix.Write(pid, fmt.Appendln(nil, os.Getpid()))
	must(err)
	must(os.WriteFile("console.log", []byte(q.Console), 0o600))
	_, node, _ := strings.Cut(value("-name"), ".")
	if address, known := q.Addresses[node]; known {
		cable, err := net.FileConn(os.NewFile(3, "cable"))
		must(err)
		mac, err := net.ParseMAC(regexp.MustCompile(`mac=([0-9a-f:]+)`).FindStringSubmatch(strings.Join(args, " "))[1])
		must(err)
		guest := NewGuest(cable, mac, address)
		guest.Serve(22, func(client net.Conn) { fmt.Fprint(client, node) })
		for port, to := range q.Ports {
			guest.Serve(port, func(client net.Conn) {
				if server, err := net.Dial("tcp", to); err == nil {
					go func() { _, _ = io.Copy(server, client); server.Close() }()
					_, _ = io.Copy(client, server)
				}
			})
		}
	}
	console, err := net.Listen("unix", "console")
	must(err)
	go func() {
		for client, err := console.Accept(); err == nil; client, err = console.Accept() {
			_, _ = io.Copy(client, client)
		}
	}()
	monitor, err := net.Listen("unix", "qmp")
	must(err)
	orphaned := time.AfterFunc(10*time.Minute, func() { os.Exit(1) }) // after a test that was killed
	if q.External {
		go lendCable(orphaned)
	}
	for {
		client, err := monitor.Accept()
		must(err)
		fmt.Fprintln(client, `{"QMP": {}}`)
		for commands := json.NewDecoder(client); ; {
			var command struct{ Execute string }
			if commands.Decode(&command) != nil {
				break
			}
			_, err := os.Stat(Paused)
			paused := err == nil
			if paused && command.Execute == "query-status" {
				fmt.Fprintln(client, `{"return": {"status": "io-error", "running": false}}`)
				continue
			}
			if paused && command.Execute == "cont" && !q.Deaf {
				must(os.Remove(Paused))
			}
			fmt.Fprintln(client, `{"event": "NIC_RX_FILTER_CHANGED"}`+"\n"+`{"return": {}}`)
			if command.Execute == "system_powerdown" && q.External {
				must(os.WriteFile(Pressed, nil, 0o600))
				continue
			}
			if command.Execute == "system_powerdown" && !q.Deaf && !paused {
				must(os.WriteFile("console.log", []byte("reboot: Power down\n"), 0o600))
				return
			}
		}
		client.Close()
	}
}

// lendCable connects the test's guest to the switch, and ends the process when the guest is off.
func lendCable(orphaned *time.Timer) {
	must(os.RemoveAll(Pressed))
	cable, err := net.FileConn(os.NewFile(3, "cable"))
	must(err)
	listener, err := net.Listen("unix", Cable)
	must(err)
	guest, err := listener.Accept()
	must(err)
	must(listener.Close())
	orphaned.Stop()
	go func() { _, _ = io.Copy(guest, cable) }()
	_, _ = io.Copy(cable, guest)
	os.Exit(0)
}
