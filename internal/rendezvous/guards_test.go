package rendezvous_test

import (
	"testing"

	"muster/internal/rendezvous"
)

func TestNewStoreCountsEachPoolByItself(t *testing.T) {
	s := committed(t)
	s.join(poolOf("first", 1), "a", claimOf("a", 1))
	s.loseStore()
	s.join(poolOf("second", 1), "b", claimOf("b", 2))
	s.refuses("the full pool", poolOf("first", 1), claimOf("c", 3), rendezvous.CodeForbidden)
}
