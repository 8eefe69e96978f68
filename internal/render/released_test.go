package render_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/test/released"
)

// TestReleasedDocumentsAreRead: gen diff, gen explain and gen show can read documents of earlier releases. The files of each
// document are next to it as text.
func TestReleasedDocumentsAreRead(t *testing.T) {
	folders, err := filepath.Glob(filepath.Join(released.Unpack(t), "*/*/out/*/*"))
	if err != nil {
		t.Fatal(err)
	}
	read := map[string]int{}
	for _, folder := range folders {
		format, doc := releasedDocument(t, folder)
		if format == "" {
			continue // a control plane's, which the release's folder leaves out
		}
		read[format]++
		cfg, err := render.ReadBack(format, doc)
		if err != nil {
			t.Errorf("%s: %v", folder, err)
			continue
		}
		files := cfg.Files
		for _, u := range cfg.Units {
			files = append(files, u.Files()...)
		}
		checkFiles(t, filepath.Join(folder, "files"), files)
		parts, err := render.Unpack(doc.Files[0].Data)
		check(t, err)
		for _, f := range files {
			if !slices.ContainsFunc(parts, func(p node.File) bool { return p.Path == f.Path && string(p.Contents) == string(f.Contents) }) {
				t.Errorf("%s: Survey misses %s", folder, f.Path)
			}
		}
	}
	if read[render.CloudInit] < 3 || read[render.Ignition] < 1 {
		t.Errorf("%v documents of releases were read, want at least 3 and 1", read)
	}
}

// releasedDocument is what a machine's folder holds for it, and in which format.
func releasedDocument(t *testing.T, folder string) (format string, doc render.Document) {
	for _, name := range []string{render.UserData, render.MetaData, render.NetworkConfig, render.IgnitionConfig} {
		data, err := os.ReadFile(filepath.Join(folder, name))
		if os.IsNotExist(err) {
			continue
		}
		check(t, err)
		doc.Files = append(doc.Files, render.File{Name: name, Data: data})
		switch name {
		case render.UserData:
			format = render.CloudInit
		case render.IgnitionConfig:
			format = render.Ignition
		}
	}
	return format, doc
}

// checkFiles wants the files of a folder, and no others.
func checkFiles(t *testing.T, folder string, files []node.File) {
	want := map[string]string{}
	err := filepath.WalkDir(folder, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		want[name] = string(text)
		return err
	})
	check(t, err)
	for _, f := range files {
		name := filepath.Join(folder, f.Path)
		if text, there := want[name]; !there || text != string(f.Contents) {
			t.Errorf("%s: the document has other contents", name)
		}
		delete(want, name)
	}
	for name := range want {
		t.Errorf("%s: the document does not have it", name)
	}
}
