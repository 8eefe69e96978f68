package generate

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// The binary is made without a spec. Yet each machine finds its own scripts in it, and nothing else has to be uploaded.
func TestBinaryHasTheScriptsOfEveryMachine(t *testing.T) {
	compressed, err := ForTests().Program("amd64")
	if err != nil {
		t.Fatal(err)
	}
	compressed, err = WithScripts(compressed)
	if err != nil {
		t.Fatal(err)
	}
	binary, err := gunzip(node.Program{Gzip: compressed})
	if err != nil {
		t.Fatal(err)
	}
	result, tree := mustRun(t, `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  platform: ec2
  rendezvous: {delivery: url, url: "https://bucket.example.com/rendezvous?signature=test"}
  kubernetes: {version: v1.34.4, renewCertificates: true, proxy: {mode: ipvs}}
  worker: {files: [{path: /opt/x, contents: `+noise(4000)+`}]}
  nodes:
    - {name: cp, role: control-plane, address: 10.0.0.1}
    - {name: w1, role: worker, profile: al2023-containerd, commands: {before: ["true"]}}
  pools: [{name: pool, role: worker, maxNodes: 3, profile: flatcar-containerd}]
`)
	for _, m := range result.Machines {
		head, index, _ := strings.Cut(string(tree[m.Folder()+"/files"+plan.FetchIndex]), "\n")
		var digest string
		var size int
		if _, err := fmt.Sscan(head, &digest, &size); err != nil {
			t.Fatalf("%s: %v", m.Config.Name, err)
		}
		bundle := binary[len(binary)-size:]
		if fmt.Sprintf("%x", sha256.Sum256(bundle)) != digest {
			t.Fatalf("%s waits for another bundle", m.Config.Name)
		}
		cut := map[string][]byte{}
		for line := range strings.Lines(index) {
			words := strings.Fields(line)
			for _, piece := range words[1:] {
				var offset, length int
				if _, err := fmt.Sscanf(piece, "%d+%d", &offset, &length); err != nil {
					t.Fatal(err)
				}
				cut[words[0]] = append(cut[words[0]], bundle[offset:offset+length]...)
			}
		}
		for _, f := range m.Config.Files {
			if f.Template != "" && !strings.HasPrefix(f.Template, "scripts/fetch-") && !bytes.Equal(cut[plan.FileDigest(f)], f.Contents) {
				t.Errorf("%s does not get %s from the bundle", m.Config.Name, f.Path)
			}
		}
	}
	for name := range tree {
		if layout.IsFetchedByDigest(name) {
			t.Errorf("%s has to be uploaded", name)
		}
	}
}
