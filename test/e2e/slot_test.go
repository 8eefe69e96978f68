//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
)

// hostFolder has what all runs on a host share, from whichever clone they come.
const hostFolder = "/run/muster-e2e"

// slotVariable tells the child in the namespaces the number of its slot.
const slotVariable = "MUSTER_E2E_SLOT"

var (
	runs       = runsOf(os.Getenv(slotVariable))  // the folder of this run's disks
	groupOfAll = groupOf(os.Getenv(slotVariable)) // the control group of this run's machines
)

func runsOf(number string) string  { return build + "/run" + number }
func groupOf(number string) string { return "muster-e2e-" + number }

// slot is a number that only one run on the host has. Runs with different numbers leave each other's machines alone.
type slot struct {
	number string
	own    *os.File // locked by this run alone
	shared *os.File // locked by all runs
}

// takeSlot takes the lowest number that is free. The slot of a run that was killed is free.
func takeSlot(folder string) (*slot, error) {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, err
	}
	shared, err := lockFile(folder+"/all", syscall.LOCK_SH)
	if err != nil {
		return nil, err
	}
	for n := 1; ; n++ {
		number := strconv.Itoa(n)
		own, err := lockFile(folder+"/"+number, syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			continue
		}
		if err != nil {
			shared.Close()
			return nil, err
		}
		return &slot{number: number, own: own, shared: shared}, nil
	}
}

func lockFile(path string, how int) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), how); err != nil {
		file.Close()
		return nil, fmt.Errorf("cannot lock %s: %w", path, err)
	}
	return file, nil
}

// clear removes the slot's control groups and disks.
func (s *slot) clear() error {
	return errors.Join(removeGroups(groupOf(s.number)), os.RemoveAll(runsOf(s.number)))
}

// release frees the slot. The last run calls whenLast, and no new run begins meanwhile.
func (s *slot) release(whenLast func() error) error {
	defer s.shared.Close()
	s.own.Close()
	err := syscall.Flock(int(s.shared.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil
	}
	if err != nil {
		return err
	}
	return whenLast()
}

// Runs at the same time get different slots, and only the last one restores the host's settings.
func TestHost_Slots(t *testing.T) {
	folder := t.TempDir()
	take := func(want string) *slot {
		s, err := takeSlot(folder)
		must(t, err)
		if s.number != want {
			t.Fatalf("the slot is %s, not %s", s.number, want)
		}
		return s
	}
	errRestored := errors.New("the host was restored")
	restore := func() error { return errRestored }

	first := take("1")
	second := take("2")
	must(t, first.release(restore))
	third := take("1")
	must(t, second.release(restore))
	if err := third.release(restore); !errors.Is(err, errRestored) {
		t.Errorf("the last run has not restored the host: %v", err)
	}
}
