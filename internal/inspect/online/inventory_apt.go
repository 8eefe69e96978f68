package online

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/urltext"
	"muster/internal/download/repository"
	"muster/internal/spec"
)

// requireDebs requires the packages that apt may choose for the first boot, and for updates of the OS image.
func (m machineInventory) requireDebs(ctx context.Context, keys map[string]*keyFile) {
	all := m.aptSources()
	sources := m.mirroredSources(all)
	if len(sources) == 0 {
		return
	}
	variants := map[*packageSource]*packageSource{}
	candidates := slices.Clone(sources)
	for _, s := range sources {
		variants[s] = &packageSource{url: s.url, suite: s.suite}
		candidates = append(candidates, variants[s])
	}
	forEachParallel(sources, func(s *packageSource) { s.incomplete = m.requireAptSource(ctx, s, variants[s], keys) != nil })
	lacksSource := slices.ContainsFunc(sources, func(s *packageSource) bool { return s.incomplete })
	closure := newDebClosure(candidates)
	for _, written := range slices.Concat(m.wantedPackages(), m.Packages) {
		switch {
		case m.isSkipped(Item{Name: written}):
		case closure.addWanted(written), lacksSource: // a missing source is reported, and explains its packages
		case len(sources) < len(all):
			m.noticef(noticeNotInMirroredSources, written)
		default:
			m.recordMissing(Item{Name: written}, notInIndexesError{})
		}
	}
	for _, written := range m.KnownPackages {
		closure.addWanted(written)
	}
	closure.addInstalled(slices.Concat(m.packagesOfOSImage(ctx), m.StoredDebs))
	var items []Item
	for _, p := range closure.resolve() {
		items = append(items, m.packageItem(p))
	}
	m.requireAll(ctx, items)
}

// aptVariants are the builds for newer CPUs that apt prefers on some cloud images of Ubuntu 26.04, through
// APT::Architecture-Variants. apt drops a source whose index has such a list, if the server lacks it.
var aptVariants = map[string]string{"amd64": "amd64v3"}

// requireAptSource requires the index and the package lists of a source, and fills in its packages. variant receives
// those for aptVariants.
func (m machineInventory) requireAptSource(ctx context.Context, s, variant *packageSource, keys map[string]*keyFile) error {
	dirURL, lists := m.aptListPaths(s)
	indexItem := m.sourceItem(s, joinURL(dirURL, "InRelease"), "")
	walker := m.newAptWalker(ctx, s, dirURL)
	index, err := walker.Index(s.signed)
	if errors.Is(err, ErrAbsent) || errors.Is(err, repository.ErrNotClearsigned) { // the walker's functions record other errors
		m.recordMissing(indexItem, err)
	}
	if err != nil {
		return err
	}
	if m.Fill != nil {
		m.verifyAptRelease(s, index, keys)
		m.recordRefusal(indexItem, s.refusal, lookUpKeyFiles(s.keys, keys))
	}
	for _, list := range lists {
		err := walker.Lists(index.Release, list)
		if errors.Is(err, ErrAbsent) {
			m.recordMissing(m.sourceItem(s, joinURL(dirURL, list), ""), err)
		}
		if err != nil {
			return err
		}
	}
	architecture, hasVariant := aptVariants[m.Target.Architecture.V]
	if !hasVariant || m.Fill == nil || len(index.Lists) == 0 {
		return nil
	}
	for _, component := range s.components {
		err := m.newAptWalker(ctx, variant, dirURL).Lists(index.Release, repository.ListPath(component, architecture))
		if errors.Is(err, ErrAbsent) {
			m.noticef("upstream lacks the %s packages of %s, which some cloud images need: try -update", architecture, indexItem.Set)
		}
	}
	return nil
}

// newAptWalker returns a walker that requires each file, and adds the packages of the lists to a source.
func (m machineInventory) newAptWalker(ctx context.Context, s *packageSource, dirURL string) repository.Walker {
	optionalItem := func(path string, file repository.File) Item {
		item := m.sourceItem(s, joinURL(dirURL, path), file.Digest())
		item.Size = file.Size
		item.Optional = true
		return item
	}
	return repository.Walker{
		IsAbsent:      func(err error) bool { return errors.Is(err, ErrAbsent) },
		IsFinal:       func(err error) bool { return !errors.Is(err, ErrAbsent) },
		ReadIndexFile: func(path string) ([]byte, error) { return m.read(ctx, optionalItem(path, repository.File{})) },
		ReadList: func(list repository.ListCopy) error {
			byName := optionalItem(list.Name, list.File) // the mirror has the list under its name too
			found := optionalItem(list.Path, list.File)
			found.Name = byName.Name
			if err := m.require(ctx, found); err != nil {
				return err
			}
			packages, err := m.readPackageList(ctx, byName, list.Name, parseAptPackages)
			m.addDebsForArchitecture(s, packages)
			return err
		},
	}
}

// packagesOfOSImage returns the names of the packages in the profile's cloud image, and of the kernel modules that the
// first boot may add to it.
func (m machineInventory) packagesOfOSImage(ctx context.Context) []string {
	image, _ := m.Profile.Image.Sources.Get(m.Target.Architecture.V)
	if image.Packages.V == "" {
		m.noticef("the profile %s has no list of its image's packages, so add them with -also to get their updates", m.Profile.Name.V)
		return nil
	}
	item := m.fileItem(m.urlMirror().URL(spec.SiteMirrorPath(image.Packages.V)), "")
	data, err := m.read(ctx, item)
	if err != nil {
		return nil
	}
	names := parseImagePackages(data)
	if len(names) == 0 {
		m.recordMissing(item, fmt.Errorf("%s lists no packages", urltext.Hide(image.Packages.V)))
	}
	for _, name := range slices.Clone(names) {
		if kernel, isKernel := strings.CutPrefix(name, "linux-image-"); isKernel && m.setting("EXTRA_MODULES") != "" {
			names = append(names, m.setting("EXTRA_MODULES")+"-"+kernel, "linux-image-extra-"+kernel)
		}
	}
	return names
}

// parseImagePackages reads the JSON manifest of a Debian cloud image, or lines of NAME[:ARCHITECTURE] VERSION as in
// Ubuntu's.
func parseImagePackages(data []byte) (names []string) {
	var manifest struct {
		Items []struct {
			Data struct{ Packages []struct{ Name string } }
		}
	}
	if json.Unmarshal(data, &manifest) == nil {
		for _, item := range manifest.Items {
			for _, p := range item.Data.Packages {
				names = append(names, debName(p.Name))
			}
		}
		return names
	}
	for line := range strings.Lines(string(data)) {
		if words := strings.Fields(line); len(words) == 2 { // a snap has three
			names = append(names, debName(words[0]))
		}
	}
	return names
}
