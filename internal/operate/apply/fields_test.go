package apply

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/internal/spec"
	"muster/test/support/fake"
)

var update = flag.Bool("update", false, "rewrite testdata/fields.txt, the transcripts and the manual's table")

// anotherMachine is the verdict on a node that gets another name.
const anotherMachine = "another machine"

// compare makes the plan for a spec without the API, and without the checks of health.
func (c *fakeCluster) compare(to *generate.Result) *session.Plan {
	r, found := requestFor(c.T, Config{Spec: to}), newClusterWideState()
	var readings []*nodeState
	for _, one := range found.kubeadmConfigMaps() {
		one.live = change.FindYAMLDocument([]byte(decode.Free{V: c.Objects[kubeapi.KubeSystemPath+"/configmaps/"+one.name]}.Text("data",
			one.key)),
			one.kind)
	}
	for _, w := range r.desired {
		m := c.Machines[w.Plan.Config.Name]
		if m == nil {
			return &session.Plan{NotApplied: session.PlanLines{{Text: anotherMachine}}}
		}
		info := m.Node.Status.NodeInfo
		compared, err := change.Compare(w, m.Look(), info.Architecture, change.UserChoices{})
		must(c.T, err)
		n := session.NewNode(m.Node)
		n.IsControlPlane = m.Answers["image:kube-apiserver"] != ""
		readings = append(readings, &nodeState{Node: n, machine: &comparedMachine{Node: n, MachineDiff: compared}})
	}
	d := newPlanDraft(newClusterState(r, found, readings))
	(&planChecker{d}).checkVersions()
	(&planChecker{d}).refuseUnsupportedModeSwitch(nil)
	return d.plan
}

var bookkeeping = regexp.MustCompile("^Muster's files|first record")

func verdictOf(p *session.Plan) string {
	switch {
	case len(p.Refusals) == 1 && strings.Contains(p.Refusals[0].Text, "-no-drain"):
		return "applied with a drain or -no-drain"
	case len(p.Refusals) > 0:
		return "refused"
	case len(p.NotApplied) > 0 && strings.HasSuffix(p.NotApplied[0].Text, "-reboot"):
		return "applied with -reboot"
	case len(p.NotApplied) > 0:
		return "not applied"
	case slices.ContainsFunc(p.Changes, func(l session.PlanLine) bool { return !bookkeeping.MatchString(l.Text) }):
		return "applied"
	}
	return "needs nothing"
}

var scopes = regexp.MustCompile(`^spec\.(controlPlane\.|worker\.|nodes\.\[\]\.|pools\.\[\]\.)?`)

// interfaces count as one field each, because one digest covers all values of a network.
var interfaces = regexp.MustCompile(`^(network\.\w+)\.NAME.*`)

// fieldsOfSpec returns a pattern for the paths at and below each field that has a value. Scopes count as one.
func fieldsOfSpec() map[string]*regexp.Regexp {
	fields := map[string]*regexp.Regexp{}
	decode.WalkType[spec.Cluster](func(p decode.Part) bool {
		if kind := reflect.TypeOf(p.Value).Elem().Name(); kind == "Free" || strings.HasPrefix(kind, "Value[") {
			name := interfaces.ReplaceAllString(scopes.ReplaceAllString(strings.Join(p.Keys, "."), ""), "$1")
			fields[name] = regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(name), "NAME", ".+") + `($|\.)`)
		}
		return true
	})
	return fields
}

func eachScalar(n *yaml.Node, at string, visit func(string, *yaml.Node)) {
	if n.Kind == yaml.ScalarNode {
		visit(scopes.ReplaceAllString(at[1:], ""), n)
	}
	for i, child := range n.Content {
		if n.Kind == yaml.SequenceNode {
			eachScalar(child, at+".[]", visit)
		} else if i%2 == 1 {
			eachScalar(child, at+"."+n.Content[i-1].Value, visit)
		}
	}
}

// othersFor returns values to try in place of one. A comment in the spec can name one.
func othersFor(n *yaml.Node) []string {
	if other, named := strings.CutPrefix(n.LineComment, "# or "); named {
		return []string{other}
	}
	if n.Tag == "!!bool" {
		return []string{fmt.Sprint(n.Value != "true")}
	}
	var others []string
	for _, i := range []int{strings.LastIndexAny(n.Value, "012345678"), strings.IndexAny(n.Value, "012345678")} {
		if i >= 0 {
			others = append(others, n.Value[:i]+string(n.Value[i]+1)+n.Value[i+1:])
		}
	}
	return append(others, n.Value+"x", "x"+n.Value)
}

// Each field gets another value in the first spec that has it. testdata/fields.txt says what gen apply does then,
// and the commands that reach no cluster have to agree.
func TestEveryField(t *testing.T) {
	t.Parallel()
	own, _ := filepath.Glob("testdata/fields-*.yaml") // the patterns are valid
	golden, _ := filepath.Glob("../../../test/golden/*/cluster.yaml")
	open := fieldsOfSpec()
	for _, fixed := range []string{"apiVersion", "kind", "secretsFingerprint", "cni.calico.version"} { // each has one valid value
		delete(open, fixed)
	}
	var lines []string
	for _, file := range append(own, golden...) {
		text, err := os.ReadFile(file)
		must(t, err)
		before, err := fake.Planned(file, text)
		must(t, err)
		if !before.Machines[0].Version.SupportsGenApply() {
			continue
		}
		c := newFake(t, before)
		knowsAllParts(t, c, before)
		if c.Machines[before.Machines[0].Config.Name].Files[change.RecordFile].Text == "" {
			continue
		}
		says(t, file+c.compare(before).String(), "nothing to change|first record", "!not applied|warning")
		var root yaml.Node
		must(t, yaml.Unmarshal(text, &root))
		eachScalar(root.Content[0], "", func(at string, n *yaml.Node) {
			for name, pattern := range open {
				if !pattern.MatchString(at) {
					continue
				}
				if after := withOther(t, file, &root, n); after != nil {
					p := c.compare(after)
					lines = append(lines, name+": "+verdictOf(p)+"\n")
					sameVerdict(t, name, before, after, p)
					delete(open, name)
				}
			}
		})
	}
	if len(open) > 0 {
		t.Errorf("set these fields in testdata/fields-*.yaml, with the comment \"# or VALUE\": %s", slices.Sorted(maps.Keys(open)))
	}
	slices.Sort(lines)
	isUpToDate(t, "testdata/fields.txt", `(?s).*`, strings.Join(lines, ""))
}

func withOther(t *testing.T, file string, root, n *yaml.Node) *generate.Result {
	defer func(was yaml.Node) { *n = was }(*n)
	for _, n.Value = range othersFor(n) {
		text, err := yaml.Marshal(root)
		must(t, err)
		after, err := fake.Planned(file, text)
		if err == nil {
			return after
		}
		if strings.HasPrefix(n.LineComment, "# or ") {
			t.Errorf("%s:%d: %v", file, n.Line, err)
		}
	}
	return nil
}

// knowsAllParts demands an effect for each planned file and variable.
func knowsAllParts(t *testing.T, c *fakeCluster, of *generate.Result) {
	for _, p := range of.Machines {
		w, err := change.NewDesiredState(p, of.Input)
		must(t, err)
		seen := c.Machines[p.Config.Name].Look()
		seen[change.RecordFile] = "1 format\n"
		m, err := change.Compare(w, seen, p.Target.Architecture.V, change.UserChoices{Keep: []string{"system"}})
		must(t, err)
		for _, line := range pick.Where(code.Texts(m.NotApplied), func(line string) bool { return strings.HasPrefix(line, "unknown") }) {
			t.Fatalf("add this to change.Effects: %s", line)
		}
	}
}

func isUpToDate(t *testing.T, file, part, want string) {
	text, err := os.ReadFile(file)
	must(t, err)
	has := regexp.MustCompile(part).FindString(string(text))
	if *update {
		must(t, os.WriteFile(file, []byte(strings.Replace(string(text), has, want, 1)), 0o644))
	} else if diff := cmp.Diff(has, want); diff != "" {
		t.Errorf("%s is outdated; -update rewrites it:\n%s", file, diff)
	}
}

func TestTableInManual(t *testing.T) {
	isUpToDate(t, "../../../docs/reference/changes.md", `\| A change of .*\n(\|.*\n)*`, change.MarkdownTable())
}

func TestImmutableSettingsInManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/changes.md")
	must(t, err)
	_, table, _ := strings.Cut(string(page), "| Setting | Why it cannot change |\n")
	var listed []string
	for _, row := range regexp.MustCompile(`(?m)^\| (.+) \| .+ \|$`).FindAllStringSubmatch(table, -1) {
		listed = append(listed, row[1])
	}
	if diff := cmp.Diff(listed, plan.ImmutableSettingsManualEntries()); diff != "" {
		t.Errorf("docs/reference/changes.md needs a row with a reason for each immutable setting:\n%s", diff)
	}
}
