package outdir

import (
	"bufio"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
)

// prepare writes new and changed files under temporary names, and then .muster-run. Everything is on the disk when it
// returns. After an error clean has to be called.
func (f *folder) prepare(inv *inventory, want *tree) error {
	for _, p := range slices.Sorted(maps.Keys(inv.folders)) {
		info := inv.folders[p]
		if err := f.disks.add(f.in(p), info); err != nil {
			return f.fail("open", p, err)
		}
		if hasMode(info, folderMode) || (p != "." && !want.folders[p]) {
			continue
		}
		if err := f.do("chmod", p, func() error { return os.Chmod(f.in(p), folderMode) }); err != nil {
			return err
		}
	}
	run, err := f.begin()
	if err != nil {
		return err
	}
	defer run.Close() // for the way out by an error; a second Close does no harm
	if err := f.writeAll(inv, want); err != nil {
		return err
	}
	manifest := make(chan []byte, 1)
	go func() { // while this goroutine waits for the disk
		defer panics.Catch()
		manifest <- encodeManifest(want.manifest())
	}()
	if err := f.sync("."); err != nil {
		return err
	}
	if err := f.Context.Err(); err != nil {
		return err // the last check, because the run is nearly over
	}
	if err := f.fill(run, runName, <-manifest); err != nil {
		return err
	}
	return f.sync(runName)
}

// sync waits until everything that was written is on the disk.
func (f *folder) sync(p string) error {
	return f.do("sync", p, func() error { return f.disks.sync(f.path) })
}

// begin creates .muster-run. It tells the next run to look for temporary files. begin also finds out whether the
// umask takes rights away from the owner.
func (f *folder) begin() (run *os.File, err error) {
	err = f.do("create", runName, func() error {
		if run, err = create(f.in(runName)); err != nil {
			return err
		}
		info, err := run.Stat()
		f.masked = err == nil && !hasMode(info, fileMode)
		if f.masked {
			err = run.Chmod(fileMode)
		}
		return err
	})
	return run, err
}

// blockSize is how many files one goroutine takes at a time. They are neighbours by path, so that each folder is made
// just before its files. If all folders are made first, ext4 needs half as long again.
const blockSize = 32

// syncEvery is after how many blocks the disk begins to write what there is, while the next files are made. Large
// clusters wait for it half a second less.
const syncEvery = 128

// writeAll writes the files that the folder does not have yet.
func (f *folder) writeAll(inv *inventory, want *tree) error {
	var files []int // numbers in want.files
	cleared := map[string]bool{}
	for i, file := range want.files {
		if inv.files[file.Path].pristine(want.entries[i]) {
			continue
		}
		files = append(files, i)
		if top := inv.missing(file.Path); top != file.Path && !cleared[top] {
			cleared[top] = true
			if err := os.RemoveAll(f.in(temporary(top))); err != nil { // it is there if somebody has removed .muster-run after a kill
				return f.fail("remove", temporary(top), err)
			}
		}
	}
	workers := maxWorkers
	if f.Op != nil || f.masked {
		workers = 1
	}
	var done atomic.Int64
	var made sync.Map // the folders that were made
	var syncs errgroup.Group
	blocks := slices.Collect(slices.Chunk(files, blockSize))
	err := parallel(f.Context, len(blocks), workers, func(block int) error {
		if workers > 1 && len(f.disks) > 0 && block%syncEvery == syncEvery-1 { // without disks, a sync goes through the whole folder
			syncs.Go(func() error {
				defer panics.Catch()
				return f.sync(".")
			})
		}
		for _, i := range blocks[block] {
			file := want.files[i]
			top := inv.missing(file.Path)
			name := temporary(top) + file.Path[len(top):]
			if err := f.makeFolder(path.Dir(name), path.Dir(file.Path), inv, &made); err != nil {
				return err
			}
			if err := f.write(name, file); err != nil {
				return err
			}
			n := int(done.Add(1))
			if f.Progress != nil {
				f.Progress(n, len(files))
			}
		}
		return nil
	})
	return errors.Join(err, syncs.Wait()) // a lost write is reported only once
}

// missing returns the highest folder above p that does not exist, or p itself. That gets a temporary name, and is
// renamed with its contents.
func (inv *inventory) missing(p string) string {
	for inv.folders[path.Dir(p)] == nil {
		p = path.Dir(p)
	}
	return p
}

// makeFolder makes the folder p under a temporary name, with those above it, as far as they are neither there nor made.
func (f *folder) makeFolder(name, p string, inv *inventory, made *sync.Map) error {
	if _, known := made.Load(p); known || inv.folders[p] != nil {
		return nil
	}
	if err := f.makeFolder(path.Dir(name), path.Dir(p), inv, made); err != nil {
		return err
	}
	return f.do("mkdir", p, func() error {
		err := os.Mkdir(f.in(name), folderMode)
		if errors.Is(err, fs.ErrExist) {
			return nil // another goroutine was faster
		}
		if err == nil && f.masked {
			err = os.Chmod(f.in(name), folderMode)
		}
		made.Store(p, true)
		return err
	})
}

// write writes a file under its temporary name.
func (f *folder) write(name string, file File) error {
	var to *os.File
	err := f.do("create", file.Path, func() (err error) {
		to, err = create(f.in(name))
		if errors.Is(err, fs.ErrExist) { // see writeAll
			if err := os.Remove(f.in(name)); err != nil {
				return err
			}
			to, err = create(f.in(name))
		}
		if err != nil {
			return err
		}
		if f.masked {
			return to.Chmod(fileMode)
		}
		return nil
	})
	if err != nil {
		return err
	}
	defer to.Close() // for the way out by an error
	return f.fill(to, file.Path, file.Pieces...)
}

// fill writes into an open file, whose place is p, and closes it.
func (f *folder) fill(to *os.File, p string, pieces ...[]byte) error {
	return f.do("write", p, func() error {
		w := writers.Get().(*bufio.Writer)
		defer writers.Put(w)
		w.Reset(to)
		for _, piece := range pieces {
			if _, err := w.Write(piece); err != nil {
				return err
			}
		}
		if err := w.Flush(); err != nil {
			return err
		}
		return to.Close()
	})
}

// writers keeps buffers for the next file. A small boot medium fits into one and is a single write.
var writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 128<<10) }}

// clean removes what an interrupted run left before it placed its files. They have temporary names everywhere in the
// folder. clean first empties .muster-run, which must no longer say that the files are complete, and removes it last.
func (f *folder) clean() error {
	if _, err := os.Lstat(f.in(runName)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := f.do("truncate", runName, func() error { return os.Truncate(f.in(runName), 0) }); err != nil {
		return err
	}
	err := filepath.WalkDir(f.path, func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
			return nil // somebody else's folder, in which no run can write
		}
		if err != nil {
			return f.fail("read", ".", err)
		}
		p, err := filepath.Rel(f.path, name)
		if p = filepath.ToSlash(p); err != nil || !isTemporary(p) {
			return err
		}
		if err := f.do("remove", p, func() error { return os.RemoveAll(name) }); err != nil || !entry.IsDir() {
			return err
		}
		return fs.SkipDir
	})
	if err != nil {
		return err
	}
	return f.do("remove", runName, func() error { return os.Remove(f.in(runName)) })
}
