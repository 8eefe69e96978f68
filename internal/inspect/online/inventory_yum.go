package online

import (
	"context"
	"encoding/xml"
	"errors"
	"slices"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/plan/mirror"
)

// requireRPMs requires whole repositories, except for the packages of other architectures. Upstream must have only the
// packages that the machine installs.
func (m machineInventory) requireRPMs(ctx context.Context, keys map[string]*keyFile) {
	all := m.yumSources()
	c := packageCheck{machineCheck: m.machineCheck, packageManager: packageManagers["yum"], keys: keys, all: m.mirroredSources(all)}
	forEachParallel(c.all, func(s *packageSource) { s.incomplete = m.requireYumSource(ctx, s) != nil })
	var wanted []packageCandidate
	for _, written := range slices.Concat(m.wantedPackages(), m.Packages, m.KnownPackages) {
		offers := newestRPMs(c.findCandidates(written))
		if len(offers) == 0 && !slices.Contains(m.KnownPackages, written) {
			m.recordUnlistedRPM(c, written, len(c.all) == len(all))
		}
		wanted = append(wanted, offers...)
	}
	m.requireRPMFiles(ctx, c.all, rpmClosure(c.all, wanted))
	if m.Fill == nil {
		return
	}
	for _, p := range wanted {
		item := m.packageItem(p)
		if m.require(ctx, item) == nil {
			m.recordRefusal(item, m.checkRPM(ctx, p, keys), lookUpKeyFiles(p.from.keys, keys))
		}
	}
}

// recordUnlistedRPM records a package that no mirrored source has.
func (m machineInventory) recordUnlistedRPM(c packageCheck, written string, areAllMirrored bool) {
	name, _ := m.Profile.Packages.ParseName(written)
	switch {
	case len(c.findCandidates(name)) > 0:
		m.recordMissing(Item{Name: written}, notInIndexesError{})
	case m.Fill == nil: // checkPackages reports it
	case slices.ContainsFunc(c.all, func(s *packageSource) bool { return s.incomplete }): // the source is reported
	case hasAnyPrefix(written, "@", "/"): // gen does not read the lists of groups and files
	case areAllMirrored && c.isOnlyInConfiguredSources(written):
		m.recordMissing(Item{Name: written}, notInIndexesError{})
	case slices.Contains(m.Packages, written):
		m.noticef(noticeNotInMirroredSources, written)
	}
}

// requireYumSource requires the index and the lists of a source, and fills in its packages.
func (m machineInventory) requireYumSource(ctx context.Context, s *packageSource) error {
	item := m.sourceItem(s, joinURL(s.url, "repodata/repomd.xml"), "")
	text, err := m.read(ctx, item)
	if err != nil {
		return err
	}
	var index repomd
	if err := xml.Unmarshal(text, &index); err != nil {
		m.recordMissing(item, err)
		return err
	}
	signature := m.sourceItem(s, joinURL(s.url, "repodata/repomd.xml.asc"), "")
	signature.Optional = true
	items := []Item{signature}
	for _, listed := range index.Data {
		list := m.sourceItem(s, joinURL(s.url, escapePackagePath(listed.Location.Href)), strongDigest(listed.Checksum))
		list.Size = listed.Size
		items = append(items, list)
		if listed.Type != "primary" {
			continue
		}
		packages, err := m.readPackageList(ctx, list, listed.Location.Href, parsePrimaryXML)
		if err != nil {
			return err
		}
		for _, p := range packages {
			if p.architecture == mirror.RPMArchitectures[m.Target.Architecture.V] || p.architecture == "noarch" {
				s.packages = append(s.packages, p)
			}
		}
	}
	m.requireAll(ctx, items)
	return nil
}

func (m machineInventory) requireRPMFiles(ctx context.Context, sources []*packageSource, installed map[packageFile]bool) {
	var items []Item
	for _, s := range sources {
		for _, p := range s.packages {
			item := m.packageItem(packageCandidate{p, s})
			item.Optional = !installed[packageFile{s, p.path}]
			items = append(items, item)
		}
	}
	var mutex sync.Mutex
	var absent []string
	forEachParallel(items, func(item Item) {
		if errors.Is(m.require(ctx, item), ErrAbsent) && item.Optional {
			mutex.Lock()
			defer mutex.Unlock()
			absent = append(absent, item.Name)
		}
	})
	if len(absent) > 0 {
		slices.Sort(absent)
		m.noticef("the mirror lacks %s, which the spec does not install: upstream's files are missing or damaged", problem.Names(absent))
	}
}

// newestRPMs returns the newest version of each package in each source.
func newestRPMs(candidates []packageCandidate) (newest []packageCandidate) {
	for _, p := range candidates {
		i := slices.IndexFunc(newest, func(other packageCandidate) bool { return other.from == p.from && other.name == p.name })
		switch {
		case i < 0:
			newest = append(newest, p)
		case comparePackageVersions(p.packageEntry, newest[i].packageEntry) > 0:
			newest[i] = p
		}
	}
	return newest
}

// rpmClosure returns the files of some packages, and of the newest providers of all that they need. It ignores version
// constraints and conditional dependencies.
func rpmClosure(sources []*packageSource, wanted []packageCandidate) map[packageFile]bool {
	providers := map[string][]*packageCandidate{}
	for _, s := range sources {
		for _, p := range s.packages {
			candidate := &packageCandidate{p, s}
			for _, capability := range p.provides {
				providers[capability] = append(providers[capability], candidate)
			}
		}
	}
	files := map[packageFile]bool{}
	queue := slices.Clone(wanted)
	for i := 0; i < len(queue); i++ { // the list grows
		p := queue[i]
		if files[packageFile{p.from, p.path}] {
			continue
		}
		files[packageFile{p.from, p.path}] = true
		for _, capability := range p.relations {
			var offers []packageCandidate
			for _, provider := range providers[capability] {
				offers = append(offers, *provider)
			}
			delete(providers, capability)
			queue = append(queue, newestRPMs(offers)...)
		}
	}
	return files
}
