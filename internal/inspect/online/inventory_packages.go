package online

import (
	"bufio"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"muster/internal/download"
)

// requirePackages requires the keys and indexes of the machine's package sources, and the packages that it may install.
func (m machineInventory) requirePackages(ctx context.Context) {
	keys := m.requireKeys(ctx)
	switch manager := m.Profile.Packages.Manager.V; {
	case manager == "":
		m.noticef("the mirror lacks the OS updates of the profile %s", m.Profile.Name.V)
	case m.Target.Packages.Preinstalled.V:
		m.noticef("the mirror lacks the packages and OS updates of machines with packages.preinstalled")
	case manager == "apt":
		m.requireDebs(ctx, keys)
	default:
		m.requireRPMs(ctx, keys)
	}
}

// sourceItem returns the item for a file of a package source.
func (m machineInventory) sourceItem(s *packageSource, address, digest string) Item {
	item := m.fileItem(address, digest)
	item.Set = strings.TrimSpace(m.fileItem(s.url, "").Key + " " + strings.Trim(s.suite, "./"))
	return item
}

// mirroredSources returns the package sources that are on the mirror, if gen can tell where.
func (m machineInventory) mirroredSources(all []*packageSource) []*packageSource {
	return slices.DeleteFunc(slices.Clone(all), func(s *packageSource) bool {
		if !m.isOnMirror(s.url) || !strings.Contains(s.url, "$") {
			return !m.isOnMirror(s.url)
		}
		if item := m.fileItem(s.url, ""); !m.isLeftOut(item) {
			m.recordMissing(item, errors.New("only the machine knows the variable in this URL: write its value"))
		}
		return true
	})
}

// notInIndexesError matches download.ErrNotFound.
type notInIndexesError struct{}

func (notInIndexesError) Error() string {
	return "no package source lists it: correct its name or version, or renew the indexes with -update"
}

func (notInIndexesError) Is(target error) bool { return target == download.ErrNotFound }

const noticeNotInMirroredSources = "%s is in no mirrored source. If a source inside the site has it, add its dependencies with -also"

func (m machineInventory) packageItem(p packageCandidate) Item {
	item := m.sourceItem(p.from, joinURL(p.from.url, escapePackagePath(p.path)), p.digest)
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
		m.recordMissing(item, err)
	}
	return packages, err
}
