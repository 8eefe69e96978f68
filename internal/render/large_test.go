package render_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/internal/render/payload"
)

// Large files go their own way through encoders and readers, and those that machines share go it once.
func TestLargeFiles(t *testing.T) {
	binary := make([]byte, 3*payload.LargeFileSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(binary)
	text := bytes.Repeat([]byte("a\n\n    content: \"\"\n  - path: \"source\":\"data:text/plain,0\"\n"), 400)
	all := [][]byte{text, binary, []byte("small\n"), text, payload.Gzip(binary), slices.Concat(binary, binary), slices.Concat(text, text)}
	cfg := node.Config{Name: "n", InstanceID: "n", Start: "a.target", Done: "/var/lib/done",
		Units: []node.Unit{{Name: "a.target", Contents: "[Install]\nWantedBy=multi-user.target\n"}}}
	for i, contents := range all {
		cfg.Files = append(cfg.Files, node.File{Path: fmt.Sprint("/opt/", i), Mode: 0o644, Contents: contents})
	}
	for _, format := range []string{render.CloudInit, render.Ignition} {
		var machines []node.Config
		for _, name := range []string{"first", "second", "third"} {
			cfg.Hostname = name
			doc, err := render.Encode(format, render.Butane{Variant: "flatcar", Version: "1.1.0"}, cfg)
			if err != nil {
				t.Fatal(err)
			}
			read, err := render.ReadBack(format, doc)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.EqualFunc(read.Files, all, func(f node.File, want []byte) bool { return bytes.Equal(f.Contents, want) }) {
				t.Fatalf("%s: the %s machine has other files", format, name)
			}
			machines = append(machines, read)
		}
		// A cache that other tests have filled may begin anew once.
		shared := func(a, b int) bool { return &machines[a].Files[1].Contents[0] == &machines[b].Files[1].Contents[0] }
		if !shared(0, 1) && !shared(1, 2) {
			t.Errorf("%s: each machine's copy was decoded anew", format)
		}
	}
}
