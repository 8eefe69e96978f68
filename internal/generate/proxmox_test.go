package generate_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

// The notice about Proxmox' snippets is short, and what it offers ends it.
func TestProxmoxNotice(t *testing.T) {
	options := generate.ForTests()
	options.Program = func(string) ([]byte, error) {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := io.CopyN(w, rand.NewChaCha8([32]byte{}), 1<<20)
		err = errors.Join(err, w.Close())
		return packed.Bytes(), err
	}
	notice := func(lines string) string {
		var problems problem.List
		text := "apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec:\n  platform: proxmox\n" +
			"  nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]\n  " + lines + "\n"
		source := generate.Source{Name: "c.yaml", Text: []byte(text)}
		if _, err := generate.From(source, options, &problems); err != nil || problems.Failed() {
			t.Fatal(err, problems.Sorted())
		}
		for _, p := range problems.Sorted() {
			if strings.Contains(p.Message, "snippet") {
				return p.Message
			}
		}
		return ""
	}
	const offer = "rendezvous: {delivery: media}"
	if got := notice("profile: debian12-containerd"); !strings.HasSuffix(got, offer) || len(got) > 160 {
		t.Errorf("with cloud-init: %q", got)
	}
	if got := notice("profile: debian12-containerd\n  " + offer); got != "" {
		t.Errorf("with the offer: %q", got)
	}
	if got := notice("profile: flatcar-containerd"); !strings.Contains(got, "delivery: url") || strings.Contains(got, "seed.iso") {
		t.Errorf("with Ignition: %q", got)
	}
}
