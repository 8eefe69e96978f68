//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/test/support/history"
)

// Four seeds choose what happens to a cluster: changes, an upgrade, an older spec, interrupted runs, a restore, updates, reboots,
// and nodes that are added, replaced and removed. Each cluster survives a reboot, and is then what a new one from its
// last spec is. Two of the seeds are new for each release.
func TestApply_Histories(t *testing.T) {
	for _, seed := range history.RealSeeds(newSeed(t)) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) { liveThrough(t, history.New(seed, history.RealSteps)) })
	}
}

func liveThrough(t *testing.T, h history.History) {
	t.Log(h.First.Nodes(), h.Steps)
	l := &life{managed: newManaged(t, takesPods)}
	l.updates = l.newUpdateSource()
	run(t, "cp", "../../internal/operate/apply/testdata/"+history.CA, l.dir)
	l.restoreBase = l.saveSpec()
	l.start(h.First)
	for i, step := range h.Steps {
		t.Logf("--- step %d: %s", i+1, step)
		l.do(step)
	}
	l.finishRun()
	l.healthy()
	old := l.observe("old")
	l.judge()

	l.restart((*machine).stop, l.on()...)
	l.ready(l.now.Nodes()...)
	l.healthy()
	l.nightly(true)

	t.Log("--- a new cluster from the last spec")
	l.lose(l.on()...)
	must(t, os.RemoveAll(l.dir+"/out"))
	l.start(h.Last())
	compareClusters(t, h.Last(), old, l.observe("new"))
}

// life is a cluster whose administrator follows the manual.
type life struct {
	*managed
	restoreBase func()
	now         history.Spec
	// stopped is true from an interrupted run until a run has ended.
	stopped bool
	// backedUp is the spec at the last backup. joinedSince has the workers that have joined after it.
	backedUp    history.Spec
	joinedSince []string
	updates     *updateSource
	// patched is true once the source has an update.
	patched bool
}

const historyBackup = "history.age"

func (l *life) start(spec history.Spec) {
	l.write(spec)
	l.gen()
	l.bootWithService(spec.Nodes()...)
	l.healthy()
}

func (l *life) write(spec history.Spec) {
	l.now = spec
	l.restoreBase()
	l.change("", "users")
	key := func(person string) string { return trimmed(l.t, l.dir+"/"+person+".pub") }
	for _, settings := range spec.Settings(key("alice"), key("bob"), key("carol")) {
		l.change(settings)
	}
	for _, name := range spec.Nodes()[1:] {
		l.addNode(name)
	}
	if spec.Upgraded {
		l.setVersion(newerVersion)
	}
}

func (l *life) do(step history.Step) {
	switch step.Operation {
	case history.Change, history.Upgrade, history.OlderSpec:
		l.write(step.Spec)
		l.runAsIn(step)
	case history.Backup:
		l.finishRun()
		l.backedUp, l.joinedSince = l.now, nil
		l.command(0, "backup", "-replace", historyBackup)
	case history.Restore:
		l.restoreBackup()
	case history.Add:
		l.finishRun()
		l.add(step)
	case history.Replace:
		l.finishRun()
		l.replace(step)
	case history.Remove:
		l.finishRun()
		l.remove(step)
	case history.Patch:
		l.updates.publish(microcode, "2", "", nil)
		l.patched = true
		l.runAsIn(step)
	case history.Reboot:
		l.restart((*machine).stop, step.Node)
		l.ready(l.now.Nodes()...)
	}
}

// startRun answers the questions that a history can raise.
func (l *life) startRun() *command {
	flags := []string{"-yes", "-reboot", "-max-unavailable", "2"}
	if l.patched {
		flags = append(flags, "-patch")
	}
	gen := l.startApply(flags...)
	gen.reach("==> look.*(==> |refused: |nothing to change|\ngen: )")
	if !strings.Contains(gen.text(), "refused: ") {
		return gen
	}
	for _, place := range history.Answers(gen.end(3)) {
		flags = append(flags, "-overwrite", place)
	}
	return l.startApply(flags...)
}

func (l *life) run() {
	l.startRun().end(0)
	l.nothingLeft()
	l.stopped = false
}

func (l *life) finishRun() {
	if l.stopped {
		l.run()
	}
}

// progressLine is a moment at which a run can be interrupted.
var progressLine = regexp.MustCompile(`(?m)^ +\S+: (step|drain|reboot)`)

func (l *life) runAsIn(step history.Step) {
	if step.StopAt == 0 {
		l.run()
		return
	}
	l.interrupt(l.startRun(), step)
	l.stopped = true
}

func (l *life) interrupt(gen *command, step history.Step) {
	gen.until("it is interrupted", func() bool { return gen.over() || len(progressLine.FindAllString(gen.text(), -1)) >= step.StopAt })
	signal := os.Interrupt
	if step.Killed {
		signal = os.Kill
	}
	_ = gen.gen.Process.Signal(signal) // a short run has ended
	<-gen.ended
	l.expireLease()
}

func (l *life) add(step history.Step) {
	l.write(step.Spec)
	l.run()
	l.bootBlank(step.Node)
}

func (l *life) bootBlank(name string) {
	l.gen()
	l.boot(name)
	l.ready(l.now.Nodes()...)
	if !isPlane(name) {
		l.joinedSince = append(l.joinedSince, name)
	}
}

// takeOut runs gen remove, again if it is interrupted, and takes the machine's disk away.
func (l *life) takeOut(step history.Step) {
	args := []string{"remove", "-yes", step.Node}
	if step.Dead {
		l.lose(step.Node)
		args = append(args, "-off")
	}
	if step.StopAt > 0 {
		l.interrupt(l.startCommand(l.genCommand(args...), l.t.Output()), step)
	}
	l.command(0, args...)
	l.lose(step.Node)
}

func (l *life) replace(step history.Step) {
	l.takeOut(step)
	l.bootBlank(step.Node)
}

func (l *life) remove(step history.Step) {
	l.write(step.Spec)
	l.takeOut(step)
	l.noteRevoked(step.Node)
	l.run()
}

// noteRevoked keeps the line that gen remove has written into the spec, also in later specs.
func (l *life) noteRevoked(name string) {
	l.restoreBase()
	l.change("revoked: [nodes/" + name + "]")
	l.restoreBase = l.saveSpec()
	l.write(l.now)
}

// restoreBackup loses all control planes. The spec of the restore is today's, with the backup's version.
func (l *life) restoreBackup() {
	today := l.now
	then := today
	then.Upgraded = l.backedUp.Upgraded
	l.lose(today.Planes...)
	l.write(then)
	restore := l.startCommand(l.genCommand("restore", historyBackup), l.t.Output())
	restore.waitFor("Boot these")
	l.boot(today.Planes...)
	said := restore.end(0)

	for _, name := range l.backedUp.Nodes() {
		if !slices.Contains(today.Nodes(), name) {
			l.command(0, "remove", "-yes", "-off", name)
		}
	}
	for _, name := range l.joinedSince {
		if slices.Contains(today.Workers, name) && !slices.Contains(l.backedUp.Workers, name) {
			l.says(said, name+" is not in the backup.*reboot it")
			l.machine(name).stop(l.t)
			l.boot(name)
		}
	}
	l.ready(today.Nodes()...)
	l.write(today)
	l.run()
}
