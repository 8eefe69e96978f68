package released_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/inspect/diff"
	"muster/internal/project"
	"muster/internal/spec/starter"
	"muster/test/released"
)

// The committed golden files of each release serve as the baseline of gen golden -against.
func TestGoldenFilesAreABaseline(t *testing.T) {
	t.Parallel()
	all := released.Unpack(t)
	folders := glob(t, all, "*/*/golden")
	if len(folders) == 0 {
		t.Fatal("no released golden files")
	}
	for _, old := range folders {
		t.Run(strings.TrimPrefix(old, all), func(t *testing.T) {
			t.Parallel()
			work := t.TempDir()
			must(t, os.CopyFS(work, os.DirFS(filepath.Dir(old))))
			const add = "add -- . :!*.secrets :!*manifest.json" // tracked credentials fail the check
			for _, args := range []string{"init -q", add, "-c user.name=t -c user.email=t@example.com commit -qm released"} {
				must(t, exec.Command("git", append([]string{"-C", work}, strings.Fields(args)...)...).Run())
			}
			p := project.Project{Spec: filepath.Join(work, "cluster.yaml"), Now: time.Now, Against: "HEAD"}
			text, err := os.ReadFile(p.Spec)
			must(t, err)
			// -against requires a fingerprint. A spec that has one stays as it is.
			must(t, os.WriteFile(p.Spec, starter.AddFingerprint(text, "3f9a:12bc:77d0:e1f4:08c5"), 0o644))
			var problems problem.List
			g, err := p.CompareGolden(t.Context(), filepath.Join(work, "golden"), &problems)
			if err != nil {
				t.Fatal(err, problems.Sorted())
			}
			if g.HasBreakingChange || g.Summary == nil {
				t.Fatalf("the same spec gets no summary, or a breaking change: %v", problems.Sorted())
			}
			isAddedOrRemoved := func(m diff.Machine) bool { return m.Effect == diff.New || m.Effect == diff.Gone }
			if slices.ContainsFunc(g.Summary.Machines, isAddedOrRemoved) {
				t.Errorf("the same spec has other machines: %q", g.Summary.SummaryLines())
			}
			t.Log(strings.Join(g.Summary.SummaryLines(), "\n"))
		})
	}
}
