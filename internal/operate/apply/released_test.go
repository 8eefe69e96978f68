package apply

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/generate"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/test/released"
	"muster/test/support/fake"
)

// With an unchanged spec, machines with the files of an earlier release need at most a choice about some files.
func TestMachinesOfEarlierReleases(t *testing.T) {
	t.Parallel()
	folders, _ := filepath.Glob(released.Unpack(t) + "/*/*/out/nodes") // the pattern is valid
	compared := 0
	for _, folder := range folders {
		file := filepath.Join(folder, "../../cluster.yaml")
		text, err := os.ReadFile(file)
		must(t, err)
		spec, err := fake.Planned(file, text)
		must(t, err)
		if !spec.Machines[0].Version.SupportsGenApply() {
			continue
		}
		compared++
		shown := clusterOfRelease(t, spec, filepath.Dir(folder)).compare(spec)
		says(t, file+"\n"+shown.FormatNotApplied(), "^.*\n(.*add -reboot\n)*$")
		for _, refusal := range shown.Refusals {
			says(t, refusal.Text, "has no record of whether it was edited", "!sysctl|default/kubelet")
		}
	}
	if compared < 4 {
		t.Errorf("only %d clusters were compared", compared)
	}
}

func clusterOfRelease(t *testing.T, spec *generate.Result, out string) *fakeCluster {
	c := newFake(t, spec)
	for _, p := range spec.Machines {
		if _, err := os.Stat(filepath.Join(out, p.Folder(), "files", plan.ConfFile)); err != nil {
			continue // the archives leave out some control planes
		}
		m := c.Machines[p.Config.Name]
		for path := range m.Files {
			if !strings.HasPrefix(path, "/var/") || path == change.RecordFile {
				delete(m.Files, path)
			}
		}
		files := os.DirFS(filepath.Join(out, p.Folder(), "files"))
		must(t, fs.WalkDir(files, ".", func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || "/"+path == plan.GrantFile {
				return err
			}
			text, err := fs.ReadFile(files, path)
			m.Put("/"+path, string(text))
			return err
		}))
	}
	c.Found(spec)
	return c
}
