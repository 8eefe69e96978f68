package online

import (
	"maps"
	"slices"
	"strings"

	"pault.ag/go/debian/dependency"
	"pault.ag/go/debian/version"
)

// debClosure selects every package that apt may download for a machine. It is no solver: it ignores conflicts, and
// takes the newest fitting version of each source, because pins, backports and phased updates decide between sources.
//
// The selection also starts from the cloud image's packages, because installing one package can upgrade others that
// nothing in the spec depends on.
type debClosure struct {
	byName    map[string][]packageCandidate
	providers map[string][]string
	// names is the set of the selected packages' names.
	names    map[string]bool
	selected []packageCandidate
	files    map[packageFile]bool
}

type packageFile struct {
	from *packageSource
	path string
}

func newDebClosure(sources []*packageSource) *debClosure {
	c := &debClosure{byName: map[string][]packageCandidate{}, providers: map[string][]string{}, names: map[string]bool{},
		files: map[packageFile]bool{}}
	for _, s := range sources {
		for _, p := range s.packages {
			c.byName[p.name] = append(c.byName[p.name], packageCandidate{p, s})
			for _, virtual := range p.provides {
				c.providers[virtual] = append(c.providers[virtual], p.name)
			}
		}
	}
	return c
}

// debName returns the package name in NAME, NAME:ARCHITECTURE, NAME=VERSION or NAME/RELEASE.
func debName(written string) string {
	if end := strings.IndexAny(written, "=/:"); end >= 0 {
		return written[:end]
	}
	return written
}

// addWanted selects a package as it is written in a spec, and reports whether a source has it.
func (c *debClosure) addWanted(written string) bool {
	name := debName(written)
	if c.add(name, func(p packageEntry) bool { return matchesDeb(p, written) }) {
		return true
	}
	return !strings.Contains(written, "=") && c.addProviders(name)
}

// addInstalled selects the updates of packages that a machine may already have, and of Debian's base system. It skips
// the packages that addWanted has selected, which may be held at a version.
func (c *debClosure) addInstalled(names []string) {
	for _, name := range slices.Sorted(maps.Keys(c.byName)) {
		if slices.ContainsFunc(c.byName[name], func(p packageCandidate) bool { return p.isBase }) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if !c.names[name] {
			c.add(name, anyVersion)
		}
	}
}

func anyVersion(packageEntry) bool { return true }

// add selects the newest fitting version of a package in each source, and reports whether there is one.
func (c *debClosure) add(name string, fits func(packageEntry) bool) bool {
	var newest []packageCandidate
	for _, p := range c.byName[name] { // the packages of one source are adjacent
		last := len(newest) - 1
		switch {
		case !fits(p.packageEntry):
		case last < 0 || newest[last].from != p.from:
			newest = append(newest, p)
		case version.Compare(debVersion(p.packageEntry), debVersion(newest[last].packageEntry)) > 0:
			newest[last] = p
		}
	}
	for _, p := range newest {
		if file := (packageFile{p.from, p.path}); !c.files[file] {
			c.files[file] = true
			c.names[name] = true
			c.selected = append(c.selected, p)
		}
	}
	return len(newest) > 0
}

func debVersion(p packageEntry) version.Version {
	parsed, _ := version.Parse(p.version) // dpkg refuses a package with an invalid version, so its rank does not matter
	return parsed
}

// addProviders selects all providers of a virtual package, unless one is already selected. It reports whether there is
// a provider.
func (c *debClosure) addProviders(virtual string) bool {
	providers := c.providers[virtual]
	if !slices.ContainsFunc(providers, func(name string) bool { return c.names[name] }) {
		for _, name := range providers {
			c.add(name, anyVersion)
		}
	}
	return len(providers) > 0
}

// resolve adds the dependencies and recommendations of the selected packages, and returns all of them. Of alternatives
// it takes the first that exists, as apt does.
func (c *debClosure) resolve() []packageCandidate {
	for i := 0; i < len(c.selected); i++ { // the list grows
		for _, field := range c.selected[i].relations {
			parsed, err := dependency.Parse(field)
			if err != nil { // apt cannot install such a package either
				continue
			}
			for _, relation := range parsed.Relations {
				for _, alternative := range relation.Possibilities {
					if c.addDependency(alternative) {
						break
					}
				}
			}
		}
	}
	return c.selected
}

func (c *debClosure) addDependency(d dependency.Possibility) bool {
	fits := func(p packageEntry) bool { return d.Version == nil || d.Version.SatisfiedBy(debVersion(p)) }
	return c.add(d.Name, fits) || c.addProviders(d.Name)
}
