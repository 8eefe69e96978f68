package installer

import (
	"fmt"
	"strings"
)

// selects reports whether selectors have a say in the choice of the system's disk.
func (j Job) selects() bool { return j.Disk == "" && (j.Selector != nil || len(j.Volumes) > 0) }

// volumeFor returns a mount that has no disk yet, and whose selector matches this one, or nothing.
func (j Job) volumeFor(d Disk, all []Disk) string {
	for _, v := range j.Volumes {
		if v.DiskSelector.Match().Fits(d.Size, d.kind) && !isFound(v.Source(), all) {
			return v.Path.V
		}
	}
	return ""
}

// chooseBySelectors returns a free disk, or one that has had the node's system. That selectors leave only one disk says
// nothing about its data, so no other disk is chosen, and none is offered for erasing.
func (j Job) chooseBySelectors(fixed, all []Disk) (Disk, *Refusal) {
	matching := filter(fixed, func(d Disk) bool { return j.Selector == nil || j.Selector.Fits(d.Size, d.kind) })
	spare := func(d Disk) bool { return d.free() && j.volumeFor(d, all) == "" }
	former := func(d Disk) bool { return (j.Installed || j.Begun) && j.isKnown(d, all) && j.hasRemains(d) }
	refusal := refuse("connect a blank disk, correct the selectors, or write a disk's name as disk of "+j.Node,
		"the selectors leave no blank, fixed disk for the system")
	for _, keep := range []func(Disk) bool{j.hasNode, Disk.marked, spare, former} {
		candidates := filter(matching, keep)
		if len(candidates) == 1 {
			return candidates[0], nil
		}
		if len(candidates) > 1 {
			refusal = refuse("write a narrower diskSelector, or a disk's name as disk of "+j.Node,
				"the selectors leave %d disks for the system", len(candidates))
			break
		}
	}
	for _, d := range all {
		text := fmt.Sprintf("%s (size: %dM, %s) %s", d.Name(), d.Size/1e6, d.kind, d.condition())
		if mount := j.volumeFor(d, all); mount != "" && d.free() {
			text += ", and matches the mount " + mount
		}
		if j.mountOf(d, all) != "" {
			text += ", and the spec names it"
		}
		refusal.disks = append(refusal.disks, text)
	}
	return Disk{}, refusal
}

// Details returns the cause, with all disks if it is about selectors.
func (r *Refusal) Details() string { return strings.Join(append([]string{r.Cause}, r.disks...), "; ") }
