//go:build consumers

package render_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/internal/render/payload"
	"muster/test/support/consumer"
)

// TestLargeDocumentsAreCompressed: documents that are too large for the strictest platform become smaller, and the
// real consumers still read and apply them.
func TestLargeDocumentsAreCompressed(t *testing.T) {
	cfg := large()
	want := cfg.Files[len(cfg.Files)-1].Contents
	for _, k := range kinds {
		doc := mustEncode(t, k.format, k.butane, cfg).Files[0].Data
		if len(doc) > payload.Limit || !bytes.Contains(doc[:250], []byte("gzip")) || bytes.Contains(doc, []byte("muster.target")) {
			t.Errorf("%s: %d bytes begin with %s", k.name, len(doc), doc[:250])
		}
	}
	userData := data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData)
	if parts := consumer.CloudInitSchema(t, userData); len(parts) != 1 || parts[0].ContentType != "text/cloud-config" ||
		!bytes.HasPrefix(parts[0].Content, []byte("#cloud-config\nwrite_files:\n")) {
		t.Errorf("cloud-init sees %d parts", len(parts))
	}
	cloud, ign := t.TempDir(), t.TempDir()
	consumer.CloudInitApply(t, userData, cloud)
	config := data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig)
	consumer.IgnitionValidate(t, config)
	consumer.IgnitionApply(t, config, ign)
	for _, root := range []string{cloud, ign} {
		got, err := os.ReadFile(filepath.Join(root, "etc/muster/large39"))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("the large file arrived with %d bytes, %v", len(got), err)
		}
	}
}

// TestBareGzipWherePackedIsTooLarge: if a platform takes any bytes, but too few for base64, its documents are bare
// gzip, which cloud-init unpacks from every data source. No other platform gets that.
func TestBareGzipWherePackedIsTooLarge(t *testing.T) {
	encode := func(change func(*node.Config)) []byte {
		cfg := large()
		change(&cfg)
		return data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.UserData)
	}
	packed := encode(func(*node.Config) {})
	for name, change := range map[string]func(*node.Config){
		"text only": func(c *node.Config) { c.UserDataLimit = len(packed) - 1 },
		"fits":      func(c *node.Config) { c.UserDataLimit, c.TakesBinary = len(packed), true },
		"with a program": func(c *node.Config) {
			c.UserDataLimit = len(packed) - 1
			c.TakesBinary = true
			c.Programs = []node.Program{pack([]byte("a program"))}
		},
	} {
		if doc := encode(change); !bytes.HasPrefix(doc, []byte("MIME-Version: ")) {
			t.Errorf("%s: user-data begins with %q", name, doc[:20])
		}
	}
	bare := encode(func(c *node.Config) { c.UserDataLimit, c.TakesBinary = len(packed)*9/10, true })
	if len(bare) > len(packed)*3/4 || !bytes.HasPrefix(bare, []byte("\x1f\x8b")) {
		t.Fatalf("%d bytes in place of %d begin with %q", len(bare), len(packed), bare[:20])
	}
	want, got := consumer.CloudInitSchema(t, packed), consumer.CloudInitSchema(t, bare)
	if len(got) != 1 || len(want) != 1 || !bytes.Equal(got[0].Content, want[0].Content) {
		t.Errorf("cloud-init sees %d parts, or another one", len(got))
	}
	root := t.TempDir()
	consumer.CloudInitApply(t, bare, root)
	file := large().Files[len(large().Files)-1]
	if written, err := os.ReadFile(filepath.Join(root, file.Path)); err != nil || !bytes.Equal(written, file.Contents) {
		t.Errorf("the large file arrived with %d bytes, %v", len(written), err)
	}
	doc := mustEncode(t, render.CloudInit, render.Butane{}, large())
	for _, bad := range [][]byte{bare[:len(bare)/2], append(bytes.Clone(bare), 0), append(bytes.Clone(bare), bare...)} {
		doc.Files[0].Data = bad
		if _, err := render.ReadBack(render.CloudInit, doc); err == nil {
			t.Errorf("%d bytes in place of %d were read", len(bad), len(bare))
		}
	}
}
