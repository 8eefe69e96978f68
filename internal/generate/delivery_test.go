package generate

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"muster/internal/base/problem"
)

// largeProgram exceeds the limit of every platform, as the real rendezvous does.
var largeProgram = sync.OnceValues(func() ([]byte, error) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := io.CopyN(w, rand.NewChaCha8([32]byte{}), 1<<20)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
})

// renderLarge renders a control plane and a worker with largeProgram. It returns the problems about sizes, and all errors.
func renderLarge(t *testing.T, fields string) (result *Result, messages string) {
	t.Helper()
	options := ForTests()
	options.Program = func(string) ([]byte, error) { return largeProgram() }
	if !strings.Contains(fields, "profile:") {
		fields += ", profile: debian13-containerd2"
	}
	text := "apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec: {" + fields +
		", nodes: [{name: cp, role: control-plane, address: 10.0.0.1}, {name: w, role: worker}]}\n"
	var problems problem.List
	result, err := From(Source{Name: "c.yaml", Text: []byte(text)}, options, &problems)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems.Sorted() {
		if p.Severity == problem.Error || strings.Contains(p.Message, " bytes") {
			messages += p.String() + "\n"
		}
	}
	return result, messages
}

func bootFiles(r *Result) map[string]string {
	files := map[string]string{}
	for _, f := range r.Tree {
		files[f.Path] = string(f.Bytes())
	}
	return files
}

// An implied delivery renders the same bytes as one that is written. It is embed wherever that works.
func TestImpliedDelivery(t *testing.T) {
	const files = `filesURL: "https://files.example.com/muster"`
	for _, c := range []struct{ fields, rendezvous, want string }{
		{"platform: ec2", files, "url"},
		{"platform: vsphere", files, "url"},
		{"platform: libvirt", `url: "https://files.example.com/rendezvous"`, "url"},
		{"platform: vsphere", "port: 7443", "media"},
		{"platform: proxmox", "port: 7443", "embed"},
		{"platform: metal, worker: {platform: ec2}", files, "embed"},
		{"platform: vsphere, kubernetes: {dryRun: true}", "port: 7443", "embed"},
	} {
		implied, messages := renderLarge(t, c.fields+", rendezvous: {"+c.rendezvous+"}")
		written, _ := renderLarge(t, c.fields+", rendezvous: {"+c.rendezvous+", delivery: "+c.want+"}")
		if got := implied.Cluster.Spec.Rendezvous.Delivery.V; got != c.want || messages != "" {
			t.Errorf("%+v: the delivery is %s\n%s", c, got, messages)
		}
		if !maps.Equal(bootFiles(implied), bootFiles(written)) {
			t.Errorf("%+v: the output differs from that with the field", c)
		}
	}
}

// The message about the size offers the deliveries that work.
func TestAdviceForLargeRendezvous(t *testing.T) {
	for _, c := range []struct{ fields, has, lacks string }{
		{"platform: ec2", "{filesURL: ", "media"},
		{"platform: openstack", "delivery: media", "delivery: url"},
		{"platform: vsphere, rendezvous: {delivery: embed}", "delivery: media", "notice"},
		{"platform: vsphere, profile: flatcar-containerd", "{filesURL: ", "seed.iso"},
		{"platform: proxmox, profile: flatcar-containerd", "{delivery: url, ", "seed.iso"},
		{`platform: proxmox, rendezvous: {filesURL: "https://files.example.com/muster"}`, "{delivery: url, ", "media"},
	} {
		if _, got := renderLarge(t, c.fields); !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// Nodes that boot from a seed ISO keep their scripts and their record at any size. A pool has no seed ISO.
func TestSeedISOHasNoLimit(t *testing.T) {
	large := ", files: [{path: /opt/x, contents: " + noise(100_000) + "}]"
	for _, fields := range []string{"platform: vsphere", "platform: openstack, rendezvous: {delivery: media}"} {
		result, messages := renderLarge(t, fields+large)
		if strings.Count(messages, "\n") != 1 || !strings.Contains(messages, "notice: spec.platform: the boot config of w has") {
			t.Fatalf("%s: %s", fields, messages)
		}
		for _, m := range result.Machines {
			if _, hasRecord := m.WithoutRecord(); !hasRecord || len(m.FetchedFiles()) > 0 {
				t.Errorf("%s: the boot config of %s is not complete", fields, m.Config.Name)
			}
		}
		_, messages = renderLarge(t, fields+large+", pools: [{name: burst, role: worker, maxNodes: 2}]")
		if !strings.Contains(messages, "the boot config of burst has") || !strings.Contains(messages, "and the limit of") {
			t.Errorf("%s, with a pool: %s", fields, messages)
		}
	}
}
