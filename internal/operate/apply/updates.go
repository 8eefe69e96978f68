package apply

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/generate/redact"
	"muster/internal/operate/session"
	"muster/templates"
)

// osUpdates lists the OS updates that are available to a machine. It is parsed from the output of
// templates/scripts/list-updates.sh.
type osUpdates struct {
	// Each item of packages has the form "NAME VERSION".
	packages, kept, failures []string
	otherRelease             string
	interrupted, listed      bool
	// failedScriptlets has rpm's messages about scriptlets that have failed in an earlier run.
	failedScriptlets []string
	// oldKernels lists the kernel packages that exceed the OS's limit on installed kernels, and will be removed.
	oldKernels []string
	// These sizes are in MiB.
	bootFree, bootNeeded, bootFreed, size int
	knowsBootSpace                        bool
}

func parseOSUpdates(answer string) (u osUpdates) {
	for line := range strings.Lines(answer) {
		switch kind, rest, _ := strings.Cut(strings.TrimSpace(line), " "); kind {
		case "update":
			u.packages = append(u.packages, rest)
		case "kept":
			u.kept = append(u.kept, rest)
		case "failed":
			u.failures = append(u.failures, redact.Text(rest))
		case "release":
			u.otherRelease = rest
		case "interrupted":
			u.interrupted = true
		case "boot":
			_, err := fmt.Sscan(rest, &u.bootFree, &u.bootNeeded)
			u.knowsBootSpace = err == nil
		case "old":
			u.oldKernels = append(u.oldKernels, rest)
		case "freed":
			u.bootFreed = firstNumber(rest)
		case "size":
			u.size = firstNumber(rest)
		case "scriptlet":
			u.failedScriptlets = append(u.failedScriptlets, rest)
		case "listed":
			u.listed = true
		}
	}
	slices.Sort(u.packages)
	return u
}

func (m *comparedMachine) packageManager() string { return m.Plan.Profile.Packages.Manager.V }

// packageListTimeout is how long a machine may take to fetch its package lists.
const packageListTimeout = 5 * time.Minute

// readOSUpdates lists the available OS updates if the user passed -patch. It queries every selected machine, because
// their installed packages may differ.
func (r *clusterReader) readOSUpdates(ctx context.Context, all []*nodeState, jobs *jobBuilder) error {
	if !r.Patch {
		return nil
	}
	named := comparedMachines(pick.Where(all, func(m *nodeState) bool { return m.err == nil && r.isSelected(m) }))
	asked := pick.Where(named, func(m *comparedMachine) bool { return m.packageManager() != "" && !m.AddsOrRemovesOSMirror() })
	return session.InParallelWithProgress(r.Poller, func(ctx context.Context, m *comparedMachine) error {
		r.PrintStep(m.Node, "asking for updates")
		keys, err := newPackageKeyQuery(m)
		if err != nil {
			return err
		}
		limited, cancel := context.WithTimeout(ctx, packageListTimeout)
		defer cancel()
		variables := jobs.packageSourceVariables(m)
		variables["UPDATES_RELEASE"] = []string{m.Plan.Profile.Packages.UpdatesRelease()}
		seen, err := r.Call(limited, m.Node, 0, session.FormatBashArrays(variables)+keys.script+m.diskFloorAssignment()+"updates", nil)
		m.updates = parseOSUpdates(seen["updates"])
		if err != nil && !errors.Is(err, session.ErrNodeGone) {
			m.updates.failures = []string{err.Error()}
		}
		return context.Cause(ctx)
	})(ctx, asked)
}

var (
	kernelPackagePattern = regexp.MustCompile(`^(linux-image-|kernel(-core|[0-9.]*)? )`)
	// kubernetesPackagePattern matches the packages whose versions only the spec may change.
	kubernetesPackagePattern = regexp.MustCompile(`^(kubeadm|kubelet|kubectl|cri-o) `)
)

func (p *machinePlanner) planOSUpdates(m *comparedMachine) {
	u := m.updates
	switch {
	case !p.Patch:
		return
	case m.packageManager() == "" && m.Plan.Profile.StagesUpdates.V:
		p.plan.Warnings.Add(code.UpdatesUnavailable, m.Name,
			"-patch installs nothing, because its system has no packages; -reboot boots a staged update")
		return
	case m.packageManager() == "":
		p.plan.NotApplied.Add(code.UpdatesUnavailable, m.Name,
			"its updates, because its OS has no package manager: stage them on the machine (Fedora CoreOS: sudo rpm-ostree upgrade), "+
				"and run "+p.Common.Hints.Command("apply", "-no-spec", "-reboot"))
		return
	case m.AddsOrRemovesOSMirror():
		p.plan.NotApplied.Add(code.UpdatesUnavailable, m.Name,
			"its updates, because this run adds or removes the mirror that they come from: run the same command again")
		return
	case len(u.failedScriptlets) > 0:
		p.plan.Refusals.Add(code.UpdatesUnsafe, m.Name,
			"an RPM scriptlet has failed in an earlier update: fix the cause there, run dnf reinstall for its package, and delete "+
				"/var/lib/muster/scriptlets.failed\n"+strings.Join(u.failedScriptlets, "\n"))
		return
	case u.otherRelease != "":
		p.plan.Refusals.Addf(code.UpdatesUnsafe, m.Name,
			"its package sources have the release %s, and -patch never changes that: name the machine's own "+
				"release in them, or replace the machine", u.otherRelease)
		return
	case !u.listed:
		p.plan.NotApplied.Add(code.UpdatesUnavailable, m.Name, strings.Join(append([]string{"its updates, because they cannot be listed"},
			u.failures...), "\n"))
		return
	}
	for _, failure := range u.failures {
		p.plan.NotApplied.Add(code.UpdatesUnavailable, m.Name, "the updates of a package source that fails: "+failure)
	}
	if len(u.kept) > 0 {
		p.plan.Warnings.Add(code.UpdatesUnavailable, m.Name, wrapList("kept back, because they would remove a package or need a held one:",
			u.kept))
	}
	m.getsOSUpdates = len(u.packages) > 0 || u.interrupted
	if m.getsOSUpdates {
		p.plan.Warnings.Add(code.UpdatesIrreversible, "", "OS updates cannot be rolled back")
	}
	p.checkOSUpdates(m)
}

func (p *machinePlanner) checkOSUpdates(m *comparedMachine) {
	u := m.updates
	switch {
	case !slices.ContainsFunc(u.packages, kernelPackagePattern.MatchString):
	case !u.knowsBootSpace && p.Common.AcceptsUnknown(session.CheckBootSpace):
		p.plan.Assumptions.Add(code.BootSpaceUnknown, m.Name, "/boot has room for a new kernel")
	case !u.knowsBootSpace:
		unknown := &session.InconclusiveError{Check: session.CheckBootSpace,
			Cause: errors.New("df does not report the free space of /boot")}
		p.plan.Refusals.Add(code.BootSpaceUnknown, m.Name, unknown.Error())
	case u.bootFree+u.bootFreed < u.bootNeeded:
		p.plan.Refusals.Addf(code.DiskSpaceLow, m.Name,
			"/boot has %d MiB free, and a new kernel needs %d: remove some of the old kernels that the OS "+
				"keeps", u.bootFree+u.bootFreed, u.bootNeeded)
	}
	for _, update := range u.packages {
		name, version, _ := strings.Cut(update, " ")
		switch {
		case kubernetesPackagePattern.MatchString(update):
			p.plan.Refusals.Addf(code.UpdatesUnsafe, m.Name,
				"%s is not held, so the updates would install %s: run apt-mark hold %[1]s there, or with dnf "+
					"exclude it in its source", name, version)
		case m.changesContainerdMajorVersion(name, version) && !p.Reboot:
			p.plan.Refusals.Addf(code.UpdatesUnsafe, m.Name,
				"the updates include %s, which stops all containers: add -reboot, or pin its version in "+
					"packages.extra", update)
		case m.changesContainerdMajorVersion(name, version):
			m.containerdPackages = []string{m.versionedPackageName(name, version)}
		}
	}
}

// irreversibleChanges lists the machine's changes that a rollback cannot revert: OS updates, added packages, and
// changes that a reboot activates.
func (m *comparedMachine) irreversibleChanges() (items []string) {
	if m.getsOSUpdates {
		items = m.updates.packages
	}
	if m.needsReboot {
		items = slices.Concat(items, pendingRebootReasons(m.Observed), m.ChangesAwaitingReboot())
	}
	return slices.Concat(items, m.addedPackages())
}

func (j *applyJob) addOSUpdates() {
	if !j.getsOSUpdates {
		return
	}
	j.Steps = append(j.Steps, templates.StepUpdates, templates.StepConfirm)
	j.Add("UPDATES_RELEASE", j.Plan.Profile.Packages.UpdatesRelease())
	// The machine has listed its updates without the holds that this job adds.
	j.Add("planned_updates", slices.DeleteFunc(slices.Clone(j.updates.packages), j.isPinned)...)
	if len(j.updates.oldKernels) > 0 {
		j.Steps = append(j.Steps, templates.StepOldKernels)
		j.Add("old_kernels", j.updates.oldKernels...)
	}
}

// isPinned reports whether packages.extra sets the version of an update's package.
func (m *comparedMachine) isPinned(update string) bool {
	return slices.ContainsFunc(m.Conf.List("PACKAGES_EXTRA"), func(written string) bool {
		name, hasVersion := m.Plan.Profile.Packages.ParseName(written)
		return hasVersion && strings.HasPrefix(update, name+" ")
	})
}

// planLines returns the lines that describe the OS updates in the plan.
func (u osUpdates) planLines() (lines []string) {
	if u.interrupted {
		lines = append(lines, "finish an interrupted installation of packages, and install all updates")
	}
	if len(u.oldKernels) > 0 {
		lines = append(lines, wrapList("remove old kernels:", u.oldKernels))
	}
	if len(u.packages) == 1 {
		lines = append(lines, "1 update: "+u.packages[0])
	} else if len(u.packages) > 1 {
		lines = append(lines, wrapList(fmt.Sprint(len(u.packages), " updates:"), u.packages))
	}
	return lines
}

// wrapList returns a title followed by comma-separated items. The lines are wrapped to fit next to the plan's column
// of machine names.
func wrapList(title string, items []string) string {
	const width = 100
	lines := []string{title}
	for i, item := range items {
		if i < len(items)-1 {
			item += ","
		}
		if last := len(lines) - 1; len(lines[last])+len(item) < width {
			lines[last] += " " + item
		} else {
			lines = append(lines, "  "+item)
		}
	}
	return strings.Join(lines, "\n")
}
