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

// lockPIDFile writes and locks a PID file, as QEMU's -pidfile does. The lock is released when the process exits or the
// returned file is closed.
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

// pidFileLockHolder asks the kernel which process holds the lock on a PID file. pid is not positive if that process is
// invisible to this one. If the query fails, the lock counts as held.
func pidFileLockHolder(f *os.File) (pid int, held bool) {
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) != nil {
		return 0, true
	}
	return int(lock.Pid), lock.Type != unix.F_UNLCK
}

// isProcessRunning reports whether a process holds the lock on a PID file. A file that exists but cannot be opened
// counts as locked, so that no process is started twice; terminateProcess reports the error.
func isProcessRunning(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	_, held := pidFileLockHolder(f)
	return held
}

// terminateProcess stops the process that holds the lock on a PID file. It ignores the PID in the file, which may have
// been reused by another process.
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
				_ = unix.Kill(pid, signal) // the process may have just exited
				sent = true
			}
		}
	}
	return fmt.Errorf("the process of %s does not end", path)
}

// detachFromTerminal makes a command start in a new session, so that it receives no signals from gen's terminal.
func detachFromTerminal(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// replaceProcess replaces the gen process with another binary, using exec.
func replaceProcess(binary string, args []string) error { return unix.Exec(binary, args, os.Environ()) }
