//go:build e2e

package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"muster/test/support/qemutest"
)

// containerGuest is a container as the guest of the stand-in for QEMU that gen up starts. It boots from the files of
// gen's seed ISO, and its only NIC is on gen's switch.
type containerGuest struct {
	*machine
	folder  string        // gen's, for this machine
	release func()        // ends the stand-in
	killed  chan struct{} // closed when the stand-in has ended
}

// obey does what the stand-in has been told since the last call.
func (g *containerGuest) obey(t testing.TB) {
	t.Helper()
	if g.host == nil {
		if cable, err := net.Dial("unix", filepath.Join(g.folder, qemutest.Cable)); err == nil {
			g.start(t, cable)
		}
		return
	}
	select {
	case <-g.killed:
	case <-g.ended:
	default:
		if _, err := os.Stat(filepath.Join(g.folder, qemutest.Pressed)); err != nil {
			return
		}
		g.stop(t)
	}
	g.cut(t)
	g.release()
}

func (g *containerGuest) start(t testing.TB, cable net.Conn) {
	t.Helper()
	g.seed = filepath.Join(g.disk, "seed")
	must(t, os.RemoveAll(g.seed))
	must(t, os.MkdirAll(g.disk, 0o755))
	run(t, "xorriso", "-osirrox", "on", "-indev", g.folder+"/seed.iso", "-extract", "/", g.seed)
	serial, err := os.OpenFile(g.folder+"/console.log", os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	kept := g.console
	g.console = io.MultiWriter(kept, serial)
	tap := openTap(t, "host0")
	g.release = func() {
		g.console = kept
		serial.Close()
		tap.Close()
		cable.Close()
	}
	mac := regexp.MustCompile(`mac=([0-9a-f:]+)`).FindStringSubmatch(trimmed(t, filepath.Join(g.folder, qemutest.Starts)))[1]
	run(t, "ip", "link", "set", "host0", "address", mac)
	g.noNIC = true
	g.boot(t)
	run(t, "ip", "link", "set", "host0", "netns", strconv.Itoa(g.awaitNetwork(t)))
	g.killed = make(chan struct{})
	go sendFrames(tap, cable)
	go receiveFrames(tap, cable, g.killed)
}

// awaitNetwork returns the container's first process as soon as that has its own network namespace.
func (g *containerGuest) awaitNetwork(t testing.TB) int {
	t.Helper()
	outside, err := os.Readlink("/proc/self/ns/net")
	must(t, err)
	for g.running() {
		pid := g.firstProcess()
		if own, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", pid)); err == nil && own != outside {
			return pid
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("%s does not start; see %s", g.name, g.kept)
	return 0
}

func openTap(t testing.TB, name string) *os.File {
	t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(t, err)
	request, err := unix.NewIfreq(name)
	must(t, err)
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	must(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	return os.NewFile(uintptr(fd), name)
}

func sendFrames(tap io.Reader, cable io.Writer) {
	frame := make([]byte, 1<<16)
	for {
		size, err := tap.Read(frame)
		if err != nil || qemutest.Send(cable, frame[:size]) != nil {
			return
		}
	}
}

func receiveFrames(tap io.Writer, cable io.Reader, ended chan<- struct{}) {
	defer close(ended)
	frames := bufio.NewReaderSize(cable, 1<<18)
	for {
		frame, err := qemutest.Receive(frames)
		if err != nil {
			return
		}
		_, _ = tap.Write(frame) // a NIC that is down drops it
	}
}
