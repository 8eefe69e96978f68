//go:build linux

package vm

import (
	"bufio"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"muster/test/support/qemutest"
)

func TestConsoleOnTerminal(t *testing.T) {
	qemutest.QEMU{Console: "\x1b[6nbooted\r\n"}.Install(t)
	d := newDesk(t)
	d.mustUp(wish(t, static, cp))
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	defer keyboard.Close()
	must(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	must(t, err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	defer tty.Close()
	cooked := func() bool {
		mode, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
		return err == nil && mode.Lflag&unix.ICANON != 0
	}
	left := make(chan error)
	go func() { left <- d.Console("cp", tty, tty) }()
	if !eventually(func() bool { return !cooked() }) {
		t.Fatal("Ctrl+C would not reach the machine")
	}
	says(t, d.Console("cp", tty, tty), "another terminal has the console of cp")
	fmt.Fprint(keyboard, "top\x03")
	screen, err := bufio.NewReader(keyboard).ReadString('\x03')
	must(t, err)
	says(t, screen, "^booted\r\ntop\x03$")
	fmt.Fprint(keyboard, "\x1d")
	must(t, <-left)
	if !cooked() {
		t.Error("the terminal stays raw")
	}
}
