//go:build consumers

package render_test

import (
	"os"
	"path/filepath"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/test/support/consumer"
)

// The real cloud-init writes every awkward text exactly, from a bare cloud-config and from a MIME message.
func TestCloudInitWritesPlainForm(t *testing.T) {
	cfg := awkward()
	cfg.Files = append(cfg.Files, largeScript())
	var paths []string
	for _, f := range cfg.Files {
		paths = append(paths, f.Path)
	}
	for _, cfg.Programs = range [][]node.Program{nil, {tiny}} {
		doc := mustEncode(t, render.CloudInit, render.Butane{}, cfg)
		userData := data(t, doc, render.UserData)
		consumer.CloudInitSchema(t, userData)
		root := t.TempDir()
		consumer.CloudInitApply(t, userData, root)
		checkWritten(t, "Debian 12", root, cfg.Files)

		seed := map[string][]byte{render.UserData: userData, render.MetaData: data(t, doc, render.MetaData)}
		booted := consumer.Debian13.CloudInitStatus(t, consumer.Boot{Seed: seed, Renderer: "netplan", Keep: paths})[0]
		if booted.Complaints != "" {
			t.Errorf("Debian 13: %s", booted.Complaints)
		}
		for _, f := range cfg.Files {
			if got, there := booted.Kept[f.Path[1:]]; !there || got != string(f.Contents) {
				t.Errorf("Debian 13: %s has %.60q, want %.60q", f.Path, got, f.Contents)
			}
		}
	}
}

func TestIgnitionWritesPlainForm(t *testing.T) {
	cfg := awkward()
	cfg.Programs = []node.Program{tiny}
	config := bootConfig(t, render.Ignition, cfg)
	consumer.IgnitionValidate(t, config)
	root := t.TempDir()
	consumer.IgnitionApply(t, config, root)
	checkWritten(t, "Ignition", root, cfg.Files)
}

func checkWritten(t *testing.T, by, root string, files []node.File) {
	t.Helper()
	for _, f := range files {
		if got, err := os.ReadFile(filepath.Join(root, f.Path)); err != nil || string(got) != string(f.Contents) {
			t.Errorf("%s: %s has %.60q, want %.60q: %v", by, f.Path, got, f.Contents, err)
		}
	}
}
