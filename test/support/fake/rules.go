package fake

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/rendezvous"
)

// This file has the rules that no command may break on its way. Each event asks them before it takes effect.

// harm is the most that an event does to a machine.
type harm int

const (
	harmless harm = iota
	restartsService
	restartsStore
	restartsEtcd
	// endsPods also restarts etcd and the store.
	endsPods
)

// harms is not taken from package templates, so that a wrong entry there shows.
var harms = map[string]harm{
	"units": restartsService, "units-off": restartsService, "readers": restartsService, "virtual-ip": restartsService,
	"clock": restartsService, "kubelet": restartsService, "runtime": restartsService, "crio": restartsService,
	"cri-dockerd": restartsService,
	"rendezvous":  restartsStore,
	"etcd":        restartsEtcd, "control-plane": restartsEtcd,
	"containerd": endsPods, "updates": endsPods,
}

// baseline is the annotation of a Node that has not passed its gate yet.
const baseline = "muster-apply-baseline"

func (c *Cluster) breaks(format string, values ...any) {
	c.T.Errorf("a rule is broken: %s, after these events:\n%s", fmt.Sprintf(format, values...), c.Events)
}

func (c *Cluster) namesWhere(is func(*Machine) bool) (names []string) {
	for name, m := range c.Machines {
		if is(m) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (c *Cluster) beforeJob(m *Machine, steps []string) {
	c.checkHolder("a job starts")
	if m.works() {
		c.breaks("%s gets a second job", m.name())
	}
	worst := harmless
	for _, step := range steps {
		_, name, _ := strings.Cut(step, "_")
		worst = max(worst, harms[name])
	}
	if m.atGate && !slices.Contains(steps, "apply_logins") { // nothing may hold up the removal of a key
		m.isChanged = true
		if m.beganWorse != "" {
			c.breaks("%s gets a job, although %s", m.name(), m.beganWorse)
		}
	}
	c.beforeHarm(m, worst)
	if slices.Contains(steps, "apply_retire") {
		c.beforeHarm(m, restartsService)
		c.beforeLoss(m.name())
	}
}

func (c *Cluster) beforeHarm(m *Machine, does harm) {
	m.harmed = does != harmless
	if !m.harmed {
		return
	}
	m.isChanged = true
	c.beforeStart(m)
	c.checkLimit(m, "disturbed", func(other *Machine) bool {
		// A batch begins as a whole, so the result does not depend on which of its goroutines is quicker.
		return other.atGate || other.cordonedNow || (other.harmed && other.works())
	})
	if does >= restartsEtcd {
		c.checkRestart(m.name(), c.etcd())
	}
	if does == restartsStore || does == endsPods {
		c.checkRestart(m.name(), c.store())
	}
	if does == endsPods {
		c.noteDisturbance(m)
		c.checkBudgets(c.podsOn(m.name()))
	}
}

// beforeCordon also counts the cordons that earlier runs have left, unless the user has chosen the machines.
func (c *Cluster) beforeCordon(m *Machine) {
	c.beforeStart(m)
	c.noteDisturbance(m)
	m.cordonedNow = true
	if strings.Contains(m.Node.Metadata.Annotations[baseline], `"broken"`) {
		return
	}
	c.checkLimit(m, "cordoned", func(other *Machine) bool {
		isLeft := other.Node.Spec.Unschedulable && other.Node.Metadata.Annotations[rendezvous.CordonAnnotation] != ""
		return other.cordonedNow || (isLeft && !c.run.NamesMachines && !other.isOff())
	})
}

// checkLimit allows one control plane, and as many workers as the user has.
func (c *Cluster) checkLimit(m *Machine, state string, is func(*Machine) bool) {
	limit := max(1, c.run.MaxUnavailable)
	if m.isPlane() {
		limit = 1
	}
	down := c.namesWhere(func(other *Machine) bool {
		return other == m || (other.isPlane() == m.isPlane() && !other.isScaledIn() && is(other))
	})
	if len(down) > limit {
		c.breaks("%v are %s together, and the limit is %d", down, state, limit)
	}
}

// beforeLoss is for a machine that leaves for good.
func (c *Cluster) beforeLoss(name string) {
	if m := c.Machines[name]; m != nil {
		m.isRemoved = true
	}
	for _, group := range []voters{c.etcd(), c.store()} {
		if !group.survivesLoss(name) {
			c.breaks("%s loses its quorum when %s leaves", group.of, name)
		}
	}
	c.checkBudgets(c.podsOn(name))
}

func (c *Cluster) checkRestart(name string, group voters) {
	if !group.survivesRestart(name) {
		c.breaks("%s loses its quorum when %s restarts", group.of, name)
	}
}

// checkBudgets is for pods that end without an eviction.
func (c *Cluster) checkBudgets(pods []string) {
	if !c.run.EndsPods && !c.budgetsAllow(pods) {
		c.breaks("%v end against their disruption budget", pods)
	}
}

func (c *Cluster) checkHolder(event string) {
	if holder := (decode.Free{V: c.Objects[Lease]}).Text("spec", "holderIdentity"); holder != c.run.User {
		c.breaks("%s, and the holder of the Lease is %q", event, holder)
	}
}

// beforeRequest lets a dry run write only its own pods and rights.
func (c *Cluster) beforeRequest(request *http.Request) {
	place := request.URL.Path
	if request.Method == http.MethodGet || request.URL.Query().Has("dryRun") {
		return
	}
	if c.run.DryRun && !strings.HasPrefix(place, system+"/pods") && place != bindings+"/muster:"+c.run.User {
		c.breaks("a dry run sends %s %s", request.Method, place)
	}
	switch {
	case request.Method != http.MethodDelete:
	case place == Lease:
		c.checkHolder("the Lease is deleted")
		if busy := c.namesWhere((*Machine).isBusyPlane); len(busy) > 0 {
			c.breaks("the Lease is deleted while %v has a job", busy)
		}
	case path.Dir(place) == "/api/v1/nodes":
		c.beforeLoss(path.Base(place))
	case strings.HasPrefix(place, DefaultPods):
		c.checkBudgets([]string{path.Base(place)})
	}
}
