//go:build consumers

package templates

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

const (
	mirrorJob      = "steps=(apply_mirror)"
	imageSourceDir = "var/lib/muster/image-sources"
)

// osMirrorCases have a source of the image, which is unreachable and has a password, and one of the mirror, whose
// directory on the server is base.
var osMirrorCases = []struct {
	manager                     string
	machine                     func(*testing.T) (string, func(*machine))
	patterns, kept              string
	stockFile, stock            string
	mirrorFile, mirrorStatement string
}{
	{"apt", aptMachine, "/etc/apt/sources.list '/etc/apt/sources.list.d/*.list' '/etc/apt/sources.list.d/*.sources'",
		"/etc/apt/sources.list.d/{kubernetes,debian}.list",
		"etc/apt/sources.list", "deb http://user:only-for-tests@127.0.0.1/gone ./\n",
		"etc/apt/sources.list.d/debian.list", "deb [trusted=yes] http://127.0.0.1/base/ ./\n"},
	{"yum", yumMachine, "'/etc/yum.repos.d/*.repo'", "/etc/yum.repos.d/{kubernetes,base}.repo",
		"etc/yum.repos.d/rocky.repo", "[stock]\nbaseurl=http://127.0.0.1/gone/\npassword=only-for-tests\n",
		"etc/yum.repos.d/base.repo", "[base]\nbaseurl=http://127.0.0.1/base/\ngpgcheck=0\n"},
}

func TestJobAddsAndRemovesAMirror(t *testing.T) {
	t.Parallel()
	for _, c := range osMirrorCases {
		t.Run(c.manager, func(t *testing.T) {
			t.Parallel()
			conf, setup := c.machine(t)
			m := newMachine(t, nil, "")
			setup(m)
			m.outside("bin/kubectl", "#!/bin/sh\necho True")
			m.write(c.stockFile, c.stock, 0o600)
			link := path.Dir(c.mirrorFile) + "/linked" + path.Ext(c.mirrorFile)
			m.write("etc/linked", "# the owner's\n", 0o644)
			target, err := filepath.Rel(path.Dir(link), "etc/linked")
			must(t, err)
			must(t, os.Symlink(target, m.path(link)))
			without := baseConf + conf
			if c.manager == "apt" { // the machine has no gpg, which its first boot would have installed
				without += "KEY_URLS=() KEY_FILES=() KEY_FINGERPRINTS=()\n"
				must(t, os.Remove(m.path("etc/apt/sources.list.d/kubernetes.list")))
			}
			with := without + "SOURCES_OFF=(" + c.patterns + ") SOURCES_KEPT=(" + c.kept + ")\n"
			runs := func(conf, job, state string) {
				t.Helper()
				m.write("etc/muster/node.conf", conf, 0o600)
				m.runsJob(c.manager, job, state)
			}
			hasStockSources := func() {
				t.Helper()
				if got, err := os.Readlink(m.path(link)); got != target || m.read(link) != "# the owner's\n" {
					t.Fatalf("the symlink leads to %q: %v", got, err)
				}
				info, err := os.Stat(m.path(c.stockFile))
				must(t, err)
				copies, _ := os.ReadDir(m.path(imageSourceDir)) // it need not exist
				got := m.read(c.stockFile)
				if got != c.stock || info.Mode() != 0o600 || len(copies) > 0 || m.exists(imageSourceDir+".off") {
					t.Fatalf("the image's source has the mode %v, the copies %v, and this text:\n%s", info.Mode(), copies, got)
				}
			}

			m.write(c.mirrorFile, strings.Replace(c.mirrorStatement, "/base/", "/empty/", 1), 0o644)
			runs(with, mirrorJob, "undone mirror")
			hasStockSources()
			m.write(c.mirrorFile, c.mirrorStatement, 0o644)
			runs(with, mirrorJob+" restore_files=true", "done")
			hasStockSources()

			runs(with, mirrorJob, "done")
			disabled := m.read(c.stockFile)
			if strings.Contains(disabled, "gone") || m.read(c.mirrorFile) != c.mirrorStatement {
				t.Fatalf("the image's source has this text:\n%s", disabled)
			}

			edited := disabled + "# mine\n"
			m.write(c.stockFile, edited, 0o600)
			runs(with, mirrorJob, "done") // as for another address of the mirror
			if states := m.calls("source_states"); !strings.Contains(states, "edited /"+c.stockFile+"\n") ||
				!strings.Contains(states, "disabled /"+link+"\n") || !strings.Contains(states, "enabled /"+c.mirrorFile+"\n") {
				t.Errorf("the plan sees these sources:\n%s", states)
			}
			runs(without, mirrorJob, "undone mirror")
			if m.read(c.stockFile) != edited {
				t.Error("the edit is lost")
			}
			m.write(c.stockFile, disabled, 0o600)
			runs(without, mirrorJob, "done")
			hasStockSources()
		})
	}
}
