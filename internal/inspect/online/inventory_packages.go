package online

import (
	"bufio"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ProtonMail/go-crypto/openpgp/clearsign"

	"muster/internal/base/urltext"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

// requirePackages requires the indexes of the machine's package sources, and the packages that it may install.
func (m machineInventory) requirePackages(ctx context.Context) {
	switch manager := m.Profile.Packages.Manager.V; {
	case manager == "":
		m.noticef("the mirror lacks the OS updates of the profile %s", m.Profile.Name.V)
	case m.Target.Packages.Preinstalled.V:
		m.noticef("the mirror lacks the packages and OS updates of machines with packages.preinstalled")
	case manager == "apt":
		m.requireDebs(ctx)
	default:
		forEachParallel(m.yumSources(), func(s *packageSource) { m.requireYumSource(ctx, s) })
	}
}

// isMirrored reports whether a package source is on the mirror, and gen can tell where.
func (m machineInventory) isMirrored(s *packageSource) bool {
	_, mirrored := m.mirrorPath(s.url)
	if mirrored && strings.Contains(s.url, "$") {
		m.recordMissing(m.fileItem(s.url, "").Name, errors.New("only the machine knows the variable in this URL: write its value"))
		return false
	}
	return mirrored
}

// requireYumSource requires a whole repository, except for the packages of other architectures.
func (m machineInventory) requireYumSource(ctx context.Context, s *packageSource) {
	if !m.isMirrored(s) {
		return
	}
	item := m.fileItem(joinURL(s.url, "repodata/repomd.xml"), "")
	text, err := m.read(ctx, item)
	if err != nil {
		return
	}
	var index repomd
	if err := xml.Unmarshal(text, &index); err != nil {
		m.recordMissing(item.Name, err)
		return
	}
	signature := m.fileItem(joinURL(s.url, "repodata/repomd.xml.asc"), "")
	signature.Optional = true
	items := []Item{signature}
	for _, listed := range index.Data {
		list := m.fileItem(joinURL(s.url, escapePackagePath(listed.Location.Href)), strongDigest(listed.Checksum))
		list.Size = listed.Size
		items = append(items, list)
		if listed.Type != "primary" {
			continue
		}
		packages, _ := m.readPackageList(ctx, list, listed.Location.Href, parsePrimaryXML) // the error is recorded
		for _, p := range packages {
			if p.architecture == mirror.RPMArchitectures[m.Target.Architecture.V] || p.architecture == "noarch" {
				items = append(items, m.packageItem(packageCandidate{p, s}))
				s.packages = append(s.packages, p)
			}
		}
	}
	m.requireAll(ctx, items)
	for _, written := range m.settings["PACKAGES_KUBERNETES"] {
		name, _ := m.Profile.Packages.ParseName(written)
		has := func(written string) bool {
			return slices.ContainsFunc(s.packages, func(p packageEntry) bool { return matchesRPM(p, written) })
		}
		if has(name) && !has(written) {
			m.recordMissing(written, errNotInIndexes)
		}
	}
}

var errNotInIndexes = errors.New("no package source lists it: correct its name or version, or renew the indexes with -update")

func (m machineInventory) packageItem(p packageCandidate) Item {
	item := m.fileItem(joinURL(p.from.url, escapePackagePath(p.path)), p.digest)
	item.Kind = KindPackage
	item.Name = path.Base(p.path)
	item.Size = p.size
	return item
}

// storedListKey is the memoize key of a package list that was read from the store.
type storedListKey string

// readPackageList requires and parses a package list. The extension of name selects the compression format.
func (m machineInventory) readPackageList(ctx context.Context, item Item, name string,
	parse func(io.Reader) ([]packageEntry, error)) ([]packageEntry, error) {
	if err := m.require(ctx, item); err != nil {
		return nil, err
	}
	packages, err := memoize(m.checkRun, storedListKey(item.Key), func() ([]packageEntry, error) {
		body, err := m.Store.Open(ctx, item.Key)
		if err != nil {
			return nil, err
		}
		defer func() { _ = body.Close() }() // closing a reader cannot lose data
		text, err := newDecompressor(name, bufio.NewReaderSize(body, 1<<20))
		if err != nil {
			return nil, err
		}
		defer func() { _ = text.Close() }()
		return parse(io.LimitReader(contextReader{ctx, text}, maxDecompressedListSize))
	})
	if err != nil {
		m.recordMissing(item.Name, err)
	}
	return packages, err
}

// requireDebs requires the packages that apt may choose for the first boot, and for updates of the OS image.
func (m machineInventory) requireDebs(ctx context.Context) {
	all := m.aptSources()
	sources := slices.DeleteFunc(slices.Clone(all), func(s *packageSource) bool { return !m.isMirrored(s) })
	if len(sources) == 0 {
		return
	}
	var lacksSource atomic.Bool
	forEachParallel(sources, func(s *packageSource) {
		if m.requireAptSource(ctx, s) != nil {
			lacksSource.Store(true)
		}
	})
	closure := newDebClosure(sources)
	wanted := slices.Concat(m.settings["PACKAGES_KUBERNETES"], m.settings["PACKAGES_RUNTIME"], m.settings["PACKAGES_BASE"],
		m.settings["PACKAGES_EXTRA"], m.Packages)
	for _, written := range wanted {
		switch {
		case closure.addWanted(written), lacksSource.Load(): // a missing source is reported, and explains its packages
		case len(sources) < len(all):
			m.noticef("%s is in no mirrored source. If a source inside the site has it, add its dependencies with -also", written)
		default:
			m.recordMissing(written, errNotInIndexes)
		}
	}
	closure.addInstalled(slices.Concat(m.packagesOfOSImage(ctx), m.KnownPackages))
	var items []Item
	for _, p := range closure.resolve() {
		items = append(items, m.packageItem(p))
	}
	m.requireAll(ctx, items)
}

// aptCompressionOrder is the order in which apt tries the formats of a package list. Source: Acquire::CompressionTypes
// in apt 2.6.
var aptCompressionOrder = []string{".xz", ".bz2", ".gz", ".zst", ""}

// requireAptSource requires the index and the package lists of a source, and fills in its packages.
func (m machineInventory) requireAptSource(ctx context.Context, s *packageSource) error {
	dirURL, lists := m.aptListPaths(s)
	index, err := m.requireAptRelease(ctx, dirURL, s.signed)
	if err != nil {
		return err
	}
	for _, list := range lists {
		isListed := func(suffix string) bool { return index.Lists[list+suffix].Digest() != "" }
		suffixes := slices.Clone(aptCompressionOrder)
		if len(index.Lists) > 0 || strings.Contains(list, "/binary-all/") {
			suffixes = slices.DeleteFunc(suffixes, func(suffix string) bool { return !isListed(suffix) })
		}
		var packages []packageEntry
		for _, suffix := range suffixes {
			packages, err = m.requireAptList(ctx, dirURL, list+suffix, index)
			if !errors.Is(err, ErrAbsent) {
				break
			}
		}
		if err != nil {
			m.recordMissing(m.fileItem(joinURL(dirURL, list+suffixes[0]), "").Name, err)
			return err
		}
		m.addDebsForArchitecture(s, packages)
	}
	return nil
}

// requireAptRelease requires InRelease, or else Release and its signature. An unsigned source may have neither.
func (m machineInventory) requireAptRelease(ctx context.Context, dirURL string, signed bool) (aptReleaseIndex, error) {
	file := func(name string, optional bool) Item {
		item := m.fileItem(joinURL(dirURL, name), "")
		item.Optional = optional
		return item
	}
	data, err := m.read(ctx, file("InRelease", true))
	if errors.Is(err, ErrAbsent) {
		data, err = m.read(ctx, file("Release", !signed))
		if err == nil && signed {
			err = m.require(ctx, file("Release.gpg", false))
		}
	}
	if errors.Is(err, ErrAbsent) && !signed {
		return aptReleaseIndex{}, nil
	}
	if block, _ := clearsign.Decode(data); block != nil {
		data = block.Plaintext
	}
	return parseAptRelease(data), err
}

// requireAptList requires a package list under its name and, if the source supports that, under its digest.
func (m machineInventory) requireAptList(ctx context.Context, dirURL, name string, index aptReleaseIndex) ([]packageEntry, error) {
	listed := index.Lists[name]
	item := m.fileItem(joinURL(dirURL, name), listed.Digest())
	item.Size = listed.Size
	item.Optional = true
	if !index.ByHash {
		return m.readPackageList(ctx, item, name, parseAptPackages)
	}
	byHash := m.fileItem(joinURL(dirURL, path.Join(path.Dir(name), "by-hash", listed.Algorithm(), listed.Digest())), listed.Digest())
	byHash.Name = item.Name
	byHash.Size = listed.Size
	byHash.Optional = true
	if err := m.require(ctx, byHash); err != nil && !errors.Is(err, ErrAbsent) { // a partial mirror has no by-hash
		return nil, err
	}
	return m.readPackageList(ctx, item, name, parseAptPackages)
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
		m.recordMissing(item.Name, fmt.Errorf("%s lists no packages", urltext.Hide(image.Packages.V)))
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
