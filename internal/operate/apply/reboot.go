package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/operate/apply/change"
)

// dueIn returns why the machine's system waits for a reboot. templates/scripts/reboot.sh finds that out.
func dueIn(seen change.Observed) []string {
	return where(strings.Split(seen["reboot"], "\n"), func(cause string) bool { return cause != "" })
}

// decideReboot returns what a reboot is for. Only the spec's own changes make a run without -reboot exit with 1.
func (r *run) decideReboot(m *machine) string {
	awaited, due := m.AwaitsReboot(), dueIn(m.Observed)
	if m.newContainerd != nil {
		due = append(due, "the new containerd")
	}
	causes := strings.Join(slices.Concat(awaited, due), ", ")
	m.reboots = r.Reboot && causes != ""
	if m.reboots {
		return causes
	}
	m.Postpone(change.Arguments) // with a wrong one all machines would fail later, each at its next boot
	m.Postpone(change.ContainerdPackage)
	if len(awaited) > 0 {
		r.plan.NotApplied.addf(m.name, "%s, until the machine restarts: add -reboot", strings.Join(awaited, ", "))
	}
	if len(due) > 0 {
		r.plan.Warnings.addf(m.name, "a reboot is due, for %s: add -reboot", strings.Join(due, ", "))
	}
	return ""
}

// rebootIfDue asks a machine that has got updates whether they need a reboot.
func (r *run) rebootIfDue(ctx context.Context, m *machine) error {
	if m.reboots {
		return r.reboot(ctx, m)
	}
	if !m.patches {
		return nil
	}
	seen, err := r.call(ctx, m, r.patience(), "after_change", nil)
	due := strings.Join(dueIn(seen), ", ")
	switch {
	case err != nil || due == "":
		return err
	case r.Reboot:
		return r.reboot(ctx, m)
	}
	r.sayStep(m, "a reboot is due, for %s", due)
	r.recording.Lock()
	defer r.recording.Unlock()
	r.plan.RebootsDue = append(r.plan.RebootsDue, m.name)
	return nil
}

func (r *run) reboot(ctx context.Context, m *machine) error {
	if m.isPlane { // the drain may have taken minutes
		if err := r.awaitControlPlane(ctx); err != nil {
			return err
		}
	}
	r.sayStep(m, "reboot")
	m.rebooted = true
	boot := m.Observed.Word("boot")
	if _, err := r.call(ctx, m, r.patience(), "restart_machine "+shell.Quote(boot), nil); err != nil {
		return err
	}
	restarts := fmt.Errorf("%s is restarting", m.name)
	err := r.await(ctx, r.patience(), func() error {
		if err := r.refresh(ctx, m); err != nil || m.node.Status.NodeInfo.BootID != boot {
			return err
		}
		return restarts
	})
	if errors.Is(err, restarts) {
		return fmt.Errorf("%s has not come back from its reboot: see its console", m.name)
	}
	if err != nil {
		return err
	}
	seen, err := r.call(ctx, m, r.Timeout, "after_change", nil) // until pods start, their status is that of the last boot
	if err != nil {
		return err
	}
	if newest := seen.Word("unbooted"); newest != "" {
		r.say("  %s: warning: its boot loader has not chosen the newest kernel, %s", m.name, newest)
	}
	if !m.Needs(change.Arguments) {
		return nil
	}
	return m.LacksArguments(seen)
}
