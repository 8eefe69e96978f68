package session

import "testing"

func TestPlanKeepsTheOrderOfEachMachine(t *testing.T) {
	var l PlanChanges
	l.Add("w1", "drain", "2 updates", "reboot")
	l.Add("w2", "drain", "1 update", "reboot", "uncordon")
	says(t, PlanLines(l).format(""), "^ +w1, w2 +drain\n +w1 +2 updates\n +w2 +1 update\n +w1, w2 +reboot\n +w2 +uncordon\n$")
}
