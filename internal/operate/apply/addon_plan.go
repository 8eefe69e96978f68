package apply

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/drift"
)

func (p *clusterPlanner) compareAddons(founder *machine, wanted []addon) {
	p.checkCNI(founder)
	cni := pick.Where(wanted, func(a addon) bool { return a.isCNI })
	p.decideAddons(wanted)
	p.checkTunnels(cni)
	p.planFirstBoots()
	if !p.hasAllPlanes() {
		return
	}
	if len(p.addons) == 0 {
		p.record.Rollouts = nil
	}
	p.warnOfRemovedAddons(wanted)
	byDigest := namesByDigest(wanted)
	names := slices.Collect(maps.Values(byDigest))
	maps.DeleteFunc(p.record.Addons, func(digest, name string) bool { return byDigest[digest] == "" && !slices.Contains(names, name) })
	maps.DeleteFunc(p.record.AddonStates, func(name string, _ change.AddonState) bool { return !slices.Contains(names, name) })
}

func (p *clusterPlanner) decideAddons(wanted []addon) {
	// Calico's CRDs must not change without its operator.
	holdsCNI := slices.ContainsFunc(wanted, func(a addon) bool { return a.isCNI && p.isDue(a) && p.awaitsConsent(a) })
	names := namesByDigest(p.wantedAddons)
	for _, a := range wanted {
		// An old form is forgotten before the new one is installed. If that fails halfway, the old spec installs it again.
		if p.decideAddon(a, a.isCNI && holdsCNI) {
			maps.DeleteFunc(p.record.Addons, func(digest, name string) bool { return name == a.name && names[digest] == "" })
		}
	}
}

// isDue reports whether the run would install an add-on if nobody else had changed it.
func (s *clusterState) isDue(a addon) bool {
	return !slices.Contains(s.Keep, a.name) && (s.record.Addons[a.digest] == "" || s.overwrites(a))
}

func (r *request) overwrites(a addon) bool { return slices.Contains(r.Overwrite, a.name) }

func (s *clusterState) awaitsConsent(a addon) bool {
	return s.inspections[a.digest].drift != "" && !s.overwrites(a)
}

// decideAddon returns false if the add-on differs from the spec, and stays as it is for now.
func (p *clusterPlanner) decideAddon(a addon, isHeld bool) bool {
	found := p.inspections[a.digest]
	state, hasState := p.record.AddonStates[a.name]
	isRecorded := p.record.Addons[a.digest] != ""
	hasNewDrift := found.drift != "" && state.Kept != a.digest
	isUnknown := !hasState && p.installed(a) == "" && p.record.Rollouts == nil
	if a.isChart && found.drift == "" {
		p.trustRevisions(a, found.revisions)
	}
	switch {
	case slices.Contains(p.Keep, a.name) && (!isRecorded || hasNewDrift):
		p.record.Addons[a.digest] = a.name
		p.record.AddonStates[a.name] = change.AddonState{Revisions: p.record.AddonStates[a.name].Revisions, Kept: a.digest}
		p.plan.Changes.Addf("", "keep the add-on %s as it is", a.name)
	case !p.isDue(a):
		if hasNewDrift {
			p.plan.Warnings.Add(code.DriftKept, "", driftAdvice(a, found))
		}
		p.planLeftovers(a, found)
	case p.awaitsConsent(a):
		p.plan.NotApplied.Add(code.DriftConflict, "", driftAdvice(a, found))
		return false
	case isUnknown && found.isAsWanted() && !p.overwrites(a):
		p.record.Addons[a.digest] = a.name
		p.planLeftovers(a, found)
	case !p.hasAllPlanes():
		p.plan.NotApplied.Addf(code.NeedsAllControlPlanes, "", "the add-on %s; %s", a.name, needsAllPlanes)
		return false
	case p.awaitedMount(a) != "":
		p.plan.NotApplied.Addf(code.ChangePostponed, "", "the new add-on %s waits for the mount %s", a.name, p.awaitedMount(a))
		return false
	case isHeld:
		p.plan.NotApplied.Addf(code.ChangePostponed, "", "the add-on %s, because another part of the CNI plugin has drifted", a.name)
		return false
	default:
		p.planInstallation(a, found)
	}
	return true
}

func driftAdvice(a addon, found inspection) string {
	return fmt.Sprintf("the add-on %s %s\nto leave it as it is, add: -keep %s\n"+
		"to install the spec's, which can downgrade it and delete objects, add: -overwrite %[3]s", a.name, found.drift,
		shell.QuoteIfNeeded(a.name))
}

// trustRevisions lets later runs replace these revisions, when the files that prove them to be Muster's are gone.
func (s *clusterState) trustRevisions(a addon, revisions []drift.Revision) {
	state := s.record.AddonStates[a.name]
	state.Revisions = nil
	for _, r := range revisions {
		state.Revisions = append(state.Revisions, s.revisionDigest(r))
	}
	s.record.AddonStates[a.name] = state
}

func (p *clusterPlanner) planInstallation(a addon, found inspection) {
	p.addons = append(p.addons, a)
	title := "the add-on " + a.name
	if p.record.Addons[a.digest] == "" {
		p.edits = append(p.edits, edit{title: title, part: title, was: p.installed(a), is: a.digest})
	}
	delete(p.record.Addons, a.digest)
	p.plan.Changes.Add("", "install "+title+found.versions())
	if p.lacksAddonRecord && !a.isChart && found.drift == "" {
		p.plan.Warnings.Addf(code.DriftUnknown, "", "the cluster has no record of %s, so gen applies it again; it has not drifted", title)
	}
	switch {
	case found.drift != "":
		p.plan.Warnings.Addf(code.DriftOverwritten, "", "-overwrite replaces %s, which %s", title, found.drift)
	case len(found.Edits) > 0 && p.overwrites(a):
		p.plan.Warnings.Addf(code.DriftOverwritten, "", "-overwrite resets these fields of %s: %s", title, describeEdits(found.Edits))
	case len(found.Edits) > 0:
		p.plan.Warnings.Addf(code.DriftOverwritten, "", "%s may reset these fields, unless you add -keep %s: %s", title, a.name,
			describeEdits(found.Edits))
	}
	p.planDepartures(a, found)
	for _, scaled := range found.Scaled {
		if p.overwrites(a) {
			p.plan.Warnings.Addf(code.DriftOverwritten, "", "the %s was scaled to %d, and gets the replica count of %s", scaled.ID,
				scaled.Replicas, title)
		} else {
			p.plan.Warnings.Addf(code.DriftKept, "", "the %s was scaled to %d, and keeps that count unless you add -overwrite %s",
				scaled.ID,
				scaled.Replicas, shell.QuoteIfNeeded(a.name))
		}
	}
	if path.Base(a.name) == "cilium" && !restartsAgents(p.addonFiles[a.valuesDigest]) {
		p.plan.Warnings.Add(code.AddonRestartRequired, "",
			"Cilium's agents read most values only when they start: the value rollOutCiliumPods: true restarts them")
	}
}

// restartsAgents reports whether Cilium's values make the chart restart its agents after a change.
func restartsAgents(values []byte) bool {
	set, unreadable := decode.ParseHelmValues(values)
	return unreadable == nil && set["rollOutCiliumPods"] == true
}

// versions returns the end of the plan's line.
func (i inspection) versions() string {
	switch {
	case len(i.revisions) == 0 || i.wanted.Version == "":
		return ""
	case i.revisions[0].Inputs().Version == i.wanted.Version:
		return " (version " + i.wanted.Version + ")"
	}
	return fmt.Sprintf(" (version %s -> %s), with its CRDs", i.revisions[0].Inputs().Version, i.wanted.Version)
}

func (p *clusterPlanner) warnOfRemovedAddons(wanted []addon) {
	for _, name := range pick.Without(slices.Sorted(maps.Values(p.record.Addons)), slices.Collect(maps.Values(namesByDigest(wanted)))) {
		advice := "remove it with kubectl or helm, unless another tool manages it now"
		switch {
		case slices.ContainsFunc(p.addons, func(a addon) bool { return a.isChart && path.Base(a.name) == path.Base(name) }):
			advice = "Helm cannot move a release, so the new one fails if both have the same cluster-scoped objects; " +
				`see docs/addon-upgrades.md, "Move a chart to another namespace"`
		case len(p.addons) > 0: // another namespace or file name makes another add-on
			advice = "if a new add-on replaces it, do not delete it as a whole, because they may share objects such as CRDs"
		}
		p.plan.Warnings.Addf(code.Leftover, "", "the add-on %s has left the spec, and stays in the cluster: %s", name, advice)
	}
}
