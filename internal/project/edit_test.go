//go:build unix

package project

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// All runs read the spec before the first one edits it.
func TestParallelEditsLoseNothing(t *testing.T) {
	const text = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  # secretsFingerprint:             # gen render, gen up or gen secrets fills this in: with it nobody makes a second cluster
  profile: debian12-containerd
  revoked: [nodes/reopened, nodes/again]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}]
`
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Error(err)
		}
	}
	t.Chdir(t.TempDir())
	names := []string{"cluster.yaml", "hard.yaml", "soft.yaml"}
	must(nil, errors.Join(os.WriteFile(names[0], []byte(text), 0o640), os.Link(names[0], names[1]), os.Symlink(names[0], names[2])))
	before, err := os.Stat(names[0])
	must(nil, err)
	open := func(name string) *Project {
		return &Project{Spec: name, Now: time.Now, loaded: &loadedSecrets{bundle: secrets.Test()}}
	}
	read := func() *spec.Cluster {
		r, err := open(names[0]).Read(&problem.List{})
		if err != nil {
			t.Fatal(err)
		}
		return r.Cluster
	}
	old := read()
	must(open(names[0]).UpdateRevokedList(old, nil, []string{"nodes/reopened", "nodes/again"}))
	want := []string{"nodes/again"}
	for i := range 9 {
		want = append(want, fmt.Sprint("nodes/w", i))
	}
	var runs sync.WaitGroup
	for i, folder := range want {
		runs.Go(func() { must(open(names[i%3]).UpdateRevokedList(old, []string{"nodes/reopened", folder}, nil)) })
		runs.Go(func() {
			var k SecretsInfo
			if !open(names[i%3]).writeFingerprintToSpec(old, &k) {
				t.Errorf("a run would record the digest of the old spec: %+v", k)
			}
		})
	}
	runs.Wait()
	now := read().Spec
	if got := slices.Sorted(slices.Values(decode.Strings(now.Revoked))); !slices.Equal(got, want) || !now.SecretsFingerprint.Set {
		t.Errorf("the spec has %q and the fingerprint %q", got, now.SecretsFingerprint.V)
	}
	for _, name := range names {
		if after, err := os.Stat(name); err != nil || !os.SameFile(before, after) || after.Mode() != before.Mode() {
			t.Errorf("%s is no longer the same file, with its owner and mode: %v", name, err)
		}
	}
}
