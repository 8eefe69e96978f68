package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
)

// pendingRebootReasons returns why the machine's system waits for a reboot. templates/scripts/reboot.sh finds that out.
func pendingRebootReasons(seen change.ObservedState) []string {
	return pick.Where(strings.Split(seen["reboot"], "\n"), func(cause string) bool { return cause != "" })
}

// planReboot returns what a reboot is for. Only the spec's own changes make a run without -reboot exit with 1.
func (p *machinePlanner) planReboot(m *comparedMachine) string {
	awaited, due := m.ChangesAwaitingReboot(), pendingRebootReasons(m.Observed)
	if m.containerdPackages != nil {
		due = append(due, "the new containerd")
	}
	if p.Reboot && (m.getsOSUpdates || len(m.addedPackages()) > 0) && rolling.BrokenReason(m.Node) != "" {
		due = append(due, "the packages that may fix it")
	}
	causes := strings.Join(slices.Concat(awaited, due), ", ")
	m.needsReboot = p.Reboot && causes != ""
	if m.needsReboot {
		return causes
	}
	m.Postpone(change.EffectKernelArguments) // with a wrong one all machines would fail later, each at its next boot
	m.Postpone(change.EffectContainerdPackage)
	if len(awaited) > 0 {
		p.plan.NotApplied.Addf(code.RebootRequired, m.Name, "%s, until the machine restarts: add -reboot", strings.Join(awaited, ", "))
	}
	if len(due) > 0 {
		p.plan.Warnings.Addf(code.RebootRequired, m.Name, "a reboot is due, for %s: add -reboot", strings.Join(due, ", "))
	}
	return ""
}

// rebootIfDue asks a machine that has got updates whether they need a reboot.
func (c *machineExecutor) rebootIfDue(ctx context.Context, m *comparedMachine) error {
	if m.needsReboot {
		return c.reboot(ctx, m)
	}
	if !m.getsOSUpdates {
		return nil
	}
	seen, err := c.Call(ctx, m.Node, c.UnreachableTimeout(), "after_change", nil)
	due := strings.Join(pendingRebootReasons(change.ObservedState(seen)), ", ")
	switch {
	case err != nil || due == "":
		return err
	case c.Reboot:
		return c.reboot(ctx, m)
	}
	c.PrintStep(m.Node, "a reboot is due, for %s", due)
	c.rebootsDueMutex.Lock()
	defer c.rebootsDueMutex.Unlock()
	*c.rebootsDue = append(*c.rebootsDue, m.Name)
	return nil
}

func (c *machineExecutor) reboot(ctx context.Context, m *comparedMachine) error {
	if m.hasJob() { // the job may have taken minutes
		if err := c.guard.Check(ctx); err != nil {
			return errors.Join(fmt.Errorf("it is not rebooted: %w", err), c.gate.At(m).UncordonIfHealthy(ctx, true))
		}
	}
	seen, err := c.gate.At(m).Reboot(ctx, m.Observed.Trimmed("boot"))
	if err != nil {
		return err
	}
	if newest := seen.Trimmed("unbooted"); newest != "" {
		c.Progressf("  %s: warning: its boot loader has not chosen the newest kernel, %s", m.Name, newest)
	}
	if !m.HasEffect(change.EffectKernelArguments) {
		return nil
	}
	return m.CheckKernelArguments(change.ObservedState(seen))
}
