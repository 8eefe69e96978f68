//go:build linux

package main

import (
	"compress/gzip"
	"io"
	"os"
	"strings"
	"testing"

	"muster/internal/operate/status"
)

// The API of this control plane serves no Secrets, so the report has no journals.
func TestReportFile(t *testing.T) {
	t.Parallel()
	const file = "k8s-report-20261201-000002.tar.gz"
	d := newDesk(t)
	d.must(os.WriteFile(d.path("password"), []byte(status.StepNoContact+"\n"), 0o600))
	login := "  registries: {registry.example.com: {username: u, password: {source: password}}}\n"
	d.must(os.WriteFile(d.path("cluster.yaml"), []byte(d.read("cluster.yaml")+login), 0o644))
	d.runs = 1
	d.gen(0, `the report lacks events and journals.*\n`+file+`\n`, "report")
	written := d.read(file)
	unzipped, err := gzip.NewReader(strings.NewReader(written))
	d.must(err)
	text, err := io.ReadAll(unzipped)
	d.must(err)
	if !strings.Contains(string(text), "made by cp1") || strings.Contains(string(text), status.StepNoContact) {
		t.Errorf("the report lacks the status, or has the password:\n%s", text)
	}
	info, err := os.Stat(d.path(file))
	d.must(err)
	if info.Mode() != 0o600 {
		t.Errorf("its mode is %s", info.Mode())
	}

	d.off()
	d.runs = 1
	d.gen(3, file+" exists already", "report")
	if d.read(file) != written {
		t.Error("the first report was replaced")
	}
	d.gen(0, `cannot connect to any control plane.*000003.tar.gz`, "report")
	d.gen(3, `cannot read the journal of w1: .*\n  sudo journalctl -u crio -n 7\n`, "logs", "w1", "crio", "-n", "7")
}
