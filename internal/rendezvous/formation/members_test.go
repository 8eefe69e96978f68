package formation

import (
	"testing"

	"muster/internal/rendezvous"
)

// The others may need this member's vote, so another control plane has to remove it.
func TestMemberDoesNotRemoveItself(t *testing.T) {
	f := &Formation{Config: Config{Self: "cp1"}}
	if err := f.CanRemove("cp1"); rendezvous.CodeOf(err) != rendezvous.CodeUnavailable {
		t.Errorf("itself: %v", err)
	}
	if err := f.CanRemove("cp2"); err != nil {
		t.Errorf("another member: %v", err)
	}
}
