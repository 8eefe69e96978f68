//go:build linux

package main

import (
	"testing"

	"muster/test/support/fake"
)

func TestDrainAndUncordon(t *testing.T) {
	t.Parallel()
	d := newRemovalDesk(t)
	change := func(code int, pattern string, args ...string) string {
		t.Helper()
		server, stop := d.serveAPI(args)
		defer stop()
		d.gen(code, pattern, append(args, "-yes", "-server", server)...)
		d.cluster.End()
		return d.cluster.Events
	}
	d.gen(2, "name one node", "drain", "-yes")
	d.gen(2, "a machine that is off cannot be wiped", "remove", "-yes", "-wipe", "-off", "w1")
	change(3, "no node w11, did you mean w1", "drain", "w11")
	fake.Says(t, change(0, "w1 +drain", "drain", "-dry-run", "w1"), "^$")
	fake.Says(t, change(0, `w1 is under maintenance.*\S+ uncordon w1`, "drain", "nodes/w1"), "^w1 cordoned true\n$")
	fake.Says(t, change(0, "w1 is in service", "uncordon", "w1"), "^w1 cordoned false\n$")
}
