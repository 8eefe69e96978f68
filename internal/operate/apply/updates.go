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

// updates is a machine's answer to the call of that name. templates/scripts/list-updates.sh has its format.
type updates struct {
	// packages are "NAME VERSION".
	packages, kept, failures []string
	otherRelease             string
	interrupted, listed      bool
	// oldKernels are the packages that the system's own limit removes.
	oldKernels []string
	// These are MiB.
	bootFree, bootNeeded, bootFreed, size int
	knowsBootSpace, hasReleasever         bool
}

func parseUpdates(answer string) (u updates) {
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
			u.bootFreed = numberIn(rest)
		case "size":
			u.size = numberIn(rest)
		case "releasever":
			u.hasReleasever = true
		case "listed":
			u.listed = true
		}
	}
	slices.Sort(u.packages)
	return u
}

func (m *machine) manager() string { return m.Plan.Profile.Packages.Manager.V }

// listLimit is how long a machine may take to fetch its package lists.
const listLimit = 5 * time.Minute

// readUpdates asks each machine, because no two need have the same packages.
func (r *reader) readUpdates(ctx context.Context, all []*nodeState, jobs *jobBuilder) error {
	if !r.Patch {
		return nil
	}
	named := machinesOf(pick.Where(all, func(m *nodeState) bool { return m.trouble == nil && r.names(m) }))
	asked := pick.Where(named, func(m *machine) bool { return m.manager() != "" })
	return session.InParallelWithProgress(r.Poller, func(ctx context.Context, m *machine) error {
		r.PrintStep(m.Node, "asking for updates")
		keys, err := keyInquiryFor(m)
		if err != nil {
			return err
		}
		limited, cancel := context.WithTimeout(ctx, listLimit)
		defer cancel()
		seen, err := r.Call(limited, m.Node, 0, session.FormatBashArrays(jobs.sourcesOf(m))+keys.script+m.floorOfCalls()+"updates", nil)
		m.updates = parseUpdates(seen["updates"])
		if err != nil && !errors.Is(err, session.ErrNodeGone) {
			m.updates.failures = []string{err.Error()}
		}
		return context.Cause(ctx)
	})(ctx, asked)
}

var (
	kernelPackage = regexp.MustCompile(`^(linux-image-|kernel(-core|[0-9.]*)? )`)
	// ofKubernetes are the packages whose versions only the spec chooses.
	ofKubernetes = regexp.MustCompile(`^(kubeadm|kubelet|kubectl|cri-o) `)
)

func (p *machinePlanner) decideUpdates(m *machine) {
	u := m.updates
	switch {
	case !p.Patch:
		return
	case m.manager() == "":
		p.plan.Warnings.Add(code.UpdatesUnavailable, m.Name,
			"-patch installs nothing, because its system has no packages; -reboot boots a staged update")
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
	if m.Plan.Profile.Packages.LockedRelease.V && !u.hasReleasever {
		p.plan.Warnings.Add(code.UpdatesUnavailable, m.Name,
			"its system gets no updates, because dnf sees only the release of its image: add "+
				"{path: /etc/dnf/vars/releasever, contents: latest} to files")
	}
	if len(u.kept) > 0 {
		p.plan.Warnings.Add(code.UpdatesUnavailable, m.Name, wrapped("kept back, because they would remove a package or need a held one:",
			u.kept))
	}
	m.patches = len(u.packages) > 0 || u.interrupted
	if m.patches {
		p.plan.Warnings.Add(code.UpdatesIrreversible, "", "OS updates cannot be rolled back")
	}
	p.checkUpdates(m)
}

func (p *machinePlanner) checkUpdates(m *machine) {
	u := m.updates
	switch {
	case !slices.ContainsFunc(u.packages, kernelPackage.MatchString):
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
		case ofKubernetes.MatchString(update):
			p.plan.Refusals.Addf(code.UpdatesUnsafe, m.Name,
				"%s is not held, so the updates would install %s: run apt-mark hold %[1]s there, or with dnf "+
					"exclude it in its source", name, version)
		case m.isOtherContainerd(name, version) && !p.Reboot:
			p.plan.Refusals.Addf(code.UpdatesUnsafe, m.Name,
				"the updates include %s, which stops all containers: add -reboot, or pin its version in "+
					"packages.extra", update)
		case m.isOtherContainerd(name, version):
			m.newContainerd = []string{m.withVersion(name, version)}
		}
	}
}

// lastingChanges names what no undo takes back.
func (m *machine) lastingChanges() (items []string) {
	if m.patches {
		items = m.updates.packages
	}
	if m.reboots {
		items = slices.Concat(items, dueIn(m.Observed), m.AwaitsReboot())
	}
	return slices.Concat(items, m.addedPackages())
}

func (j *job) addUpdates() {
	if !j.patches {
		return
	}
	j.Steps = append(j.Steps, templates.StepUpdates, templates.StepConfirm)
	if len(j.updates.oldKernels) > 0 {
		j.Steps = append(j.Steps, templates.StepOldKernels)
		j.Add("old_kernels", j.updates.oldKernels...)
	}
}

// lines returns the plan's lines for the updates.
func (u updates) lines() (lines []string) {
	if u.interrupted {
		lines = append(lines, "finish an interrupted installation of packages, and install all updates")
	}
	if len(u.oldKernels) > 0 {
		lines = append(lines, wrapped("remove old kernels:", u.oldKernels))
	}
	if len(u.packages) == 1 {
		lines = append(lines, "1 update: "+u.packages[0])
	} else if len(u.packages) > 1 {
		lines = append(lines, wrapped(fmt.Sprint(len(u.packages), " updates:"), u.packages))
	}
	return lines
}

// wrapped lists items after a title, in lines that fit next to the names of machines.
func wrapped(title string, items []string) string {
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
