package sitemirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"

	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/internal/inspect/online"
)

// maxDownloads is the number of concurrent downloads.
const maxDownloads = 6

// store is the online.Store that downloads items, and records them in a lock.
type store struct {
	cache         *download.Cache
	update        bool
	slots         chan struct{}
	progress      func(name string, done, all int64)
	digestMutexes sync.Map
	retrier       *retrier
	// abort ends the whole fill.
	abort context.CancelCauseFunc
	// previous is the lock before this run.
	previous  *snapshot.Lock
	withdrawn withdrawal

	mutex sync.Mutex
	lock  *snapshot.Lock
	// sets has the keys of each online.Item.Set.
	sets    map[string][]string
	notices []string
	// needed has the files that the spec needs, by name and digest. before is the set of digests in the previous lock.
	needed map[string]neededFile
	before map[string]bool
	// received has the bytes of each download by name. done is their sum, and announced the sum of all known sizes.
	received        map[string]int64
	done, announced int64
}

type neededFile struct {
	snapshot.File
	kind online.ItemKind
}

func (f Filler) newStore(lock *snapshot.Lock) *store {
	s := &store{update: f.Update, slots: make(chan struct{}, maxDownloads), progress: f.Progress, lock: lock,
		retrier: &retrier{firstPause: f.Checker.RetryInterval, notice: f.Notice}, previous: lock.Clone(), sets: map[string][]string{},
		needed: map[string]neededFile{}, before: map[string]bool{}, received: map[string]int64{}}
	for _, file := range allFiles(lock) {
		s.before[file.Digest] = true
	}
	client := download.DefaultClient
	client.Network = &download.Network{Dial: f.Checker.Dial, Roots: f.Checker.Roots}
	if f.Checker.Dial == nil {
		client.Network.Dial = new(net.Dialer).DialContext
	}
	s.cache = &download.Cache{Dir: f.Dir, Client: client, Notice: f.Notice, Progress: s.addProgress}
	return s
}

func allFiles(lock *snapshot.Lock) []snapshot.File {
	return slices.AppendSeq(slices.Collect(maps.Values(lock.Files)), maps.Values(lock.BootFiles))
}

// addProgress sums up the concurrent downloads.
func (s *store) addProgress(name string, done, _ int64) {
	if s.progress == nil || strings.HasPrefix(name, "checking ") {
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.done += max(0, done-s.received[name])
	s.received[name] = done
	s.progress("downloading", s.done, max(s.announced, s.done+1))
}

// lockDigest lets one download of a file run at a time, because images share layers. The cache would wait too, but
// report another run.
func (s *store) lockDigest(digest string) (unlock func()) {
	if digest == "" {
		return func() {}
	}
	shared, _ := s.digestMutexes.LoadOrStore(digest, &sync.Mutex{})
	mutex := shared.(*sync.Mutex)
	mutex.Lock()
	return mutex.Unlock
}

func (s *store) Require(ctx context.Context, item online.Item) error {
	defer s.lockDigest(item.Digest)()
	s.mutex.Lock()
	s.sets[item.Set] = append(s.sets[item.Set], item.Key)
	digest := item.Digest
	previous := s.lock.Files[item.Key].Digest
	isUnpublished := s.withdrawn.isUnpublished(item.Key)
	if !isUnpublished {
		previous = cmp.Or(previous, s.withdrawn.files[item.Key].Digest)
	}
	if digest == "" && !s.update {
		digest = previous
	}
	isStored := s.has(digest) && !isUnpublished
	isAbsent := item.Optional && !s.update && (s.lock.Absent[item.Key] || s.withdrawn.absent[item.Key])
	if isAbsent {
		s.lock.Absent[item.Key] = true
	}
	if !isStored && !isAbsent {
		s.announced += item.Size
	}
	s.mutex.Unlock()
	if isStored && item.IsPinned && s.before[digest] && previous != digest {
		return s.requireAtNewURL(ctx, item)
	}
	if isStored {
		return s.record(item, digest)
	}
	if isAbsent {
		return online.ErrAbsent
	}
	digest, err := s.download(ctx, item)
	if err == nil && item.CheckKey != nil {
		err = s.checkNewKey(item, digest, previous)
	}
	isGone := item.Optional && (download.IsAbsent(err) || errors.Is(err, errOtherKey) ||
		(item.Kind == online.KindPackage && errors.Is(err, download.ErrDigestMismatch)))
	if isGone && (item.Kind == online.KindImage || item.CheckKey != nil) && previous != "" {
		if !s.has(previous) { // the site may still have it
			return online.ErrAbsent
		}
		s.noticef("keeping the stored %s: %v", item.Name, err)
		return s.record(item, previous)
	}
	if isGone {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		s.lock.Absent[item.Key] = true
		delete(s.lock.Files, item.Key)
		return online.ErrAbsent
	}
	if err != nil {
		return err
	}
	return s.record(item, digest)
}

func (s *store) has(digest string) bool { return digest != "" && s.cache.Has(digest) }

func (s *store) noticef(format string, args ...any) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.notices = append(s.notices, fmt.Sprintf(format, args...))
}

var errOtherKey = errors.New("upstream has replaced it")

// checkNewKey returns an error if a downloaded key must not replace the stored one.
func (s *store) checkNewKey(item online.Item, digest, previous string) error {
	if digest == previous || previous == "" {
		return nil
	}
	data, err := os.ReadFile(s.cache.Path(digest))
	if err != nil {
		return err
	}
	if err := item.CheckKey(data); err != nil {
		return fmt.Errorf("%w: %w", errOtherKey, err)
	}
	return nil
}

// restore puts back the previous indexes and tags of incomplete sets, so that a failed update breaks nothing that has
// worked. It also forgets what was absent, so that the next run asks again.
func (s *store) restore(sets map[string]bool) {
	for set := range sets {
		for _, key := range s.sets[set] {
			file := s.previous.Files[key]
			switch {
			case s.has(file.Digest) && file.Digest != s.lock.Files[key].Digest:
				s.lock.Files[key] = file
				delete(s.lock.Absent, key)
				s.noticef("keeping the previous version of %s, because the current one is incomplete", set)
			case s.previous.Absent[key] && path.Base(key) == "InRelease": // apt would prefer it to the previous Release
				delete(s.lock.Files, key)
				s.lock.Absent[key] = true
			case !s.previous.Absent[key]:
				delete(s.lock.Absent, key)
			}
		}
	}
}

// requireAtNewURL downloads a file whose digest is stored under another URL. The mirror would otherwise serve the old
// version of a file whose URL alone has changed in the spec.
func (s *store) requireAtNewURL(ctx context.Context, item online.Item) error {
	current := item
	current.Digest = ""
	digest, err := s.download(ctx, current)
	if err != nil {
		return err
	}
	if digest != item.Digest {
		return fmt.Errorf("its SHA-256 is %s, and the spec has that of another file: correct the digest", digest)
	}
	return s.record(item, digest)
}

func (s *store) download(ctx context.Context, item online.Item) (digest string, err error) {
	s.slots <- struct{}{}
	defer func() { <-s.slots }()
	if err := ctx.Err(); err != nil {
		return "", err
	}
	err = s.retrier.do(ctx, serverOf(item.Key), func() (err error) {
		digest, err = s.fetch(ctx, item)
		return err
	})
	s.abortIfDiskIsFull(err)
	return digest, err
}

// fetch locates an item again for each attempt, which renews its token.
func (s *store) fetch(ctx context.Context, item online.Item) (digest string, err error) {
	request, err := item.Locate(ctx)
	if err != nil {
		return "", err
	}
	if item.Digest == "" {
		return s.cache.FetchCurrent(ctx, request)
	}
	_, err = s.cache.FetchRequest(ctx, request, item.Digest)
	return item.Digest, err
}

func (s *store) abortIfDiskIsFull(err error) {
	if errors.Is(err, syscall.ENOSPC) {
		s.abort(err)
	}
}

// record adds an item to the lock. Its file is in the cache.
func (s *store) record(item online.Item, digest string) error {
	info, err := os.Stat(s.cache.Path(digest))
	if err != nil {
		return err
	}
	file := snapshot.File{Digest: digest, Size: info.Size(), Name: item.Name}
	if item.Kind == online.KindImage && strings.HasSuffix(path.Dir(item.Key), "/manifests") {
		manifest, err := os.ReadFile(s.cache.Path(digest))
		if err != nil {
			return err
		}
		file.MediaType = online.ManifestMediaType(manifest)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.lock.Files[item.Key] = file
	delete(s.lock.Absent, item.Key)
	s.needed[item.Name+" "+digest] = neededFile{file, item.Kind}
	return nil
}

func (s *store) addBootFile(name, digest string) {
	info, err := os.Stat(s.cache.Path(digest))
	if err != nil { // the caller reports it when it reads the file
		return
	}
	file := snapshot.File{Digest: digest, Size: info.Size(), Name: name}
	s.lock.BootFiles[digest] = file
	s.needed[name+" "+digest] = neededFile{file, online.KindFile}
}

func (s *store) Open(_ context.Context, key string) (io.ReadCloser, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	digest := s.lock.Files[key].Digest
	if !s.has(digest) {
		return nil, online.ErrAbsent
	}
	return os.Open(s.cache.Path(digest))
}

func (s *store) isNeeded(digest string) bool {
	for _, file := range s.needed {
		if file.Digest == digest {
			return true
		}
	}
	return false
}

// summary counts each name once, and the size of each file once.
func (s *store) summary() Summary {
	summary := Summary{Kinds: map[online.ItemKind]Count{}}
	seen := map[string]bool{}
	isFirst := func(key string) bool {
		defer func() { seen[key] = true }()
		return !seen[key]
	}
	for _, key := range slices.Sorted(maps.Keys(s.needed)) {
		file := s.needed[key]
		if !isFirst(file.Digest) {
			file.Size = 0
		}
		count := summary.Kinds[file.kind]
		count.Bytes += file.Size
		if isFirst(file.Name) {
			count.Items++
		}
		summary.Kinds[file.kind] = count
		if s.before[file.Digest] {
			continue
		}
		summary.Added.Bytes += file.Size
		if isFirst("added " + file.Name) {
			summary.Added.Items++
		}
	}
	return summary
}
