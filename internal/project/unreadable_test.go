package project_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/config"
)

// A damaged file in the output folder switches no guard off in silence, and the next render mends it.
func TestUnreadableOutputIsNamed(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{plan.ConfFile, "A='only-for-tests", "(bash cannot read /etc/muster/node.conf), so there are no warnings"},
		{plan.ConfFile, "A=(", "what is not applied to cp, whose files cannot be compared"},
		{plan.ConfFile, "", "KUBERNETES_VERSION in /etc/muster/node.conf"},
		{plan.InitFile, "kind: InitConfiguration\n---\na: [only-for-tests", "kubeadm-init.yaml is damaged), so there are no warnings"},
		{plan.InitFile, "", "kubeadm-init.yaml is damaged"},
		{config.Path, "{", "config.json is damaged"},
		{backup.RestoreMarkerPath, "{", "a restore is not finished, and "},
	} {
		p := fresh(t)
		write := func() string {
			var problems problem.List
			run := p
			_, err := run.Write(t.Context(), &problems)
			must(t, err)
			return fmt.Sprint(problems.Sorted())
		}
		usual := write()
		if c.file == backup.RestoreMarkerPath {
			_, err := p.WriteRestore(t.Context(), &backup.RestoreMarker{SHA256: strings.Repeat("1", 64), Size: 1, Began: 1}, nil,
				&problem.List{})
			must(t, err)
		}
		must(t, os.WriteFile(filepath.Join(p.Out, "nodes/cp/files", c.file), []byte(c.text), 0o600))
		if got := write(); !strings.Contains(got, c.want) || strings.Contains(got, "only-for-tests") {
			t.Errorf("%s: want %q in %s", c.file, c.want, got)
		}
		if got := write(); got != usual {
			t.Errorf("%s is not mended: %s", c.file, got)
		}
	}
}

func TestUnreadableManifestHidesNoRealAddresses(t *testing.T) {
	p := fresh(t)
	_, err := p.RealClusterAddresses("k8s")
	must(t, err)
	must(t, os.Mkdir(p.Out, 0o700))
	must(t, os.WriteFile(filepath.Join(p.Out, outdir.ManifestName), []byte("{"), 0o600))
	if addresses, err := p.RealClusterAddresses("k8s"); err == nil {
		t.Errorf("got %v, and no error", addresses)
	}
}
