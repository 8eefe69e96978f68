package main

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"muster/test/support/planetest"
)

// TestKeyIsNotShownOnATerminal: also not on one that cannot draw, such as an editor's.
func TestKeyIsNotShownOnATerminal(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d := newDesk(t)
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	d.must(err)
	defer terminal.Close()
	for _, kind := range []string{"xterm", "dumb"} {
		t.Setenv("TERM", kind)
		var said strings.Builder
		o := d.options(&said)
		o.stdout = terminal
		if code := o.run(t.Context(), []string{"backup", "-key"}); code != exitUsage || !strings.Contains(said.String(), "terminal") {
			t.Errorf("with TERM=%s gen ends with %d: %s", kind, code, &said)
		}
	}
}

// TestRemovedControlPlaneIsNotTrusted: its certificate never expires, so whoever has its user-data can answer at its address.
func TestRemovedControlPlaneIsNotTrusted(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.replace(planetest.New(t, d.authority, "cp7"))
	d.gen(3, `the control plane cp7, which answers, is not in the spec`, "backup", "file")
	if _, err := os.Stat(d.path("file")); err == nil {
		t.Error("its backup is written")
	}
}

// TestLoginOfTheProxyIsNotShown: it is in files that are not secret as a whole.
func TestLoginOfTheProxyIsNotShown(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	spec := d.read("cluster.yaml")
	run := func(password string, args ...string) string {
		proxy := `  system: {proxy: {http: "http://me:` + password + `@proxy.example.com:3128"}}`
		d.must(os.WriteFile(d.path("cluster.yaml"), []byte(spec+proxy), 0o644))
		var said strings.Builder
		d.options(&said).run(t.Context(), args)
		if strings.Contains(said.String(), "only-for-tests") {
			t.Errorf("gen %v shows the password:\n%s", args, &said)
		}
		return said.String()
	}
	run("only-for-tests-1", "-out", "out")
	if said := run("only-for-tests-22", "diff", "-full"); !strings.Contains(said, "*@proxy.example.com") {
		t.Errorf("gen diff shows no line with the proxy:\n%s", said)
	}
	const file = "out/nodes/w1/files/etc/muster/node.conf"
	before, _, _ := strings.Cut(d.read(file), "only-for-tests")
	line := ":" + strconv.Itoa(strings.Count(before, "\n")+1)
	if said := run("only-for-tests-1", "explain", file+line); !strings.Contains(said, "*@proxy.example.com") {
		t.Errorf("gen explain does not show the line with the proxy:\n%s", said)
	}
}
