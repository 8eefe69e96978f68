package apply

import (
	"maps"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/plan"
	"muster/test/support/fake"
	"muster/test/support/history"
)

// tryRun applies the spec in a cluster in which that may fail, so it waits only briefly.
func (l *life) tryRun() string {
	config := Config{Spec: l.plan(l.now), Reboot: true, Patch: l.hasUpdates(), MaxUnavailable: limitOf(l.T, l.limit)}
	said := l.apply(l.T.Context(), config)
	config.Overwrite = history.Answers(said)
	if len(config.Overwrite) > 0 {
		return l.apply(l.T.Context(), config)
	}
	return said
}

// beginUnwell sometimes tries the next run while machines are out of service. The fake's rules watch budgets and quorums.
func (l *life) beginUnwell() {
	switch {
	case l.stopped || !l.sometimes():
	case len(l.now.Planes) == 3:
		l.tryWithDeadPlane()
	default:
		l.tryWithOneNodeLeft()
	}
}

func (l *life) tryWithDeadPlane() {
	dead := l.Machines[l.now.Planes[l.random.IntN(3)]]
	dead.SwitchOff()
	defer dead.SwitchOn()
	said := l.tryRun()
	for name, fresh := range l.anew().Machines {
		has, wants := l.Machines[name].Answers[fake.KeysOf("admin")], fresh.Answers[fake.KeysOf("admin")]
		for line := range strings.Lines(has) {
			if l.Machines[name] != dead && !strings.Contains(wants, plan.ExtractPublicKey(line)) {
				l.T.Errorf("%s keeps the key %s%s", name, line, said)
			}
		}
	}
}

func (l *life) tryWithOneNodeLeft() {
	const undrained = "warning: it is not drained"
	left := l.now.Workers[0]
	whenWell := l.apply(l.T.Context(), Config{Common: dryRun, Spec: l.plan(l.now), Reboot: true, Patch: l.hasUpdates()})
	for _, name := range pick.Without(slices.Sorted(maps.Keys(l.Machines)), []string{left}) {
		m := l.Machines[name]
		if !slices.Contains(l.now.Planes, name) && l.sometimes() {
			m.SwitchOff()
			defer m.SwitchOn()
		} else {
			m.Node.Spec.Unschedulable = true
			defer func() { m.Node.Spec.Unschedulable = false }()
		}
	}
	if said := l.tryRun(); strings.Contains(said, undrained) && !strings.Contains(whenWell, undrained) {
		l.T.Errorf("a drain is switched off:\n%s", said)
	}
}

// bringBadUpdate cuts off the pods of each machine that installs or boots the update, and runs gen as a timer would.
// The next update mends the machine when it boots.
func (l *life) bringBadUpdate() {
	l.finishRun()
	l.AnswerAll("updates", kernelUpdate)
	strikes := []string{" updates ", " reboot"}[l.random.IntN(2)]
	var broken []string
	l.OnEvent = func(line string) {
		if name := strings.Fields(line)[0]; strings.Contains(line, strikes) && !slices.Contains(broken, name) {
			broken = append(broken, name)
			l.Machines[name].Answers["peer"] = "lost"
			if strikes == " updates " {
				l.Machines[name].State = fake.Unconfirmed
			}
		}
	}
	for range 2 {
		says(l.T, l.tryRun(), "no longer reaches a pod", "!"+succeeds)
	}
	if len(broken) != 1 {
		l.T.Fatalf("the update has broken %v", broken)
	}
	l.AnswerAll("updates", kernelUpdate)
	l.On(broken[0]+" reboot", func() { delete(l.Machines[broken[0]].Answers, "peer") })
	says(l.T, l.apply(l.T.Context(), Config{Common: patient, Spec: l.plan(l.now), Reboot: true, Patch: true, Names: broken}), succeeds)
}
