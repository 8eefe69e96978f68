//go:build unix

package vm

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUnreadablePIDFileIsNotTakenForOff(t *testing.T) {
	path := filepath.Join(t.TempDir(), pidFile)
	if isProcessRunning(path) {
		t.Error("a process without a file runs")
	}
	if err := os.Symlink(path, path); err != nil { // not even root can open that
		t.Fatal(err)
	}
	if !isProcessRunning(path) || terminateProcess(path) == nil {
		t.Error("the process counts as ended")
	}
}
