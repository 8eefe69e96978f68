package online

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

// machine is the check of one machine.
type machine struct {
	*run
	Boot
	settings map[string][]string
	route    route
}

func (r *run) machine(boot Boot) *machine {
	m := &machine{run: r, Boot: boot, settings: boot.Variables()}
	m.route = m.ownRoute()
	return m
}

// kind is the same for machines whose checks would be the same, as most workers of a large cluster.
func (m *machine) kind() string {
	t := m.Target
	sum := sha256.New()
	add := func(values ...any) {
		for _, value := range values {
			_, _ = fmt.Fprintf(sum, "%q\n", fmt.Sprint(value)) // a hash takes everything
		}
	}
	add(t.Role.V, t.Profile.V, t.Architecture.V, t.Platform.V, t.Packages.Preinstalled.V, m.OwnImage, m.runsOwnCode(), m.route)
	add(decode.Strings(t.Packages.Extra), mirror.StaticImages(m.Machine), mirror.ImagesDoubt(m.Machine), m.servedFiles())
	for _, name := range slices.Sorted(maps.Keys(m.settings)) {
		if hasPrefix(name, "KEY_", "PACKAGES_", "SOURCES_") || isURLs(name) || slices.Contains(digestSettings, name) {
			add(name, m.settings[name])
		}
	}
	for _, f := range m.Config.Files {
		if hasPrefix(f.Path, slices.Concat(packageFolders, mirror.RuntimeFolders)...) {
			add(f.Path, string(f.Contents))
		}
	}
	return string(sum.Sum(nil))
}

// packageFolders have the settings of package managers.
var packageFolders = []string{"/etc/apt/", "/etc/yum", "/etc/dnf/"}

// runsOwnCode reports whether the spec has commands or units that can change what the machine fetches, or from where.
// Most units only make the machine trust a CA, but gen cannot tell.
func (m *machine) runsOwnCode() bool {
	isWritten := func(u spec.Unit) bool { return u.Known() } // gen up adds units of its own
	return len(m.Target.Commands.BeforeKubeadm()) > 0 || slices.ContainsFunc(m.Target.Units.Items, isWritten)
}

// ownFiles returns the files of the spec whose paths begin in one of some ways.
func (m *machine) ownFiles(beginnings ...string) (paths []string) {
	for _, f := range m.Target.Files.Items {
		if hasPrefix(f.Path.V, beginnings...) {
			paths = append(paths, f.Path.V)
		}
	}
	return paths
}

func (m *machine) filesIn(beginnings ...string) []node.File {
	return slices.DeleteFunc(slices.Clone(m.Config.Files), func(f node.File) bool { return !hasPrefix(f.Path, beginnings...) })
}

func hasPrefix(text string, beginnings ...string) bool {
	return slices.ContainsFunc(beginnings, func(beginning string) bool { return strings.HasPrefix(text, beginning) })
}

func (m *machine) setting(name string) string { return item(m.settings[name], 0) }

// item returns an item of a list, or "".
func item(list []string, i int) string {
	if i >= len(list) {
		return ""
	}
	return list[i]
}

// placeOf returns where the spec writes a URL or name. If it does not, the version or the profile has caused it.
func (m *machine) placeOf(text string) problem.At {
	if at, written := m.places[text]; written {
		return at
	}
	if strings.Contains(text, fmt.Sprintf("1.%d", m.Version.Minor)) {
		return m.versionAt()
	}
	return m.profileAt()
}

func (m *machine) profileAt() problem.At { return m.Target.Profile.At.Or(m.result.Cluster.Spec.At) }

func (m *machine) versionAt() problem.At {
	return m.result.Cluster.Spec.Kubernetes.Version.At.Or(m.profileAt())
}
