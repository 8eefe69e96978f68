//go:build unix && !linux && !darwin

package vm

import "errors"

func (Host) accelerator() (string, error) {
	return "", errors.New("gen knows only KVM on Linux and HVF on macOS")
}

func (Host) freeMemory() int { return 0 }
