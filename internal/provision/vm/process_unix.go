//go:build unix

package vm

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// lockPIDFile does what QEMU's -pidfile does. The lock ends with the process, or when the result is closed.
func lockPIDFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err = unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err != nil {
		return f, err
	}
	_, err = f.WriteString(strconv.Itoa(os.Getpid()) + "\n")
	return f, err
}

// pidFileLockHolder asks the kernel which process has the lock on a pid file. pid is not positive for a process that this one
// cannot see. If the kernel does not answer, the file counts as held.
func pidFileLockHolder(f *os.File) (pid int, held bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) != nil {
		return 0, true
	}
	return int(lock.Pid), lock.Type != unix.F_UNLCK
}

// isProcessRunning reports whether the process of a pid file runs. A file that cannot be opened counts as held, so that
// nothing starts a second time; end returns its error.
func isProcessRunning(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	_, held := pidFileLockHolder(f)
	return held
}

// terminateProcess ends the process of a pid file. It never reads the number in the file, which another process may have by now.
func terminateProcess(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	for _, signal := range []unix.Signal{unix.SIGTERM, unix.SIGKILL} {
		for begin, sent := time.Now(), false; time.Since(begin) < 10*time.Second; time.Sleep(pollInterval) {
			switch pid, held := pidFileLockHolder(f); {
			case !held:
				return nil
			case pid <= 0:
				return fmt.Errorf("the process of %s runs in another container or on another computer: run gen there", path)
			case !sent:
				_ = unix.Kill(pid, signal) // it may just have ended
				sent = true
			}
		}
	}
	return fmt.Errorf("the process of %s does not end", path)
}

// detachFromTerminal keeps a process from the signals of gen's terminal.
func detachFromTerminal(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// replaceProcess replaces gen by another binary.
func replaceProcess(binary string, args []string) error { return unix.Exec(binary, args, os.Environ()) }
