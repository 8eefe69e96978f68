package apply

import (
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

func ttl(value string) string {
	return "kubernetes: {apiServer: {extraArgs: {event-ttl: " + value + "}}}"
}

func by(name string) Config { return Config{Common: session.Config{By: name}} }

func TestPlanSaysWhoseRunItTakesBack(t *testing.T) {
	const back = `warning: this reverts what `
	c := start(t, ttl("1h"))
	says(t, c.to(by("ann@laptop"), onlyAlice, ttl("2h")), "!"+back, succeeds)
	says(t, c.to(by("ben@ci"), onlyAlice, ttl("3h"), newSysctl), "!"+back, succeeds)
	c.agrees(onlyAlice, ttl("3h"), newSysctl)

	stale := []string{ttl("1h"), newLogin} // an old branch with a change of its own
	cy := by("cy")
	cy.Overwrite = []string{keyName("admin", bob), "sudo:admin", "kubeconfig:admin"}
	says(t, c.to(cy, stale...), `event-ttl \(3h -> 1h\)`, back+`ann@laptop applied at 20\d\d-.* UTC.*event-ttl`, "!"+back+".*SSH key",
		back+"ben@ci .*event-ttl", back+"ben@ci .*sysctl", "!"+back+".*containerd", succeeds)
	says(t, c.to(Config{Common: dryRun}, onlyAlice, ttl("3h"), newLogin), back+"cy .*bob", "!ann|ben")
	says(t, c.Public.String(), "!only-for-tests")
}

func TestRunThatGoesOnTakesNothingBack(t *testing.T) {
	c := start(t)
	c.stopAt("cp1", onlyAlice, newFlag)
	says(t, c.to(Config{Names: []string{"cp1", "cp2"}}, onlyAlice, newFlag), "!this reverts", succeeds)
	says(t, c.to(Config{}, onlyAlice, newFlag), "!this reverts", succeeds)
}

func TestRemovalOfAnAddedNodeTakesNothingBack(t *testing.T) {
	const vip = "kubernetes: {virtualIP: 10.0.0.100}"
	const firewall = "system: {firewall: ports}"
	few := fake.NodesNamed("cp1 cp2")
	c := start(t, vip, firewall, few)
	says(t, c.to(Config{}, vip, firewall, fake.NodesNamed("cp1 cp2 cp3"), newSysctl), succeeds)
	says(t, c.to(Config{Common: dryRun}, vip, firewall, few, newSysctl), "this reverts .*/etc/hosts")

	removed := Config{Common: dryRun, Revoked: []string{"cp3"}}
	says(t, c.to(removed, vip, firewall, few, newSysctl), "/etc/hosts", "!this reverts")
	says(t, c.to(removed, vip, firewall, few), "this reverts .*sysctl")
}

func TestRemovalDoesNotHideThatAPortIsTakenBack(t *testing.T) {
	const vip = "kubernetes: {virtualIP: 10.0.0.100}\n" // with it the firewall lists the control planes
	const closed = vip + "system: {firewall: ports}"
	const open = vip + "system: {firewall: ports, firewallPorts: [9100/tcp]}"
	few, more := fake.NodesNamed("cp1 cp2"), fake.NodesNamed("cp1 cp2 cp3")
	for name, opensFirst := range map[string]bool{"before the node was added": true, "after it": false} {
		t.Run(name, func(t *testing.T) {
			c := start(t, closed, few)
			if opensFirst {
				says(t, c.to(by("ann"), open, few), succeeds)
				says(t, c.to(by("ben"), open, more), succeeds)
			} else {
				says(t, c.to(by("ben"), closed, more), succeeds)
				says(t, c.to(by("ann"), open, more), succeeds)
			}
			removed := Config{Common: dryRun, Revoked: []string{"cp3"}}
			says(t, c.to(removed, open, few), "firewall", "!this reverts")
			says(t, c.to(removed, closed, few), "reverts what ann .*firewall", "!reverts what ben")
		})
	}
}

func TestRemovalDoesNotHideThatARevocationIsTakenBack(t *testing.T) {
	few := fake.NodesNamed("cp1 cp2")
	c := start(t, few)
	says(t, c.to(Config{}, fake.NodesNamed("cp1 cp2 cp3"), "revoked: [nodes/stolen]"), succeeds)
	says(t, c.to(Config{Common: dryRun, Revoked: []string{"cp3"}}, few), "stolen has left the list revoked", "!this reverts .*/etc/hosts")
}

func TestRecordKeepsTheLastRuns(t *testing.T) {
	t.Parallel()
	r := &historyChecker{&planDraft{clusterState: newClusterState(&runRequest{}, newClusterWideState(), nil)}}
	for i := range maxRecordedRuns + 5 {
		r.recordRun(change.PastRun{}, []valueChange{{subject: "a", was: strings.Repeat("x", i), is: "new"}})
	}
	if len(r.record.Runs) != maxRecordedRuns || r.revertedRuns(r.historyValueID("a", "")) != nil ||
		len(r.revertedRuns(r.historyValueID("a", "xxxxx"))) != maxRecordedRuns {
		t.Errorf("the record has %v", r.record.Runs)
	}
}

func TestPlanShowsBothValuesOfAMachine(t *testing.T) {
	with := func(value string) string {
		return strings.ReplaceAll(`worker: {labels: {zone: zN}, system: {sysctl: {vm.swappiness: "N"}},
  kubernetes: {kubelet: {extraArgs: {v: "N"}}}}`, "N", value)
	}
	c := start(t, with("3"))
	says(t, c.to(Config{Common: dryRun}, with("4")), `label zone \(z3 -> z4\)`, `vm.swappiness \(3 -> 4\)`, `--v \(3 -> 4\)`)
}

func TestValuesThatMayBeSecretAreNotShown(t *testing.T) {
	t.Parallel()
	for name, value := range map[string]string{
		"apiServer.extraEnvs.ANY": "plain", "etcd.local.extraArgs.initial-cluster-token": "plain", "a.client-secret": "plain",
		"a.url": "https://u:p@example.com", "b.url": "https://example.com/?s=1", "a.id": "0123456789abcdef0123456789abcdef",
	} {
		says(t, change.DescribeValueChange(name, value, "x")+change.DescribeValueChange(name, "", value), "!->")
	}
	says(t, change.DescribeValueChange("audit-log-path", "", "/var/log/a.log"), `\(not set -> /var/log/a.log\)`)
}

// kubeadm join takes its settings from the ConfigMap, so new control planes have the old ones.
func TestAllControlPlanesWereReplacedBeforeTheFirstRun(t *testing.T) {
	c := start(t, newFlag)
	delete(c.Machines["cp1"].Files, "/var/lib/muster/init.done")
	c.SetKubeadmConfig(newFake(t, specWith(t, ttl("2h"))).KubeadmConfig())
	says(t, c.to(Config{}, newFlag), `kubeadm-config: scheduler.extraArgs.v \(not set -> 4\)\n`,
		"warning: the spec does not have .*event-ttl", "install the add-on flannel", "!kubelet-config|kube-proxy", succeeds)
	c.agrees(newFlag)
}

func TestPlanSaysWhyUnchangedAddonsAreInstalled(t *testing.T) {
	const why = "warning: the cluster has no record of the add-on flannel.yaml"
	c := start(t)
	says(t, c.to(Config{Common: dryRun}), "nothing to change", "!add-on")
	delete(c.Machines["cp1"].Files, "/var/lib/muster/init.done")
	says(t, c.to(Config{Common: dryRun}), "install the add-on flannel.yaml", why)
	says(t, c.to(Config{UserChoices: change.UserChoices{Keep: []string{"flannel.yaml"}}}), "keep the add-on flannel.yaml", "!"+why,
		succeeds)
	says(t, c.Events, "!addons")
	says(t, c.to(Config{}), "nothing to change", "!add-on")
}

func TestPlanNamesTheFieldsOfAWholeKubeletPatch(t *testing.T) {
	c := start(t)
	const limit = "kubernetes: {kubelet: {config: {podPidsLimit: 4096}}}"
	says(t, c.to(Config{}, limit), `kubelet.config: add \S+, podPidsLimit \(not set -> 4096\)`, succeeds)
	says(t, c.to(Config{}), `kubelet.config: remove \S+, podPidsLimit \(4096 -> not set\)`, succeeds)
}
