package outdir

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
)

// tree is what a run wants in the folder.
type tree struct {
	files   []File  // sorted by path
	entries []Entry // of files, in the same order
	index   map[string]int
	folders map[string]bool // every folder that files need, without the root
	origin  *Origin
	listing Listing
}

// newTree checks the files' paths and derives the rest of the tree. It reports all bad paths at once.
func newTree(files []File) (*tree, error) {
	w := &tree{files: slices.Clone(files), index: make(map[string]int, len(files))}
	slices.SortStableFunc(w.files, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	var problems []error
	for i, f := range w.files {
		if err := checkPath(f.Path); err != nil {
			problems = append(problems, err)
			continue
		}
		if _, twice := w.index[f.Path]; twice {
			problems = append(problems, fmt.Errorf("file path %q is used twice: give each file its own", f.Path))
		}
		w.index[f.Path] = i
	}
	w.folders = foldersOf(w.index)
	for _, f := range w.files {
		if w.folders[f.Path] {
			problems = append(problems, fmt.Errorf("path %q is needed as a file and as a directory: rename one of them", f.Path))
		}
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	w.entries = make([]Entry, len(w.files))
	var shared sharedEntries
	_ = parallel(context.Background(), len(w.files), maxWorkers, func(i int) error {
		w.entries[i] = shared.entryOf(w.files[i])
		return nil
	})
	return w, nil
}

// sharedEntries hashes a large file once for all machines that have it in the same memory, as they have muster.sh.
type sharedEntries struct{ byMemory sync.Map }

func (s *sharedEntries) entryOf(f File) Entry {
	if len(f.Pieces) != 1 || len(f.Pieces[0]) < 8<<10 {
		return entryOf(f)
	}
	type memory struct {
		start *byte
		size  int
	}
	once, _ := s.byMemory.LoadOrStore(memory{&f.Pieces[0][0], len(f.Pieces[0])}, sync.OnceValue(func() Entry { return entryOf(f) }))
	entry := once.(func() Entry)()
	entry.Path = f.Path
	return entry
}

func entryOf(f File) Entry {
	sum := sha256.New()
	for _, p := range f.Pieces {
		sum.Write(p)
	}
	return Entry{Path: f.Path, Size: f.Size(), SHA256: hex.EncodeToString(sum.Sum(nil))}
}

// checkPath returns why p cannot be the path of a file. Manifests from the disk go through the same check, because
// their paths decide what is removed.
func checkPath(p string) error {
	first, _, _ := strings.Cut(p, "/")
	switch {
	case p == "":
		return errors.New("file path is empty: name the file")
	case strings.ContainsRune(p, 0):
		return fmt.Errorf("file path %q holds a NUL byte: remove it", p)
	case path.IsAbs(p):
		return fmt.Errorf("file path %q is absolute: make it relative to the directory", p)
	case !fs.ValidPath(p) || p == ".":
		return fmt.Errorf("file path %q is not a plain relative path: use UTF-8 names between single slashes, none of them . or ..", p)
	case first == ManifestName || strings.HasPrefix(first, temporaryPrefix):
		return fmt.Errorf("file path %q is reserved for gen: choose another name", p)
	}
	if _, err := filepath.Localize(p); err != nil {
		return fmt.Errorf("file path %q cannot be used on this operating system: choose another name", p)
	}
	return nil
}

// foldersOf returns every folder above the given paths, without the root.
func foldersOf[V any](paths map[string]V) map[string]bool {
	folders := make(map[string]bool)
	for p := range paths {
		for d := path.Dir(p); d != "." && d != "/" && !folders[d]; d = path.Dir(d) {
			folders[d] = true
		}
	}
	return folders
}

// maxWorkers limits the goroutines that read or write files. More gain nothing, because they wait for the file
// system's journal and not for the processor.
const maxWorkers = 4

// parallel calls f for 0 to n-1 from a few goroutines. It returns an error of one of the calls, or of the context.
// After an error it starts no further calls.
func parallel(ctx context.Context, n, workers int, f func(i int) error) error {
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(workers)
	for i := 0; i < n && failed.Err() == nil; i++ {
		group.Go(func() error {
			defer panics.Catch()
			if failed.Err() != nil {
				return nil
			}
			return f(i)
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}
