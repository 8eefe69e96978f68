package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"muster/internal/rendezvous"
)

// nodesNamed gives each node the address of its name: 10.0.0.11 for cp1, and 10.0.0.21 for w1.
func nodesNamed(names string) string {
	var nodes []string
	for name := range strings.FieldsSeq(names) {
		fields := strings.NewReplacer("cp", "role: control-plane, address: 10.0.0.1", "w", "role: worker, address: 10.0.0.2").Replace(name)
		nodes = append(nodes, "{name: "+name+", "+fields+"}")
	}
	return "nodes: [" + strings.Join(nodes, ", ") + "]"
}

func (m *fakeMachine) switchOff() { m.node.Status.Conditions[0].Status = "Unknown" }

func (c *fakeCluster) removes(asked Removal, patches ...string) string {
	c.t.Helper()
	return c.remove(c.t.Context(), Config{Spec: specWith(c.t, patches...)}, asked)
}

func TestRemoveAWorker(t *testing.T) {
	c := start(t, nodesNamed("cp1 w1 w2"))
	c.addPod("web", "w1", "ReplicaSet")
	c.on("evict", func() { c.addPod("new", "w2", "ReplicaSet") })
	w1, rest := c.machines["w1"], nodesNamed("cp1 w2")
	says(t, c.to(Config{DryRun: true}, rest), "w1 +not applied: .*gen remove")
	says(t, c.remove(t.Context(), Config{Spec: specWith(t, rest), DryRun: true}, Removal{Node: "w1"}), "w1 +drain", "is revoked", succeeds)
	says(t, c.events, "^$")
	says(t, c.removes(Removal{Node: "w1"}, rest), succeeds)
	says(t, c.events, "^w1 cordoned true\nevict web\nw1 retire leave .*\nrevoke w1\ndelete w1\n$")
	says(t, w1.job.Text("retired_units")+"; "+w1.job.Text("servers"), `^kubelet\.service; 10\.0\.0\.11:6443$`)
	says(t, c.to(Config{}, rest), "!not applied", succeeds)
	says(t, c.to(Config{DryRun: true, Revoked: []string{"w1"}}, nodesNamed("cp1 w1 w2")), "w1 +warning: .*revoked.*gen reopen w1")
	c.agrees(rest)
}

func TestFateOfTheName(t *testing.T) {
	const pool = "pools: [{name: p1, role: worker, maxNodes: 2}]"
	c := start(t, pool)
	says(t, c.removes(Removal{Node: "p1"}, pool), "its place in its pool is free", succeeds)
	says(t, c.events, "reopen p1", "!revoke")
	says(t, c.removes(Removal{Node: "w1", Revoked: true}, pool), "stays revoked", succeeds)
	says(t, c.events, "revoke w1\ndelete w1", "!reopen")
	says(t, c.removes(Removal{Node: "cp2"}, pool), "a blank machine can join", succeeds)
	says(t, c.events, "^backup\ncp2 cordoned true\ncp2 retire leave .*\nreopen cp2\n$")
}

func TestRemoveTheHolderOfTheVIP(t *testing.T) {
	const vip = "kubernetes: {virtualIP: 10.0.0.100}"
	c := start(t, vip, nodesNamed("cp1 cp2 cp3"))
	cp1 := c.machines["cp1"]
	says(t, c.removes(Removal{Node: "cp1"}, vip, nodesNamed("cp2 cp3")), "wipe it", "two control planes stay", succeeds)
	says(t, c.events, "revoke cp1\ndelete cp1\nrevoke cp1\n$")
	says(t, cp1.job.Text("retired_units")+"; "+cp1.job.Text("servers"), "muster-rendezvous", `keepalived\.service; \S+12:6443 \S+13:6443$`)
}

func TestRemoveGoesOnAfterEachInterruption(t *testing.T) {
	t.Parallel()
	rest := specWith(t, nodesNamed("cp1 cp2 w1"))
	for _, event := range []string{"backup", "cordoned", "retire", "revoke", "delete", "has left"} {
		c := newFake(t, specWith(t, nodesNamed("cp1 cp2 cp3 w1")))
		config := Config{Spec: rest, Progress: waitsAsEvents{c}}
		ctx, cancel := context.WithCancel(t.Context())
		c.on(event, cancel)
		says(t, c.remove(ctx, config, Removal{Node: "cp3"}), "context canceled")
		says(t, event+c.remove(t.Context(), config, Removal{Node: "cp3"}), succeeds)
		says(t, event+"\n"+c.events, "waiting 60 s .*cp3 has left\n$")
		if len(c.members) != 2 || c.machines["cp3"] != nil {
			t.Errorf("after %s etcd has %v", event, c.members)
		}
		cancel()
	}
}

func TestRemoveADeadControlPlaneBeforeALivingOne(t *testing.T) {
	all := nodesNamed("cp1 cp2 cp3 w1")
	c := start(t, all)
	c.machines["cp3"].switchOff()
	says(t, c.removes(Removal{Node: "cp2"}, all), "refused: without it etcd would lose its quorum.*gen remove -off cp3")
	says(t, c.removes(Removal{Node: "cp3"}, all), "refused: its kubelet is silent.*add -off")
	says(t, c.removes(Removal{Node: "w1"}, all), succeeds)
	says(t, c.removes(Removal{Node: "cp3", Off: true}, all), "never start it", succeeds)
	says(t, c.events, "^backup\nreopen cp3\n$")
	says(t, c.removes(Removal{Node: "cp2"}, all), succeeds)
	says(t, c.removes(Removal{Node: "cp1"}, all), "refused: it is the only control plane")
}

const policyOfW1, bindingOfW1 = rendezvous.Policies + "/muster-removed-w1", rendezvous.PolicyBindings + "/muster-removed-w1"

func TestMachineThatIsOffIsKeptOut(t *testing.T) {
	c := start(t)
	c.machines["w1"].node.Status.NodeInfo.MachineID = "0a1b"
	c.machines["w1"].switchOff()
	c.objects[policyOfW1] = object{"spec": object{"validations": "of an earlier machine"}}
	c.addPod("its", "w1", "StatefulSet")
	c.addPod("other", "cp1", "StatefulSet")
	var beforeReopen any
	c.on("reopen", func() { beforeReopen = c.objects[bindingOfW1] })
	asked := Removal{Node: "w1", Off: true, Readmits: true, Known: true}
	says(t, c.removes(asked), "the API refuses its Node", "!never start", succeeds)
	says(t, c.events, "^reopen w1\nkill its\n$")
	says(t, fmt.Sprint(beforeReopen), "policyName:muster-removed-w1")
	says(t, c.removes(asked), succeeds)
	says(t, fmt.Sprint(c.objects[policyOfW1]), `resourceNames:\[w1\]`, `machineID.* != "0a1b"`)
}

func TestPlanNamesThePodsThatEndWithAMachineThatIsOff(t *testing.T) {
	c := start(t)
	c.machines["w1"].switchOff()
	c.addPod("bare", "w1", "")
	c.addPod("web", "w1", "ReplicaSet")
	says(t, c.removes(Removal{Node: "w1", Off: true}), "w1 +warning: .*no controller .*: default/bare\n", succeeds)
}

// A machine that gen has stopped needs no policy, and an earlier rendezvous would never end one.
func TestNoPolicyUnlessItIsNeededAndEnds(t *testing.T) {
	t.Parallel()
	for _, asked := range []Removal{{Node: "w1", Off: true}, {Node: "w1", Readmits: true}} {
		c := newFake(t, specWith(t))
		if asked.Off {
			c.machines["w1"].switchOff()
		}
		says(t, c.removes(asked), "!the API refuses", succeeds)
		says(t, fmt.Sprint(c.objects[policyOfW1], c.objects[bindingOfW1]), "^<nil> <nil>$")
	}
}

func TestWhatRemoveRefuses(t *testing.T) {
	volume := func(source string, key string, values ...string) func(*fakeCluster) {
		return func(c *fakeCluster) {
			c.machines["w1"].node.Metadata.Labels[key] = values[0]
			required := object{"nodeSelectorTerms": []object{{"matchExpressions": []object{{"key": key, "operator": "In",
				"values": values}}}}}
			c.objects["/api/v1/persistentvolumes/a"] = object{"status": object{"phase": "Bound"}, "spec": object{source: object{},
				"claimRef": object{"namespace": "db", "name": "data"}, "nodeAffinity": object{"required": required}}}
		}
	}
	for name, test := range map[string]struct {
		spec   string
		before func(*fakeCluster)
		asked  Removal
		want   string
	}{
		"misspelt": {asked: Removal{Node: "w11"}, want: "no node w11, did you mean w1"},
		"on":       {asked: Removal{Node: "w1", Off: true}, want: "refused: its kubelet still reports"},
		"bare pod": {asked: Removal{Node: "w1"}, before: func(c *fakeCluster) { c.addPod("bare", "w1", "") },
			want: "refused: .*-evict"},
		"local volume": {asked: Removal{Node: "w1"}, before: volume("local", "disk", "a"), want: "refused: .*db/data.*-force"},
		"CSI volume":   {asked: Removal{Node: "w1"}, before: volume("csi", "topolvm.io/node", "w1"), want: "refused: .*db/data"},
		"zone":         {asked: Removal{Node: "w1"}, before: volume("csi", "zone", "a"), want: "!refused"},
		"forced":       {asked: Removal{Node: "w1", Force: true}, before: volume("local", "disk", "a"), want: "warning: .*loses .*db/data"},
		"address": {asked: Removal{Node: "cp1"}, spec: `kubernetes: {controlPlaneEndpoint: "10.0.0.1:6443"}`,
			want: "refused: all machines reach the API at 10.0.0.1:6443"},
		"name": {asked: Removal{Node: "cp1"}, spec: `kubernetes: {controlPlaneEndpoint: "api.example.com:6443"}`,
			before: func(c *fakeCluster) { c.answerAll("addresses", "10.0.0.1 STREAM\n") }, want: "refused: .*at api.example.com"},
		"load balancer": {asked: Removal{Node: "cp1"}, spec: `kubernetes: {controlPlaneEndpoint: "api.example.com:6443"}`,
			before: func(c *fakeCluster) { c.answerAll("addresses", "10.0.0.9 STREAM\n") }, want: "!refused"},
		"hosts": {asked: Removal{Node: "cp1"}, before: func(c *fakeCluster) { c.machines["w1"].answers["addresses"] = "10.0.0.1 STREAM\n" },
			want: "refused: machines could lose the API .w1: .*gen apply first"},
		"store": {asked: Removal{Node: "cp1", CheckStore: func(context.Context) error { return errors.New("no quorum") }},
			want: "refused: no quorum"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, test.spec)
			if test.before != nil {
				test.before(c)
			}
			says(t, c.remove(t.Context(), Config{Spec: specWith(t, test.spec), DryRun: true}, test.asked), test.want)
		})
	}
}

func TestBlockedDrainKeepsTheNodeUnlessItIsForced(t *testing.T) {
	c := start(t)
	c.addPod("db", "w1", "StatefulSet")
	c.budget = true
	says(t, c.removes(Removal{Node: "w1"}), "w1 stays, because its drain has not ended.*budget")
	says(t, c.events, "^w1 cordoned true\nw1 cordoned false\n$")
	says(t, c.removes(Removal{Node: "w1", Force: true}), "-force ends it", succeeds)
	says(t, c.events, "reopen w1")
}

func TestMachineComesBackIfTheRendezvousRefuses(t *testing.T) {
	c := start(t)
	c.storeError = errors.New("the store would lose its quorum")
	says(t, c.removes(Removal{Node: "cp2"}), "the store would lose")
	says(t, c.events, "cp2 retire leave .*\ncp2 stays\ncp2 cordoned false\n$")
	c.agrees()
}

func TestMachineThatAppearsAfterThePlanStays(t *testing.T) {
	c := start(t)
	w1 := c.machines["w1"]
	removes := func(meanwhile func()) string {
		confirm := func(context.Context) error {
			c.Lock()
			defer c.Unlock()
			meanwhile()
			return nil
		}
		return c.remove(t.Context(), Config{Spec: specWith(t), Confirm: confirm}, Removal{Node: "w1", Off: true, Known: true}) + c.events
	}
	w1.switchOff()
	says(t, removes(func() { w1.node.Status.Conditions[0].Status = "True" }), "reports again", "!reopen")
	delete(c.machines, "w1")
	says(t, removes(func() { c.machines["w1"] = w1 }), "another machine has joined as w1", "!reopen")
}

func TestQuorumIsCheckedAgainAfterTheDrain(t *testing.T) {
	all := nodesNamed("cp1 cp2 cp3")
	c := start(t, all)
	c.on("cp3 cordoned", func() { c.machines["cp2"].answers["etcd"] = "" })
	says(t, c.removes(Removal{Node: "cp3"}, all), "cp3 stays: without it etcd would lose its quorum")
	says(t, c.events, "!retire")
}

func TestApplyEndsTheNoticeOfAnOutdatedBootConfig(t *testing.T) {
	c := start(t)
	first := specWith(t)
	note := func() {
		for _, p := range first.Machines {
			c.machines[p.Config.Name].node.Metadata.Annotations = map[string]string{rendezvous.BootAnnotation: p.BootDigest(first.Cluster)}
		}
	}
	noted := func() string { return c.machines["w1"].node.Metadata.Annotations[rendezvous.BootAnnotation] }
	note()
	c.agrees()
	c.machines["w1"].failsAt = "logins"
	says(t, c.to(Config{}, onlyAlice)+noted(), "!has caught up", "undone the change[0-9a-f]{8}$")
	c.machines["w1"].failsAt = ""
	says(t, c.to(Config{}, onlyAlice)+noted(), succeeds+"$")
	note()
	says(t, c.to(Config{}, onlyAlice)+noted(), "w1 +note on its Node", succeeds+"$")
	c.agrees(onlyAlice)
}

func TestApplyAdmitsANewControlPlaneToARestoredCluster(t *testing.T) {
	c := start(t, nodesNamed("cp1 cp2"))
	var admitted []string
	config := Config{Unadmitted: []string{"cp2", "cp3"}, Admit: func(_ context.Context, name string) error {
		admitted = append(admitted, name)
		return nil
	}}
	says(t, c.to(config, nodesNamed("cp1 cp2 cp3")), "cp3 +admit it", succeeds)
	says(t, strings.Join(admitted, " "), "^cp3$")
}
