package agent_test

import (
	"encoding/json"
	"testing"

	"muster/internal/rendezvous"
	"muster/test/support/clustertest"
)

func decode(t *testing.T, data []byte) rendezvous.Lease {
	t.Helper()
	var l rendezvous.Lease
	if len(data) == 0 {
		return l
	}
	if err := json.Unmarshal(data, &l); err != nil {
		t.Fatal(err)
	}
	return l
}

// TestSchedules runs random first boots with a simulated clock. See run.
func TestSchedules(t *testing.T) {
	schedules := uint64(300)
	if clustertest.ManySchedules {
		schedules = 3000
	}
	for seed := range schedules {
		run(t, seed)
		if t.Failed() {
			t.Fatalf("seed %d failed; run it alone with go test -run TestSchedules", seed)
		}
	}
}
