package plan

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// pinnedPackages returns the entries of packages.extra that specify a version. With apt, it omits packages that are
// already held together with Kubernetes.
func (m *machine) pinnedPackages() []string {
	p := m.profile.Packages
	var held []string
	if p.Manager.V == "apt" && !m.Packages.Preinstalled.V {
		held = m.withHeldRuntime(decode.Strings(p.Hold))
	}
	extra, _ := m.extraPackages()
	return slices.DeleteFunc(extra, func(written string) bool {
		name, hasVersion := p.ParseName(written)
		return !hasVersion || slices.Contains(held, name)
	})
}

// yumMainSectionPattern matches yum's configuration up to where excluded packages are inserted: the end of the exclude
// line in [main], or else the end of the [main] header.
var yumMainSectionPattern = regexp.MustCompile(`(?m)^\[main\].*((?:\n(?:[^\[\n].*)?)*?\nexclude(?:pkgs)?[ \t]*=.*)?`)

// withYumExcludes returns the contents of a file from the spec. If the file is yum's configuration, it adds the
// excludes that the step holds-yum would add. Otherwise gen apply would report those excludes as drift.
func (m *machine) withYumExcludes(f node.File) []byte {
	if f.Path != "/etc/dnf/dnf.conf" && f.Path != "/etc/yum.conf" {
		return f.Contents
	}
	var names []string
	for _, written := range m.pinnedPackages() {
		name, _ := m.profile.Packages.ParseName(written)
		names = append(names, name)
	}
	found := yumMainSectionPattern.FindSubmatchIndex(f.Contents)
	if len(names) == 0 || found == nil {
		return f.Contents
	}
	before := " "
	if found[2] < 0 {
		before = "\nexclude="
	}
	return slices.Concat(f.Contents[:found[1]], []byte(before+strings.Join(names, " ")), f.Contents[found[1]:])
}
