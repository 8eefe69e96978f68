//go:build consumers

package render_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/test/support/consumer"
)

// TestProgramIsNotInTheConfiguration: the part that YAML's reader sees does not grow with programs. Boothooks exist
// for that reason.
func TestProgramIsNotInTheConfiguration(t *testing.T) {
	for name, cfg := range map[string]node.Config{"readable": sample(), "packed": large()} {
		plain := consumer.CloudInitSchema(t, data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData))
		p, _ := programOf(5000)
		cfg.Programs = []node.Program{p}
		doc := mustEncode(t, render.CloudInit, render.Butane{}, cfg)
		parts := consumer.CloudInitSchema(t, data(t, doc, render.UserData))
		if len(parts) != 2 || parts[0].ContentType != "text/cloud-config" || !bytes.Equal(parts[0].Content, plain[0].Content) {
			t.Fatalf("%s: cloud-init sees %d parts, the first of type %s", name, len(parts), parts[0].ContentType)
		}
		if parts[1].ContentType != "text/cloud-boothook" || len(parts[1].Content) < len(p.Gzip) {
			t.Errorf("%s: the second part is of type %s and has %d bytes", name, parts[1].ContentType, len(parts[1].Content))
		}
	}
	cfg, contents := withProgram()
	for _, format := range []string{render.CloudInit, render.Ignition} {
		size := len(mustEncode(t, format, flatcar, cfg).Files[0].Data)
		if most := len(cfg.Programs[0].Gzip)/3*4 + 64<<10; size > most {
			t.Errorf("%s: %d bytes for a program of %d, compressed %d; want at most %d", format, size, len(contents),
				len(cfg.Programs[0].Gzip), most)
		}
	}
}

// TestRealCloudInitUnpacksPrograms boots a machine with the real cloud-init, damages its programs like a power cut,
// and boots it again.
func TestRealCloudInitUnpacksPrograms(t *testing.T) {
	cfg, contents := withProgram()
	other := pack([]byte("#!/bin/sh\necho a second program\n"))
	other.Path, other.Mode = "/opt/it's a $(program)\\n", 0o500
	cfg.Programs = append(cfg.Programs, other)
	userData := data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData)
	root := t.TempDir()
	program := filepath.Join(root, cfg.Programs[0].Path)
	consumer.CloudInitApply(t, userData, root)
	checkProgramFile(t, program, 0o755, contents)
	checkProgramFile(t, filepath.Join(root, other.Path), 0o500, []byte("#!/bin/sh\necho a second program\n"))
	if got := disk(t, root, sample()); got["/usr/local/lib/muster/prepare"] == "" {
		t.Error("the configuration beside the program is not applied")
	}
	inRoot(t, root, "sh", "/"+runScript)

	first, err := os.Stat(program)
	check(t, err)
	written := stamp(t, root)
	consumer.CloudInitApply(t, userData, root)
	if second, err := os.Stat(program); err != nil || !os.SameFile(first, second) || !second.ModTime().Equal(first.ModTime()) {
		t.Errorf("a second boot unpacks a whole program again: %v", err)
	}

	write(t, root, cfg.Programs[0].Path+".unpacking", "cut while unpacking")
	check(t, os.Truncate(program, 4<<20))
	check(t, os.Remove(filepath.Join(root, other.Path)))
	consumer.CloudInitApply(t, userData, root)
	checkProgramFile(t, program, 0o755, contents)
	checkProgramFile(t, filepath.Join(root, other.Path), 0o500, []byte("#!/bin/sh\necho a second program\n"))
	if stamp(t, root) != written {
		t.Error("a damaged program makes cloud-init write all files again")
	}
}

func checkProgramFile(t *testing.T, path string, mode fs.FileMode, contents []byte) {
	t.Helper()
	info, err := os.Lstat(path)
	if err != nil {
		t.Error(err)
		return
	}
	owner := info.Sys().(*syscall.Stat_t)
	got, err := os.ReadFile(path)
	if err != nil || info.Mode() != mode || owner.Uid != 0 || owner.Gid != 0 || !bytes.Equal(got, contents) {
		t.Errorf("%s has mode %v, owner %d:%d and %d bytes (%v), the right ones: %v", path, info.Mode(), owner.Uid, owner.Gid,
			len(got), err, bytes.Equal(got, contents))
	}
	if _, err := os.Lstat(path + ".unpacking"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s.unpacking is left: %v", path, err)
	}
}

// TestProgramRepairsItself runs only the boothook, in the shells of both families of systems, with the old program in
// every possible state.
func TestProgramRepairsItself(t *testing.T) {
	contents := []byte("#!/bin/sh\necho a program\n")
	cfg := small()
	cfg.Programs = []node.Program{pack(contents)}
	cfg.Programs[0].Path = "/opt/new/folder/program"
	path := cfg.Programs[0].Path
	parts := consumer.CloudInitSchema(t, data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData))
	for name, c := range map[string]struct {
		damage func(t *testing.T, root string)
		want   string
	}{
		"missing":               {func(*testing.T, string) {}, "whole"},
		"whole":                 {func(t *testing.T, root string) { write(t, root, path, string(contents)) }, "whole"},
		"cut":                   {func(t *testing.T, root string) { write(t, root, path, string(contents[:9])) }, "whole"},
		"empty":                 {func(t *testing.T, root string) { write(t, root, path, "") }, "whole"},
		"other bytes":           {func(t *testing.T, root string) { write(t, root, path, strings.ToUpper(string(contents))) }, "whole"},
		"cut temporary":         {func(t *testing.T, root string) { write(t, root, path+".unpacking", "#!/bin") }, "whole"},
		"temporary is a folder": {func(t *testing.T, root string) { write(t, root, path+".unpacking/x", "") }, "whole"},
		"link to another": {func(t *testing.T, root string) {
			write(t, root, "opt/new/other", "other")
			check(t, os.MkdirAll(filepath.Dir(filepath.Join(root, path)), 0o755))
			check(t, os.Symlink("/opt/new/other", filepath.Join(root, path)))
		}, "whole"},
		"done": {func(t *testing.T, root string) { write(t, root, doneFile, "") }, "missing"},
		"done and cut": {func(t *testing.T, root string) {
			write(t, root, doneFile, "")
			write(t, root, path, "cut")
		}, "cut"},
		"mode": {func(t *testing.T, root string) {
			write(t, root, path, string(contents))
			check(t, os.Chmod(filepath.Join(root, path), 0o600))
			check(t, os.Chown(filepath.Join(root, path), 7, 7))
		}, "whole"},
	} {
		for _, shell := range []string{"dash", "bash --posix"} {
			t.Run(name+" in "+shell, func(t *testing.T) {
				root := t.TempDir()
				write(t, root, "hook", string(parts[1].Content))
				c.damage(t, root)
				if out := inRoot(t, root, "sh", "-c", "umask 077; "+shell+" /hook"); out != "" {
					t.Errorf("the boothook said %s", out)
				}
				switch _, err := os.Lstat(filepath.Join(root, path)); {
				case c.want == "whole":
					checkProgramFile(t, filepath.Join(root, path), 0o755, contents)
					if folder, err := os.Stat(filepath.Join(root, "opt/new/folder")); err != nil || folder.Mode().Perm() != 0o755 {
						t.Errorf("the folder has mode %v, %v", folder.Mode(), err)
					}
				case c.want == "missing" && !errors.Is(err, fs.ErrNotExist):
					t.Errorf("a program was unpacked although the machine is done: %v", err)
				case c.want == "cut":
					checkProgramFile(t, filepath.Join(root, path), 0o644, []byte("cut"))
				}
			})
		}
	}
}

// TestDamagedProgramKeepsTheOld: a boothook that cannot unpack its program says so, and leaves the old one.
func TestDamagedProgramKeepsTheOld(t *testing.T) {
	cfg := small()
	cfg.Programs = []node.Program{pack(bytes.Repeat([]byte("a program "), 1000))}
	path := cfg.Programs[0].Path
	hook := consumer.CloudInitSchema(t, data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData))[1].Content
	root := t.TempDir()
	write(t, root, "hook", string(hook[:len(hook)-20]))
	write(t, root, path, "old")
	out := inRoot(t, root, "sh", "-c", "sh /hook || echo ended with $?")
	if !strings.Contains(out, path+" cannot be unpacked") || !strings.HasSuffix(out, "ended with 1\n") {
		t.Errorf("the boothook said %s", out)
	}
	checkProgramFile(t, filepath.Join(root, path), 0o644, []byte("old"))
}

func TestRealIgnitionWritesPrograms(t *testing.T) {
	cfg, contents := withProgram()
	config := data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig)
	consumer.IgnitionValidate(t, config)
	root := t.TempDir()
	program := filepath.Join(root, cfg.Programs[0].Path)
	consumer.IgnitionApply(t, config, root)
	checkProgramFile(t, program, 0o755, contents)
	if got := disk(t, root, sample()); got["/usr/local/lib/muster/prepare"] == "" {
		t.Error("the files beside the program are not written")
	}
	check(t, os.Truncate(program, 1<<20))
	consumer.IgnitionApply(t, config, root)
	checkProgramFile(t, program, 0o755, contents)
}

// The repair of write_files does not know a script in a boothook.
func TestRealCloudInitRepairsScript(t *testing.T) {
	script := largeScript()
	userData := bootConfig(t, render.CloudInit, withScript(script))
	root := t.TempDir()
	path := filepath.Join(root, script.Path)
	consumer.CloudInitApply(t, userData, root)
	inRoot(t, root, "sh", "/"+runScript)
	check(t, os.Truncate(path, 0))
	consumer.CloudInitApply(t, userData, root)
	checkProgramFile(t, path, script.Mode, script.Contents)

	edited := func(text []byte) []byte { return bytes.ReplaceAll(text, []byte("From here"), []byte("From there")) }
	consumer.CloudInitApply(t, edited(userData), root)
	checkProgramFile(t, path, script.Mode, edited(script.Contents))

	write(t, root, doneFile, "")
	write(t, root, script.Path, "of a later release")
	consumer.CloudInitApply(t, userData, root)
	checkProgramFile(t, path, script.Mode, []byte("of a later release"))
}
