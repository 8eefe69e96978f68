//go:build consumers

package outdir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestModesWhateverTheUmask(t *testing.T) {
	for _, umask := range []int{0, 0o022, 0o077, 0o277, 0o777} {
		t.Run(fmt.Sprintf("%04o", umask), func(t *testing.T) {
			base := t.TempDir()
			must(t, os.Chmod(base, 0o775|os.ModeSetgid))
			out := filepath.Join(base, "out")
			old := unix.Umask(umask)
			_, err := Write(out, []File{text("nodes/a/user-data", "A")}, Options{})
			unix.Umask(old)
			must(t, err)
			for rel, got := range snapshot(t, out) {
				want := "-rw------- "
				if rel == "." || rel == "nodes" || rel == "nodes/a" {
					want = "drwx------ "
				}
				if !strings.HasPrefix(got, want) {
					t.Errorf("%s is %s, want %s", rel, got, want)
				}
			}
		})
	}
}

// mount mounts something for the time of the test.
func mount(t *testing.T, source, at, kind string, flags uintptr, data string) {
	t.Helper()
	if err := unix.Mount(source, at, kind, flags, data); err != nil {
		t.Fatalf("mount at %s: %v", at, err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(at, unix.MNT_DETACH); err != nil && err != unix.EINVAL {
			t.Error(err)
		}
	})
}

func TestDiskFull(t *testing.T) {
	many := make([]File, 400)
	for i := range many {
		many[i] = text(fmt.Sprintf("nodes/%03d/user-data", i), "x")
	}
	for name, c := range map[string]struct {
		limit string
		next  []File
	}{
		"blocks": {"size=1m", []File{text("a", "A2"), text("b", "B"), {"nodes/c/seed.iso", [][]byte{bytes.Repeat([]byte("c"), 2<<20)}}}},
		"inodes": {"nr_inodes=300", many},
	} {
		for _, serial := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, serial=%v", name, serial), func(t *testing.T) {
				disk := t.TempDir()
				mount(t, "tmpfs", disk, "tmpfs", 0, c.limit)
				out := filepath.Join(disk, "out")
				mustWrite(t, out, text("a", "A"), text("b", "B"))
				put(t, filepath.Join(out, "notes"), "mine")
				before := snapshot(t, disk)
				opts := Options{}
				if serial {
					opts.Op = func(string, string) error { return nil }
				}
				_, err := Write(out, c.next, opts)
				wantError(t, err, out+": cannot ", ": no space left on device: free some space there or choose another -out")
				if !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("the reason is lost: %v", err)
				}
				if strings.Contains(err.Error(), ".muster-") {
					t.Errorf("the error names a temporary path: %v", err)
				}
				wantSame(t, "disk", before, snapshot(t, disk))
				mustWrite(t, out, text("a", "A2"))
			})
		}
	}
}

// If a disk loses data, the system reports that once, and only after write(2). Whenever it does, the run must not
// take the new tree for written, because then the old one is removed. The disk may also be mounted in the folder.
func TestFailedWriteToTheDisk(t *testing.T) {
	for name, c := range map[string]struct{ disk, lost string }{
		"first file": {".", "nodes/a"}, "last file": {".", "nodes/d"}, "disk in the folder": {"nodes", "nodes/a"},
	} {
		t.Run(name, func(t *testing.T) {
			disk, out := t.TempDir(), filepath.Join(t.TempDir(), "out")
			mount(t, "tmpfs", disk, "tmpfs", 0, "size=40m")
			image, ballast := filepath.Join(disk, "image"), filepath.Join(disk, "ballast")
			at := filepath.Join(out, c.disk)
			must(t, os.MkdirAll(at, 0o700))
			mount(t, makeFileSystem(t, image), at, "ext4", 0, "errors=continue")
			if c.disk == "." {
				must(t, os.Remove(filepath.Join(out, "lost+found")))
			} else {
				put(t, filepath.Join(out, ManifestName), string(encodeManifest(new(tree).manifest())))
			}
			mustWrite(t, out, text("nodes/a", "old"))

			big := bytes.Repeat([]byte("0123456789abcdef"), 20<<20/16)
			must(t, os.WriteFile(ballast, bytes.Repeat([]byte("x"), 32<<20), 0o600)) // leaves the image no room
			files := []File{text("nodes/a", "A"), text("nodes/b", "B"), text("nodes/c", "C"), text("nodes/d", "D")}
			files[slices.IndexFunc(files, func(f File) bool { return f.Path == c.lost })].Pieces = [][]byte{big}
			_, err := Write(out, files, Options{Progress: func(done, all int) {
				if done == all { // the write fails now, and when the run's own sync comes the disk is well again
					_ = exec.Command("sync", "-f", at).Run()
					must(t, os.Remove(ballast))
				}
			}})
			wantError(t, err, out+": cannot sync ")
			if got, err := os.ReadFile(filepath.Join(out, "nodes/a")); err != nil || string(got) != "old" {
				t.Errorf("the old tree is gone: %q, %v", got[:min(len(got), 20)], err)
			}
			wantNoLeftovers(t, out)
		})
	}
}

// makeFileSystem makes a file system in a sparse file and returns its loop device.
func makeFileSystem(t *testing.T, image string) string {
	t.Helper()
	must(t, os.WriteFile(image, nil, 0o600))
	must(t, os.Truncate(image, 200<<20))
	run(t, "mkfs.ext4", "-q", "-F", "-O", "^has_journal", "-E", "nodiscard,lazy_itable_init=0", image)
	device := strings.TrimSpace(run(t, "losetup", "-f", "--show", image))
	t.Cleanup(func() { run(t, "losetup", "-d", device) })
	return device
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).Output()
	if err != nil {
		t.Fatalf("%s %q: %v", program, args, err)
	}
	return string(out)
}

func TestReadOnlyFileSystem(t *testing.T) {
	disk := t.TempDir()
	mount(t, "tmpfs", disk, "tmpfs", 0, "size=1m")
	out := filepath.Join(disk, "out")
	mustWrite(t, out, text("a", "A"))
	before := snapshot(t, disk)
	must(t, unix.Mount("", disk, "", unix.MS_REMOUNT|unix.MS_RDONLY, "size=1m"))
	_, err := Write(out, []File{text("a", "B")}, Options{})
	wantError(t, err, out+": cannot create ", ": read-only file system: choose another -out, on a file system that can be written")
	if res, err := Write(out, []File{text("a", "A")}, Options{}); res.Written || err != nil {
		t.Errorf("a run with nothing to write: %+v, %v", res, err)
	}
	wantSame(t, "disk", before, snapshot(t, disk))
	if _, err := Read(out); err != nil {
		t.Errorf("Read: %v", err)
	}
	if _, err := Compare(out, []File{text("a", "B")}); err != nil {
		t.Errorf("Compare: %v", err)
	}
}

// A web server or a container often has a part of the folder mounted elsewhere. While a run changes, adds and removes
// files there, it sees the same folders, and every file that stays is there all the time.
func TestFolderThatIsMountedElsewhere(t *testing.T) {
	base := t.TempDir()
	out, served := filepath.Join(base, "out"), filepath.Join(base, "served")
	pxe := func(version string, more ...File) []File {
		return append(more, text("nodes/a/user-data", version), text("pxe/boot.ipxe", version), text("pxe/mac/1", version))
	}
	mustWrite(t, out, pxe("1", text("pxe/mac/2", "2"))...)
	put(t, filepath.Join(out, "pxe/assets/image"), "mine")
	must(t, os.Mkdir(served, 0o755))
	mount(t, filepath.Join(out, "pxe"), served, "", unix.MS_BIND, "")
	folder, opened := lstat(t, served), lstat(t, filepath.Join(served, "mac"))
	look := func() {
		for _, name := range []string{"boot.ipxe", "mac/1", "assets/image"} {
			if data, err := os.ReadFile(filepath.Join(served, name)); err != nil || len(data) == 0 {
				t.Errorf("%s is %q, %v", name, data, err)
			}
		}
	}
	for _, files := range [][]File{pxe("2", text("pxe/mac/3", "3"), text("pxe/nodes/a/user-data", "A")), pxe("3")} {
		_, err := Write(out, files, Options{Op: func(string, string) error {
			look()
			return nil
		}})
		must(t, err)
		look()
		want := snapshot(t, filepath.Join(out, "pxe"))
		wantSame(t, "what is served", want, snapshot(t, served))
		if !os.SameFile(folder, lstat(t, served)) || !os.SameFile(folder, lstat(t, filepath.Join(out, "pxe"))) ||
			!os.SameFile(opened, lstat(t, filepath.Join(served, "mac"))) {
			t.Error("a folder was replaced")
		}
	}
}

func TestMounts(t *testing.T) {
	for name, at := range map[string]string{
		"the folder": ".", "a folder of muster's in it": "nodes", "somebody else's folder in it": "mine", "an old folder": "gone",
	} {
		for _, kind := range []string{"tmpfs", "bind"} {
			t.Run(name+", "+kind, func(t *testing.T) {
				base := t.TempDir()
				out := filepath.Join(base, "out")
				mustWrite(t, out, text("nodes/a", "A"), text("gone/x", "G"))
				put(t, filepath.Join(out, "mine/x"), "hidden by the mount")
				if kind == "bind" {
					must(t, os.Mkdir(filepath.Join(base, "elsewhere"), 0o755))
					mount(t, filepath.Join(base, "elsewhere"), filepath.Join(out, at), "", unix.MS_BIND, "")
				} else {
					mount(t, "tmpfs", filepath.Join(out, at), "tmpfs", 0, "")
				}
				if at == "mine" {
					put(t, filepath.Join(out, "mine/precious"), "p")
				}
				mustWrite(t, out, text("nodes/a", "A"), text("nodes/b", "B"))
				mustWrite(t, out, text("nodes/a", "A2"), text("nodes/c", "C"))
				tree := snapshot(t, out)
				wantSame(t, "files", []string{`-rw------- "A2"`, "", `-rw------- "C"`},
					[]string{tree["nodes/a"], tree["nodes/b"], tree["nodes/c"]})
				if at == "mine" {
					wantSame(t, "their file", `-rw-r--r-- "p"`, tree["mine/precious"])
				}
				wantSame(t, "the next run", false, mustWrite(t, out, text("nodes/a", "A2"), text("nodes/c", "C")).Written)
				wantNoLeftovers(t, out)
			})
		}
	}
}

const somebody = 65534 // a user without rights

// asSomebody makes a folder that belongs to an ordinary user.
func asSomebody(t *testing.T) string {
	t.Helper()
	base := t.TempDir()
	for dir := base; dir != os.TempDir() && dir != "/"; dir = filepath.Dir(dir) {
		must(t, os.Chmod(dir, 0o755))
	}
	must(t, os.Chown(base, somebody, somebody))
	return base
}

func (run childRun) asUser(t *testing.T) childResult {
	t.Helper()
	run.KillAt, run.UID = -1, somebody
	res, killed := run.start(t)
	if killed {
		t.Fatal("killed")
	}
	return res
}

func TestOrdinaryUser(t *testing.T) {
	base := asSomebody(t)
	out := filepath.Join(base, "out")
	write := func(files []File) childResult { return childRun{Dir: out, Files: files}.asUser(t) }
	if res := write(oldFiles); res.Err != "" {
		t.Fatal(res.Err)
	}
	// Things of root's, some of which the user cannot read.
	put(t, filepath.Join(out, "mine/notes"), "n")
	must(t, os.Chmod(filepath.Join(out, "mine"), 0))
	put(t, filepath.Join(out, "nodes/a/notes"), "r")
	must(t, os.Chmod(filepath.Join(out, "nodes/a/notes"), 0o600))
	theirs := snapshot(t, filepath.Join(out, "mine"))
	if res := write(newFiles); res.Err != "" || !res.Result.Written {
		t.Fatalf("%+v", res)
	}
	wantSame(t, "root's folder", theirs, snapshot(t, filepath.Join(out, "mine")))
	wantSame(t, "root's file", `-rw------- "r"`, snapshot(t, out)["nodes/a/notes"])
	wantNoLeftovers(t, out)

	t.Run("killed beside a folder that cannot be read", func(t *testing.T) {
		if _, killed := (childRun{Dir: out, Files: oldFiles, KillAt: 5, UID: somebody}).start(t); !killed {
			t.Fatal("not killed")
		}
		wantSame(t, "error", "", write(newFiles).Err)
		wantNoLeftovers(t, out)
	})
	t.Run("parent cannot be written", func(t *testing.T) {
		must(t, os.Chmod(base, 0o555))
		defer os.Chmod(base, 0o755)
		wantSame(t, "error", "", write(oldFiles).Err)
		wantSame(t, "error", "", write(newFiles).Err)
	})
	for _, folder := range []string{".", "nodes"} {
		t.Run("folder of another user, "+folder, func(t *testing.T) {
			must(t, os.Chown(filepath.Join(out, folder), 0, 0))
			must(t, os.Chmod(filepath.Join(out, folder), 0o755))
			defer os.Chown(filepath.Join(out, folder), somebody, somebody)
			defer os.Chmod(filepath.Join(out, folder), folderMode)
			wantError(t, errors.New(write(oldFiles).Err), out+": cannot ", "choose another -out")
		})
	}
	t.Run("one of muster's files taken over by another user", func(t *testing.T) {
		taken := filepath.Join(out, "nodes/a/same")
		must(t, os.Chown(taken, 0, 0))
		res := write(newFiles)
		wantSame(t, "error", "", res.Err)
		wantSame(t, "edited by hand", []string{"nodes/a/same"}, res.Result.EditedByHand)
		wantSame(t, "owner", true, lstat(t, taken).Sys().(*syscall.Stat_t).Uid == somebody)
	})
	wantSame(t, "the next run", childResult{Result: Result{Unchanged: write(newFiles).Result.Unchanged}}, write(newFiles))
}
