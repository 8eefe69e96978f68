//go:build linux

package main

import (
	"path/filepath"
	"testing"

	archives "muster/test/released"
)

func TestReadersOfReleasesReadTheStatus(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(archives.Unpack(t) + "/*/*/monitor.secrets")
	if err != nil || len(files) == 0 {
		t.Fatalf("no released read-only credentials: %v", err)
	}
	for _, file := range files {
		d := deskIn(t, filepath.Dir(file))
		d.gen(0, "cp1", "status", "-secrets", "monitor.secrets")
		d.gen(3, "read-only credential, which only gen status accepts", "kubeconfig", "-secrets", "monitor.secrets")
	}
}
