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

// Ten seeds choose what happens to a cluster: changes, an upgrade, an older spec, interrupted runs, a restore, reboots, and nodes
// that are added, replaced and removed. Each cluster survives a reboot, and is then what a new one from its last spec is.
func TestApply_Histories(t *testing.T) {
	for _, seed := range history.RealSeeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) { liveThrough(t, history.New(seed, history.RealSteps)) })
	}
}

func liveThrough(t *testing.T, h history.History) {
	t.Log(h.First.Nodes(), h.Steps)
	l := &life{managed: newManaged(t, takesPods)}
	l.restoreBase = l.saveSpec()
	l.start(h.First)
	for i, step := range h.Steps {
		t.Logf("--- step %d: %s", i+1, step)
		l.do(step)
	}
	l.finishRun()
	l.healthy()
	old := l.observe("old")

	l.restart((*machine).stop, l.on()...)
	l.ready(l.now.Nodes()...)
	l.healthy()
	l.nightly(true)

	t.Log("--- a new cluster from the last spec")
	l.lose(l.on()...)
	must(t, os.RemoveAll(l.dir+"/out"))
	l.start(h.Last())
	compareClusters(t, old, l.observe("new"))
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
	restored    bool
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
		if step.StopAt > 0 {
			l.interruptRun(step)
		} else {
			l.run()
		}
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
		l.replace(step.Node)
	case history.Remove:
		l.finishRun()
		l.remove(step)
	case history.Reboot:
		l.restart((*machine).stop, step.Node)
		l.ready(l.now.Nodes()...)
	}
}

func (l *life) command(code int, args ...string) string {
	l.t.Helper()
	return l.startCommand(l.genCommand(args...), l.t.Output()).end(code)
}

// startRun answers the questions that a history can raise.
func (l *life) startRun() *command {
	flags := []string{"-yes", "-reboot"}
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

func (l *life) interruptRun(step history.Step) {
	gen := l.startRun()
	gen.until("it is interrupted", func() bool { return gen.over() || len(progressLine.FindAllString(gen.text(), -1)) >= step.StopAt })
	signal := os.Interrupt
	if step.Killed {
		signal = os.Kill
	}
	_ = gen.gen.Process.Signal(signal) // a short run has ended
	<-gen.ended
	l.stopped = true
	l.expireLease()
}

func (l *life) add(step history.Step) {
	l.write(step.Spec)
	l.gen()
	if isPlane(step.Node) {
		l.startRun().endWithoutFailure()
	} else {
		l.joinedSince = append(l.joinedSince, step.Node)
	}
	l.boot(step.Node)
	if isPlane(step.Node) && l.restored {
		l.command(0, "reopen", step.Node)
	}
	l.ready(l.now.Nodes()...)
	l.run()
}

// switchOff drains a machine, takes its disk away, and waits until its Node is NotReady.
func (l *life) switchOff(name string) {
	l.query("drain", name, "--ignore-daemonsets", "--delete-emptydir-data")
	l.lose(name)
	l.wait(patience, name+" is NotReady", func() string { return l.notReady(l.on()) })
}

func (l *life) replace(name string) {
	l.gen()
	l.switchOff(name)
	l.command(0, "reopen", name)
	l.boot(name)
	l.ready(l.now.Nodes()...)
	if !isPlane(name) {
		l.joinedSince = append(l.joinedSince, name)
	}
	l.run()
}

func (l *life) remove(step history.Step) {
	l.switchOff(step.Node)
	l.dropNode(step.Node)
	l.write(step.Spec)
	l.run()
}

func (l *life) dropNode(name string) {
	l.query("delete", "node", name, "--ignore-not-found")
	l.command(0, "revoke", "nodes/"+name)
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
	restore.end(0)
	l.restored = true

	for _, name := range l.backedUp.Workers {
		if !slices.Contains(today.Workers, name) {
			l.dropNode(name)
		}
	}
	for _, name := range l.joinedSince {
		if slices.Contains(today.Workers, name) {
			l.root(name, "systemctl restart kubelet")
		}
	}
	l.ready(today.Nodes()...)
	l.write(today)
	l.run()
}
