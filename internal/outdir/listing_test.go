package outdir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// someListing has machines with the names of the keys that readers of a merged manifest look for.
func someListing(folder string) Listing {
	seed := folder + "/seed.iso"
	m := Machine{Kind: "node", BootConfig: folder + "/user-data", MetaData: &seed, NetworkConfig: &seed, SeedISO: &seed}
	return Listing{Cluster: &Cluster{Name: "k8s", Ports: []int{6443}}, Machines: map[string]Machine{"path": m, "files": m}}
}

// Whoever finishes a killed run has no spec, so the listing has to be in the folder by then.
func TestListingSurvivesAKill(t *testing.T) {
	old, next := someListing("old"), someListing("new")
	finished := 0
	for n, done := 0, false; !done; n++ {
		out := filepath.Join(t.TempDir(), "out")
		_, err := Write(out, []File{text("old/user-data", "1")}, Options{Listing: old})
		must(t, err)
		_, err = Write(out, []File{text("new/user-data", "2")}, Options{Listing: next, Op: cutAt(n)})
		if done = err == nil; !done && !errors.Is(err, errInjected) {
			t.Fatal(err)
		}
		m, err := Read(out)
		must(t, err)
		want := old
		if m.Files[0].Path == "new/user-data" {
			want = next
			finished++
		}
		wantSame(t, "the listing", want, m.Listing)
	}
	if finished < 2 {
		t.Error("no killed run was finished later")
	}
}

func TestAnotherListingAloneIsWritten(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("a", "A"))
	for _, written := range []bool{true, false} {
		result, err := Write(out, []File{text("a", "A")}, Options{Listing: someListing("a")})
		must(t, err)
		wantSame(t, "written", written, result.Written)
	}
}

// All releases read a merged manifest as parseMerged does. They would remove a user's file that they found in the listing.
func TestMergedListingNamesNoFile(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	_, err := Write(out, []File{text("a", "A")}, Options{Listing: someListing("theirs")})
	must(t, err)
	raw, err := os.ReadFile(filepath.Join(out, ManifestName))
	must(t, err)
	m, err := parseManifest(slices.Concat(raw, []byte("=======\n")))
	must(t, err)
	wantSame(t, "the manifest", Manifest{Generator: generatorName, FormatVersion: 1, Files: []Entry{{Path: "a"}}}, m)
}
