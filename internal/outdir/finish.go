package outdir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"syscall"
)

// pending reads .muster-run. It returns whether the file exists, and the manifest in it, which is nil if it is not
// complete.
func (f *folder) pending() (next *Manifest, there bool, err error) {
	raw, err := os.ReadFile(f.in(runName))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, f.fail("read", runName, err)
	}
	if !json.Valid(raw) {
		return nil, true, nil
	}
	m, err := decodeManifest(raw)
	if errors.Is(err, errNewer) {
		return nil, true, fmt.Errorf("%s: its %s, which an interrupted run left, %w", f.name, runName, err)
	}
	if err != nil {
		return nil, true, fmt.Errorf("%s: its %s, which an interrupted run left, %w: finish it with the gen that wrote it",
			f.name, runName, err)
	}
	return &m, true, nil
}

// recover finishes or removes what an interrupted run left, and reports whether it finished a tree. It needs the
// lock.
func (f *folder) recover() (finished bool, err error) {
	next, there, err := f.pending()
	if err != nil || !there {
		return false, err
	}
	if next == nil {
		return false, f.clean()
	}
	last, _, err := f.loadManifest()
	if err != nil {
		return false, err
	}
	return true, f.finish(last, *next)
}

// finish replaces the tree of last by that of next. All new files already exist under temporary names. finish can be
// interrupted at any point and called again.
func (f *folder) finish(last, next Manifest) error {
	t := transition{
		folder: f, old: entriesOf(last), wanted: entriesOf(next), folders: map[string]bool{},
	}
	t.needed = foldersOf(t.wanted)
	err := t.run(last, next)
	if err != nil {
		return fmt.Errorf("%w (the new output is complete, but not all of it is in place: the next run of gen finishes that)", err)
	}
	return nil
}

// transition is the way from one tree to the next.
type transition struct {
	*folder
	old, wanted map[string]Entry
	needed      map[string]bool // the folders above wanted
	// folders has the folders that were looked at, and whether something may be left to do in them. Nothing is left
	// if a folder was put in place with its contents, is gone, or is something else by now.
	folders map[string]bool
}

func entriesOf(m Manifest) map[string]Entry {
	entries := make(map[string]Entry, len(m.Files))
	for _, e := range m.Files {
		entries[e.Path] = e
	}
	return entries
}

func (t *transition) run(last, next Manifest) error {
	// If a file becomes a folder, or a folder a file, the old one has to be removed first.
	var inTheWay, others []string
	for _, e := range last.Files {
		_, stays := t.wanted[e.Path]
		switch {
		case stays:
		case t.needed[e.Path] || t.belowFile(e.Path):
			inTheWay = append(inTheWay, e.Path)
		default:
			others = append(others, e.Path)
		}
	}
	if err := t.remove(inTheWay); err != nil {
		return err
	}
	for _, e := range next.Files {
		if open, err := t.enter(path.Dir(e.Path)); err != nil {
			return err
		} else if !open {
			continue
		}
		if _, err := t.place(e.Path); err != nil {
			return err
		}
	}
	if err := t.remove(others); err != nil {
		return err
	}
	if err := t.sync("."); err != nil {
		return err
	}
	return t.do("rename", ManifestName, func() error { return os.Rename(t.in(runName), t.in(ManifestName)) })
}

// belowFile reports whether the new tree has a file in place of a folder above p.
func (t *transition) belowFile(p string) bool {
	for p = path.Dir(p); p != "."; p = path.Dir(p) {
		if _, file := t.wanted[p]; file {
			return true
		}
	}
	return false
}

// enter puts a new folder in place, and reports whether something may be left to do in the folder.
func (t *transition) enter(p string) (bool, error) {
	if open, known := t.folders[p]; known {
		return open, nil
	}
	t.folders[p] = false
	if p != "." {
		if open, err := t.enter(path.Dir(p)); err != nil || !open {
			return false, err
		}
	}
	if t.needed[p] {
		if placed, err := t.place(p); placed || err != nil {
			return false, err
		}
	}
	info, err := os.Lstat(t.in(p))
	if err != nil || !info.IsDir() {
		return false, nil
	}
	t.folders[p] = true
	if err := t.disks.add(t.in(p), info); err != nil {
		return false, t.fail("open", p, err)
	}
	return true, nil
}

// place renames p from its temporary name, and reports whether there was one. Since the run looked, which can be long
// ago, somebody may have put a file of their own at p.
func (t *transition) place(p string) (bool, error) {
	if _, err := os.Lstat(t.in(temporary(p))); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if _, ours := t.old[p]; !ours {
		here, err := t.look(p)
		if err != nil {
			return false, err
		}
		if here.info != nil && (here.sha256 == "" || here.sha256 != t.wanted[p].SHA256) {
			return false, t.refuseTaken([]string{p})
		}
	}
	return true, t.do("rename", p, func() error { return os.Rename(t.in(temporary(p)), t.in(p)) })
}

// remove removes files of the old tree. Then it removes folders that are empty now and that the new tree does not
// need.
func (t *transition) remove(files []string) error {
	left := map[string]bool{}
	for _, p := range files {
		for dir := path.Dir(p); !t.needed[dir] && dir != "."; dir = path.Dir(dir) {
			left[dir] = true
		}
		if open, err := t.enter(path.Dir(p)); err != nil {
			return err
		} else if !open {
			continue
		}
		if info, err := os.Lstat(t.in(p)); err != nil || info.IsDir() {
			continue // somebody has removed it, or made a folder of their own there
		}
		if err := t.do("remove", p, func() error { return os.Remove(t.in(p)) }); err != nil {
			return err
		}
	}
	for _, p := range slices.Backward(slices.Sorted(maps.Keys(left))) {
		if open, err := t.enter(p); err != nil {
			return err
		} else if !open {
			continue
		}
		if entries, err := os.ReadDir(t.in(p)); err != nil || len(entries) > 0 {
			continue
		}
		err := t.do("remove", p, func() error { return os.Remove(t.in(p)) })
		if err != nil && !errors.Is(err, syscall.EBUSY) { // something is mounted there
			return err
		}
	}
	return nil
}
