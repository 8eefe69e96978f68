package debian

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"muster/internal/base/urltext"
	"muster/internal/download/repository"
)

// ArchiveName is the directory that mirrors usually have the archive in.
const ArchiveName = "debian"

const mirrorFlagHint = "name a mirror of Debian with -mirror URL; Debian lists its mirrors at https://www.debian.org/mirror/list"

// candidateMirrors returns the mirrors to try, in order. The error lists the apt files that could not be read.
func (a *Archive) candidateMirrors() ([]string, error) {
	switch {
	case a.Mirror != "":
		return []string{a.Mirror}, nil
	case a.Cache.OfflineDir != "":
		return []string{offlineMirrorURL(a.Cache.OfflineDir)}, nil
	}
	mirrors, errRead := findAptMirrors(a.AptDir)
	if len(mirrors) > 0 || errRead != nil {
		return mirrors, errRead
	}
	return readTemplateMirror(a.TemplatePath)
}

// offlineMirrorURL returns a mirror URL that the cache resolves to the archive in an offline directory. That directory
// holds either the HOST/PATH tree of any mirror, or the files under their base names.
func offlineMirrorURL(dir string) string {
	for _, pattern := range []string{"", "*/", "*/*/", "*/*/*/", "*/*/*/*/"} {
		found, _ := fs.Glob(os.DirFS(dir), pattern+inReleasePath) // the pattern is valid
		if len(found) > 0 {
			return "/" + strings.TrimSuffix(found[0], inReleasePath)
		}
	}
	return "/"
}

// CheckAvailable fails if there is neither a mirror to try nor an InRelease cached by an earlier run. It does not use
// the network.
func (a *Archive) CheckAvailable() error {
	mirrors, errRead := a.candidateMirrors()
	if len(mirrors) > 0 {
		return nil
	}
	kept, _, err := a.findCachedRelease()
	if err != nil || kept != nil {
		return err
	}
	return errors.Join(errNoMirror, errRead)
}

var errNoMirror = errors.New("the installer comes from Debian's archive, which this computer's apt sources do not have: " + mirrorFlagHint)

// FindMirror returns the first mirror in this computer's apt sources that has Debian's archive, or "".
func (a *Archive) FindMirror(ctx context.Context) string {
	mirrors, _ := a.candidateMirrors() // an unreadable file names no mirror
	for _, mirror := range mirrors {
		if _, err := a.fetchInRelease(ctx, mirror); err == nil {
			return strings.TrimRight(mirror, "/")
		}
	}
	return ""
}

// loadReleaseIndex loads InRelease from the first mirror that has it, or else from the cache. There is no fallback for
// a mirror that the user has specified.
func (a *Archive) loadReleaseIndex(ctx context.Context) error {
	mirrors, _ := a.candidateMirrors() // CheckAvailable has reported unreadable files, if they matter
	var failures []error
	for _, mirror := range mirrors {
		signed, err := a.fetchInRelease(ctx, mirror)
		if err == nil {
			a.activeMirror = mirror
			a.releaseIndex = signed
			return nil
		}
		if a.Mirror != "" || ctx.Err() != nil {
			return err
		}
		failures = append(failures, err)
	}
	kept, date, err := a.findCachedRelease()
	switch {
	case err != nil:
		return err
	case kept == nil && failures == nil:
		return errNoMirror
	case kept == nil && a.Cache.OfflineDir != "":
		return failures[0]
	case kept == nil:
		return fmt.Errorf("no archive in this computer's apt sources has Debian 13: %s\n%w", mirrorFlagHint, errors.Join(failures...))
	}
	cause := "this computer's apt sources have no archive of Debian"
	if failures != nil {
		cause = failures[0].Error()
	}
	if a.Cache.Notice != nil {
		a.Cache.Notice(fmt.Sprintf("%s; taking Debian's files of %s from the cache, and -mirror URL gets newer ones", cause,
			date.Format(time.DateOnly)))
	}
	a.releaseIndex = kept
	return nil
}

// findCachedRelease returns the newest cached InRelease for which a package list is also cached, or nil. The InRelease
// may be from any mirror.
func (a *Archive) findCachedRelease() (signed *repository.Release, date time.Time, err error) {
	ring, err := a.loadKeyring()
	if err != nil {
		return nil, date, err
	}
	indexes, err := a.Cache.ListIndexes()
	if err != nil {
		return nil, date, err
	}
	for _, index := range indexes {
		data, err := os.ReadFile(index.Path)
		if err != nil {
			return nil, date, err
		}
		signed, err := a.verifyInRelease(ring, data, filepath.Base(index.Path))
		if err != nil {
			continue // not every cached index is an InRelease: some are image checksums
		}
		for name, list := range signed.Lists {
			isPackageList, _ := path.Match(packageListPath("*"), name) // the pattern is valid
			if isPackageList && list.SHA256 != "" && a.Cache.Has(list.SHA256) {
				return signed, index.ModTime(), nil
			}
		}
	}
	return nil, date, nil
}

// fetchFile downloads a file of the archive unless it is cached, and returns its path in the cache.
func (a *Archive) fetchFile(ctx context.Context, path, digest string) (string, error) {
	if a.activeMirror == "" && !a.Cache.Has(digest) {
		return "", fmt.Errorf("the cache lacks %s: %s", path, mirrorFlagHint)
	}
	return a.Cache.FetchByDigest(ctx, joinURL(a.activeMirror, path), digest)
}

// displayName returns the name of the archive for messages.
func (a *Archive) displayName() string {
	if a.activeMirror == "" {
		return "the index in the cache"
	}
	return urltext.Hide(joinURL(a.activeMirror, ""))
}

func joinURL(mirror, path string) string { return strings.TrimRight(mirror, "/") + "/" + path }
