package apply

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/test/support/fake"
)

func TestGuardNoChangesNothing(t *testing.T) {
	c := start(t)
	delete(c.Machines["w1"].Files, change.RecordFile)
	state := func() string { return fmt.Sprint(c.Objects, *c.Machines["cp1"], *c.Machines["cp2"], *c.Machines["w1"]) }
	before := state()
	says(t, c.to(Config{Common: session.Config{Confirm: func(context.Context) error { return errors.New("no") }}}, newFlag), "error: no$")
	says(t, c.Events, "^$")
	if state() != before {
		t.Error("an object or a machine has changed")
	}
}

func TestGuardHealthBeforeAReboot(t *testing.T) {
	c := start(t, newSysctl)
	c.On("cp1 cordoned true", func() { c.Machines["cp2"].Answers["etcd"] = "" })
	says(t, c.to(Config{Reboot: true}), "etcd is not healthy")
	says(t, c.Events, "cp1 cordoned true", "!reboot")
}

func TestGuardOneReplicaAtATime(t *testing.T) {
	c := start(t, newSysctl)
	c.AddController("ReplicaSet", 2)
	c.AddPod("first", "w1", "ReplicaSet")
	c.AddPod("second", "w1", "ReplicaSet")
	looks := 0
	c.OnRequest = func(place string) {
		if place != "/api/v1/namespaces/default/pods" || strings.Count(c.Events, "evict") == strings.Count(c.Events, "replaced") {
			return
		}
		looks++
		if looks%3 == 0 {
			c.AddPod(fmt.Sprint("new", looks), "cp1", "ReplicaSet")
			c.Note("replaced")
		}
	}
	says(t, c.to(Config{Common: session.Config{Timeout: time.Hour}, Reboot: true, Names: []string{"w1"}}),
		succeeds) // so the drain never hurries
	says(t, c.Events, "evict first\nreplaced\nevict second\n")
}

// confirmsOnlyCP1 demands that cp1 keeps its change, and that cp2, whose change does harm, undoes it.
func (c *fakeCluster) confirmsOnlyCP1(harm func(), patches ...string) {
	c.T.Helper()
	c.OnEvent = func(line string) {
		if !strings.Contains(line, "confirm") {
			return
		}
		name := strings.Fields(line)[0]
		c.Machines[name].State = fake.Unconfirmed
		if name == "cp2" {
			harm()
		}
	}
	says(c.T, c.to(Config{}, patches...), "cp2: the step confirm failed")
	says(c.T, c.Events, "cp1 .*confirm", "!w1")
}

// It is not parallel, so that no other test gets the port that it closes.
func TestGuardLockoutIsNotConfirmed(t *testing.T) {
	const firewall = "system: {firewall: ports}"
	c := newFake(t, specWith(t, firewall))
	port, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer port.Close()
	c.OtherServers = []string{port.Addr().String()}
	c.confirmsOnlyCP1(func() { port.Close() }, firewall, "system: {firewallPorts: [8080/tcp]}")
}

func TestGuardBrokenPodNetworkIsNotConfirmed(t *testing.T) {
	c := start(t)
	c.confirmsOnlyCP1(func() { c.InPodNetwork = object{"phase": "Pending"} }, newLogin)
}

func TestGuardLostTrafficIsNotConfirmed(t *testing.T) {
	for _, target := range []string{"service", "peer"} {
		t.Run(target, func(t *testing.T) {
			c := start(t)
			c.Machines["cp1"].Answers["service"] = "lost" // as with a NetworkPolicy, which is not the fault of the change
			c.confirmsOnlyCP1(func() { c.Machines["cp2"].Answers[target] = "lost" }, newSysctl)
		})
	}
}

func TestGuardGapDoesNotShowASignedURL(t *testing.T) {
	c := start(t)
	c.Machines["cp1"].Answers["missing_downloads"] = "lacks urls 0\n"
	file := `files: [{path: /opt/a, source: "https://example.com/a.tar?sig=/only-for-tests", sha256: ` + strings.Repeat("a", 64) + "}]"
	says(t, c.to(Config{Common: dryRun}, file)+c.Public.String(), "refused: .* lack the file a.tar:", "!only-for-tests")
}

func TestGuardPackageKeyWithAnEditedFingerprintStays(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	text := w1.Files[plan.ConfFile].Text
	conf, err := change.ParseNodeConf(text)
	must(t, err)
	keyring := conf.List("KEY_FILES")[0]
	w1.Put(keyring, "mine")
	w1.Put(plan.ConfFile, regexp.MustCompile(`KEY_FINGERPRINTS=\(\s*`).ReplaceAllString(text, "${0}EDITED"))
	says(t, c.to(Config{}, onlyAlice), succeeds)
	says(t, c.Events+w1.Files[plan.ConfFile].Text, "w1 .*files", "EDITED")
	says(t, w1.Files[keyring].Text, "mine")
}

func TestGuardUndoneUpgradeTakesItsVersionBack(t *testing.T) {
	c := start(t)
	c.Machines["cp1"].FailsAt = "control-plane"
	c.On("cp1 .*control-plane", func() { c.SetKubeadmConfig(strings.ReplaceAll(c.KubeadmConfig(), "v1.33.4", "v1.34.3")) })
	says(t, c.to(Config{}, newer), "the step control-plane failed")
	says(t, c.KubeadmConfig(), "kubernetesVersion: .?v1.33.4")
}

func TestGuardWrongAssignmentToAPool(t *testing.T) {
	const pools = "pools: [{name: p1, role: worker, maxNodes: 2}, {name: p2, role: worker, maxNodes: 2}]"
	for node, want := range map[string]string{"typo": "typo is neither a node", "p1": "cannot move to another pool"} {
		t.Run(node, func(t *testing.T) {
			c := start(t, pools)
			says(t, c.to(Config{Assigned: map[string]string{node: "p2"}}, pools, newSysctl), want)
			says(t, c.Events, "!(?m)^p1 ")
		})
	}
}
