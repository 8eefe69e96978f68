package main

import "testing"

func TestRemoveTakesNamesAsTheyArePrinted(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{"w1": "w1", "nodes/w1": "w1", "node/w1": "w1", "pools/w1": "pools/w1", "nodes": "nodes"} {
		if got := trimNodePrefix(written); got != want {
			t.Errorf("%s is taken for %s", written, got)
		}
	}
}
