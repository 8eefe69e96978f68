//go:build consumers

package outdir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/durable"
)

// leftByRelease returns what killed runs of the first release left, one for each set of names next to the folder.
// That release, commit adb4383, wrote nodes/a ("A2") and nodes/new over nodes/a ("A") and nodes/gone, or its first
// tree.
func leftByRelease(t *testing.T) (states []struct {
	Killed  string
	Entries map[string]struct {
		Mode fs.FileMode
		Data []byte
	}
}) {
	t.Helper()
	raw, err := os.ReadFile("testdata/released.json")
	must(t, err)
	must(t, json.Unmarshal(raw, &states))
	return states
}

// If a killed run of the first release moved the folder away, it is moved back. Other leftovers are named. No file of
// the user's is lost.
func TestLeftoversOfTheFirstRelease(t *testing.T) {
	missing := 0
	for _, state := range leftByRelease(t) {
		t.Run(state.Killed, func(t *testing.T) {
			base := t.TempDir()
			out := filepath.Join(base, "out")
			var paths, left []string
			for p := range state.Entries {
				paths = append(paths, p)
				if strings.HasPrefix(p, ".out") && !strings.Contains(p, "/") {
					left = append(left, filepath.Join(base, p))
				}
			}
			slices.Sort(paths)
			for _, p := range paths {
				if e := state.Entries[p]; e.Mode.IsDir() {
					must(t, os.Mkdir(filepath.Join(base, p), e.Mode.Perm()))
				} else {
					must(t, os.WriteFile(filepath.Join(base, p), e.Data, e.Mode.Perm()))
				}
			}
			first := strings.HasPrefix(state.Killed, "first run")
			if _, there := state.Entries["out"]; !there && !first {
				missing++
				left = slices.DeleteFunc(left, func(name string) bool { return strings.HasSuffix(name, "-old") })
			}
			if m, err := Read(out); (err != nil || len(m.Files) != 2) && !(first && errors.Is(err, fs.ErrNotExist)) {
				t.Errorf("Read: %v, %v", m, err)
			}
			mustWrite(t, out, text("nodes/a", "A3"))
			tree := snapshot(t, out)
			wantSame(t, "muster's file", `-rw------- "A3"`, tree["nodes/a"])
			if !first {
				wantSame(t, "their file", `-rw-r--r-- "mine"`, tree["mine/notes"])
			}
			for _, gone := range []string{"nodes/gone", "nodes/new"} {
				wantSame(t, gone, "", tree[gone])
			}
			slices.Sort(left)
			named := Leftovers(out)
			slices.Sort(named)
			wantSame(t, "named", left, named)
		})
	}
	if missing == 0 {
		t.Error("no state has no folder at its place")
	}
}

// While the first release runs, the folder may be missing for a moment.
func TestFirstReleaseAtWork(t *testing.T) {
	base := t.TempDir()
	out := filepath.Join(base, "out")
	mustWrite(t, out, text("a", "A"))
	must(t, os.Rename(out, filepath.Join(base, ".out.muster-old")))
	put(t, filepath.Join(base, ".out.muster-lock"), "")
	held, err := durable.Lock(filepath.Join(base, ".out.muster-lock"))
	must(t, err)
	_, err = Read(out)
	wantError(t, err, "another run is writing it")
	held.Close()
	_, err = Read(out)
	must(t, err)
}
