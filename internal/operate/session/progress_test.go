package session

import (
	"errors"
	"strings"
	"testing"
	"time"

	"muster/test/support/fake"
)

var must, says = fake.Must, fake.Says

func TestProgressHasEachStep(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	r := &Pacer{progress: &text, Pause: time.Millisecond}
	p := &progress{pacer: r, machine: &Node{Name: "w1"}}
	p.showBegun([]string{"files"})
	p.showBegun([]string{"files", "sysctl", "control-plane"})
	stop := Every(t.Context(), r.Pause, p.remind)
	must(t, r.Await(t.Context(), time.Minute, func() error {
		r.printing.Lock()
		defer r.printing.Unlock()
		if !strings.Contains(text.String(), "still") {
			return errors.New("no reminder")
		}
		return nil
	}))
	stop()
	says(t, text.String(), "^  w1: step files\n  w1: step sysctl\n  w1: step control-plane\n  w1: still at control-plane")
}

func TestProgressKeepsTheLinesOfAnError(t *testing.T) {
	var said strings.Builder
	r := &Pacer{progress: &said}
	r.Progressf("  warning: %v", errors.Join(errors.New("one"), errors.New("two\x1b")))
	says(t, said.String(), "^  warning: one\n    two", "!\x1b")
}

func TestLongerTimeoutGivesASlowMachineMoreTime(t *testing.T) {
	for timeout, want := range map[time.Duration]string{time.Minute: "1m30s", UsualTimeout: "1m30s", 20 * time.Minute: "6m0s"} {
		r := &Pacer{Timeout: timeout}
		says(t, r.Stretched(90*time.Second).String(), "^"+want+"$")
	}
}

func TestProgressNamesTheHolderOfALockOnce(t *testing.T) {
	var text strings.Builder
	p := &progress{pacer: &Pacer{progress: &text}, machine: &Node{Name: "w1"}}
	for _, holder := range []string{"", "apt (process 7)", "apt (process 7)"} {
		p.showLock(holder)
	}
	says(t, text.String(), "^  w1: waiting for apt .process 7., which holds the package manager's lock\n$")
}
