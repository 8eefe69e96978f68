package vm

import (
	"errors"
	"os"
	"os/exec"
)

var errWindows = errors.New("gen runs no virtual machines on Windows: run it in WSL 2, or see docs/hypervisors.md, \"Hyper-V\"")

func lockPIDFile(string) (*os.File, error)      { return nil, errWindows }
func isProcessRunning(string) bool              { return false }
func terminateProcess(string) error             { return errWindows }
func detachFromTerminal(*exec.Cmd)              {}
func replaceProcess(string, []string) error     { return errWindows }
func (Host) detectAccelerator() (string, error) { return "", errWindows }
func (Host) freeMemoryMiB() int                 { return 0 }
