//go:build linux

package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// watchedOutput calls heard when gen says some words.
type watchedOutput struct {
	bytes.Buffer
	words string
	heard func()
}

func (l *watchedOutput) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(l.words)) {
		l.heard()
	}
	return l.Buffer.Write(p)
}

// A Node stays Ready for most of a minute after its machine was switched off.
func TestReopenWaitsUntilTheNodeIsNotReady(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	k := d.runKubernetes()
	d.must(d.service.Progress(t.Context(), rendezvous.Identity{Role: credential.Worker, Name: "w1"}, rendezvous.Report{Step: "joining"}))
	setReady := func(ready bool) {
		k.SetNode("w1", rendezvous.NodeObject{UID: "w1", Ready: ready})
		d.plane.SetReady("w1", ready)
	}
	setReady(true)
	d.gen(3, "waiting .*w1 is Ready in the cluster", "reopen", "w1")

	out := &watchedOutput{words: "waiting", heard: func() { setReady(false) }}
	code := d.options(out).run(t.Context(), []string{"reopen", "w1", "-via", d.address})
	if code != exitGood || slices.Contains(k.NodeNames(), "w1") || !strings.Contains(out.String(), "new boot config") {
		t.Errorf("gen ends with %d, and the Nodes are %v:\n%s", code, k.NodeNames(), out)
	}
}

// A node is NotReady as well if only its container runtime or CNI plugin fails.
func TestReopenWaitsUntilTheKubeletIsSilent(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	k := d.runKubernetes()
	d.must(d.service.Progress(t.Context(), rendezvous.Identity{Role: credential.Worker, Name: "w1"}, rendezvous.Report{Step: "joining"}))
	k.SetNode("w1", rendezvous.NodeObject{UID: "w1", IsFailing: true})
	d.gen(3, "the kubelet of w1 still reports", "reopen", "w1")
	if !slices.Contains(k.NodeNames(), "w1") {
		t.Fatal("the Node of a running machine is deleted")
	}

	out := &watchedOutput{words: "waiting", heard: func() { k.SetNode("w1", rendezvous.NodeObject{UID: "w1"}) }}
	code := d.options(out).run(t.Context(), []string{"reopen", "w1", "-via", d.address})
	if code != exitGood || slices.Contains(k.NodeNames(), "w1") {
		t.Errorf("gen ends with %d, and the Nodes are %v:\n%s", code, k.NodeNames(), out)
	}
}
