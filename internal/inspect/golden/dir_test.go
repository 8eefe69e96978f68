package golden

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWrite(t *testing.T) {
	const kind = "worker.a.txt"
	own := ClusterID{"k8s", "aaaa"}
	files := Files{own, map[string]string{MachinesFile: own.Header() + "new\n"}}
	written := files.Texts[MachinesFile]
	for name, c := range map[string]struct {
		before, after map[string]string
		refusal       string
	}{
		"only hidden files": {before: map[string]string{".gitkeep": ""}, after: map[string]string{".gitkeep": "", MachinesFile: written}},
		"a kind is gone, and others' files stay": {
			before: map[string]string{kind: own.Header(), "copy.txt": own.Header(), "worker.notes.txt": "mine\n"},
			after:  map[string]string{MachinesFile: written, "copy.txt": own.Header(), "worker.notes.txt": "mine\n"}},
		"a merge conflict about the name": {
			before: map[string]string{MachinesFile: "<<<<<<< HEAD\n" + ClusterID{Name: "old"}.Header() + "=======\n" + own.Header()},
			after:  map[string]string{MachinesFile: written}},
		"the spec has got its fingerprint": {before: map[string]string{MachinesFile: ClusterID{Name: "k8s"}.Header()},
			after: map[string]string{MachinesFile: written}},
		"Windows has saved it": {before: map[string]string{MachinesFile: "\ufeff" + strings.ReplaceAll(written, "\n", "\r\n")}},
		"another folder":       {before: map[string]string{"cluster.yaml": ""}, refusal: "has other files, such as cluster.yaml"},
		"a file of that name":  {before: map[string]string{MachinesFile: "mine\n"}, refusal: "has other files"},
		"another name":         {before: map[string]string{kind: ClusterID{Name: "old"}.Header()}, refusal: "of the cluster old,"},
		"other secrets":        {before: map[string]string{MachinesFile: ClusterID{"k8s", "bbbb"}.Header()}, refusal: "k8s (bbbb)"},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			for name, text := range c.before {
				if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := files.Write(folder); (err == nil) != (c.refusal == "") || (err != nil &&
				!strings.Contains(err.Error(), c.refusal)) {
				t.Errorf("got the error %v, want %q", err, c.refusal)
			}
			got, want := map[string]string{}, c.after
			if want == nil {
				want = c.before
			}
			entries, _ := os.ReadDir(folder) // the comparison fails without them
			for _, e := range entries {
				text, _ := os.ReadFile(filepath.Join(folder, e.Name()))
				got[e.Name()] = string(text)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("the folder (-want +got):\n%s", diff)
			}
		})
	}
}

func TestWriteSparesAFileWithTheNameOfANewOne(t *testing.T) {
	const kind = "worker.a.txt"
	folder, own := t.TempDir(), ClusterID{Name: "k8s"}
	files := Files{own, map[string]string{MachinesFile: own.Header() + kind + ": name=w\n", kind: own.Header()}}
	if _, err := files.Write(folder); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{kind, ServedFile} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte("mine\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if changes, err := files.Write(folder); err != nil || len(changes) != 1 {
		t.Errorf("a damaged golden file is not written anew: %v, %v", changes, err)
	}
	files.Texts[ServedFile] = own.Header()
	_, err := files.Write(folder)
	if text, _ := os.ReadFile(filepath.Join(folder, ServedFile)); err == nil || string(text) != "mine\n" {
		t.Errorf("got the error %v, and the file has %q", err, text)
	}
}

func TestWriteRefusesASymlink(t *testing.T) {
	folder, own := t.TempDir(), ClusterID{Name: "k8s"}
	files := Files{own, map[string]string{MachinesFile: own.Header()}}
	if _, err := files.Write(folder); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(MachinesFile, filepath.Join(folder, ScriptsFile)); err != nil {
		t.Fatal(err)
	}
	if _, err := files.Write(folder); err == nil || !strings.Contains(err.Error(), "is not a regular file") {
		t.Errorf("got the error %v", err)
	}
}
