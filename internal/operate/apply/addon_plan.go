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

func (p *clusterPlanner) compareAddons(founder *comparedMachine, wanted []addon) {
	p.checkImmutableCNISettings(founder)
	cni := pick.Where(wanted, func(a addon) bool { return a.isCNI })
	p.planAddons(wanted)
	p.checkTunnelPorts(cni)
	p.planFirstBoots()
	if !p.hasAllControlPlanes() {
		return
	}
	if len(p.addons) == 0 {
		p.record.Rollouts = nil
	}
	p.warnAboutRemovedAddons(wanted)
	byDigest := addonNamesByDigest(wanted)
	names := slices.Collect(maps.Values(byDigest))
	maps.DeleteFunc(p.record.Addons, func(digest, name string) bool { return byDigest[digest] == "" && !slices.Contains(names, name) })
	maps.DeleteFunc(p.record.AddonStates, func(name string, _ change.AddonState) bool { return !slices.Contains(names, name) })
}

func (p *clusterPlanner) planAddons(wanted []addon) {
	// If one CNI add-on is blocked by drift, postpone all of them. Calico's CRDs must not change without its operator.
	holdsCNI := slices.ContainsFunc(wanted, func(a addon) bool { return a.isCNI && p.needsInstall(a) && p.isBlockedByDrift(a) })
	names := addonNamesByDigest(p.wantedAddons)
	for _, a := range wanted {
		// Remove the add-on's old digest from the record before the new version is installed. If the installation
		// fails halfway, applying the old spec then reinstalls the old version.
		if p.planAddon(a, a.isCNI && holdsCNI) {
			maps.DeleteFunc(p.record.Addons, func(digest, name string) bool { return name == a.name && names[digest] == "" })
		}
	}
}

// needsInstall reports whether the run would install an add-on, provided that the add-on has not drifted.
func (s *clusterState) needsInstall(a addon) bool {
	return !slices.Contains(s.Keep, a.name) && (s.record.Addons[a.digest] == "" || s.isOverwriteRequested(a))
}

func (r *runRequest) isOverwriteRequested(a addon) bool { return slices.Contains(r.Overwrite, a.name) }

func (s *clusterState) isBlockedByDrift(a addon) bool {
	return s.inspections[a.digest].driftReason != "" && !s.isOverwriteRequested(a)
}

// planAddon decides whether to keep, skip or install an add-on. It returns false if the add-on differs from the spec,
// but this run cannot install it.
func (p *clusterPlanner) planAddon(a addon, isHeld bool) bool {
	found := p.inspections[a.digest]
	state, hasState := p.record.AddonStates[a.name]
	isRecorded := p.record.Addons[a.digest] != ""
	hasNewDrift := found.driftReason != "" && state.Kept != a.digest
	isUnknown := !hasState && p.replacedAddonDigest(a) == "" && p.record.Rollouts == nil
	if a.isChart && found.driftReason == "" {
		p.trustRevisions(a, found.revisions)
	}
	switch {
	case slices.Contains(p.Keep, a.name) && (!isRecorded || hasNewDrift):
		p.record.Addons[a.digest] = a.name
		p.record.AddonStates[a.name] = change.AddonState{Revisions: p.record.AddonStates[a.name].Revisions, Kept: a.digest}
		p.plan.Changes.Addf("", "keep the add-on %s as it is", a.name)
	case !p.needsInstall(a):
		if hasNewDrift {
			p.plan.Warnings.Add(code.DriftKept, "", driftAdvice(a, found))
		}
		p.planLeftoverData(a, found)
	case p.isBlockedByDrift(a):
		p.plan.NotApplied.Add(code.DriftConflict, "", driftAdvice(a, found))
		return false
	case isUnknown && found.isDeployedAsSpecified() && !p.isOverwriteRequested(a):
		p.record.Addons[a.digest] = a.name
		p.planLeftoverData(a, found)
	case !p.hasAllControlPlanes():
		p.plan.NotApplied.Addf(code.NeedsAllControlPlanes, "", "the add-on %s; %s", a.name, needsAllControlPlanesHint)
		return false
	case p.mountBlockingAddon(a) != "":
		p.plan.NotApplied.Addf(code.ChangePostponed, "", "the new add-on %s waits for the mount %s", a.name, p.mountBlockingAddon(a))
		return false
	case isHeld:
		p.plan.NotApplied.Addf(code.ChangePostponed, "", "the add-on %s, because another part of the CNI plugin has drifted", a.name)
		return false
	default:
		p.planInstallation(a, found)
	}
	return true
}

func driftAdvice(a addon, found addonInspection) string {
	return fmt.Sprintf("the add-on %s %s\nto leave it as it is, add: -keep %s\n"+
		"to install the spec's, which can downgrade it and delete objects, add: -overwrite %[3]s", a.name, found.driftReason,
		shell.QuoteIfNeeded(a.name))
}

// trustRevisions records that Muster has created these Helm revisions. Later runs may then replace the revisions, even
// after the files that prove their origin are gone.
func (s *clusterState) trustRevisions(a addon, revisions []drift.Revision) {
	state := s.record.AddonStates[a.name]
	state.Revisions = nil
	for _, r := range revisions {
		state.Revisions = append(state.Revisions, s.revisionDigest(r))
	}
	s.record.AddonStates[a.name] = state
}

func (p *clusterPlanner) planInstallation(a addon, found addonInspection) {
	p.addons = append(p.addons, a)
	title := "the add-on " + a.name
	if p.record.Addons[a.digest] == "" {
		p.valueChanges = append(p.valueChanges, valueChange{title: title, subject: title, was: p.replacedAddonDigest(a), is: a.digest})
	}
	delete(p.record.Addons, a.digest)
	p.plan.Changes.Add("", "install "+title+found.versionSuffix())
	if p.lacksAddonRecord && !a.isChart && found.driftReason == "" {
		p.plan.Warnings.Addf(code.DriftUnknown, "", "the cluster has no record of %s, so gen applies it again; it has not drifted", title)
	}
	switch {
	case found.driftReason != "":
		p.plan.Warnings.Addf(code.DriftOverwritten, "", "-overwrite replaces %s, which %s", title, found.driftReason)
	case len(found.Edits) > 0 && p.isOverwriteRequested(a):
		p.plan.Warnings.Addf(code.DriftOverwritten, "", "-overwrite resets these fields of %s: %s", title, describeFieldEdits(found.Edits))
	case len(found.Edits) > 0:
		p.plan.Warnings.Addf(code.DriftOverwritten, "", "%s may reset these fields, unless you add -keep %s: %s", title, a.name,
			describeFieldEdits(found.Edits))
	}
	p.planDataLeavingChart(a, found)
	for _, scaled := range found.Scaled {
		if p.isOverwriteRequested(a) {
			p.plan.Warnings.Addf(code.DriftOverwritten, "", "the %s was scaled to %d, and gets the replica count of %s", scaled.ID,
				scaled.Replicas, title)
		} else {
			p.plan.Warnings.Addf(code.DriftKept, "", "the %s was scaled to %d, and keeps that count unless you add -overwrite %s",
				scaled.ID,
				scaled.Replicas, shell.QuoteIfNeeded(a.name))
		}
	}
	switch {
	case path.Base(a.name) != "cilium":
	case restartsCiliumAgents(p.addonFiles[a.valuesDigest]):
		p.plan.Changes.Add("", "restart Cilium's pods whose settings change")
	default:
		p.plan.Warnings.Add(code.AddonRestartRequired, "",
			"Cilium's agents read most values only when they start: the value rollOutCiliumPods: true restarts them")
	}
}

// restartsCiliumAgents reports whether Cilium's Helm values make the chart restart its agents after a change.
func restartsCiliumAgents(values []byte) bool {
	set, unreadable := decode.ParseHelmValues(values)
	return unreadable == nil && set["rollOutCiliumPods"] == true
}

// versionSuffix returns the chart version, or its change, to append to the add-on's line in the plan.
func (i addonInspection) versionSuffix() string {
	switch {
	case len(i.revisions) == 0 || i.wanted.Version == "":
		return ""
	case i.revisions[0].Inputs().Version == i.wanted.Version:
		return " (version " + i.wanted.Version + ")"
	}
	return fmt.Sprintf(" (version %s -> %s), with its CRDs", i.revisions[0].Inputs().Version, i.wanted.Version)
}

func (p *clusterPlanner) warnAboutRemovedAddons(wanted []addon) {
	for _, name := range pick.Without(slices.Sorted(maps.Values(p.record.Addons)),
		slices.Collect(maps.Values(addonNamesByDigest(wanted)))) {
		advice := "remove it with kubectl or helm, unless another tool manages it now"
		switch {
		case slices.ContainsFunc(p.addons, func(a addon) bool { return a.isChart && path.Base(a.name) == path.Base(name) }):
			advice = "Helm cannot move a release, so the new one fails if both have the same cluster-scoped objects; " +
				`see docs/operate/addon-upgrades.md, "Move a chart to another namespace"`
		case len(p.addons) > 0: // a new namespace or file name makes gen treat an add-on as a different one
			advice = "if a new add-on replaces it, do not delete it as a whole, because they may share objects such as CRDs"
		}
		p.plan.Warnings.Addf(code.Leftover, "", "the add-on %s has left the spec, and stays in the cluster: %s", name, advice)
	}
}
