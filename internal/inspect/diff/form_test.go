package diff_test

import (
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/inspect/diff"
	"muster/internal/outdir"
)

// A platform with room makes the boot configs plain. Terraform sees that, and no machine does.
func TestAnotherFormChangesNoMachine(t *testing.T) {
	const kubernetes, flat = "  kubernetes:", "users: []}"
	const installed = `users: [], mac: "52:54:00:00:00:01", disk: /dev/vda}`
	const served = "  pxe: {baseURL: \"http://192.168.31.1/pxe\"}\n"
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, generated(t, kubernetes, served+kubernetes, flat, installed).Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	plain := []string{kubernetes, served + "  platform: metal\n" + kubernetes, flat, installed}
	report := compared(t, dir, generated(t, plain...))
	const want = "nodes/k8s-master=nothing nodes/k8s-node1=nothing nodes/k8s-flat=nothing pxe=serve-again"
	if got := effects(report); got != want {
		t.Errorf("the effects are %s, want %s", got, want)
	}
	if names := report.MachinesWithChangedBootConfig(); len(names) != 3 {
		t.Errorf("Terraform's users are told of %v", names)
	}
	var summary strings.Builder
	if err := diff.PrintSummary(&summary, report, false); err != nil || !strings.Contains(summary.String(), "no machine needs a change") {
		t.Errorf("the summary is %s, %v", &summary, err)
	}
	for _, f := range report.Files {
		if strings.HasSuffix(f.Path, "/muster.sh") && (f.Text != "" || strings.Contains(summary.String(), "muster.sh")) {
			t.Errorf("the comments of %s count as a change: %s", f.Path, &summary)
		}
	}

	report = compared(t, dir, generated(t, append(plain, "first1", "first2")...))
	if got := effects(report); !strings.HasPrefix(got, "nodes/k8s-master=next-first-boot nodes/k8s-node1=next-first-boot") {
		t.Errorf("with another password too, the effects are %s", got)
	}
}
