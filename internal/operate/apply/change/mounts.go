package change

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/plan"
	"muster/internal/spec"
)

const (
	mountsRecordKey = "var:MOUNTS"
	// diskSelectorSourcePrefix is the prefix of the fstab source of a mount that has a diskSelector.
	diskSelectorSourcePrefix = "PARTLABEL=" + spec.VolumePrefix
)

// EffectMounts is the effect of new entries in system.mounts. It has no steps, because package apply adds the mount
// step after examining the disks.
var EffectMounts = &Effect{Name: "disks", Fields: "new entries of `system.mounts`", canBeKept: true,
	Does: "mounted without a drain; a blank disk is formatted [only with `-format-disk`](../configure/disks.md)"}

var effectRootSize = &Effect{Name: "rootSize", Class: NotApplied, Fields: "`rootSize`", patterns: "rootSize", breaking: true,
	Does: "the next reinstall would be refused, because it would move the partition muster-data: set the old size for installed nodes"}

// Mount is an entry of system.mounts.
type Mount struct {
	// Line is the mount's line in /etc/fstab.
	Line, Source, Path, Type string
}

func parseMounts(r Record) (mounts []Mount) {
	for _, line := range ParseBashValues(r[mountsRecordKey]) {
		if fields := strings.Fields(line); len(fields) >= 3 {
			mounts = append(mounts, Mount{line, fields[0], strings.ReplaceAll(fields[1], `\134`, `\`), fields[2]})
		}
	}
	return mounts
}

func findMount(mounts []Mount, path string) (_ Mount, found bool) {
	for _, mount := range mounts {
		if mount.Path == path {
			return mount, true
		}
	}
	return Mount{}, false
}

// HasMount reports whether the desired state has a mount at a path.
func (w *DesiredState) HasMount(path string) bool {
	_, found := findMount(parseMounts(w.entries), path)
	return found
}

// MountedPaths returns the last-applied mount points that are currently mounted.
func (m *MachineDiff) MountedPaths() (paths []string) {
	for _, mount := range parseMounts(m.LastApplied) {
		paths = append(paths, mount.Path)
	}
	return pick.Without(paths, m.MissingMounts())
}

// MissingMounts returns the last-applied mount points at which nothing is mounted.
func (m *MachineDiff) MissingMounts() []string { return strings.Fields(m.Observed["missing-mounts"]) }

// ReplacesMount reports whether a mount is missing, and the user has asked to set it up again with -format-disk.
func (m *MachineDiff) ReplacesMount(path string) bool {
	return slices.Contains(m.choices.Replace, path) && slices.Contains(m.MissingMounts(), path) && m.HasMount(path)
}

// OldMountSource returns the last-applied fstab source of a mount point.
func (m *MachineDiff) OldMountSource(path string) string {
	old, _ := findMount(parseMounts(m.LastApplied), path)
	return old.Source
}

// isNewMount reports whether no identical mount was last applied to the machine.
func (m *MachineDiff) isNewMount(mount Mount) bool {
	return !slices.Contains(parseMounts(m.LastApplied), mount)
}

// MountsToSetUp returns the new and the replaced mounts, in mount order.
func (m *MachineDiff) MountsToSetUp() []Mount {
	return slices.DeleteFunc(parseMounts(m.Desired), func(mount Mount) bool {
		if m.isNewMount(mount) {
			return !m.ChangesKey(mountsRecordKey)
		}
		return !m.ReplacesMount(mount.Path)
	})
}

// classifyMountChange returns the effect of a change of system.mounts. It returns nil for unrelated record keys, and
// if system.mounts is unchanged. The systemd drop-ins for mounts count as related, because they are added with the
// first mount and removed with the last.
func (m *MachineDiff) classifyMountChange(key string) *Effect {
	if (key != mountsRecordKey && !strings.HasSuffix(key, "/20-muster-mounts.conf")) || m.isUnchangedInSpec(mountsRecordKey) {
		return nil
	}
	var reasons []string
	var breaking, holdsNodeData bool
	for _, old := range parseMounts(m.LastApplied) {
		why, breaks := m.describeMountChange(old)
		if why == "" {
			continue
		}
		breaking = breaking || breaks
		if owner := m.ServiceWithDataOn(old.Path); owner != "" {
			holdsNodeData = true
			why += " (do not unmount it, because it holds the data of " + owner + ": " + ReplaceNodeAdvice + ")"
		}
		reasons = append(reasons, why)
	}
	if len(reasons) == 0 {
		return EffectMounts
	}
	return &Effect{Name: EffectMounts.Name, Class: NotApplied, breaking: breaking, needsNewMachine: holdsNodeData,
		Does: strings.Join(reasons, "; ") + `: see docs/operate/disk-replace.md, "Change or remove a mount"`}
}

// describeMountChange explains what the spec's change of an existing mount means for its data. why is empty if the
// mount is unchanged, or if the user has asked to replace it. breaking is true if a reinstall would not mount the old
// data.
func (m *MachineDiff) describeMountChange(old Mount) (why string, breaking bool) {
	planned := parseMounts(m.Desired)
	now, stays := findMount(planned, old.Path)
	moved := slices.IndexFunc(planned, func(other Mount) bool {
		return other.Source == old.Source && other.Type == old.Type && m.isNewMount(other)
	})
	isInMemory := old.Type == "tmpfs" || old.Type == "ramfs"
	switch {
	case now == old, m.ReplacesMount(old.Path):
		return "", false
	case !stays && moved >= 0:
		return fmt.Sprintf("%s moves to %s, and keeps its data", old.Path, planned[moved].Path), false
	case isInMemory && !stays:
		return old.Path + " is removed, and has no lasting data", false
	case isInMemory:
		return old.Path + " changes, and has no lasting data", false
	case !stays:
		return fmt.Sprintf("%s is removed, and its data stays behind on %s", old.Path, old.Source), true
	case now.Source != old.Source:
		return fmt.Sprintf("%s changes to %s, and its data stays behind on %s, even after a reinstall",
			old.Path, now.Source, old.Source), true
	case now.Type != old.Type:
		return fmt.Sprintf("%s changes from %s to %s, and its file system is not converted, even by a reinstall",
			old.Path, old.Type, now.Type), true
	}
	return old.Path + " gets other options, and keeps its data", false
}

// newBreakingChange identifies the change of a breaking effect by the values that decide where the data is.
func (m *MachineDiff) newBreakingChange(e *Effect, message string) plan.BreakingChange {
	if e == effectRootSize {
		return plan.BreakingChange{Message: message, Setting: "rootSize", Was: m.LastApplied["rootSize"], Is: m.Desired["rootSize"]}
	}
	change := plan.BreakingChange{Message: message, Setting: "system.mounts"}
	for _, old := range parseMounts(m.LastApplied) {
		if _, breaks := m.describeMountChange(old); breaks {
			now, _ := findMount(parseMounts(m.Desired), old.Path)
			change.Was += fmt.Sprintln(old.Path, old.Source, old.Type)
			change.Is += fmt.Sprintln(now.Path, now.Source, now.Type)
		}
	}
	return change
}

// predictSkippedMounts describes the new mounts that gen apply cannot set up, or may skip unless the user passes
// -format-disk.
func (m *MachineDiff) predictSkippedMounts() (texts []string) {
	for _, mount := range parseMounts(m.Desired) {
		formats := strings.HasPrefix(mount.Source, diskSelectorSourcePrefix) || slices.Contains(m.Conf.List("MOUNTS_FORMAT"), mount.Source)
		if !m.isNewMount(mount) || m.classifyMountChange(mountsRecordKey) != EffectMounts {
			continue
		}
		if owner := m.ServiceWithDataOn(mount.Path); owner != "" {
			texts = append(texts, "disks: cannot mount "+mount.Path+": "+ImmovableDataReason(owner)+": "+ReplaceNodeAdvice)
		} else if formats {
			texts = append(texts, "disks: formatting a blank disk for the new mount needs -format-disk "+shell.QuoteIfNeeded(mount.Path))
		}
	}
	return texts
}

// ChangedFileBelow returns the path of a file below a mount point that this run changes, or "".
func (m *MachineDiff) ChangedFileBelow(mount Mount) string {
	for _, d := range m.Differences {
		if isWithinDir(d.Key, mount.Path) {
			return d.Key
		}
	}
	return ""
}
