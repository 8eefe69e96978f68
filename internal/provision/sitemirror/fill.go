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
	"syscall"

	"github.com/gofrs/flock"

	"muster/internal/base/durable"
	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/download"
	"muster/internal/download/debian"
	"muster/internal/download/snapshot"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/provision/serve"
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
	// Also, Publish, Skip and Upstreams are added to those that the lock has recorded.
	Also, Publish, Skip []string
	Upstreams           map[string]string
	// Withdraw selects the files and recorded settings to remove before the fill.
	Withdraw []string
	// IsPrivate reports whether a value comes from a private spec file. It may be nil.
	IsPrivate func(decode.Part) bool
	// Progress receives the bytes that this run has downloaded, and those that it knows it will. It may be nil.
	Progress func(name string, done, all int64)
	Notice   func(text string)
}

// Summary describes a mirror after a fill.
type Summary struct {
	// Kinds counts what the spec needs. Added and Removed count this run's changes of the directory.
	Kinds          map[online.ItemKind]Count
	Added, Removed Count
	// Skipped are the values of -skip that leave out something that the spec needs.
	Skipped []string
	// Notices describe what the mirror does not cover.
	Notices []string
}

// Count is a number of packages, images or files, and their total size.
type Count struct {
	Items int   `json:"items"`
	Bytes int64 `json:"bytes"`
}

// UnavailableError has the reason for each package, image or file that the mirror lacks, by name.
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
	return text + "\nThe mirror has everything else. Run the command again, or leave an item out with -skip NAME"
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
	err = createFile(filepath.Join(dir, ".gitignore"), []byte("*\n"))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// createFile is durable.Create, with advice for a file system that has no hard links.
func createFile(path string, data []byte) error {
	err := durable.Create(path, data)
	if errors.Is(err, syscall.EPERM) || errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("%w; FAT and exFAT have no hard links, so fill a directory on a local disk, and copy it", err)
	}
	return err
}

// Fill downloads everything that the machines need into a directory that Prepare has created. If some items are
// unavailable, it stores all others, and returns an UnavailableError with the summary. After any other error, the
// directory still has its previous lock.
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
	cache := &download.Cache{Dir: f.Dir}
	withdrawn, err := withdraw(cache, lock, f.Withdraw)
	if err != nil {
		return Summary{}, err
	}
	cluster := online.DescribeCluster(result.Cluster)
	if err := checkSharing(lock, cluster); err != nil {
		return Summary{}, err
	}
	f.Skip = hidePrivateNames(f.Skip, findPrivateURLs(result, f.IsPrivate))
	summary, missing, err := f.downloadAndVerify(ctx, result, lock, withdrawn)
	if ctx.Err() != nil {
		return Summary{}, errors.New("interrupted; run the same command to resume")
	}
	if errors.Is(err, syscall.ENOSPC) {
		return Summary{}, fmt.Errorf("cannot write to %s: %w; free some space, or move the directory and name it with -dir", f.Dir,
			syscall.ENOSPC)
	}
	if err != nil {
		return Summary{}, err
	}
	cluster.Unavailable = slices.Sorted(maps.Keys(missing))
	recordCluster(lock, cluster)
	if (f.Update && len(missing) == 0) || lock.Updated.IsZero() {
		lock.Updated = f.Checker.Now.UTC()
	}
	if err := lock.Write(f.Dir); err != nil {
		return Summary{}, err
	}
	summary.Notices = append(summary.Notices, stillNeeded(lock, itemNames(f.Withdraw))...)
	summary.Removed, err = deleteWithdrawn(cache, lock, withdrawn.files)
	if err == nil && len(missing) > 0 {
		return summary, missing
	}
	return summary, err
}

// downloadAndVerify adds the spec's items to a lock. A lost file stays in the lock, because the site may have an
// intact copy, which its server would otherwise stop serving.
func (f Filler) downloadAndVerify(ctx context.Context, result *generate.Result, lock *snapshot.Lock,
	withdrawn withdrawal) (Summary, UnavailableError, error) {
	v := newVerifier(f.Dir, f.Progress)
	lost, err := v.deleteDamaged(ctx, lock) // the store downloads them again
	if err != nil {
		return Summary{}, nil, err
	}
	s := f.newStore(lock)
	defer s.cache.Close()
	if err := f.takeBackNeeded(ctx, result, s, withdrawn); err != nil {
		return Summary{}, nil, err
	}
	report, err := f.download(ctx, result, s)
	if err != nil {
		return Summary{}, nil, err
	}
	s.restore(report.IncompleteSets)
	bad, err := v.deleteDamaged(ctx, lock)
	if err != nil {
		return Summary{}, nil, err
	}
	var unused []string
	for digest, file := range bad {
		delete(lock.BootFiles, digest) // gen serve does not read the lock
		if report.Missing[file.Name] != nil {
			continue
		}
		if lost[digest].err != nil && !s.isNeeded(digest) {
			unused = append(unused, file.Name)
			continue
		}
		report.Missing[file.Name] = fmt.Errorf("its file in the directory was damaged: %w", file.err)
	}
	summary := s.summary()
	summary.Skipped = slices.Sorted(maps.Keys(report.Skipped))
	summary.Notices = slices.Concat(report.Notices, union(s.notices, nil), f.recordAdditions(lock, report))
	if len(unused) > 0 {
		summary.Notices = append(summary.Notices, "the files of "+problem.Names(union(unused, nil))+" are missing or damaged, and "+
			"gen has not downloaded them again: copy files/ back from the site, or add -withdraw NAME")
	}
	return summary, report.Missing, nil
}

// takeBackNeeded lets a store use the withdrawn files that the spec still needs. Before an update, it returns them to
// the lock, because an update that fails falls back to them.
func (f Filler) takeBackNeeded(ctx context.Context, result *generate.Result, s *store, withdrawn withdrawal) error {
	s.withdrawn = withdrawn
	for _, file := range withdrawn.files {
		s.before[file.Digest] = true
	}
	if !f.Update || len(withdrawn.files) == 0 {
		return nil
	}
	s.update = false
	_, err := f.download(ctx, result, s) // the update reports what is missing
	s.update = true
	s.previous = s.lock.Clone()
	clear(s.needed)
	return err
}

// fillServices implements online.Fill.
type fillServices struct {
	*upstreamChooser
	*helmRenderer
	unpublishedURLs
}

// download requires everything from a store. It stops when the disk is full.
func (f Filler) download(ctx context.Context, result *generate.Result, s *store) (online.InventoryReport, error) {
	ctx, s.abort = context.WithCancelCause(ctx)
	defer s.abort(nil)
	lock := s.lock
	lock.Published = union(lock.Published, f.Publish)
	lock.SiteHosts = decode.Strings(result.Cluster.Spec.AirGapped.Hosts)
	maps.Copy(lock.Upstreams, f.Upstreams)
	services := fillServices{f.newUpstreamChooser(s), &helmRenderer{store: s, spec: result.Cluster.Spec.Helm},
		findUnpublishedURLs(result, f.IsPrivate, lock.Published)}
	defer services.close()
	inventory := online.Inventory{Store: s, Fill: services, Images: f.additions("image:"), Packages: f.additions("package:"),
		KnownImages: lock.Images, KnownPackages: lock.Packages, StoredDebs: storedDebNames(lock), Published: lock.Published,
		Skipped: union(lock.Skipped, itemNames(f.Skip))}
	report := f.Checker.TakeInventory(ctx, result, inventory)
	maps.Copy(report.Missing, services.servedBy(lock))
	if err := s.addUploads(ctx, result); err != nil {
		return report, err
	}
	for name, err := range f.downloadBootFiles(ctx, result, s, services.upstreamChooser) {
		s.abortIfDiskIsFull(err)
		if slices.Contains(inventory.Skipped, name) {
			report.Skipped[name] = true
			continue
		}
		report.Missing[name] = err
	}
	return report, context.Cause(ctx)
}

// additions returns the values of -also with a prefix.
func (f Filler) additions(prefix string) (names []string) {
	for _, written := range f.Also {
		if name, found := strings.CutPrefix(written, prefix); found {
			names = append(names, name)
		}
	}
	return names
}

// recordAdditions keeps -also and -skip for later runs, except for names that are probably misspelled.
func (f Filler) recordAdditions(lock *snapshot.Lock, report online.InventoryReport) (notices []string) {
	isUnknown := func(name string) bool { return errors.Is(report.Missing[name], download.ErrNotFound) }
	isUnknownImage := func(name string) bool { return isUnknown(fullImageName(name)) }
	lock.Images = union(lock.Images, slices.DeleteFunc(f.additions("image:"), isUnknownImage))
	lock.Packages = union(lock.Packages, slices.DeleteFunc(f.additions("package:"), isUnknown))
	for _, name := range itemNames(f.Skip) {
		if !report.Skipped[name] && !slices.Contains(lock.Skipped, name) {
			notices = append(notices, "-skip "+name+" is ignored, because the spec needs nothing with this name")
			continue
		}
		lock.Skipped = union(lock.Skipped, []string{name})
	}
	return notices
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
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

// downloadBootFiles downloads what gen serve needs, and returns the failures by name.
func (f Filler) downloadBootFiles(ctx context.Context, result *generate.Result, s *store, chooser *upstreamChooser) map[string]error {
	if !serve.HasNodeWithMAC(result) {
		return nil
	}
	archive := f.Archive
	var err error
	archive.Mirror, err = chooser.Upstream(ctx, debianDir+"/")
	if err != nil {
		return map[string]error{"the installer of gen serve": err}
	}
	archive.Cache = &download.Cache{Dir: f.Dir, Client: s.cache.Client, Progress: f.Progress, Notice: f.Notice, OnFetched: s.addBootFile}
	defer archive.Cache.Close()
	var failures map[string]error
	_ = s.retrier.do(ctx, "a server of gen serve's files", func() error { // failures has the errors
		failures = serve.Download(ctx, result, &archive)
		return errors.Join(slices.Collect(maps.Values(failures))...)
	})
	return failures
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
