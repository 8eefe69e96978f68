package apply

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/generate"
	"muster/test/released"
	"muster/test/support/fake"
)

// Only a record tells gen apply that a file, a key or a flag came from the spec, and so has to go with it.
func TestRecordsOfRelease(t *testing.T) {
	t.Parallel()
	all := released.Unpack(t)
	for _, commit := range []string{"5a62eba5", "87d275a7", "db74ed67", "c24c573b", "7636bc60", "d46729b0"} {
		t.Run(commit, func(t *testing.T) { testRecords(t, filepath.Join(all, commit, "apply")) })
	}
}

func testRecords(t *testing.T, folder string) {
	text, err := os.ReadFile(filepath.Join(folder, "spec.yaml"))
	must(t, err)
	specWithout := func(parts ...string) *generate.Result {
		rest := string(text)
		for _, part := range parts {
			rest = strings.Replace(rest, part, "", 1)
		}
		spec, err := fake.Planned("spec.yaml", []byte(rest))
		must(t, err)
		return spec
	}
	stored, err := os.ReadFile(filepath.Join(folder, "state.json"))
	must(t, err)
	var state struct {
		ConfigMaps map[string]any
		Files      map[string]map[string]fake.File
		Originals  map[string]map[string]fake.File // nil for a release that kept none
	}
	must(t, json.Unmarshal(stored, &state))
	c := newFake(t, specWithout())
	maps.Copy(c.Objects, state.ConfigMaps)
	for name, files := range state.Files {
		c.Machines[name].Files = files
		clear(c.Machines[name].Originals)
		maps.Copy(c.Machines[name].Originals, state.Originals[name])
	}

	less := specWithout(`files: [{path: /etc/site.conf, contents: "site=one\n"}]`, ", "+bob, `, scheduler: {extraArgs: {v: "4"}}`)
	var deleting Config
	if state.Originals == nil {
		says(t, c.apply(t.Context(), Config{Spec: less}), "refused: /etc/site.conf .*the OS may have had a file",
			"!(?s)refused: .*refused: ")
		deleting = overwrite("/etc/site.conf")
	}
	deleting.Spec = less
	says(t, c.apply(t.Context(), deleting), succeeds, "!refused", "!not applied", "!no record")
	for name, m := range c.Machines {
		if _, left := m.Files["/etc/site.conf"]; left {
			t.Errorf("%s still has the file", name)
		}
		says(t, m.Answers[fake.KeysOf("admin")], "alice", "!bob")
	}
	says(t, c.KubeadmConfig(), "!scheduler:\n +extraArgs")
	says(t, c.apply(t.Context(), Config{Spec: less}), "nothing to change", succeeds)
}
