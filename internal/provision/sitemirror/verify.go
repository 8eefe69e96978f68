package sitemirror

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"muster/internal/download"
	"muster/internal/download/snapshot"
)

// verifier compares the files of a directory with their digests. It reads a file again only after that has changed.
// It is not safe for concurrent use.
type verifier struct {
	cache *download.Cache
	// progress may be nil.
	progress func(name string, done, all int64)
	results  map[string]verification
}

type verification struct {
	info fs.FileInfo
	err  error
}

func newVerifier(dir string, progress func(name string, done, all int64)) *verifier {
	return &verifier{cache: &download.Cache{Dir: dir}, progress: progress, results: map[string]verification{}}
}

// badFile is a file that is missing, damaged or unreadable.
type badFile struct {
	snapshot.File
	err error
}

// badFiles has files by digest.
type badFiles map[string]badFile

var (
	errMissing   = errors.New("it is missing")
	errWrongSize = errors.New("its size is wrong")
)

// isLost reports whether the file is missing or damaged, and not just unreadable for this user.
func (f badFile) isLost() bool {
	return errors.Is(f.err, errMissing) || errors.Is(f.err, errWrongSize) || errors.Is(f.err, download.ErrDigestMismatch)
}

func (f badFile) String() string { return fmt.Sprintf("%s (files/%s): %v", f.Name, f.Digest, f.err) }

func (b badFiles) files() (all []snapshot.File) {
	for _, f := range b {
		all = append(all, f.File)
	}
	return all
}

// removeFrom deletes the files' entries from a lock.
func (b badFiles) removeFrom(lock *snapshot.Lock) {
	isBad := func(_ string, f snapshot.File) bool { return b[f.Digest].err != nil }
	maps.DeleteFunc(lock.Files, isBad)
	maps.DeleteFunc(lock.BootFiles, isBad)
}

// verify fails only if ctx is canceled.
func (v *verifier) verify(ctx context.Context, files []snapshot.File) (badFiles, error) {
	var done, all int64
	for _, file := range files {
		all += file.Size
	}
	bad := badFiles{}
	for _, file := range files {
		wasRead, err := v.verifyFile(ctx, file)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			bad[file.Digest] = badFile{file, err}
		}
		done += file.Size
		if wasRead && v.progress != nil {
			v.progress("verifying", done, all)
		}
	}
	return bad, nil
}

func (v *verifier) verifyFile(ctx context.Context, file snapshot.File) (wasRead bool, err error) {
	info, err := os.Stat(v.cache.Path(file.Digest))
	if errors.Is(err, fs.ErrNotExist) {
		return false, errMissing
	}
	if err != nil {
		return false, err
	}
	if info.Size() != file.Size {
		return false, fmt.Errorf("%w: it has %d of %d bytes", errWrongSize, info.Size(), file.Size)
	}
	// A new owner changes nothing that isUnchanged compares, and a file that cannot be opened costs no time.
	if last, known := v.results[file.Digest]; known && isUnchanged(last.info, info) && !errors.Is(last.err, fs.ErrPermission) {
		return false, last.err
	}
	err = v.cache.Verify(ctx, file.Digest)
	v.results[file.Digest] = verification{info, err}
	return true, err
}

func isUnchanged(before, now fs.FileInfo) bool {
	return os.SameFile(before, now) && before.ModTime().Equal(now.ModTime()) && before.Size() == now.Size()
}

// deleteDamaged verifies the files of a lock, deletes the damaged ones, and returns those and the missing ones.
func (v *verifier) deleteDamaged(ctx context.Context, lock *snapshot.Lock) (badFiles, error) {
	bad, err := v.verify(ctx, allFiles(lock))
	if err != nil {
		return nil, err
	}
	for _, digest := range slices.Sorted(maps.Keys(bad)) {
		if !bad[digest].isLost() {
			return nil, fmt.Errorf("cannot verify %s; make the file readable, or delete it to download it again", bad[digest])
		}
		delete(v.results, digest)
		if err := v.cache.Delete(digest); err != nil {
			return nil, err
		}
	}
	return bad, nil
}
