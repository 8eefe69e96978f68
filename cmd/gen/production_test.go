package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The example has no digest for its chart. make test-charts adds that with the real gen pin.
func TestProductionExample(t *testing.T) {
	t.Parallel()
	r := newTrial(t, "../../examples/production", "out", "golden", "private", "cluster.secrets")
	r.must(exec.Command("git", "init", "--quiet", r.folder).Run())
	r.take(
		trialStep{command: "check", code: exitProblems, says: `(?s)pin .*-write.*1 error, 0 warnings`},
		trialStep{edit: fmt.Sprintf(`kubernetes: {digests: {"oci://ghcr.io/fluxcd-community/charts/flux2:2.18.3": %s}}`,
			strings.Repeat("a", 64))},
		trialStep{command: strictGolden}, // as in CI, without the private files
	)
	r.must(os.Rename(filepath.Join(r.folder, "private.example"), filepath.Join(r.folder, "private")))
	r.take(trialStep{command: strictGolden + " -check"}, trialStep{command: strictRender})
}

// A colleague's clone must not create secrets for a second cluster.
func TestProductionExampleGetsItsFingerprint(t *testing.T) {
	t.Parallel()
	r := newTrial(t, "../../examples/production", "out", "golden", "private", "cluster.secrets")
	r.edit("charts: []") // the chart has no digest yet
	r.take(trialStep{command: "secrets"})
	r.must(os.Remove(filepath.Join(r.folder, "cluster.secrets")))
	r.take(trialStep{command: "secrets", code: exitOther, says: "shows that this cluster has secrets"})
}
