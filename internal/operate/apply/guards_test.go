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
	"muster/internal/plan"
)

func TestGuardNoChangesNothing(t *testing.T) {
	c := start(t)
	delete(c.machines["w1"].files, change.RecordFile)
	state := func() string { return fmt.Sprint(c.objects, *c.machines["cp1"], *c.machines["cp2"], *c.machines["w1"]) }
	before := state()
	says(t, c.to(Config{Confirm: func(context.Context) error { return errors.New("no") }}, newFlag), "error: no$")
	says(t, c.events, "^$")
	if state() != before {
		t.Error("an object or a machine has changed")
	}
}

func TestGuardHealthBeforeAReboot(t *testing.T) {
	c := start(t, newSysctl)
	c.on("cp1 cordoned true", func() { c.machines["cp2"].answers["etcd"] = "" })
	says(t, c.to(Config{Reboot: true}), "etcd is not healthy")
	says(t, c.events, "cp1 cordoned true", "!reboot")
}

func TestGuardOneReplicaAtATime(t *testing.T) {
	c := start(t, newSysctl)
	c.addPod("first", "w1", "ReplicaSet")
	c.addPod("second", "w1", "ReplicaSet")
	looks := 0
	c.onRequest = func(place string) {
		if place != "/api/v1/namespaces/default/pods" || strings.Count(c.events, "evict") == strings.Count(c.events, "replaced") {
			return
		}
		looks++
		if looks%3 == 0 {
			c.addPod(fmt.Sprint("new", looks), "cp1", "ReplicaSet")
			c.note("replaced")
		}
	}
	says(t, c.to(Config{Reboot: true, Names: []string{"w1"}, Timeout: time.Hour}), succeeds) // so the drain never hurries
	says(t, c.events, "evict first\nreplaced\nevict second\n")
}

// confirmsOnlyCP1 demands that cp1 keeps its change, and that cp2, whose change does harm, undoes it.
func (c *fakeCluster) confirmsOnlyCP1(harm func(), patches ...string) {
	c.t.Helper()
	c.onEvent = func(line string) {
		if !strings.Contains(line, "confirm") {
			return
		}
		name := strings.Fields(line)[0]
		c.machines[name].state = unconfirmed
		if name == "cp2" {
			harm()
		}
	}
	says(c.t, c.to(Config{}, patches...), "cp2: the step confirm failed")
	says(c.t, c.events, "cp1 .*confirm", "!w1")
}

// It is not parallel, so that no other test gets the port that it closes.
func TestGuardLockoutIsNotConfirmed(t *testing.T) {
	const firewall = "system: {firewall: ports}"
	c := newFake(t, specWith(t, firewall))
	port, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer port.Close()
	c.otherServers = []string{port.Addr().String()}
	c.confirmsOnlyCP1(func() { port.Close() }, firewall, "system: {firewallPorts: [8080/tcp]}")
}

func TestGuardBrokenPodNetworkIsNotConfirmed(t *testing.T) {
	c := start(t)
	c.confirmsOnlyCP1(func() { c.inPodNetwork = object{"phase": "Pending"} }, newLogin)
}

func TestGuardLostTrafficIsNotConfirmed(t *testing.T) {
	for _, target := range []string{"service", "peer"} {
		t.Run(target, func(t *testing.T) {
			c := start(t)
			c.machines["cp1"].answers["service"] = "lost" // as with a NetworkPolicy, which is not the fault of the change
			c.confirmsOnlyCP1(func() { c.machines["cp2"].answers[target] = "lost" }, newSysctl)
		})
	}
}

func TestGuardFullNodeKeepsItsChange(t *testing.T) {
	c := start(t)
	c.on("confirm", func() {
		c.machines["cp1"].state = unconfirmed
		c.inPodNetwork = object{"phase": "Failed", "reason": "OutOfpods"}
	})
	var progress strings.Builder
	says(t, c.to(Config{Progress: &progress}, newSysctl), succeeds)
	says(t, progress.String(), "cp1: its pod network is not checked: the node has maxPods")
}

func TestGuardGapDoesNotShowASignedURL(t *testing.T) {
	c := start(t)
	c.machines["cp1"].answers["missing_downloads"] = "lacks urls 0\n"
	file := `files: [{path: /opt/a, source: "https://example.com/a.tar?sig=/only-for-tests", sha256: ` + strings.Repeat("a", 64) + "}]"
	says(t, c.to(Config{DryRun: true}, file)+c.public, "refused: .* lack the file a.tar:", "!only-for-tests")
}

func TestGuardPackageKeyWithAnEditedFingerprintStays(t *testing.T) {
	c := start(t)
	w1 := c.machines["w1"]
	text := w1.files[plan.ConfFile].Text
	conf, err := change.ParseConf(text)
	must(t, err)
	keyring := conf.List("KEY_FILES")[0]
	w1.put(keyring, "mine")
	w1.put(plan.ConfFile, regexp.MustCompile(`KEY_FINGERPRINTS=\(\s*`).ReplaceAllString(text, "${0}EDITED"))
	says(t, c.to(Config{}, onlyAlice), succeeds)
	says(t, c.events+w1.files[plan.ConfFile].Text, "w1 .*files", "EDITED")
	says(t, w1.files[keyring].Text, "mine")
}

func TestGuardUndoneUpgradeTakesItsVersionBack(t *testing.T) {
	c := start(t)
	c.machines["cp1"].failsAt = "control-plane"
	c.on("cp1 .*control-plane", func() { c.setKubeadmConfig(strings.ReplaceAll(c.kubeadmConfig(), "v1.33.4", "v1.34.3")) })
	says(t, c.to(Config{}, newer), "the step control-plane failed")
	says(t, c.kubeadmConfig(), "kubernetesVersion: .?v1.33.4")
}

func TestGuardWrongAssignmentToAPool(t *testing.T) {
	const pools = "pools: [{name: p1, role: worker, maxNodes: 2}, {name: p2, role: worker, maxNodes: 2}]"
	for node, want := range map[string]string{"typo": "typo is no node", "p1": "no machine changes its pool"} {
		t.Run(node, func(t *testing.T) {
			c := start(t, pools)
			says(t, c.to(Config{Assigned: map[string]string{node: "p2"}}, pools, newSysctl), want)
			says(t, c.events, "!(?m)^p1 ")
		})
	}
}
