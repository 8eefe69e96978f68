//go:build linux

package main

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestUpFillsInTheFingerprint(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	blank := regexp.MustCompile(`  # secretsFingerprint:.*\n`).FindString(gen(0, ``, "init"))
	d.addToSpec(blank)
	d.must(os.RemoveAll("out"))
	d.must(os.Remove("cluster.secrets"))
	gen(3, `created cluster.secrets.*wrote the fingerprint of cluster.secrets into cluster.yaml.*started w1`, startOnly...)
	gen(0, `has the secrets that the spec names`, "secrets")
	if said := gen(3, ``, startOnly...); strings.Contains(said, "boot config of") || strings.Contains(said, "fingerprint") {
		t.Errorf("the second run finds a change:\n%s", said)
	}
}

func TestReadOnlySpecGetsItsLinePrinted(t *testing.T) {
	withoutRights := []string{"env"}
	if os.Geteuid() == 0 { // the modes of files apply to root only in a user namespace
		withoutRights = []string{"unshare", "--map-user=1000"}
	}
	if !inOwnProcess(t, withoutRights...) {
		return
	}
	gen := func(args ...string) string {
		var said bytes.Buffer
		o := released("")
		o.stdout = &said
		o.stderr = &said
		if code := o.run(t.Context(), args); code != exitGood {
			t.Fatalf("exit code %d: %s", code, &said)
		}
		return said.String()
	}
	t.Chdir(t.TempDir())
	gen("init", "cluster.yaml")
	if err := os.Chmod("cluster.yaml", 0o444); err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`cannot be filled in: cluster.yaml is read-only\ngen: Add this public line.*\n  secretsFingerprint: `)
	if said := gen("render"); !want.MatchString(said) {
		t.Errorf("gen render says\n%s", said)
	}
}
