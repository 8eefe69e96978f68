package rendezvous_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"muster/internal/rendezvous"
)

func TestRefusedMachinesOfPoolsAreRemembered(t *testing.T) {
	s := committed(t)
	pool := poolOf("burst", 1)
	s.boot(pool, claimOf("p1", 1))
	s.boot(pool, claimOf("p2", 2))
	if got := s.RecentRefusals(); len(got) != 1 || !strings.Contains(got["p2"], "is full") {
		t.Errorf("with a full pool: %q", got)
	}
	s.deleteNode("p1")
	s.boot(pool, claimOf("p2", 2))
	if got := s.RecentRefusals(); len(got) != 0 {
		t.Errorf("after it has joined: %q", got)
	}
	if err := s.RevokeNode(t.Context(), operator, "p1"); err != nil {
		t.Fatal(err)
	}
	s.refuses("a revoked name", pool, claimOf("p1", 3), rendezvous.CodeRevoked)
	for i := range 30 {
		s.boot(pool, claimOf(fmt.Sprint("more", i), 10+i))
	}
	if got := s.RecentRefusals(); len(got) != 20 || !strings.Contains(got["p1"], "revoked") {
		t.Errorf("with many: %q", got)
	}
	s.clock = s.clock.Add(7 * time.Minute)
	if got := s.RecentRefusals(); len(got) != 0 {
		t.Errorf("when they have stopped asking: %q", got)
	}
}
