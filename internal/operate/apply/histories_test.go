package apply

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"muster/internal/base/pick"
	"muster/internal/generate"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
	"muster/internal/rendezvous/backup"
	"muster/test/support/fake"
	"muster/test/support/history"
)

var historySeeds = flag.Uint64("histories", 40, "how many seeds TestHistories tries; make test-long takes more")

// However a cluster got here, it is what a new one from its last spec is. Apply_Histories asks that of real clusters.
func TestHistories(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= *historySeeds; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			h := history.New(seed, history.RealSteps)
			t.Logf("%v %+v %v", h.First.Nodes(), siteOf(seed), h.Steps)
			l := newLife(t, seed, h.First)
			for _, step := range h.Steps {
				l.do(step)
				l.maybeMoveProxy()
			}
			l.finishRun()
			if diff := cmp.Diff(l.anew().facts(), l.facts()); diff != "" {
				t.Errorf("-new +with the history:\n%s", diff)
			}
			says(t, l.apply(t.Context(), Config{Common: dryRun, Spec: l.plan(l.now)}), "nothing to change", "!not applied|warning",
				succeeds)
			says(t, fmt.Sprint(slices.Sorted(maps.Keys(l.Objects))), "!gen-apply-|pods/muster-apply|leases")
		})
	}
}

// site is what a fake cluster has beyond its history, which has to fit a host of real machines too.
type site struct {
	moreWorkers []string
	pool, vip   bool
	isUntidy    bool
	// otherMode is the mode of kube-proxy that takes turns with nftables.
	otherMode string
	limit     string
}

// poolMachine is the name of the pool, and of its machine.
const poolMachine = "p1"

func siteOf(seed uint64) site {
	s := site{pool: seed%2 == 0, vip: seed%5 < 2, isUntidy: seed%3 > 0, limit: "2", otherMode: "ipvs"}
	if seed%4 == 3 {
		s.otherMode = "iptables"
	}
	if seed%4 == 1 {
		s.moreWorkers = []string{"w11", "w12", "w13"}
	}
	if seed%7 == 0 {
		s.limit = "1"
	}
	return s
}

// life is a fake cluster whose administrator follows the manual.
type life struct {
	*fakeCluster
	site
	// random chooses repeats and accidents.
	random *rand.Rand
	now    history.Spec
	// mode is kube-proxy's in the spec. The real histories keep theirs, because containers lack ipvs.
	mode  string
	plans map[string]*generate.Result
	clock int64
	// edition is that of addonsOf, or 0 for a spec without add-ons.
	edition int
	// stopped is true from an interrupted run until a run has ended.
	stopped bool
	// backup is etcd as JSON, and backedUp the spec at that time.
	backup   []byte
	backedUp history.Spec
}

// etcd is what a backup has.
type etcd struct {
	Objects map[string]any
	Nodes   map[string]kubeapi.Node
}

func newLife(t *testing.T, seed uint64, first history.Spec) *life {
	l := &life{fakeCluster: &fakeCluster{&fake.Cluster{T: t}}, site: siteOf(seed), random: rand.New(rand.NewPCG(seed, 1)), now: first,
		plans: map[string]*generate.Result{}, mode: siteOf(seed).otherMode}
	return l.anew()
}

// anew returns a new cluster from the present spec.
func (l life) anew() *life {
	l.fakeCluster = newFake(l.T, l.plan(l.now))
	l.Forgets = true
	l.Deploy(3, 2)
	l.RunProxy()
	l.InstallAddons(l.Machines["cp1"].Answers["kubeadm"])
	for _, m := range l.Machines {
		l.noteBirth(m)
	}
	return &l
}

func (l *life) plan(spec history.Spec) *generate.Result {
	key := fmt.Sprint(spec, l.mode, l.edition)
	if l.plans[key] == nil {
		l.plans[key] = l.planWith(generate.ForTests(), spec)
	}
	return l.plans[key]
}

func (l *life) planWith(options generate.Options, spec history.Spec) *generate.Result {
	patches := append(spec.Settings(alice, bob, carol), fake.NodesNamed(strings.Join(append(spec.Nodes(), l.moreWorkers...), " ")))
	patches = append(patches, inMode(l.mode))
	if l.edition > 0 {
		patches = append(patches, addonsOf(l.edition))
	}
	if l.pool {
		patches = append(patches, "pools: [{name: "+poolMachine+", role: worker, maxNodes: 2}]")
	}
	if l.vip {
		patches = append(patches, "{kubernetes: {virtualIP: 10.0.0.100}, system: {firewall: ports}}")
	}
	if spec.Upgraded {
		patches = append(patches, newer)
	}
	result, err := fake.PlannedWith(options, "testdata/cluster.yaml", fake.SpecText(l.T, patches...))
	must(l.T, err)
	return result
}

func (l *life) do(step history.Step) {
	if l.pool && step.Operation == history.Replace && slices.Contains(l.now.Workers, step.Node) && l.sometimes() {
		step.Node = poolMachine
	}
	switch step.Operation {
	case history.Change, history.Upgrade, history.OlderSpec:
		l.now = step.Spec
		l.beginUnwell()
		l.run(step)
	case history.Backup:
		l.finishRun()
		l.takeBackup()
	case history.Restore:
		l.restoreBackup()
	case history.Add, history.Replace:
		l.finishRun()
		if step.Operation == history.Replace {
			l.takeOut(step)
		}
		l.now = step.Spec
		l.bootBlank(step.Node, l.plan(l.now))
		l.run(history.Step{})
	case history.Remove:
		l.finishRun()
		l.takeOut(step)
		l.now = step.Spec
		l.run(history.Step{})
	case history.Patch:
		l.patch(step)
	case history.Reboot:
		l.Machines[step.Node].Answers["boot"] += "+"
		l.StartProxy(step.Node)
	}
}

// maybeMoveProxy may be interrupted, and may then turn back half-way.
func (l *life) maybeMoveProxy() {
	if l.random.IntN(6) > 0 {
		return
	}
	l.finishRun()
	for range 1 + l.random.IntN(2) {
		l.mode = pick.Without([]string{"nftables", l.otherMode}, []string{l.mode})[0]
		l.run(history.Step{StopAt: l.random.IntN(2 * len(l.Machines)), Killed: l.sometimes()})
	}
	l.finishRun()
}

// patch gives all machines a new kernel.
func (l *life) patch(step history.Step) {
	if !l.sometimes() {
		l.bringBadUpdate()
	}
	l.AnswerAll("updates", kernelUpdate)
	l.beginUnwell()
	l.run(step)
}

func (l *life) hasUpdates() bool {
	machines := slices.Collect(maps.Values(l.Machines))
	return slices.ContainsFunc(machines, func(m *fake.Machine) bool { return m.Answers["updates"] == kernelUpdate })
}

func (l *life) finishRun() {
	if l.stopped {
		l.run(history.Step{})
	}
}

func (l *life) bootBlank(name string, spec *generate.Result) {
	for _, p := range spec.Machines {
		if p.Config.Name == name {
			l.Machines[name] = fake.Boot(l.T, spec, p)
			l.noteBirth(l.Machines[name])
			l.StartProxy(name)
		}
	}
	l.countMembers()
}

// noteBirth lets each machine join an hour after the one before.
func (l *life) noteBirth(m *fake.Machine) {
	l.clock += 3600
	m.Answers["kubeadm-began"] = fmt.Sprintln(l.clock)
	m.Answers["kubeadm-ended"] = fmt.Sprintln(l.clock)
	m.Node.Metadata.CreationTimestamp = time.Unix(l.clock, 0).UTC().Format(time.RFC3339)
}

func (l *life) countMembers() {
	l.Members = nil
	for _, name := range l.now.Planes {
		l.Members = append(l.Members, object{"name": name})
	}
}

func (l *life) takeBackup() {
	data := etcd{l.Objects, map[string]kubeapi.Node{}}
	for name, m := range l.Machines {
		data.Nodes[name] = m.Node
	}
	var err error
	l.backup, err = json.Marshal(data)
	must(l.T, err)
	l.backedUp = l.now
}

// restoreBackup loses all control planes. The spec of the restore is today's, with the backup's version.
func (l *life) restoreBackup() {
	then := l.now
	then.Upgraded = l.backedUp.Upgraded
	var data etcd
	must(l.T, json.Unmarshal(l.backup, &data))
	options := generate.ForTests()
	options.Restore = &backup.RestoreMarker{SHA256: "0", Size: 1}
	restoring := l.planWith(options, then)
	for _, name := range then.Planes {
		l.bootBlank(name, restoring)
	}
	for name, m := range l.Machines {
		if node, has := data.Nodes[name]; has {
			node.Status = m.Node.Status
			m.Node = node
		} else if slices.Contains(then.Workers, name) {
			m.RegisterAgain(l.clock)
		}
	}
	l.Objects = data.Objects
	const proxy = kubeapi.KubeSystemPath + "/configmaps/kube-proxy" // kubeadm init writes the other ConfigMaps anew
	kept := l.Objects[proxy]
	l.Found(restoring)
	l.Objects[proxy] = kept
	l.disable("dns", "proxy") // as the restore of the releases leaves them
	maps.DeleteFunc(l.Objects, func(place string, _ any) bool { return strings.HasPrefix(place, fake.ProxyPods) })
	l.RunProxy()
	if wanted := l.mode; then.Upgraded != l.now.Upgraded && wanted != l.ProxyMode() { // as the refusal advises
		l.mode = l.ProxyMode()
		l.run(history.Step{})
		l.mode = wanted
	}
	l.run(history.Step{})
}

// facts describe the cluster. They leave out Muster's own state, an account that nobody can use, and the mark of a
// restore, by which the rendezvous keeps out control planes that were revoked after the backup.
func (l *life) facts() map[string]any {
	facts := map[string]any{}
	for _, name := range []string{"kubeadm-config", "kubelet-config", "kube-proxy"} {
		for _, text := range l.Objects[kubeapi.KubeSystemPath+"/configmaps/"+name].(object)["data"].(object) {
			var document any
			must(l.T, yaml.Unmarshal([]byte(text.(string)), &document))
			flatten(facts, name, document)
		}
	}
	for name, place := range fake.AddonPlaces {
		facts[name+" pods"] = fmt.Sprint(l.Objects[place].(object)["spec"])
	}
	for name, m := range l.Machines {
		facts[name+" Node"] = fmt.Sprint(m.Node.Metadata.Labels, m.Node.Spec, m.Node.Status.NodeInfo)
		for path, f := range m.Files {
			if !strings.HasPrefix(path, "/var/lib/muster/") && path != backup.RestoreMarkerPath {
				facts[name+" "+path] = f
			}
		}
		for question, answer := range m.Answers {
			if fact := comparableAnswer(question, answer); fact != "" {
				facts[name+" "+question] = fact
			}
		}
	}
	return facts
}

// flatten adds a fact for each value of a document. The order of flags means nothing, and neither does an empty block.
func flatten(facts map[string]any, key string, value any) {
	switch value := value.(type) {
	case object:
		for name, inner := range value {
			flatten(facts, key+"."+name, inner)
		}
	case []any:
		for _, item := range value {
			facts[fmt.Sprint(key, " has ", item)] = true
		}
	default:
		facts[key] = value
	}
}

func comparableAnswer(question, answer string) string {
	kind, name, _ := strings.Cut(question, ":")
	words := strings.Fields(answer)
	switch {
	case kind == "boot", kind == "kubeadm-began", kind == "kubeadm-ended":
		return ""
	case kind == "unit" && answer == "disabled", kind == "password" && answer == plan.ShortDigest(""):
		return ""
	case kind == "groups":
		words = pick.Without(words, []string{name})
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}
