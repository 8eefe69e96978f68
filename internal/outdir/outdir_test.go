package outdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestWriteMakesFolder(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	res := mustWrite(t, out, text("nodes/b/user-data", "B"), text("nodes/a/user-data", "A"))
	wantSame(t, "result", Result{Written: true, Added: []string{"nodes/a/user-data", "nodes/b/user-data"}}, res)
	wantSame(t, "tree", map[string]string{
		".": `drwx------ ""`, "nodes": `drwx------ ""`, "nodes/a": `drwx------ ""`, "nodes/b": `drwx------ ""`,
		"nodes/a/user-data": `-rw------- "A"`, "nodes/b/user-data": `-rw------- "B"`,
		"manifest.json": fmt.Sprintf("-rw------- %q", `{
  "generator": "muster",
  "formatVersion": 1,
  "files": [
    {
      "path": "nodes/a/user-data",
      "size": 1,
      "sha256": "559aead08264d5795d3909718cdd05abd49572e84fe55590eef31a88a08fdffd"
    },
    {
      "path": "nodes/b/user-data",
      "size": 1,
      "sha256": "df7e70e5021544f4834bbee64a9e3789febc4be81470df629cad6ddb03320a5c"
    }
  ]
}
`),
	}, snapshot(t, out))
	wantNoLeftovers(t, out)
}

func TestResult(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("same", "1"), text("changes", "1"), text("goes", "1"), text("edited", "1"),
		text("edited-goes", "1"), text("deleted", "1"), text("deleted-goes", "1"), text("mode", "1"))
	put(t, filepath.Join(out, "edited"), "by hand")
	put(t, filepath.Join(out, "edited-goes"), "by hand")
	must(t, os.Remove(filepath.Join(out, "deleted")))
	must(t, os.Remove(filepath.Join(out, "deleted-goes")))
	must(t, os.Chmod(filepath.Join(out, "mode"), 0o644))
	put(t, filepath.Join(out, "z-notes"), "mine")
	put(t, filepath.Join(out, "a-folder/notes"), "mine")

	next := []File{text("same", "1"), text("changes", "2"), text("edited", "1"), text("deleted", "1"), text("mode", "1"), text("new", "1")}
	want := Result{
		Written:      true,
		Added:        []string{"deleted", "new"},
		Changed:      []string{"changes", "edited"},
		Modes:        []string{"mode"},
		Removed:      []string{"edited-goes", "goes"},
		Unchanged:    []string{"same"},
		EditedByHand: []string{"edited", "edited-goes"},
	}
	before := snapshot(t, out)
	foretold, err := Compare(out, next)
	must(t, err)
	wantSame(t, "Compare", want, foretold.Result)
	wantSame(t, "tree after Compare", before, snapshot(t, out))

	wantSame(t, "Write", want, mustWrite(t, out, next...))
	wantSame(t, "tree", map[string]string{
		"same": `-rw------- "1"`, "changes": `-rw------- "2"`, "edited": `-rw------- "1"`, "deleted": `-rw------- "1"`,
		"mode": `-rw------- "1"`, "new": `-rw------- "1"`, "z-notes": `-rw-r--r-- "mine"`,
		"a-folder": `drwxr-xr-x ""`, "a-folder/notes": `-rw-r--r-- "mine"`, ".": `drwx------ ""`,
		"manifest.json": snapshot(t, out)["manifest.json"],
	}, snapshot(t, out))

	again := mustWrite(t, out, next...)
	if again.Written || len(again.EditedByHand) > 0 || len(again.Unchanged) != len(next) {
		t.Errorf("second run of the same files did %+v", again)
	}
	wantNoLeftovers(t, out)
}

// Everybody may read what git checks out.
func TestOpenToOthers(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	for _, c := range []struct {
		folder, file fs.FileMode
		want         bool
	}{{0o755, 0o644, true}, {0o700, 0o644, false}, {0o755, 0o600, false}, {0o755, 0o400, false}} {
		mustWrite(t, out, text("nodes/a", "A"))
		must(t, errors.Join(os.Chmod(out, c.folder), os.Chmod(filepath.Join(out, "nodes/a"), c.file)))
		for _, next := range []string{"A", "B"} {
			res, err := Compare(out, []File{text("nodes/a", next)})
			must(t, err)
			wantSame(t, fmt.Sprintf("open with %v and %v", c.folder, c.file), c.want, res.Open)
		}
	}
}

// A run without changes must not even change times, because other tools watch them.
func TestUnchangedRunTouchesNothing(t *testing.T) {
	base := t.TempDir()
	out := filepath.Join(base, "out")
	files := []File{text("nodes/a/user-data", "A"), text("b", "B")}
	mustWrite(t, out, files...)
	put(t, filepath.Join(out, "nodes/a/notes"), "mine")
	before := times(t, out)
	time.Sleep(10 * time.Millisecond) // beyond the granularity of the file system's clock
	var ops []string
	res, err := Write(out, files, Options{Op: func(op, path string) error {
		ops = append(ops, op+" "+path)
		return nil
	}})
	must(t, err)
	if res.Written {
		t.Error("Written is true")
	}
	wantSame(t, "operations", []string{"lock ."}, ops)
	wantSame(t, "times", before, times(t, out))
}

func times(t *testing.T, dir string) map[string]time.Time {
	t.Helper()
	seen := make(map[string]time.Time)
	for rel := range snapshot(t, dir) {
		seen[rel] = lstat(t, filepath.Join(dir, rel)).ModTime()
	}
	return seen
}

// A run also repairs differences that are not in a file's bytes.
func TestSmallDeviationsAreWritten(t *testing.T) {
	for name, deviate := range map[string]func(t *testing.T, out string){
		"root mode":     func(t *testing.T, out string) { must(t, os.Chmod(out, 0o755)) },
		"folder mode":   func(t *testing.T, out string) { must(t, os.Chmod(filepath.Join(out, "nodes"), 0o750)) },
		"setgid":        func(t *testing.T, out string) { must(t, os.Chmod(filepath.Join(out, "nodes"), 0o700|fs.ModeSetgid)) },
		"file mode":     func(t *testing.T, out string) { must(t, os.Chmod(filepath.Join(out, "nodes/a"), 0o400)) },
		"manifest mode": func(t *testing.T, out string) { must(t, os.Chmod(filepath.Join(out, ManifestName), 0o644)) },
		"manifest format": func(t *testing.T, out string) {
			raw, err := os.ReadFile(filepath.Join(out, ManifestName))
			must(t, err)
			must(t, os.WriteFile(filepath.Join(out, ManifestName), append(raw, '\n'), 0o600))
		},
		"file is a symlink": func(t *testing.T, out string) {
			must(t, os.Rename(filepath.Join(out, "nodes/a"), filepath.Join(out, "../a")))
			must(t, os.Symlink("../../a", filepath.Join(out, "nodes/a")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			out := filepath.Join(t.TempDir(), "out")
			mustWrite(t, out, text("nodes/a", "A"))
			want := snapshot(t, out)
			deviate(t, out)
			if res := mustWrite(t, out, text("nodes/a", "A")); !res.Written {
				t.Errorf("not written: %+v", res)
			}
			wantSame(t, "tree", want, snapshot(t, out))
			wantNoLeftovers(t, out)
		})
	}
}

// Unchanged files keep their identity, so that their times stay and large images are not written again.
func TestUnchangedFilesStay(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("same", "1"), text("changes", "1"))
	same, changes := lstat(t, filepath.Join(out, "same")), lstat(t, filepath.Join(out, "changes"))
	mustWrite(t, out, text("same", "1"), text("changes", "2"))
	if !os.SameFile(same, lstat(t, filepath.Join(out, "same"))) {
		t.Error("the unchanged file was written again")
	}
	if os.SameFile(changes, lstat(t, filepath.Join(out, "changes"))) {
		t.Error("the changed file was written in place")
	}
}

func TestTakeover(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(t *testing.T, out string)
		refused string // part of the error; empty if the folder may be taken over
	}{
		"empty":     {func(t *testing.T, out string) { must(t, os.Mkdir(out, 0o755)) }, ""},
		"gitignore": {func(t *testing.T, out string) { put(t, filepath.Join(out, ".gitignore"), "*") }, ""},
		"repository": {func(t *testing.T, out string) {
			put(t, filepath.Join(out, ".git/HEAD"), "ref: refs/heads/main")
			put(t, filepath.Join(out, ".gitattributes"), "*.iso binary")
			put(t, filepath.Join(out, ".gitkeep"), "")
		}, ""},
		"submodule": {func(t *testing.T, out string) { put(t, filepath.Join(out, ".git"), "gitdir: ../x") }, ""},
		"gitignore and more": {func(t *testing.T, out string) {
			put(t, filepath.Join(out, ".gitignore"), "*")
			put(t, filepath.Join(out, "thesis.tex"), "years")
		}, "holds thesis.tex and no manifest.json, so it was not written by muster: choose another -out, " +
			"or put back the manifest.json that gen wrote there"},
		"gitignore is a folder": {func(t *testing.T, out string) { put(t, filepath.Join(out, ".gitignore/x"), "") },
			"holds .gitignore and no manifest.json"},
		"manifest of another tool": {func(t *testing.T, out string) { put(t, filepath.Join(out, ManifestName), `{"name":"app"}`) },
			"its manifest.json was not written by muster: choose another -out, or put back the one that gen wrote there"},
		"manifest of a later form": {func(t *testing.T, out string) {
			put(t, filepath.Join(out, ManifestName), `{"generator":"muster","formatVersion":2,"files":"elsewhere"}`)
		}, "was written by a newer gen: use a newer gen"},
		"manifest cut": {func(t *testing.T, out string) {
			put(t, filepath.Join(out, ManifestName), `{"generator":"mus`)
		}, "is not readable"},
		"manifest is a list": {func(t *testing.T, out string) { put(t, filepath.Join(out, ManifestName), `[]`) }, "is not readable"},
		"manifest leads out": {func(t *testing.T, out string) {
			put(t, filepath.Join(out, ManifestName), `{"generator":"muster","formatVersion":1,"files":[{"path":"../x"}]}`)
		}, "is not readable"},
		"manifest is a folder": {func(t *testing.T, out string) {
			put(t, filepath.Join(out, ManifestName, "x"), "")
		}, "its manifest.json is not a file"},
		"file":             {func(t *testing.T, out string) { put(t, out, "") }, "is not a directory: choose another -out"},
		"dangling symlink": {func(t *testing.T, out string) { must(t, os.Symlink("nowhere", out)) }, "is a broken symlink"},
	} {
		t.Run(name, func(t *testing.T) {
			base := t.TempDir()
			out := filepath.Join(base, "out")
			c.prepare(t, out)
			before := snapshot(t, base)
			res, err := Write(out, []File{text("a", "A")}, Options{})
			if c.refused != "" {
				wantError(t, err, out, c.refused)
				wantSame(t, "everything", before, snapshot(t, base))
				_, err = Read(out)
				wantError(t, err, out, c.refused)
				if errors.Is(err, fs.ErrNotExist) {
					t.Errorf("Read says that nothing was written yet: %v", err)
				}
				return
			}
			must(t, err)
			wantSame(t, "added", []string{"a"}, res.Added)
			after := snapshot(t, out)
			for _, rel := range []string{".gitignore", ".git", ".git/HEAD", ".gitattributes", ".gitkeep"} {
				wantSame(t, rel, before["out/"+rel], after[rel])
			}
			wantNoLeftovers(t, out)
		})
	}
}

// A missing folder is made with those above it. If the run fails, all of them are removed again.
func TestMissingFolders(t *testing.T) {
	t.Chdir(t.TempDir())
	full := errors.New("no space")
	_, err := Write("clusters/a/out", []File{text("sub/a", "A")}, Options{Op: func(op, _ string) error {
		if op == "create" {
			return full
		}
		return nil
	}})
	if _, left := os.Lstat("clusters"); !errors.Is(err, full) || !errors.Is(left, fs.ErrNotExist) {
		t.Errorf("%v; clusters: %v", err, left)
	}
	mustWrite(t, "clusters/a/out", text("sub/a", "A"))
	put(t, "clusters/notes", "mine")
	if _, err := os.Stat("clusters/a/out/sub/a"); err != nil {
		t.Error(err)
	}
}

func TestPlaces(t *testing.T) {
	base := t.TempDir()
	mustWrite(t, filepath.Join(base, "out"), text("sub/a", "A"))
	put(t, filepath.Join(base, "file"), "")
	must(t, os.MkdirAll(filepath.Join(base, "far/away/deep"), 0o755))
	must(t, os.Symlink("far/away", filepath.Join(base, "elsewhere")))
	for _, c := range []struct{ cwd, dir, want string }{
		{base, "", "the output directory has no name"},
		{base, "/", "/: holds "},
		{base, "file/out", "file/out: "},
		{base, "elsewhere/../new", "elsewhere/../new: goes up with .. from a symlink, which can be meant in two ways: pass an " +
			"-out without .."},
		{base, base + "/elsewhere/./../new", "goes up with .. from a symlink"},
		{base, "elsewhere/deep/../..", "goes up with .. from a symlink"},
		{filepath.Join(base, "elsewhere"), "../new", "goes up with .. from a symlink"},
	} {
		t.Run(c.dir, func(t *testing.T) {
			t.Chdir(c.cwd)
			before := snapshot(t, base)
			_, err := Write(c.dir, []File{text("a", "B")}, Options{})
			wantError(t, err, c.want)
			wantSame(t, "everything", before, snapshot(t, base))
		})
	}
	t.Chdir(base)
	for i, dir := range []string{"out/", "far/../out", "elsewhere/deep/../new", "..out", "missing/../out"} {
		if res := mustWrite(t, dir, text("sub/a", fmt.Sprint(i))); !res.Written {
			t.Errorf("%s was not written", dir)
		}
	}
}

// If the folder is the current folder, or the target of a symlink, it is written like any other and stays the same
// folder.
func TestFolderStaysTheSame(t *testing.T) {
	base := t.TempDir()
	out, link := filepath.Join(base, "out"), filepath.Join(base, "link")
	mustWrite(t, out, text("sub/a", "0"))
	must(t, os.Symlink("out", link))
	folder, sub := lstat(t, out), lstat(t, filepath.Join(out, "sub"))
	for i, c := range []struct{ cwd, dir string }{
		{base, "link"}, {base, "link/"}, {base, link}, {out, "."}, {out, out}, {link, "."},
		{filepath.Join(out, "sub"), ".."}, {filepath.Join(out, "sub"), out},
	} {
		t.Run(c.cwd+" "+c.dir, func(t *testing.T) {
			t.Chdir(c.cwd)
			wantSame(t, "changed", []string{"sub/a"}, mustWrite(t, c.dir, text("sub/a", fmt.Sprint(i+1))).Changed)
			wantSame(t, "file", fmt.Sprintf("-rw------- %q", fmt.Sprint(i+1)), snapshot(t, out)["sub/a"])
			if !os.SameFile(folder, lstat(t, out)) || !os.SameFile(sub, lstat(t, filepath.Join(out, "sub"))) {
				t.Error("a folder was replaced")
			}
			wantNoLeftovers(t, out)
		})
	}
	if info := lstat(t, link); info.Mode()&fs.ModeSymlink == 0 {
		t.Errorf("the symlink is %v now", info.Mode())
	}
}

func TestPaths(t *testing.T) {
	for _, c := range []struct{ path, want string }{
		{"", "file path is empty"},
		{"/etc/passwd", `file path "/etc/passwd" is absolute`},
		{"../x", `file path "../x" is not a plain relative path`},
		{"a/../x", "not a plain relative path"},
		{".", "not a plain relative path"},
		{"a//b", "not a plain relative path"},
		{"a/", "not a plain relative path"},
		{"a\x00b", "holds a NUL byte"},
		{"a\xffb", "not a plain relative path"},
		{"manifest.json", `file path "manifest.json" is reserved`},
		{"manifest.json/x", "is reserved"},
		{".muster-run", "is reserved"},
		{"twice", `file path "twice" is used twice`},
		{"folder", `path "folder" is needed as a file and as a directory`},
		{"folder/deep", `path "folder/deep" is needed as a file and as a directory`},
	} {
		t.Run(c.path, func(t *testing.T) {
			out := filepath.Join(t.TempDir(), "out")
			_, err := Write(out, []File{text("twice", ""), text("folder/deep/file", ""), text(c.path, "x")}, Options{})
			wantError(t, err, "cannot write "+out, c.want)
			if _, err := os.Lstat(out); !errors.Is(err, fs.ErrNotExist) {
				t.Error("the folder was made")
			}
		})
	}
	t.Run("all at once", func(t *testing.T) {
		_, err := Write(t.TempDir(), []File{text("../a", ""), text("/b", ""), text("c", ""), text("c", "")}, Options{})
		wantError(t, err, `"../a"`, `"/b"`, `"c" is used twice`)
	})
	t.Run("unusual but fine", func(t *testing.T) {
		out := filepath.Join(t.TempDir(), "out")
		mustWrite(t, out, text("nested/manifest.json", "1"), text(`units/var-lib\x2dfoo.mount`, "2"), text("ünïcode <&>", "3"),
			text("..dots", "4"))
		m, err := Read(out)
		must(t, err)
		wantSame(t, "path", "ünïcode <&>", m.Files[3].Path)
	})
}

// Other people's files are never touched. They stay the same files, with their times and modes.
func TestForeignContentIsLeftAlone(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("nodes/a/user-data", "A"), text("nodes/gone/user-data", "G"))
	in := func(rel string) string { return filepath.Join(out, rel) }
	put(t, in("nodes/a/notes"), "n")
	put(t, in("nodes/gone/notes"), "g")
	put(t, in("mine/deep/script"), "s")
	put(t, in("mine/deep/.muster-0123456789abcdef0123456789abcdef"), "as if it were a run's") // in the folder of another digest
	must(t, os.MkdirAll(in("mine/empty"), 0o755))
	must(t, os.Symlink("../../elsewhere", in("mine/link")))
	must(t, os.Chmod(in("mine/deep/script"), 0o4751))
	must(t, os.Chmod(in("mine/deep"), 0o500))
	t.Cleanup(func() { must(t, os.Chmod(in("mine/deep"), 0o700)) }) // else only root could remove it
	before, infos := snapshot(t, out), map[string]fs.FileInfo{}
	for rel := range before {
		infos[rel] = lstat(t, in(rel))
	}
	// After a killed run the next one looks for what it left.
	if _, err := Write(out, []File{text("x", "X")}, Options{Op: cutAt(4)}); !errors.Is(err, errInjected) {
		t.Fatal(err)
	}
	mustWrite(t, out, text("nodes/a/user-data", "A2"))
	after := snapshot(t, out)
	for _, changed := range []string{"manifest.json", "nodes/a/user-data", "nodes/gone/user-data"} {
		delete(before, changed)
		delete(after, changed)
	}
	wantSame(t, "foreign content", before, after)
	for rel := range before {
		now := lstat(t, in(rel))
		if !os.SameFile(now, infos[rel]) || (!now.IsDir() && !now.ModTime().Equal(infos[rel].ModTime())) {
			t.Errorf("%s is another one", rel)
		}
	}
}

func TestForeignContentInTheWay(t *testing.T) {
	for name, c := range map[string]struct {
		place func(t *testing.T, out string)
		want  string
	}{
		"file at a file": {func(t *testing.T, out string) {
			put(t, filepath.Join(out, "nodes/b/user-data"), "")
		}, "way: nodes/b/user-data: move"},
		"file at a folder": {func(t *testing.T, out string) { put(t, filepath.Join(out, "nodes/b"), "") }, "nodes/b: move"},
		"folder at a file": {func(t *testing.T, out string) { must(t, os.Mkdir(filepath.Join(out, "c"), 0o755)) }, "c: move"},
		"symlink at a folder": {func(t *testing.T, out string) {
			must(t, os.Mkdir(filepath.Join(out, "../b"), 0o755))
			must(t, os.Symlink("../../b", filepath.Join(out, "nodes/b")))
		}, "nodes/b: move"},
		"symlink at our folder": {func(t *testing.T, out string) {
			must(t, os.Rename(filepath.Join(out, "nodes"), filepath.Join(out, "../nodes")))
			must(t, os.Symlink("../nodes", filepath.Join(out, "nodes")))
		}, "nodes: move"},
		"file below a file": {func(t *testing.T, out string) { put(t, filepath.Join(out, "turns/notes"), "") }, "turns/notes: move"},
		"many": {func(t *testing.T, out string) {
			for i := range 13 {
				put(t, filepath.Join(out, "turns", fmt.Sprintf("notes-%02d", i)), "")
			}
		}, "turns/notes-09 and 3 more: move"},
	} {
		t.Run(name, func(t *testing.T) {
			base := t.TempDir()
			out := filepath.Join(base, "out")
			mustWrite(t, out, text("nodes/a/user-data", "A"), text("turns/into-a-file", "T"))
			c.place(t, out)
			before := snapshot(t, base)
			next := []File{text("nodes/a/user-data", "A2"), text("nodes/b/user-data", "B"), text("c", "C"), text("turns", "T")}
			_, err := Write(out, next, Options{})
			wantError(t, err, out+": has files that gen did not write, and that are in the way: ", c.want)
			wantSame(t, "everything", before, snapshot(t, base))
			_, err = Compare(out, next)
			wantError(t, err, c.want)
		})
	}
}

// Somebody else's folder is not in the way. muster's files go into it, and it is muster's from then on.
func TestForeignFolderWhereOneIsWanted(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	first, both := []File{text("a", "A")}, []File{text("a", "A"), text("pxe/boot.ipxe", "B")}
	mustWrite(t, out, first...)
	put(t, filepath.Join(out, "pxe/assets/image"), "mine")
	for range 2 {
		mustWrite(t, out, both...)
		tree := snapshot(t, out)
		wantSame(t, "muster's folder", `drwx------ ""`, tree["pxe"])
		wantSame(t, "the folder in it", `drwxr-xr-x ""`, tree["pxe/assets"])
		wantSame(t, "the file in it", `-rw-r--r-- "mine"`, tree["pxe/assets/image"])
		wantSame(t, "the next run", false, mustWrite(t, out, both...).Written)
		mustWrite(t, out, first...)
		wantSame(t, "the file that stays", `-rw-r--r-- "mine"`, snapshot(t, out)["pxe/assets/image"])
	}
	wantNoLeftovers(t, out)
}

// A checkout brings back files that the manifest next to them does not name.
func TestFilesOfAnotherBranch(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("nodes/a/user-data", "A"))
	put(t, filepath.Join(out, "nodes/b/seed.iso"), "same")
	files := []File{text("nodes/a/user-data", "A"), text("nodes/b/seed.iso", "same")}
	res := mustWrite(t, out, files...)
	wantSame(t, "result", Result{Written: true, Modes: []string{"nodes/b/seed.iso"}, Unchanged: []string{"nodes/a/user-data"}}, res)
	wantSame(t, "mode", `-rw------- "same"`, snapshot(t, out)["nodes/b/seed.iso"])
	wantNoLeftovers(t, out)
}

// After a merge with conflicts the manifest names the files of both branches, which are all muster's.
func TestManifestWithConflicts(t *testing.T) {
	base := t.TempDir()
	out := filepath.Join(base, "out")
	git := func(args ...string) {
		t.Helper()
		cmd := exec.Command("git", append([]string{"-C", out, "-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...)
		if said, err := cmd.CombinedOutput(); err != nil && args[0] != "merge" {
			t.Fatalf("git %q: %v: %s", args, err, said)
		}
	}
	nodes := func(names ...string) (files []File) {
		for _, n := range names {
			files = append(files, text("nodes/"+n+"/hosts", strings.Join(names, " ")))
		}
		return files
	}
	mustWrite(t, out, nodes("a")...)
	git("init", "-q", "-b", "main")
	git("add", "-A")
	git("commit", "-q", "-m", "one")
	for _, branch := range []string{"b", "c"} {
		git("checkout", "-q", "-b", branch, "main")
		mustWrite(t, out, nodes("a", branch)...)
		git("add", "-A")
		git("commit", "-q", "-m", branch)
	}
	git("merge", "-q", "b")
	if raw, err := os.ReadFile(filepath.Join(out, ManifestName)); err != nil || !strings.Contains(string(raw), "<<<<<<<") {
		t.Fatalf("the manifest has no conflict (%v): %s", err, raw)
	}
	res := mustWrite(t, out, nodes("a", "b", "c")...)
	wantSame(t, "changed", []string{"nodes/a/hosts", "nodes/b/hosts", "nodes/c/hosts"}, res.Changed)
	wantSame(t, "edited by hand", 0, len(res.EditedByHand))
	mustWrite(t, filepath.Join(base, "clean"), nodes("a", "b", "c")...)
	must(t, os.RemoveAll(filepath.Join(out, ".git")))
	wantSame(t, "tree", snapshot(t, filepath.Join(base, "clean")), snapshot(t, out))
}

// After the run has looked at the folder, and before it places its files, somebody may save a file of their own in
// the place of one of muster's. After a kill this time is longer. The file is not replaced, and the run can go on
// when it has been moved away.
func TestFileThatAppearsMeanwhile(t *testing.T) {
	for name, c := range map[string]struct{ mine, stuck string }{
		"a file": {"nodes/a/new", "nodes/a/new"}, "a folder": {"nodes/b/notes", "nodes/b"},
		"a folder where a file goes": {"nodes/a/new/notes", "nodes/a/new"},
	} {
		t.Run(name, func(t *testing.T) {
			out := filepath.Join(t.TempDir(), "out")
			in := func(rel string) string { return filepath.Join(out, rel) }
			mustWrite(t, out, text("nodes/a/user-data", "A"))
			next := []File{text("nodes/a/user-data", "A2"), text("nodes/a/new", "N"), text("nodes/b/user-data", "B")}
			res, err := Write(out, next, Options{Op: func(op, path string) error {
				if op == "sync" && path == runName {
					put(t, in(c.mine), "mine")
				}
				return nil
			}})
			stuck := "in the way: " + c.stuck + ": move them elsewhere"
			wantError(t, err, stuck, "the next run of gen finishes that")
			if !res.Written {
				t.Error("Written is false, though a part of the new tree is there")
			}
			_, err = Read(out)
			wantError(t, err, stuck)
			wantSame(t, "their file", `-rw-r--r-- "mine"`, snapshot(t, out)[c.mine])
			must(t, os.Rename(in(c.stuck), filepath.Join(out, "../saved")))
			if finished, err := Finish(out); !finished || err != nil {
				t.Errorf("Finish: %v, %v", finished, err)
			}
			wantSame(t, "the next run", false, mustWrite(t, out, next...).Written)
			wantNoLeftovers(t, out)
		})
	}
}

// Changes by somebody between a kill and the next run must not lead the run out of the folder, nor make it remove
// other people's files.
func TestFolderThatIsReplacedAfterAKill(t *testing.T) {
	for _, replaced := range []string{"nodes", "nodes/a", "nodes/gone"} {
		t.Run(replaced, func(t *testing.T) {
			base := t.TempDir()
			out, elsewhere := filepath.Join(base, "out"), filepath.Join(base, "elsewhere")
			mustWrite(t, out, text("nodes/a/user-data", "A"), text("nodes/gone/user-data", "G"))
			next := []File{text("nodes/a/user-data", "A2")}
			n := 0
			_, err := Write(out, next, Options{Op: func(op, path string) error {
				n++
				if op == "rename" || op == "remove" {
					return errInjected
				}
				return nil
			}})
			if !errors.Is(err, errInjected) {
				t.Fatal(err)
			}
			must(t, os.Rename(filepath.Join(out, replaced), elsewhere))
			must(t, os.Symlink(elsewhere, filepath.Join(out, replaced)))
			before := snapshot(t, elsewhere)
			if finished, err := Finish(out); !finished || err != nil {
				t.Errorf("Finish: %v, %v", finished, err)
			}
			wantSame(t, "what the link leads to", before, snapshot(t, elsewhere))
		})
	}
}

func TestFolderThatTurnsIntoFile(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("turns/deep/a", "A"))
	mustWrite(t, out, text("turns", "T"))
	mustWrite(t, out, text("turns/deep/a", "A"))
	wantNoLeftovers(t, out)
}

func TestRead(t *testing.T) {
	base := t.TempDir()
	out := filepath.Join(base, "out")
	_, err := Read(out)
	wantError(t, err, out)
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no folder: %v is not fs.ErrNotExist", err)
	}
	put(t, filepath.Join(out, ".gitignore"), "*")
	if _, err = Read(out); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("folder to take over: %v is not fs.ErrNotExist", err)
	}
	mustWrite(t, out, text("b", "2"), text("a", ""))
	put(t, filepath.Join(out, "b"), "by hand")
	m, err := Read(out)
	must(t, err)
	wantSame(t, "manifest", Manifest{Generator: "muster", FormatVersion: 1, Files: []Entry{
		{Path: "a", Size: 0, SHA256: "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},
		{Path: "b", Size: 1, SHA256: "d4735e3a265e16eee03f59718b9b5d03019c07d8b6c51f90da3a666eec13ab35"},
	}}, m)
}

func TestCompareWithoutFolder(t *testing.T) {
	base := t.TempDir()
	res, err := Compare(filepath.Join(base, "out"), []File{text("b", ""), text("a", "")})
	must(t, err)
	wantSame(t, "result", Result{Written: true, Added: []string{"a", "b"}}, res.Result)
	wantSame(t, "everything", 1, len(snapshot(t, base)))
}

// The order of the files must not matter, nor the caller's slice be changed.
func TestSameBytesGiveSameTree(t *testing.T) {
	base := t.TempDir()
	files := []File{text("b/c", "1"), text("a", "2"), text("b-c", "3")}
	mustWrite(t, filepath.Join(base, "one"), files...)
	wantSame(t, "caller's order", "b/c a b-c", strings.Join([]string{files[0].Path, files[1].Path, files[2].Path}, " "))
	mustWrite(t, filepath.Join(base, "two"), files[2], files[0], files[1])
	wantSame(t, "tree", snapshot(t, filepath.Join(base, "one")), snapshot(t, filepath.Join(base, "two")))
}

func TestEmptyTree(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("nodes/a", "A"))
	wantSame(t, "removed", []string{"nodes/a"}, mustWrite(t, out).Removed)
	wantSame(t, "left", 2, len(snapshot(t, out))) // the folder and its manifest
	m, err := Read(out)
	must(t, err)
	wantSame(t, "files", 0, len(m.Files))
}
