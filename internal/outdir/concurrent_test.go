package outdir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestSecondRunIsRefusedAtOnce(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("a", "A"))
	tried := 0
	_, err := Write(out, []File{text("a", "first")}, Options{Op: func(op, path string) error {
		const refused = ": another run is writing it: wait until that has ended"
		switch op + " " + path {
		case "create a": // the old tree stands
			tried++
			_, err := Write(out, []File{text("a", "second")}, Options{})
			wantError(t, err, out+refused)
			if _, err := Read(out); err != nil {
				t.Errorf("Read beside a run: %v", err)
			}
		case "rename a": // there are parts of both
			tried++
			_, err := Read(out)
			wantError(t, err, out+refused)
		}
		return nil
	}})
	must(t, err)
	if tried != 2 {
		t.Fatalf("%d moments came", tried)
	}
	mustWrite(t, out, text("a", "third"))
	wantNoLeftovers(t, out)
}

// Of many runs at once, each writes its tree, or is refused because of another one and tries again.
func TestManyRunsAtOnce(t *testing.T) {
	const runs, rounds = 8, 3
	base := t.TempDir()
	out := filepath.Join(base, "out")
	valid := make(map[string]bool)
	for r := range runs {
		alone := filepath.Join(base, fmt.Sprint(r))
		mustWrite(t, alone, treeOfRun(r)...)
		valid[fmt.Sprint(snapshot(t, alone))] = true
	}
	var wg sync.WaitGroup
	var working atomic.Int32
	for r := range runs {
		wg.Go(func() {
			for done := 0; done < rounds; {
				mine := false
				_, err := Write(out, treeOfRun(r), Options{Op: func(op, path string) error {
					switch {
					case path == runName && op == "create": // only the holder of the lock comes here
						mine = true
						if working.Add(1) > 1 {
							t.Error("two runs work at once")
						}
					case path == ManifestName && mine:
						working.Add(-1)
					}
					return nil
				}})
				switch {
				case err == nil:
					done++
				case !strings.Contains(err.Error(), "another run is writing it"):
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	if got := fmt.Sprint(snapshot(t, out)); !valid[got] {
		t.Errorf("the last tree is none of the runs': %s", got)
	}
	wantNoLeftovers(t, out)
}

func treeOfRun(r int) []File {
	var files []File
	for i := range 5 {
		files = append(files, text(fmt.Sprintf("nodes/n%d/f%d", r%3, i), fmt.Sprint(r)))
	}
	return files
}

// A failed first run removes the folder that it made, while another one may be about to lock it.
func TestLockIsHeldByOne(t *testing.T) {
	const runs, rounds = 8, 1000
	out := filepath.Join(t.TempDir(), "out")
	var wg sync.WaitGroup
	var holders, taken atomic.Int32
	provesEnough := func() bool { return taken.Load() >= rounds/10 }
	for range runs {
		wg.Go(func() {
			f, err := open(out, Options{})
			if err != nil {
				t.Error(err)
				return
			}
			// How often a try gets the lock is up to the scheduler, so the runs go on until they have proved enough.
			for try := 0; try < rounds || (!provesEnough() && try < 500*rounds); try++ {
				unlock, err := f.lock()
				if err != nil {
					// Another run holds the lock, or has just removed the new folder.
					if err.Error() != f.busy().Error() && !errors.Is(err, fs.ErrNotExist) {
						t.Error(err)
						return
					}
					continue
				}
				taken.Add(1)
				if n := holders.Add(1); n > 1 {
					t.Errorf("%d hold the lock", n)
				}
				runtime.Gosched()
				holders.Add(-1)
				unlock()
			}
		})
	}
	wg.Wait()
	if !provesEnough() {
		t.Errorf("the lock was taken only %d times", taken.Load())
	}
}

func TestParallel(t *testing.T) {
	const n = 1000
	var calls [n]atomic.Int32
	must(t, parallel(t.Context(), n, 8, func(i int) error { calls[i].Add(1); return nil }))
	for i := range calls {
		if got := calls[i].Load(); got != 1 {
			t.Fatalf("call %d was made %d times", i, got)
		}
	}
	var after atomic.Int32
	err := parallel(t.Context(), n, 1, func(i int) error {
		if i == 10 {
			return errors.New("ten")
		}
		if i > 10 {
			after.Add(1)
		}
		return nil
	})
	wantError(t, err, "ten")
	if after.Load() > 0 {
		t.Errorf("%d calls were made after the error", after.Load())
	}
	must(t, parallel(t.Context(), 0, 8, func(int) error { return errors.New("called for nothing") }))
}
