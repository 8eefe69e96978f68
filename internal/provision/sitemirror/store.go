package sitemirror

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"muster/internal/base/problem"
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

	mutex sync.Mutex
	lock  *snapshot.Lock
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
	digest := item.Digest
	previous := s.lock.Files[item.Key].Digest
	if digest == "" && !s.update {
		digest = previous
	}
	isStored := digest != "" && s.cache.Has(digest)
	isAbsent := item.Optional && !s.update && s.lock.Absent[item.Key]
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
	if item.Optional && download.IsAbsent(err) && item.Kind == online.KindImage && previous != "" {
		s.cache.Notice(fmt.Sprintf("keeping the stored %s: %v", item.Name, err))
		return s.record(item, previous)
	}
	if item.Optional && download.IsAbsent(err) {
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
	return os.Open(s.cache.Path(s.lock.Files[key].Digest))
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

// dropLostFiles removes from the lock the files of earlier specs that somebody has deleted, because the server would
// never accept the directory. It returns a notice about them.
func (s *store) dropLostFiles() (notices []string) {
	var names []string
	for _, files := range []map[string]snapshot.File{s.lock.Files, s.lock.BootFiles} {
		for key, file := range files {
			if !s.cache.Has(file.Digest) {
				names = append(names, file.Name)
				delete(files, key)
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []string{fmt.Sprintf("the directory has lost files of %s, which the spec no longer needs", problem.Names(slices.Compact(names)))}
}
