//go:build unix

package project_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/project"
	"muster/internal/rendezvous/backup"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fresh is a project that has only its spec, which gets a warning because it has no user.
func fresh(t *testing.T) project.Project {
	folder := t.TempDir()
	p := project.Project{Spec: filepath.Join(folder, "cluster.yaml"), Out: filepath.Join(folder, "out"), Now: time.Now,
		RendezvousBinary: generate.ForTests().Program}
	must(t, os.WriteFile(p.Spec, []byte(`{apiVersion: muster/v1, kind: Cluster, metadata: {name: k8s}, spec: {profile: debian12-containerd,
  rendezvous: {delivery: url, url: "https://files.example.org/rendezvous"}, nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]}}`),
		0o600))
	return p
}

func onlySpec(t *testing.T, p project.Project) {
	t.Helper()
	if entries, err := os.ReadDir(filepath.Dir(p.Spec)); err != nil || len(entries) != 1 {
		t.Errorf("next to the spec: %v, %v", entries, err)
	}
}

func TestStrictWritesNothing(t *testing.T) {
	p := fresh(t)
	p.Strict = true
	var problems problem.List
	if _, err := p.Write(t.Context(), &problems); !errors.Is(err, project.ErrProblems) || problems.Failed() {
		t.Errorf("%v, %v", err, problems.Sorted())
	}
	onlySpec(t, p)
}

func TestRestoreMakesNoSecrets(t *testing.T) {
	p := fresh(t)
	if _, err := p.WriteRestore(t.Context(), nil, nil, &problem.List{}); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
	onlySpec(t, p)
}

// A restore needs the secrets three times, and a pipe gives them once.
func TestRestoreFromPipe(t *testing.T) {
	p := fresh(t)
	first := p
	w, err := first.Write(t.Context(), &problem.List{})
	must(t, err)
	text, err := os.ReadFile(p.SecretsFile())
	must(t, err)
	out, in, err := os.Pipe()
	must(t, err)
	defer out.Close()
	_, err = in.Write(text)
	must(t, errors.Join(err, in.Close()))
	p.Secrets = fmt.Sprintf("/dev/fd/%d", out.Fd())

	_, err = p.LoadClusterSecrets(w.Cluster)
	must(t, err)
	mark := backup.RestoreMarker{SHA256: fmt.Sprintf("%064d", 1), Size: 1, Began: 1}
	_, err = p.WriteRestore(t.Context(), &mark, nil, &problem.List{})
	must(t, err)
	if got, err := p.ReadRestoreMarker(); err != nil || got.SHA256 != mark.SHA256 {
		t.Errorf("the folder has the mark %v", got)
	}
	_, err = p.WriteRestore(t.Context(), nil, nil, &problem.List{})
	must(t, err)
	if got, err := p.ReadRestoreMarker(); err != nil || got.SHA256 != "" {
		t.Errorf("the folder still has the mark %v", got)
	}
}

func TestInterruptWhilePipeIsSilent(t *testing.T) {
	p := fresh(t)
	p.Secrets = filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(p.Secrets, 0o600))
	silent, err := os.OpenFile(p.Secrets, os.O_RDWR, 0)
	must(t, err)
	defer silent.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Write(ctx, &problem.List{}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	onlySpec(t, p)
}
