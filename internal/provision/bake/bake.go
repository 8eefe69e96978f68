// Package bake generates the scripts of gen image. A script builds an OS image by running, in advance, the first-boot
// steps that are the same for all machines of one profile and architecture. It reuses the settings and files of these
// machines, but only those that are known to contain no secrets. Start reading at GenerateScripts.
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

// Script is a shell script that builds one OS image.
type Script struct {
	// Name is the script's file name.
	Name string
	Text []byte
	// Machines are the names of the nodes and pools that the image is for.
	Machines []string
	// Notes tell the user which inputs the script needs, and which work is left for the first boot.
	Notes []string
}

// GenerateScripts returns one script for each combination of profile and architecture among the given machines. The
// second argument must hold every machine of the cluster. The second result lists the profiles that get no script
// because they use Ignition.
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
			s.Name = fmt.Sprintf("%s-%d.sh", name, n) // profiles in different directories may have the same name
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

// groupByProfileAndArch groups machines by profile and architecture, in the order of the spec.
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
