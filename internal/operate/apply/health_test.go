package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// findsAfter is a cluster that has a finding from an event on.
func (c *fakeCluster) findsAfter(event string, level health.Severity, machine string) (config Config) {
	config.Common.Findings = func(context.Context) ([]health.Finding, error) {
		c.Lock()
		defer c.Unlock()
		if !strings.Contains(c.Events, event) {
			return nil, nil
		}
		return []health.Finding{{Level: level, Machine: machine, About: "x", Text: "it hurts"}}, nil
	}
	return config
}

func TestOnlyANewProblemFailsARun(t *testing.T) {
	c := start(t)
	says(t, c.to(c.findsAfter("", health.SeverityBroken, "w1"), newSysctl), "w1 +warning: it hurts", succeeds)
	says(t, c.to(c.findsAfter("w1", health.SeverityStarting, "")), "all steps are done, but the health check has no result: .*it hurts")
	says(t, c.to(c.findsAfter("w1", health.SeverityBroken, ""), onlyAlice), "error: all steps are done, but .*it hurts")

	config := c.findsAfter("w1", health.SeverityBroken, "")
	config.Spec = specWith(t, onlyAlice)
	says(t, c.remove(t.Context(), config, remove.Request{Node: "w1"}), "error: all steps are done, but .*it hurts")
}

func TestANewProblemStopsAtItsMachine(t *testing.T) {
	c := start(t)
	says(t, c.to(c.findsAfter("cp1", health.SeverityBroken, "cp1"), newSysctl), "error: cp1: .*it hurts")
	says(t, c.to(c.findsAfter("", health.SeverityBroken, "cp1"), newSysctl), "error: cp1: .*it hurts")
	says(t, c.Events, "!w1")
}

func accepting(check session.CheckName, config Config) Config {
	config.Common.AcceptUnknown = []session.CheckName{check}
	return config
}

func TestNoMachineChangesWithoutAHealthReport(t *testing.T) {
	c := start(t)
	var config Config
	config.Common.Findings = func(context.Context) ([]health.Finding, error) { return nil, errors.New("late") }
	says(t, c.to(config, newSysctl), "warning: cannot check the cluster's health: late", "-accept-unknown health")
	says(t, c.Events, "^$")
	says(t, c.to(config, newSysctl, onlyAlice), "not applied: all but these changes of users", "!"+succeeds)
	says(t, fmt.Sprint(c.withBobsKey())+c.Events, `^\[]`, "!sysctl")
	says(t, c.to(accepting(session.CheckHealth, config), newSysctl, onlyAlice), succeeds)
	c.agrees(newSysctl, onlyAlice)
}

func TestClusterWithAnOlderRendezvousCanChange(t *testing.T) {
	c := start(t)
	config := Config{Patch: true, Reboot: true}
	config.Common.Findings = func(context.Context) ([]health.Finding, error) { return nil, health.ErrOutdatedRendezvous }
	c.AnswerAll("updates", kernelUpdate)
	says(t, c.to(config), "warning: cannot check the cluster's health: .*earlier release", succeeds)
}

func TestPartialHealthReportStillCounts(t *testing.T) {
	c := start(t)
	c.AnswerAll("updates", kernelUpdate)
	c.On("w1 reboot", func() { c.Machines["w1"].Answers["problem"] = "it starts no pods" })
	config := accepting(session.CheckHealth, Config{Patch: true, Reboot: true})
	config.Common.Findings = func(ctx context.Context) ([]health.Finding, error) {
		found, _ := c.Findings(ctx)
		return found, errors.New("one list cannot be read")
	}
	says(t, c.to(config), "w1: .*it starts no pods")
	says(t, c.Events, "w1 reboot\n$")
}

func TestFullNodeNeedsADrainOrAFlag(t *testing.T) {
	c := start(t)
	full := object{"phase": "Failed", "reason": "OutOfpods"}
	c.InPodNetwork = full
	says(t, c.to(Config{}, newSysctl), "maxPods", "-accept-unknown pod-network")
	says(t, c.Events, "^$")
	says(t, c.to(accepting(session.CheckPodNetwork, Config{}), newSysctl), succeeds)

	c.Machines["w1"].Answers["reboot"] = dueKernel
	c.OnEvent = func(line string) {
		c.InPodNetwork = nil
		if line == "w1 reboot\n" {
			c.Machines["w1"].Answers["peer"] = "lost"
		}
	}
	says(t, c.to(rebootsW1, newSysctl), "no longer reaches a pod")
}

func TestPodNetworkThatIsBrokenBeforeBlocksNoFix(t *testing.T) {
	c := start(t)
	c.InPodNetwork = object{"phase": "Pending"}
	says(t, c.to(Config{Names: []string{"w1"}}, newSysctl), succeeds)
}

func TestKernelNeedsProofOfRoomInBoot(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["updates"] = strings.Replace(kernelUpdate, "boot 900 90", "boot  90", 1)
	says(t, c.to(Config{Patch: true}), "w1 +refused: .*/boot\n.*-accept-unknown boot-space")
	says(t, c.to(accepting(session.CheckBootSpace, Config{Patch: true})), "w1 +assumes: /boot has room", succeeds)
}

func TestAChangeThatCutsDNSStopsAtItsMachine(t *testing.T) {
	c := start(t)
	cp1, w1 := c.Machines["cp1"], c.Machines["w1"]
	cp1.Answers["dns"] = "lost"
	cp1.Answers["reboot"] = "the kernel\n"
	says(t, c.to(Config{Reboot: true}), succeeds)
	delete(cp1.Answers, "dns")
	delete(cp1.Answers, "reboot")
	w1.Answers["reboot"] = "the kernel\n"
	c.On("reboot", func() { w1.Answers["dns"] = "lost" })
	says(t, c.to(Config{Reboot: true}), "w1: .*no longer resolves names")
}

func TestOldProblemThatADrainMovesIsNotNew(t *testing.T) {
	c := start(t)
	for movable, want := range map[bool]string{true: succeeds, false: "has a new problem"} {
		c.Machines["w1"].Answers["reboot"] = dueKernel
		finding := health.Finding{Level: health.SeverityBroken, Machine: "w1", About: "metrics-server", Movable: movable}
		c.On("w1 cordoned true", func() { finding.Machine = "cp1" })
		config := Config{Reboot: true}
		config.Common.Findings = func(context.Context) ([]health.Finding, error) {
			c.Lock()
			defer c.Unlock()
			return []health.Finding{finding}, nil
		}
		says(t, c.to(config), want)
	}
}
