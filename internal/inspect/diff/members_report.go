package diff

import (
	"bytes"

	"muster/internal/base/hint"
	"muster/internal/generate/redact"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// MemberChanges describes how two lists of members differ.
type MemberChanges struct {
	Before, Now []Member
	// Items has the changed items of each machine that is in both lists, by the machine's directory. An item is the path
	// of a file on the machine, or the name of another part of its boot config.
	Items map[string][]string
	// ChangesPXE is true if the PXE directory of the new members differs from the old one.
	ChangesPXE bool
}

// OfMembers returns a report for PrintSummary and PrintMarkdown, without an output directory. It has no Files.
func OfMembers(changes MemberChanges, private redact.PrivateValues, hints hint.Formatter) *Report {
	c := clusterChange{newClusterSnapshot(changes.Before), newClusterSnapshot(changes.Now), hints}
	r := &Report{changedItems: map[string][]string{}, isRefused: len(c.unsupportedChanges()) > 0, private: private, hints: hints}
	old := map[string]Member{}
	for _, m := range changes.Before {
		old[m.Folder()] = m
	}
	r.Machines = c.describeMachines(r.isRefused, func(i int) machineVerdict {
		m := changes.Now[i]
		before, existed := old[m.Folder()]
		if !existed {
			return machineVerdict{effect: New}
		}
		return judgeItems(before, m, changes.Items[m.Folder()])
	})
	if changes.ChangesPXE {
		r.Machines = append(r.Machines, Machine{Folder: layout.PXEDir, Effect: ServeAgain, Meaning: meanings[ServeAgain]})
	}
	now := map[string]Member{}
	for _, m := range changes.Now {
		now[m.Folder()] = m
	}
	for _, m := range r.Machines {
		if m.Effect != Nothing {
			r.changedItems[m.Folder] = nameAddons(old[m.Folder], now[m.Folder], changes.Items[m.Folder])
			r.maskMessages(r.changedItems[m.Folder])
		}
	}
	if !r.isRefused {
		r.Upgrade = c.upgradeMessage()
	}
	return r
}

// judgeItems returns the effect of the changed items of one machine.
func judgeItems(before, now Member, items []string) (v machineVerdict) {
	if len(items) == 0 {
		return machineVerdict{effect: Nothing}
	}
	onlyClusterWide := true
	for _, item := range items {
		if _, is := plan.ClusterWide(item, nil); !is {
			onlyClusterWide = false
			continue
		}
		was, _ := before.Read(item) // an added or removed file counts as empty
		is, _ := now.Read(item)
		was, _ = plan.ClusterWide(item, was)
		is, _ = plan.ClusterWide(item, is)
		v.isClusterWide = v.isClusterWide || !bytes.Equal(was, is) || before.hasFile(item) != now.hasFile(item)
	}
	v.effect = NextFirstBoot
	if v.isClusterWide && onlyClusterWide {
		v.effect = NextCluster
	}
	return v
}
