// Package outdir owns the output folder of gen. It replaces single files and never a folder, so that a web server can
// serve a part of it all the time. The manifest in the folder's root lists muster's files. Everything else in the folder
// is somebody else's, and is neither changed nor moved.
//
// A run locks the folder. Then it takes these steps, and syncs each before the next one begins:
//
//  1. It creates an empty .muster-run, and writes new and changed files under temporary names next to their places.
//  2. It writes the new manifest into .muster-run.
//  3. It renames the files into place, removes those that only the old manifest lists, and renames .muster-run
//     to manifest.json.
//
// If a run is interrupted before .muster-run is complete, the old tree stays, and the next Write removes the temporary
// files. If it is interrupted later, the next call of any function finishes step 3. It needs only the folder for that.
//
// The package must not know what the files mean, and must not print.
//
// Temporary names hold a digest of the folder's path, so that cleaning up removes only what gen made there. A folder
// that is moved after a killed run keeps them. All syncs use files that were opened before the run wrote, because
// Linux reports a lost write only once, and only to files that were open then.
package outdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// Options are the knobs of a Write.
type Options struct {
	// Context may be nil. If it ends before the new tree is complete, Write ends with its error and the old tree
	// stays.
	Context context.Context
	// Op may be nil. It is called before every operation that changes the file system, with the operation's name
	// (mkdir, lock, chmod, create, write, sync, rename, remove, truncate) and its path relative to the folder. If it
	// returns an error, the operation fails with that. Tests inject failures and kills with it. Files are then
	// written one after the other, so that the order of calls is always the same.
	Op func(op, path string) error
	// BeforeWrite may be nil. It is called when the folder exists, is locked and is acceptable, also if no file will
	// change. If it returns an error, Write ends with that error and the old tree stays.
	BeforeWrite func() error
	// Origin may be nil. It says what the files were made from, and the manifest keeps it.
	Origin *Origin
	// Listing may be empty. The manifest keeps it.
	Listing Listing
	// Progress may be nil. Several goroutines call it with the number of files that are written, and of all that have
	// to be.
	Progress func(done, all int)
}

// Result says what a Write did. All paths are relative to the folder, have slashes, and are sorted.
type Result struct {
	Written bool // false when the folder already was as wanted and nothing in it was touched

	Added        []string // were not there before
	Changed      []string // had other bytes
	Modes        []string // had the right bytes and another mode, such as git gives them
	Removed      []string // were muster's and are not part of the tree any more
	Unchanged    []string
	EditedByHand []string // muster's, found with bytes that muster had not written; replaced or removed

	Open bool // by their modes, other users could read files of muster's
}

// Write makes files the tree in dir. It makes dir if it does not exist. It takes over a folder that is empty, or has
// only what git needs. It refuses any other folder without muster's manifest, and a folder in which somebody else's
// file is in the way.
//
// Every error names the path and what to do. The old tree stays, unless Result.Written is true. Then the new tree is
// complete but not all in place, and the next call of any function finishes it.
func Write(dir string, files []File, options Options) (Result, error) {
	want, err := newTree(files)
	if err != nil {
		return Result{}, fmt.Errorf("cannot write %s: %w", dir, err)
	}
	want.origin, want.listing = options.Origin, options.Listing
	f, err := open(dir, options)
	if err != nil {
		return Result{}, err
	}
	unlock, err := f.lock()
	if err != nil {
		return Result{}, err
	}
	defer unlock()
	if _, err := f.recover(); err != nil {
		return Result{}, err
	}
	found, err := f.inspect(want)
	if err != nil {
		return Result{}, err
	}
	if options.BeforeWrite != nil {
		if err := options.BeforeWrite(); err != nil {
			return Result{}, err
		}
	}
	result := compare(found, want)
	if !result.Written {
		return result, nil
	}
	if err := f.prepare(found, want); err != nil {
		return Result{}, errors.Join(err, f.clean())
	}
	return result, f.finish(found.last, want.manifest())
}

// Compare reports what a Write of the same files would do, and its errors, without writing. Result.Written is true if
// a Write would change any file. Another origin or listing does not count.
func Compare(dir string, files []File) (Comparison, error) {
	want, err := newTree(files)
	if err != nil {
		return Comparison{}, fmt.Errorf("cannot compare %s: %w", dir, err)
	}
	f, _, err := openFinished(dir)
	if err != nil {
		return Comparison{}, err
	}
	found, err := f.inspect(want)
	if err != nil {
		return Comparison{}, err
	}
	want.origin, want.listing = found.last.Origin, found.last.Listing
	c := Comparison{Result: compare(found, want), Old: map[string]Entry{}, New: map[string]Entry{}}
	for _, name := range slices.Concat(c.Added, c.Changed, c.Removed) {
		if old := found.files[name]; old.sha256 != "" {
			c.Old[name] = Entry{name, old.info.Size(), old.sha256}
		}
		if i, wanted := want.index[name]; wanted {
			c.New[name] = want.entries[i]
		}
	}
	return c, nil
}

// Comparison is a Result with the digests of the files that differ, by path. Old has only readable regular files.
type Comparison struct {
	Result
	Old, New map[string]Entry
}

// Read returns the manifest of the tree at dir. That is what the last run wrote, and files may have changed since.
// The error wraps fs.ErrNotExist if nothing was written yet: there is no folder, or Write would take it over. Read
// refuses the same folders as Write.
func Read(dir string) (Manifest, error) {
	f, _, err := openFinished(dir)
	if err != nil {
		return Manifest{}, err
	}
	info, err := f.stat()
	if err != nil {
		return Manifest{}, err
	}
	if info == nil {
		return Manifest{}, fmt.Errorf("%s: %w: render it first", dir, fs.ErrNotExist)
	}
	m, raw, err := f.loadTree()
	if err != nil {
		return Manifest{}, err
	}
	if raw == nil {
		return Manifest{}, fmt.Errorf("%s: has no output of gen yet (%w): render it first", dir, fs.ErrNotExist)
	}
	return m, nil
}

// Finish puts the remaining files in place if a run was killed while it did that. It reports whether there were any.
func Finish(dir string) (bool, error) {
	_, finished, err := openFinished(dir)
	return finished, err
}
