// Package bake makes the scripts of gen image. A script does those steps of the first boot in advance that are the same
// for all machines of a profile and an architecture. It reads what these machines read, their settings and files, and
// takes only what it knows to have no secret.
package bake

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/profiles"
)

// Script bakes one image.
type Script struct {
	// Name is that of its file.
	Name string
	Text []byte
	// Machines are the names of the nodes and pools that the image is for.
	Machines []string
	// Notes say what the script needs, and what it leaves to the first boot.
	Notes []string
}

// GenerateScripts returns a script for each profile and architecture of some machines. all are the machines of the whole
// cluster. without are the profiles that get none, because they use Ignition.
func GenerateScripts(machines, all []plan.Machine) (scripts []Script, without []string, err error) {
	for _, group := range groupByProfileAndArch(machines) {
		first := group[0]
		name := first.Target.Profile.V
		if first.Profile.Format.V != "cloud-init" {
			if !slices.Contains(without, name) {
				without = append(without, name)
			}
			continue
		}
		if profiles.IsPath(name) {
			name = strings.TrimSuffix(path.Base(name), path.Ext(name))
		}
		name += "-" + first.Target.Architecture.V
		s := Script{Name: name + ".sh"}
		for n := 2; slices.ContainsFunc(scripts, func(other Script) bool { return strings.EqualFold(other.Name, s.Name) }); n++ {
			s.Name = fmt.Sprintf("%s-%d.sh", name, n) // profiles in different folders may have one name
		}
		for _, m := range group {
			s.Machines = append(s.Machines, m.Config.Name)
		}
		i := newImageBuilder(group, mirror.ListDownloads(first.Version, group, all).Images)
		s.Text, err = i.renderScript()
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		s.Notes = i.notes
		scripts = append(scripts, s)
	}
	return scripts, without, nil
}

// groupByProfileAndArch returns the machines by profile and architecture, in the order of the spec.
func groupByProfileAndArch(machines []plan.Machine) (all [][]plan.Machine) {
	for _, m := range machines {
		i := slices.IndexFunc(all, func(group []plan.Machine) bool {
			return group[0].Target.Profile.V == m.Target.Profile.V && group[0].Target.Architecture.V == m.Target.Architecture.V
		})
		if i < 0 {
			i = len(all)
			all = append(all, nil)
		}
		all[i] = append(all[i], m)
	}
	return all
}
