package apply

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/templates"
)

// mountDecision describes how a machine would set up a mount, or why it cannot.
type mountDecision struct {
	change.Mount
	// problem is empty if the mount can be set up. In that case, disk describes the device to mount.
	problem, disk string
	formats       bool
	// switchesFileSystem is true if the disk has a different file system than the one that was last mounted at this
	// path.
	switchesFileSystem bool
	// answer is the machine's decision, exactly as printed. The job decides again, and formats nothing unless its
	// decision is identical.
	answer string
}

// checkFormatFlag rejects a -format-disk path that is not in system.mounts. A misspelt path would otherwise be
// ignored.
func (r *runRequest) checkFormatFlag() error {
	for _, path := range r.Format {
		if !slices.ContainsFunc(r.desired, func(w *change.DesiredState) bool { return w.HasMount(path) }) {
			return fmt.Errorf("-format-disk %s: system.mounts has no such path; pass the mount point, not the device", path)
		}
	}
	return nil
}

// choicesFor returns the user's choices for one node. -format-disk may replace a missing disk only on a node that the
// command line names. Otherwise a run that adds the same mount to other nodes could replace a disk that is merely slow
// to appear.
func (r *runRequest) choicesFor(node string) change.UserChoices {
	choices := r.UserChoices
	if slices.Contains(r.Names, node) {
		choices.Replace = r.Format
	}
	return choices
}

// examineDisks asks a machine which disks it would use for its new mounts.
func (r *clusterReader) examineDisks(ctx context.Context, m *comparedMachine) error {
	if len(m.MountsToSetUp()) == 0 {
		return nil
	}
	r.Progressf("  %s: examining its disks", m.Name)
	answers, err := r.Call(ctx, m.Node, r.Timeout, m.mountPlanScript(), nil)
	maps.Copy(m.Observed, answers)
	return err
}

func (m *comparedMachine) mountPlanScript() string {
	variables := m.mountVariables(m.MountsToSetUp())
	variables["packages"] = m.addedPackages()
	return string(templates.PlanMountsScript()) + session.FormatBashArrays(variables) + "plan_mounts"
}

// mountVariables returns the variables of the first boot's mount script, restricted to the given mounts.
func (m *comparedMachine) mountVariables(mounts []change.Mount) map[string][]string {
	var lines, selected, replaced, oldSources, attached []string
	for _, mount := range mounts {
		lines = append(lines, mount.Line)
		isItsSelector := func(line string) bool { return strings.HasPrefix("PARTLABEL="+line, mount.Source+" ") }
		selected = append(selected, pick.Where(m.Conf.List("MOUNTS_SELECTED"), isItsSelector)...)
		if m.ReplacesMount(mount.Path) {
			replaced = append(replaced, mount.Path)
			oldSources = append(oldSources, m.OldMountSource(mount.Path))
		}
	}
	for _, volume := range m.Object.Status.VolumesAttached {
		_, id, _ := strings.Cut(volume.Name, "^") // the name has the form kubernetes.io/csi/DRIVER^ID
		attached = append(attached, id)
	}
	needs := map[string][]string{
		"MOUNTS": lines, "MOUNTS_SELECTED": selected, "attached_volumes": attached,
		"replaced_mounts": replaced, "replaced_sources": oldSources,
		"MOUNTS_FORMAT": m.Conf.List("MOUNTS_FORMAT"), "MOUNTS_NAMED": m.Conf.List("MOUNTS_NAMED"),
		"MOUNTS_RANDOM": m.Conf.List("MOUNTS_RANDOM"), "MOUNTS_IN_CLOUD": m.Conf.List("MOUNTS_IN_CLOUD"),
	}
	return needs
}

// mountDecisionPattern matches the output of decide_mounts in templates/scripts/add-mounts.sh.
var mountDecisionPattern = regexp.MustCompile(`(?m)^(\S+) (format|mount|switch|refuse) \S+ \S+ (.*(?:\n .*)*)`)

func (m *comparedMachine) decideMount(mount change.Mount) mountDecision {
	if owner := m.ServiceWithDataOn(mount.Path); owner != "" {
		return mountDecision{Mount: mount, problem: describeImmovableData(owner, mount.Path, m.ReplacesMount(mount.Path))}
	}
	if file := m.ChangedFileBelow(mount); file != "" {
		return mountDecision{Mount: mount, problem: "the mount would hide " + file + ": add the mount first, and the file in a later run"}
	}
	for _, found := range mountDecisionPattern.FindAllStringSubmatch(m.Observed["plan_mounts"], -1) {
		path := found[1]
		action := found[2]
		text := found[3]
		if path != mount.Path {
			continue
		}
		if action == "refuse" {
			return mountDecision{Mount: mount, problem: text}
		}
		return mountDecision{Mount: mount, disk: text, formats: action == "format", switchesFileSystem: action == "switch",
			answer: found[0]}
	}
	return mountDecision{Mount: mount, problem: "the machine did not report its disks: run the same command again"}
}

// describeImmovableData explains why the data of etcd, the kubelet or the container runtime cannot move to another
// disk while the node runs.
func describeImmovableData(owner, path string, isUnmounted bool) string {
	text := change.ImmovableDataReason(owner) + ": "
	if isUnmounted {
		text += "mount the old disk again with mount " + shell.QuoteIfNeeded(path) + ", and to change the disk "
	}
	return text + change.ReplaceNodeAdvice
}

// canSetUpMount reports whether a mount has no problem, and -format-disk allows any formatting that it needs.
func (r *runRequest) canSetUpMount(d mountDecision) bool {
	return d.problem == "" && (!d.formats || slices.Contains(r.Format, d.Path))
}

// firstPostponedMount returns the first new mount point that a machine does not get in this run, or "". Software that is
// installed before its mount writes to the OS disk, and these files then block the mount. Mounts for etcd, the kubelet
// or the runtime are ignored, because new software need not wait for them.
func (r *runRequest) firstPostponedMount(m *comparedMachine) string {
	for _, mount := range m.MountsToSetUp() {
		if !r.canSetUpMount(m.decideMount(mount)) && m.ServiceWithDataOn(mount.Path) == "" {
			return mount.Path
		}
	}
	return ""
}

// mountBlockingAddon returns "PATH on NODE" for a postponed mount that a new add-on has to wait for, or "".
func (d *planDraft) mountBlockingAddon(a addon) string {
	if a.isCNI || d.replacedAddonDigest(a) != "" || d.record.Addons[a.digest] != "" || len(d.inspections[a.digest].revisions) > 0 {
		return ""
	}
	for _, m := range d.machines {
		if path := d.firstPostponedMount(m); path != "" {
			return path + " on " + m.Name
		}
	}
	return ""
}

// postponeMountDependents postpones a machine's new units while one of its mounts is postponed. Add-ons that are
// already installed are still changed, with a warning.
func (p *machinePlanner) postponeMountDependents(m *comparedMachine) {
	path := p.firstPostponedMount(m)
	if path == "" {
		return
	}
	for _, unit := range m.PostponeNewUnits() {
		p.plan.NotApplied.Addf(code.ChangePostponed, m.Name, "units: the new unit %s waits for the mount %s", unit, path)
	}
	if slices.ContainsFunc(p.addons, func(a addon) bool { return !a.isCNI }) {
		p.plan.Warnings.Addf(code.MountFailed, m.Name,
			"add-ons are changed although %s is not mounted: what they write there goes to the OS disk", path)
	}
}

// planMounts plans either all new mounts of a machine or none, because one mount may depend on another.
func (p *machinePlanner) planMounts(m *comparedMachine) {
	p.postponeMountDependents(m)
	var ready []mountDecision
	for _, mount := range m.MountsToSetUp() {
		if d := m.decideMount(mount); p.acceptMount(m, d) {
			ready = append(ready, d)
		} else {
			m.Postpone(change.EffectMounts)
		}
	}
	for _, d := range ready {
		if !slices.Contains(m.MountsToSetUp(), d.Mount) {
			p.plan.NotApplied.Addf(code.ChangePostponed, m.Name, "disks: %s waits for the machine's other new mounts", d.Path)
			continue
		}
		m.mounts = append(m.mounts, d)
		if d.formats {
			p.plan.Changes.Addf(m.Name, "disks: FORMAT %s as %s, and mount it at %s", d.disk, d.Type, d.Path)
		} else {
			p.plan.Changes.Addf(m.Name, "disks: mount %s at %s, without formatting", d.disk, d.Path)
		}
		if d.formats && m.ReplacesMount(d.Path) {
			p.plan.Warnings.Addf(code.MountDataChanged, m.Name, "%s will be empty, and its old disk is no longer mounted if it returns",
				d.Path)
		}
		if d.switchesFileSystem {
			p.plan.Warnings.Addf(code.MountDataChanged, m.Name,
				"%s gets another file system than it last had, so its data may be outdated; "+
					"if the last disk is only late, wait for it", d.Path)
		}
	}
	p.warnAboutMounts(m)
}

// acceptMount reports whether a mount can be set up, and otherwise adds the reason to the plan. A problem stops the
// whole run only if -format-disk names the mount.
func (p *machinePlanner) acceptMount(m *comparedMachine, d mountDecision) bool {
	switch {
	case p.canSetUpMount(d):
		return true
	case d.problem != "" && slices.Contains(p.Format, d.Path):
		p.plan.Refusals.Addf(code.MountFailed, m.Name, "cannot mount %s: %s", d.Path, d.problem)
	case d.problem != "":
		p.plan.NotApplied.Addf(code.MountFailed, m.Name, "disks: cannot mount %s: %s", d.Path, d.problem)
	default:
		p.plan.NotApplied.Addf(code.MountNeedsFormat, m.Name,
			"disks: %s needs a file system on %s; to format that disk, add:\n  -format-disk %s",
			d.Path, d.disk, shell.QuoteIfNeeded(d.Path))
	}
	return false
}

func (p *machinePlanner) warnAboutMounts(m *comparedMachine) {
	for _, path := range m.MissingMounts() {
		switch owner := m.ServiceWithDataOn(path); {
		case !m.HasMount(path), m.ReplacesMount(path):
		case owner != "":
			p.plan.Warnings.Addf(code.MountFailed, m.Name, "%s is not mounted, and %s", path, describeImmovableData(owner, path, true))
		default:
			p.plan.Warnings.Addf(code.MountFailed, m.Name,
				"%s is not mounted; reconnect or replace its disk (docs/operate/disk-replace.md), then run:\n"+
					"  %s", path, p.Common.Hints.Command("apply", m.Name, "-format-disk", path))
		}
	}
	for _, path := range p.choicesFor(m.Name).Replace {
		if slices.Contains(m.MountedPaths(), path) {
			p.plan.Warnings.Addf(code.MountInUse, m.Name, "%s is still mounted, so -format-disk does not replace its disk", path)
		}
	}
}

func (j *applyJob) addMounts() {
	if len(j.mounts) == 0 {
		return
	}
	j.Steps = append(j.Steps, templates.StepMounts)
	var mounts []change.Mount
	for _, d := range j.mounts {
		mounts = append(mounts, d.Mount)
		j.Add("mount_plan", d.answer)
	}
	maps.Copy(j.Variables, j.mountVariables(mounts))
}
