// Package sitemirror implements gen mirror. It fills a directory with everything that a spec's machines download, and
// serves that directory to them. The directory is a download.Cache with a snapshot.Lock, and package online decides
// what belongs in it.
//
// Start reading at Filler.Fill, and at Server.Run.
package sitemirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/distribution/reference"
	"github.com/gofrs/flock"

	"muster/internal/base/durable"
	"muster/internal/decode"
	"muster/internal/download"
	"muster/internal/download/debian"
	"muster/internal/download/snapshot"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/provision/serve"
	"muster/internal/spec"
)

// Filler downloads what a mirror's directory lacks.
type Filler struct {
	Dir string
	// Checker reaches upstream, and has the current time.
	Checker online.Checker
	// Archive finds a Debian mirror in this computer's apt sources, and has the installer of gen serve.
	Archive debian.Archive
	// Update also downloads indexes, keys and image tags again.
	Update bool
	// Also, Publish and Upstreams are added to those that the lock has recorded.
	Also, Publish []string
	Upstreams     map[string]string
	// Progress receives the bytes that this run has downloaded, and those that it knows it will. It may be nil.
	Progress func(name string, done, all int64)
	Notice   func(text string)
}

// Summary describes a complete mirror.
type Summary struct {
	// Kinds counts what the spec needs, and Added what this run has added to the directory.
	Kinds map[online.ItemKind]Count
	Added Count
	// Notices describe what the mirror does not cover.
	Notices []string
}

// Count is a number of packages, images or files, and their total size.
type Count struct {
	Items int   `json:"items"`
	Bytes int64 `json:"bytes"`
}

// UnavailableError has the reason for each package, image or file that could not be downloaded, by name.
type UnavailableError map[string]error

func (e UnavailableError) Error() string {
	text := "these downloads are unavailable:"
	isOutdated := false
	for _, name := range slices.Sorted(maps.Keys(e)) {
		text += fmt.Sprintf("\n  %s: %v", name, e[name])
		isOutdated = isOutdated || (download.IsAbsent(e[name]) && slices.Contains([]string{".deb", ".rpm"}, path.Ext(name)))
	}
	if isOutdated {
		text += "\nUpstream removes outdated packages, so renew the indexes with -update."
	}
	return text + "\nThe mirror still serves what it served before, and the next run keeps the finished downloads"
}

// Prepare creates the directory of a mirror. It refuses a directory with other contents.
func Prepare(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == download.MirrorLockName }) {
		return nil
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" && e.Name()[0] != '.' }) {
		return fmt.Errorf("%s is not empty, and has no %s: name a new directory with -dir", dir, download.MirrorLockName)
	}
	if err := snapshot.New().Write(dir); err != nil {
		return err
	}
	err = durable.Create(filepath.Join(dir, ".gitignore"), []byte("*\n"))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// Fill downloads everything that the machines need into a directory that Prepare has created. It replaces the lock
// only if nothing is unavailable, so a failed or killed run leaves the previous snapshot usable.
func (f Filler) Fill(ctx context.Context, result *generate.Result) (Summary, error) {
	exclusive := flock.New(filepath.Join(f.Dir, "fill.lock"))
	defer func() { _ = exclusive.Close() }() // the file has no data to lose
	locked, err := exclusive.TryLock()
	if err != nil {
		return Summary{}, err
	}
	if !locked {
		return Summary{}, fmt.Errorf("another gen mirror is filling %s: try again when it has ended", f.Dir)
	}
	lock, err := snapshot.Read(f.Dir)
	if err != nil {
		return Summary{}, err
	}
	f.recordSettings(lock, &result.Cluster.Spec)
	s := f.newStore(lock)
	defer s.cache.Close()
	helm := &helmRenderer{store: s, spec: result.Cluster.Spec.Helm}
	defer helm.close()
	inventory := online.Inventory{Store: s, Published: lock.Published, KnownImages: lock.Images, KnownPackages: storedDebNames(lock),
		Upstream: f.newUpstream(s), RenderChart: helm.render}
	for _, written := range f.Also {
		if name, isImage := strings.CutPrefix(written, "image:"); isImage {
			inventory.Images = append(inventory.Images, name)
		} else {
			inventory.Packages = append(inventory.Packages, strings.TrimPrefix(written, "package:"))
		}
	}
	lock.Images = union(lock.Images, inventory.Images)
	report := f.Checker.TakeInventory(ctx, result, inventory)
	if err := s.addUploads(ctx, result); err != nil {
		return Summary{}, err
	}
	maps.Copy(report.Missing, f.downloadBootFiles(ctx, result, s, inventory))
	if ctx.Err() != nil {
		return Summary{}, errors.New("interrupted; run the same command to resume")
	}
	if len(report.Missing) > 0 {
		return Summary{}, UnavailableError(report.Missing)
	}
	summary := s.summary()
	summary.Notices = append(report.Notices, s.dropLostFiles()...)
	if f.Update || lock.Updated.IsZero() {
		lock.Updated = f.Checker.Now.UTC()
	}
	return summary, lock.Write(f.Dir)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (f Filler) recordSettings(lock *snapshot.Lock, s *spec.Spec) {
	lock.Address = s.Mirror.HostPort()
	lock.Published = union(lock.Published, f.Publish)
	lock.SiteHosts = decode.Strings(s.AirGapped.Hosts)
	maps.Copy(lock.Upstreams, f.Upstreams)
}

// RepositoryName returns the value of Filler.Publish for an image's name.
func RepositoryName(image string) (string, error) {
	name, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", err
	}
	return name.Name(), nil
}

func storedDebNames(lock *snapshot.Lock) (names []string) {
	for key := range lock.Files {
		if name, isDeb := debNameOf(key); isDeb {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// debNameOf returns the package name in a path that ends in NAME_VERSION_ARCHITECTURE.deb.
func debNameOf(file string) (string, bool) {
	name, _, _ := strings.Cut(path.Base(file), "_")
	return name, path.Ext(file) == ".deb"
}

// The directories of the mirror whose upstream is one of Debian's many mirrors.
const (
	debianDir         = debian.ArchiveName
	debianSecurityDir = debian.ArchiveName + "-security"
)

// newUpstream returns the function for online.Inventory.Upstream.
func (f Filler) newUpstream(s *store) func(context.Context, string) (string, error) {
	upstreams := maps.Clone(s.lock.Upstreams)
	var search sync.Once
	archive := upstreams[debianDir]
	return func(ctx context.Context, file string) (string, error) {
		dir, rest, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(spec.MirrorPath(file).Upstream(), "http://"), "https://"), "/")
		if base, chosen := upstreams[dir]; chosen {
			return base + "/" + rest, nil
		}
		if dir != debianDir && dir != debianSecurityDir {
			return spec.MirrorPath(file).Upstream(), nil
		}
		search.Do(func() {
			if archive == "" {
				f.Archive.Cache = s.cache
				archive = f.Archive.FindMirror(ctx)
			}
		})
		if archive == "" {
			return "", errors.New("this computer's apt sources have no mirror of Debian: add -upstream debian=URL with one from " +
				"https://www.debian.org/mirror/list")
		}
		return archive + strings.TrimPrefix(dir, debianDir) + "/" + rest, nil
	}
}

// downloadBootFiles downloads what gen serve needs, and returns the failures by name.
func (f Filler) downloadBootFiles(ctx context.Context, result *generate.Result, s *store, inventory online.Inventory) map[string]error {
	if !serve.HasNodeWithMAC(result) {
		return nil
	}
	archive := f.Archive
	var err error
	archive.Mirror, err = inventory.Upstream(ctx, debianDir+"/")
	if err != nil {
		return map[string]error{"the installer of gen serve": err}
	}
	archive.Cache = &download.Cache{Dir: f.Dir, Client: s.cache.Client, Progress: f.Progress, Notice: f.Notice, OnFetched: s.addBootFile}
	defer archive.Cache.Close()
	return serve.Download(ctx, result, &archive)
}

// addUploads stores the files of rendezvous/ that machines download from the mirror. They hold no secrets.
func (s *store) addUploads(ctx context.Context, result *generate.Result) error {
	for _, upload := range result.Uploads() {
		key, mirrored := strings.CutPrefix(upload.URL, result.Cluster.Spec.Mirror.URL()+"/")
		if !mirrored {
			continue
		}
		for _, file := range result.Tree {
			if file.Path != upload.Path {
				continue
			}
			digest, err := s.cache.Put(ctx, path.Base(key), bytes.Join(file.Pieces, nil))
			if err != nil {
				return err
			}
			if err := s.record(online.Item{Key: key, Kind: online.KindFile, Name: key}, digest); err != nil {
				return err
			}
		}
	}
	return nil
}
