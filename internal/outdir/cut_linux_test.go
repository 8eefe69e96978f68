//go:build consumers

package outdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// scene is a folder before a run, for tests that cut the run at every operation.
type scene struct {
	name string
	old  []File // nil: the folder does not exist yet
}

var (
	scenes = []scene{{"over a tree", oldFiles}, {"new folder", nil}}

	oldFiles = []File{text("nodes/a/user-data", "A"), text("nodes/a/same", "S"), text("nodes/gone/user-data", "G"), text("pxe/boot", "P"),
		text("file-to-folder", "F"), text("folder-to-file/deep/x", "F")}
	newFiles = []File{text("nodes/a/user-data", "A2"), text("nodes/a/same", "S"),
		text("nodes/b/files/etc/hosts", "B"), text("nodes/b/user-data", "B"),
		text("pxe/boot", "P2"), text("file-to-folder/deep/x", "F2"), text("folder-to-file", "F2")}
	otherFiles = []File{text("nodes/c/user-data", "C"), text("nodes/a/user-data", "A")}
)

// stage makes the folder in base, with somebody else's files in it, and returns its path.
func (s scene) stage(t *testing.T, base string) string {
	t.Helper()
	must(t, os.MkdirAll(base, 0o755))
	out := filepath.Join(base, "out")
	if s.old == nil {
		return out
	}
	mustWrite(t, out, s.old...)
	put(t, filepath.Join(out, ".gitignore"), "*")
	put(t, filepath.Join(out, "nodes/gone/notes"), "g")
	put(t, filepath.Join(out, "mine/deep/notes"), "m")
	must(t, os.Symlink("notes", filepath.Join(out, "mine/deep/link")))
	must(t, os.Chmod(filepath.Join(out, "mine/deep"), 0o550))
	return out
}

// treeOf is what the folder looks like after an undisturbed run.
func (s scene) treeOf(t *testing.T, files []File) map[string]string {
	t.Helper()
	out := s.stage(t, t.TempDir())
	mustWrite(t, out, files...)
	return snapshot(t, out)
}

// outcomes returns what the folder looks like before and after an undisturbed run, and the operations of that run.
func (s scene) outcomes(t *testing.T) (before, after map[string]string, ops []string) {
	t.Helper()
	out := s.stage(t, t.TempDir())
	before = snapshot(t, out)
	_, err := Write(out, newFiles, Options{Op: func(op, path string) error {
		ops = append(ops, op+" "+path)
		return nil
	}})
	must(t, err)
	return before, snapshot(t, out), ops
}

// placing returns the number of the operation that completes the new tree. A cut after it leads to the new tree.
func placing(t *testing.T, ops []string) int {
	t.Helper()
	for i, op := range ops {
		if op == "sync "+runName {
			return i
		}
	}
	t.Fatalf("no operation completes the tree: %v", ops)
	return 0
}

// If any one operation fails, the run reports it. It leaves the old tree, or a new one that the next call of any
// function puts into place.
func TestFailureOfEveryOperation(t *testing.T) {
	for _, s := range scenes {
		t.Run(s.name, func(t *testing.T) {
			before, after, ops := s.outcomes(t)
			complete := placing(t, ops)
			for n, failed := range ops {
				out := s.stage(t, t.TempDir())
				i := 0
				res, err := Write(out, newFiles, Options{Op: func(string, string) error {
					i++
					if i-1 == n {
						return errInjected
					}
					return nil
				}})
				if !errors.Is(err, errInjected) || !strings.Contains(err.Error(), out+": cannot ") {
					t.Fatalf("%s: error is %v", failed, err)
				}
				if res.Written != (n > complete) {
					t.Fatalf("%s: Written is %v", failed, res.Written)
				}
				if !res.Written {
					wantSame(t, "tree after the failed "+failed, before, snapshot(t, out))
					wantNoLeftovers(t, out)
				} else if !strings.Contains(err.Error(), "the next run of gen finishes that") {
					t.Errorf("%s: error is %v", failed, err)
				}
				mustWrite(t, out, newFiles...)
				wantSame(t, "tree of the next run", after, snapshot(t, out))
				wantNoLeftovers(t, out)
			}
		})
	}
}

// If a run's context ends, the run stops and leaves the old tree, unless its new tree is already complete.
func TestCancelAtEveryOperation(t *testing.T) {
	for _, s := range scenes {
		t.Run(s.name, func(t *testing.T) {
			before, after, ops := s.outcomes(t)
			late := 0
			for n := range ops {
				out := s.stage(t, t.TempDir())
				ctx, end := context.WithCancel(t.Context())
				i := 0
				res, err := Write(out, newFiles, Options{Context: ctx, Op: func(string, string) error {
					i++
					if i-1 == n {
						end()
					}
					return nil
				}})
				want := before
				if err == nil {
					want = after
					late++
				}
				if res.Written != (err == nil) || (err != nil && !errors.Is(err, context.Canceled)) {
					t.Fatalf("%s: Written is %v, error is %v", ops[n], res.Written, err)
				}
				wantSame(t, "tree", want, snapshot(t, out))
				wantNoLeftovers(t, out)
			}
			if late != len(ops)-placing(t, ops)+1 {
				t.Errorf("%d runs of %d came to their end, of %v", late, len(ops), ops)
			}
		})
	}
}

// A kill can interrupt the run that cleans up after another kill. That run has other files, and a reader comes next.
func TestCutAtEveryOperationTwice(t *testing.T) {
	for _, s := range scenes {
		t.Run(s.name, func(t *testing.T) {
			_, after, ops := s.outcomes(t)
			for n := range ops {
				// Every fifth one, others for each n: all pairs would take too long.
				for m, repaired := n%5, false; !repaired; m += 5 {
					out := s.stage(t, t.TempDir())
					if _, err := Write(out, newFiles, Options{Op: cutAt(n)}); !errors.Is(err, errInjected) {
						t.Fatalf("%s: error is %v", ops[n], err)
					}
					_, err := Write(out, otherFiles, Options{Op: cutAt(m)})
					repaired = err == nil
					if _, err := Read(out); err != nil && !(s.old == nil && errors.Is(err, fs.ErrNotExist)) {
						t.Fatalf("%s, then %d: Read: %v", ops[n], m, err)
					}
					mustWrite(t, out, newFiles...)
					wantSame(t, "tree of the last run", after, snapshot(t, out))
					wantNoLeftovers(t, out)
					if t.Failed() {
						t.Fatalf("after cuts at %s and at %d", ops[n], m)
					}
				}
			}
		})
	}
}

// After a cut, readers find the old tree or the new one complete, and a run with other files leaves only those.
func TestNextRunAfterACut(t *testing.T) {
	for _, s := range scenes {
		t.Run(s.name, func(t *testing.T) {
			_, after, ops := s.outcomes(t)
			other, complete := s.treeOf(t, otherFiles), placing(t, ops)
			cut := func(n int) string {
				out := s.stage(t, t.TempDir())
				if _, err := Write(out, newFiles, Options{Op: cutAt(n)}); !errors.Is(err, errInjected) {
					t.Fatalf("%s: error is %v", ops[n], err)
				}
				return out
			}
			for n, op := range ops {
				out := cut(n)
				finished, err := Finish(out)
				must(t, err)
				wantSame(t, "finished after a cut at "+op, n >= complete, finished)
				stands := s.old
				if finished {
					stands = newFiles
					wantSame(t, "tree after a cut at "+op, after, snapshot(t, out))
				}
				if res, err := Compare(out, stands); err != nil || res.Written != (stands == nil) {
					t.Errorf("after a cut at %s the tree is not in full: %+v, %v", op, res, err)
				}
				out = cut(n)
				mustWrite(t, out, otherFiles...)
				wantSame(t, "tree of another run after a cut at "+op, other, snapshot(t, out))
				wantNoLeftovers(t, out)
			}
		})
	}
}

// A run that fails with a complete new tree removes it again. If it is killed while it does that, nobody may put the
// rest of the tree into place.
func TestKillDuringCleanup(t *testing.T) {
	s := scenes[0]
	for more, cleaned := 0, false; !cleaned; more++ {
		out := s.stage(t, t.TempDir())
		left := -1 // operations until the kill, once the run has failed
		_, err := Write(out, newFiles, Options{Op: func(op, path string) error {
			switch {
			case op == "sync" && path == runName:
				left = more
				return errInjected
			case left > 0:
				left--
			case left == 0:
				return errInjected
			}
			return nil
		}})
		if !errors.Is(err, errInjected) {
			t.Fatal(err)
		}
		cleaned = left > 0
		if more == 0 {
			continue // nothing was taken back yet: the new tree is complete
		}
		if res, err := Compare(out, oldFiles); err != nil || res.Written {
			t.Errorf("after %d operations the old tree is not what it was: %+v, %v", more, res, err)
		}
		mustWrite(t, out, oldFiles...)
		wantNoLeftovers(t, out)
	}
}

// Here a real process kills itself before each operation.
func TestKillAtEveryOperation(t *testing.T) {
	s := scenes[0]
	_, after, ops := s.outcomes(t)
	for n := range len(ops) + 1 {
		out := s.stage(t, t.TempDir())
		res, killed := childRun{Dir: out, Files: newFiles, KillAt: n}.start(t)
		if killed != (n < len(ops)) || res.Err != "" {
			t.Fatalf("%d: killed: %v, error: %s", n, killed, res.Err)
		}
		_, err := Read(out)
		must(t, err)
		wantSame(t, "changed by the next run", n < placing(t, ops), mustWrite(t, out, newFiles...).Written)
		wantSame(t, "tree", after, snapshot(t, out))
		wantNoLeftovers(t, out)
	}
}

// If a power cut shortened .muster-run or filled it with zeros, the run's tree was not complete.
func TestTruncatedRun(t *testing.T) {
	s := scenes[0]
	before, after, ops := s.outcomes(t)
	for _, share := range []int{0, 1, 50, 99} {
		for _, zeros := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d%%, zeros=%v", share, zeros), func(t *testing.T) {
				out := s.stage(t, t.TempDir())
				if _, err := Write(out, newFiles, Options{Op: cutAt(placing(t, ops))}); !errors.Is(err, errInjected) {
					t.Fatal(err)
				}
				run := filepath.Join(out, runName)
				size := lstat(t, run).Size()
				must(t, os.Truncate(run, size*int64(share)/100))
				if zeros {
					must(t, os.Truncate(run, size))
				}
				if finished, err := Finish(out); finished || err != nil {
					t.Errorf("Finish: %v, %v", finished, err)
				}
				res := mustWrite(t, out, oldFiles...)
				if res.Written {
					t.Errorf("the old tree was not there any more: %+v", res)
				}
				wantSame(t, "tree", before, snapshot(t, out))
				wantNoLeftovers(t, out)
				mustWrite(t, out, newFiles...)
				wantSame(t, "tree of the next run", after, snapshot(t, out))
			})
		}
	}
}

// After a power cut the folder has one complete tree only if two things are on the disk in time: the new files before
// .muster-run names them, and all files in their places before the manifest names them.
func TestOrderOfSyncs(t *testing.T) {
	_, _, ops := scenes[0].outcomes(t)
	order := ""
	for _, op := range ops {
		kind, path, _ := strings.Cut(op, " ")
		switch {
		case path == runName || path == ManifestName:
			kind = op
		case kind == "create" || kind == "mkdir":
			kind = "write"
		case kind == "remove" || kind == "rename":
			kind = "place"
		}
		if !strings.HasSuffix(order, kind+", ") {
			order += kind + ", "
		}
	}
	want := "lock, create .muster-run, write, sync, write .muster-run, sync .muster-run, place, sync, rename manifest.json, "
	wantSame(t, "order", want, order)
}

// If somebody removes .muster-run after a kill, temporary files stay. They must not get into the next tree.
func TestRunThatSomebodyRemoved(t *testing.T) {
	s := scenes[0]
	_, after, ops := s.outcomes(t)
	for n := range placing(t, ops) {
		out := s.stage(t, t.TempDir())
		stale := append([]File{text("nodes/b/stale", "S")}, newFiles...)
		if _, err := Write(out, stale, Options{Op: cutAt(n)}); !errors.Is(err, errInjected) {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(out, runName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		mustWrite(t, out, newFiles...)
		wantSame(t, "tree", after, snapshot(t, out))
	}
}
