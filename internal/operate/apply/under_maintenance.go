package apply

import (
	"errors"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/session"
)

// A run changes a machine under maintenance only if the user names it, and never uncordons it. Otherwise the machine
// counts as down, even while it is on.

var errUnderMaintenance = errors.New("it is under maintenance")

func (n *nodeState) isSkippedForMaintenance() bool { return errors.Is(n.err, errUnderMaintenance) }

// postponeControlPlanes keeps a run without the spec from patching or rebooting a control plane while another one is
// under maintenance. The workers need not wait.
func (d *planDraft) postponeControlPlanes() {
	away := pick.Where(d.allNodes.ControlPlanes(), (*session.Node).IsUnderMaintenance)
	if len(away) == 0 {
		return
	}
	postponed := pick.Where(d.machines, func(m *comparedMachine) bool {
		return m.IsControlPlane && !slices.Contains(away, m.Node) && d.mayPatchOrReboot(m)
	})
	for _, m := range postponed {
		d.plan.NotApplied.Addf(code.ChangePostponed, m.Name,
			"its updates or its reboot, because the control plane %s is under maintenance: first run %s",
			session.JoinNames(away), d.Common.Hints.Command("uncordon", away[0].Name))
	}
	d.machines = pick.Without(d.machines, postponed)
}

func (d *planDraft) mayPatchOrReboot(m *comparedMachine) bool {
	isRebootDue := d.RebootNow || len(m.ChangesAwaitingReboot())+len(pendingRebootReasons(m.Observed)) > 0
	return len(m.updates.packages) > 0 || m.updates.interrupted || (d.Reboot && isRebootDue)
}
