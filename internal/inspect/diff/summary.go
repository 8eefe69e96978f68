package diff

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/node"
	"muster/internal/outdir/layout"
)

// maxChangesPerLine is the number of changed items after which a summary line is abbreviated.
const maxChangesPerLine = 4

// PrintSummary writes a short report: the cause, and one line for each group of machines with the same changes. It
// fails only if writing to w fails.
func PrintSummary(w io.Writer, r *Report, color bool) error {
	if !r.Differs() {
		return nil
	}
	p := printer{color: color}
	p.printCause(r.Cause)
	parts := r.changedItemsByMachine()
	var groups []*machineGroup
	byKey := map[string]*machineGroup{}
	all := 0
	for _, m := range r.Machines {
		if isMachineDir(m.Folder) {
			all++
		}
		changed := parts[m.Folder]
		if m.Effect == Nothing && len(changed) == 0 {
			continue
		}
		if m.Effect != NextFirstBoot && m.Effect != NextCluster && m.Effect != Nothing {
			changed = nil // the whole machine is added or removed
		}
		g := machineGroup{changed: changed, effect: m.Effect, meaning: strings.ReplaceAll(m.Meaning, m.Folder, "FOLDER")}
		key := g.key(m.Folder)
		if byKey[key] == nil {
			byKey[key] = &g
			groups = append(groups, &g)
		}
		byKey[key].dirs = append(byKey[key].dirs, m.Folder)
	}
	for _, g := range groups {
		p.line("", g.String(all))
	}
	for _, f := range r.Files {
		if f.Path == path.Base(f.Path) {
			p.line("", f.Path+": "+f.Note)
		}
	}
	p.printRunningClusterSteps(r)
	_, err := w.Write(p.out.Bytes())
	return err
}

func isMachineDir(folder string) bool { return strings.Contains(folder, "/") }

// changedItemsByMachine returns the names of each machine's changed items: file paths, and other parts of its boot
// config.
func (r *Report) changedItemsByMachine() map[string][]string {
	all := map[string][]string{}
	for _, f := range r.Files {
		machine, rest := layout.SplitMachineDir(f.Path)
		if machine == "" {
			continue
		}
		names := f.parts
		if onMachine, embedded := layout.PathOnMachine(f.Path); embedded {
			if !f.onlyForm || f.ByHand != "" {
				names = []string{onMachine}
			}
		} else if (!isDocument(f.Path) && !layout.IsSeedOrInstallScript(f.Path)) || f.ByHand != "" {
			names = append(slices.Clone(names), rest)
		}
		for _, name := range names {
			if f.ByHand != "" {
				name += " (" + f.ByHand + " manually)"
			}
			if !slices.Contains(all[machine], name) {
				all[machine] = append(all[machine], name)
			}
		}
		if all[machine] == nil {
			all[machine] = []string{}
		}
	}
	for machine, names := range all {
		if len(names) == 0 {
			all[machine] = []string{"the boot config"}
		}
	}
	return all
}

// changedItemNames extracts the names of the changed items, such as a path or "user ops", from the lines of
// File.Words.
func changedItemNames(words []string) (parts []string) {
	for _, line := range words {
		fields := strings.Fields(line[1:])
		name := fields[0]
		switch {
		case name == node.SnippetPart:
		case len(fields) > 1 && strings.HasPrefix(fields[1], "/"):
			name = fields[1]
		case len(fields) > 1 && name != "hostname" && name != "start":
			name += " " + fields[1]
		}
		if !slices.Contains(parts, name) {
			parts = append(parts, name)
		}
	}
	return parts
}

// machineGroup is a set of machines that have the same changes.
type machineGroup struct {
	dirs    []string
	changed []string
	effect  Effect
	meaning string // the machine's directory is replaced with the word FOLDER
}

// key returns a string that is equal for machines with the same changes. A machine that was removed from the spec gets
// a unique key, because the suggested command includes its name.
func (g *machineGroup) key(folder string) string {
	if g.effect == Gone {
		return folder
	}
	return fmt.Sprintf("%s %q %q", g.effect, g.meaning, g.changed)
}

// String returns the group's line in the summary. all is the total number of machines.
func (g *machineGroup) String(all int) string {
	changed := g.changed
	if more := len(changed) - maxChangesPerLine; more > 1 {
		changed = append(slices.Clone(changed[:maxChangesPerLine]), fmt.Sprintf("%d more", more))
	}
	if len(changed) > 0 {
		return "changed on " + g.describeMachines(all) + ": " + strings.Join(changed, ", ") + g.effectSuffix()
	}
	if len(g.dirs) > 1 && g.effect == New {
		return g.describeMachines(all) + ": new: each joins the cluster at its first boot"
	}
	return g.describeMachines(all) + ": " + strings.ReplaceAll(g.meaning, "FOLDER", g.dirs[0])
}

func (g *machineGroup) describeMachines(all int) string {
	if !isMachineDir(g.dirs[0]) {
		return g.dirs[0]
	}
	var names []string
	for _, folder := range g.dirs {
		name := path.Base(folder)
		if folder == layout.MachineDir(true, name) {
			name = "pool " + name
		}
		names = append(names, name)
	}
	switch count := fmt.Sprintf("%d machines", len(names)); {
	case len(names) > 1 && len(names) == all:
		return count
	case len(names) > 5:
		return count + " (" + problem.Names(names) + ")"
	default:
		return problem.Names(names)
	}
}

// effectSuffix returns the explanation that follows the list of changes. It is empty for ordinary changes to a
// machine.
func (g *machineGroup) effectSuffix() string {
	if g.effect == NextFirstBoot {
		if start := strings.Index(g.meaning, alsoClusterWide); start >= 0 {
			return g.meaning[start:]
		}
		return ""
	}
	return "; " + strings.TrimPrefix(g.meaning, "nothing: ")
}

// FilterByMachine reduces the report to the node or pool with the given name or directory. It returns false if there
// is none.
func (r *Report) FilterByMachine(name string) bool {
	is := func(folder string) bool {
		return folder == name || folder == layout.MachineDir(false, name) || folder == layout.MachineDir(true, name)
	}
	r.Machines = slices.DeleteFunc(r.Machines, func(m Machine) bool { return !isMachineDir(m.Folder) || !is(m.Folder) })
	r.Files = slices.DeleteFunc(r.Files, func(f File) bool {
		machine, _ := layout.SplitMachineDir(strings.TrimPrefix(f.Path, layout.PXEDir+"/"))
		return !is(machine)
	})
	return len(r.Machines) > 0
}

// printCause prints the cause of the differences. Both the summary and the full diff begin with it.
func (p *printer) printCause(c *Cause) {
	if c != nil {
		p.line(terminal.Bold, c.Meaning)
	}
}
