package apply

import (
	"context"
	"errors"
	"strings"
	"testing"

	"muster/internal/operate/remove"
	"muster/internal/rendezvous/health"
)

// findsAfter is a cluster that has a finding from an event on.
func (c *fakeCluster) findsAfter(event string, level health.Level, machine string) (config Config) {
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
	says(t, c.to(c.findsAfter("", health.Broken, "w1"), newSysctl), "w1 +warning: it hurts", succeeds)
	says(t, c.to(c.findsAfter("w1", health.Starting, "")), succeeds)
	says(t, c.to(c.findsAfter("w1", health.Broken, ""), onlyAlice), "error: all steps are done, but .*it hurts")

	config := c.findsAfter("w1", health.Broken, "")
	config.Spec = specWith(t, onlyAlice)
	says(t, c.remove(t.Context(), config, remove.Removal{Node: "w1"}), "error: all steps are done, but .*it hurts")
}

func TestANewProblemStopsAtItsMachine(t *testing.T) {
	c := start(t)
	says(t, c.to(c.findsAfter("cp1", health.Broken, "cp1"), newSysctl), "error: cp1: .*it hurts")
	says(t, c.to(c.findsAfter("", health.Broken, "cp1"), newSysctl), "error: cp1: .*it hurts")
	says(t, c.Events, "!w1")
	var unknown Config
	unknown.Common.Findings = func(context.Context) ([]health.Finding, error) { return nil, errors.New("too old") }
	says(t, c.to(unknown, newSysctl), "warning: cannot check the cluster's health: too old", succeeds)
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
		finding := health.Finding{Level: health.Broken, Machine: "w1", About: "metrics-server", Movable: movable}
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

func TestPlanWarnsOfALostFirewall(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["firewall"] = "lost\n"
	says(t, c.to(Config{Common: dryRun}), "w1 +warning: .*systemctl reload muster-firewall")
}
