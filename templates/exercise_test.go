//go:build consumers

package templates

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// exercise runs steps of a phase on several machines that start with the same files.
type exercise struct {
	phase string
	// steps are the names of the steps in the phase.
	steps []string
	conf  string
	setup func(*machine)
	// check checks a machine after the steps.
	check func(*testing.T, *machine)
	// differs lists paths that may differ after a power cut, such as logs.
	differs []string
	// restless lists further paths, whose contents change all the time. Two cuts count as the same if only such
	// contents differ between them.
	restless []string
	// cutRetries allows that a step fails and is repeated after a cut.
	cutRetries bool
	// fewCuts is for steps that make only one change, so that there are few different machines after a cut.
	fewCuts bool
	// slow is for steps that take many seconds. Only some of the cuts are then booted. `make test-long` boots all of
	// them.
	slow bool
	// everyStatus also boots cuts that differ only in the text for the login screen. One exercise sets it.
	everyStatus bool
}

func (e exercise) machine(t *testing.T) *machine {
	t.Helper()
	var names []string
	for _, s := range e.steps {
		names = append(names, e.phase+"/"+s)
	}
	m := newMachine(t, names, e.conf)
	if e.setup != nil {
		e.setup(m)
	}
	return m
}

// run runs the steps twice on one machine. Then it cuts the power at each point, and runs them again after each cut.
func (e exercise) run(t *testing.T) {
	t.Helper()
	want := e.twice(t)
	e.cut(t, want)
	e.cutDisk(t, want)
}

// tree returns the files by which machines are compared.
func (e exercise) tree(m *machine) map[string]string {
	tree := m.tree()
	maps.DeleteFunc(tree, func(path, _ string) bool { return below(path, e.differs) || below(path, e.restless) })
	return tree
}

func below(path string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(path, p) })
}

// twiceScript runs a phase twice in one boot. The second run must not change any file, except those that sqlite writes
// when rpm's database is read.
const twiceScript = `
inventory() {
  find / -xdev \( -path /tmp -o -path /run -o -path /standin -o -path /sys -o -path /dev -o -name 'rpmdb.sqlite-*' \) -prune \
    -o -printf '%p %C@ %s %m\n' | sort >/standin/$1
}
/bin/bash $1 $2 >/standin/first || exit
inventory before; mv /standin/log /standin/first-log; : >/standin/log
/bin/bash $1 $2 >/standin/second || exit
inventory after`

func (e exercise) twice(t *testing.T) map[string]string {
	t.Helper()
	m := e.machine(t)
	if out, err := m.run(nil, "/bin/bash", "-c", twiceScript, "twice", runner, e.phase); err != nil {
		t.Fatalf("twice: %v\n%s%s", err, out, m.readOutside("first"))
	}
	first, second := m.readOutside("first"), m.readOutside("second")
	if strings.Contains(first, "FAILED") {
		t.Fatalf("more than one try was needed:\n%s", first)
	}
	for _, s := range e.steps {
		if done := " " + s + ": done ("; !strings.Contains(first, done) || !strings.Contains(m.readOutside("console"), done) {
			t.Fatalf("step %s did nothing on a fresh machine, or the console does not say so:\n%s", s, first)
		}
	}
	if diff := cmp.Diff(strings.Split(m.readOutside("before"), "\n"), strings.Split(m.readOutside("after"), "\n")); diff != "" {
		t.Errorf("the second run wrote:\n%s", diff)
	}
	if log := m.readOutside("log"); strings.Contains(log, " ! ") {
		t.Errorf("the second run changed something:\n%s", log)
	}
	if got := strings.Count(second, "nothing to do"); got != len(e.steps) {
		t.Errorf("%d of %d steps had nothing to do the second time:\n%s", got, len(e.steps), second)
	}
	e.check(t, m)
	return e.tree(m)
}

// cut cuts the power before each command that could change something, in the scripts and in the stand-ins. It boots
// the machine after each cut. In the end the machine must be the same as without a cut.
func (e exercise) cut(t *testing.T, want map[string]string) {
	t.Helper()
	cuts := e.cuts(t, e.machine(t), "CUTS=1 /bin/bash $1 $2")
	if len(cuts) < 3 && !e.fewCuts {
		t.Fatalf("only %d different machines to boot after a cut", len(cuts))
	}
	if e.slow && os.Getenv(everyCut) == "" {
		cuts = spread(cuts, 5)
	}
	for _, c := range cuts {
		e.bootAfter(t, c, want)
	}
}

// cuts runs the phase with a script that keeps copies of the machine, and returns these.
func (e exercise) cuts(t *testing.T, m *machine, script string) []cut {
	t.Helper()
	if out, err := m.runAndCut(script, runner, e.phase); err != nil {
		t.Fatalf("the run that is cut: %v\n%s", err, out)
	}
	cuts := m.cuts(e.everyStatus, e.restless...)
	t.Logf("%d commands, %d different machines after a cut", len(m.readOutside("count")), len(cuts))
	if len(cuts) == 0 {
		t.Fatal("there is no machine to boot after a cut")
	}
	return cuts
}

// everyCut is an environment variable that `make test-long` sets.
const everyCut = "MUSTER_TEST_EVERY_CUT"

// spread returns n of the cuts, with the first and the last one.
func spread(cuts []cut, n int) []cut {
	if len(cuts) <= n {
		return cuts
	}
	some := make([]cut, n)
	for i := range some {
		some[i] = cuts[i*(len(cuts)-1)/(n-1)]
	}
	return some
}

// bootAfter runs the phase on a machine as a cut has left it.
func (e exercise) bootAfter(t *testing.T, c cut, want map[string]string) {
	t.Helper()
	m := e.machine(t)
	m.goOnAfter(c)
	out, err := m.run(nil, "/bin/bash", runner, e.phase)
	if err != nil || (!e.cutRetries && strings.Contains(out, "FAILED")) {
		t.Fatalf("cut before %s, then: %v\n%s", c.command, err, out)
	}
	sound := !t.Failed()
	e.check(t, m)
	if diff := cmp.Diff(want, e.tree(m)); diff != "" {
		t.Errorf("the machine differs from one without a cut:\n%s", diff)
	}
	if sound && t.Failed() {
		t.Errorf("this was after a cut before %s; the run after it:\n%s", c.command, out)
	}
	must(t, os.RemoveAll(m.base))
}

// cut has the files that a power cut before a command has left.
type cut struct{ folder, command string }

// runAndCut boots the machine with a script that may use keep_cut and CUTS of testdata/standin/env.
func (m *machine) runAndCut(script string, args ...string) (string, error) {
	m.t.Helper()
	for _, name := range []string{"cuts", "cluster"} {
		must(m.t, os.MkdirAll(filepath.Join(m.base, "standin", name), 0o755))
	}
	return m.run(nil, append([]string{"/bin/bash", "-c", script, "cut"}, args...)...)
}

// goOnAfter gives the machine the disk and the cluster of a cut.
func (m *machine) goOnAfter(c cut) {
	m.t.Helper()
	for from, to := range map[string]string{"upper": m.path(""), "cluster": filepath.Join(m.base, "standin/cluster")} {
		must(m.t, os.RemoveAll(to))
		must(m.t, os.Rename(filepath.Join(c.folder, from), to))
	}
}

// cuts returns the cuts of the last run. Of several equal ones it returns only the first.
func (m *machine) cuts(everyStatus bool, restless ...string) []cut {
	m.t.Helper()
	var out []cut
	seen := map[string]bool{}
	for n := range len(m.readOutside("count")) {
		folder := filepath.Join(m.base, "standin/cuts", fmt.Sprint(n+1))
		if _, err := os.Stat(filepath.Join(folder, "cluster")); err != nil {
			continue // the run ended before the copy was complete
		}
		m.readDisk(folder)
		disk := treeOf(m.t, filepath.Join(folder, "upper"))
		for path := range disk {
			if below(path, restless) {
				disk[path] = ""
			}
		}
		if !everyStatus {
			maps.DeleteFunc(disk, func(path, _ string) bool { return strings.HasPrefix(path, "/etc/issue.d") })
		}
		key := fmt.Sprint(disk, treeOf(m.t, filepath.Join(folder, "cluster")))
		if !seen[key] {
			seen[key] = true
			out = append(out, cut{folder, strings.TrimSpace(m.readOutside(fmt.Sprintf("cuts/%d/command", n+1)))})
		}
	}
	return out
}
