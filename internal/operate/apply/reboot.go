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
	"muster/internal/operate/session"
)

// pendingRebootReasons returns the reasons why the machine's OS needs a reboot, as templates/scripts/reboot.sh reports
// them.
func pendingRebootReasons(seen change.ObservedState) []string {
	return pick.Where(strings.Split(seen["reboot"], "\n"), func(cause string) bool { return cause != "" })
}

// planReboot decides whether a machine reboots, and if so returns the reasons. Without -reboot, a reboot that a spec
// change needs makes the run exit with status 1. A reboot that only the OS needs causes a warning.
func (p *machinePlanner) planReboot(m *comparedMachine) string {
	awaited, due := m.ChangesAwaitingReboot(), pendingRebootReasons(m.Observed)
	if m.containerdPackages != nil {
		due = append(due, "the new containerd")
	}
	if p.Reboot && (m.getsOSUpdates || len(m.addedPackages()) > 0) && rolling.BrokenReason(m.Node) != "" {
		due = append(due, "the packages that may fix it")
	}
	if p.RebootNow {
		due = append(due, "-reboot=now")
	}
	causes := strings.Join(slices.Concat(awaited, due), ", ")
	m.needsReboot = p.Reboot && causes != ""
	if m.needsReboot {
		p.refuseRebootWithUnfinishedPackages(m)
		return causes
	}
	// Apply kernel arguments only together with a reboot. Otherwise a wrong argument would go unnoticed, and each
	// machine would fail at its next boot.
	m.Postpone(change.EffectKernelArguments)
	m.Postpone(change.EffectContainerdPackage)
	if len(awaited) > 0 {
		p.plan.NotApplied.Addf(code.RebootRequired, m.Name, "%s, until the machine restarts: add -reboot", strings.Join(awaited, ", "))
	}
	if len(due) > 0 {
		p.plan.Warnings.Addf(code.RebootRequired, m.Name, "a reboot is due, for %s: add -reboot", strings.Join(due, ", "))
	}
	return ""
}

// refuseRebootWithUnfinishedPackages protects a machine that may not boot again, such as one whose kernel is half
// installed. A job that installs packages finishes them first, or fails before the reboot.
func (p *machinePlanner) refuseRebootWithUnfinishedPackages(m *comparedMachine) {
	unfinished := strings.Fields(m.Observed["unfinished"])
	installsPackages := m.getsOSUpdates || m.installsKubelet || len(m.addedPackages()) > 0 || m.containerdPackages != nil
	if len(unfinished) > 0 && !installsPackages {
		p.plan.Refusals.Addf(code.PackageUnfinished, m.Name, "it is not rebooted while dpkg has not finished %s: add -patch, or fix the "+
			"cause and run dpkg --configure -a on the machine", strings.Join(unfinished, ", "))
	}
}

// rebootIfDue reboots a machine if the plan says so, or if its OS updates need a reboot and the user passed -reboot.
// Without -reboot, it only reports that a reboot is due.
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

func (c *machineExecutor) checkBeforeReboot(ctx context.Context, m *comparedMachine) error {
	if err := c.guard.Check(ctx); err != nil {
		return err
	}
	return c.guard.CheckBeforeStop(ctx, session.Nodes{m.Node}, c.stopping)
}

func (c *machineExecutor) reboot(ctx context.Context, m *comparedMachine) error {
	if m.hasJob() { // check again, because the job may have taken minutes
		if err := c.checkBeforeReboot(ctx, m); err != nil {
			return errors.Join(fmt.Errorf("it is not rebooted: %w", err), c.gate.UpdateFor(m).UncordonIfHealthy(ctx, true))
		}
	}
	seen, err := c.gate.UpdateFor(m).Reboot(ctx, m.Observed.TrimmedValue("boot"))
	if err != nil {
		return err
	}
	if newest := seen.Trimmed("unbooted"); newest != "" {
		c.Warnf(code.KernelNotBooted, m.Name, "its boot loader has not chosen the newest kernel, %s", newest)
	}
	if !m.HasEffect(change.EffectKernelArguments) {
		return nil
	}
	return m.CheckKernelArguments(change.ObservedState(seen))
}
