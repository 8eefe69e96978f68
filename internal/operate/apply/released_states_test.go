package apply

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"muster/internal/generate"
	"muster/internal/operate/session"
	"muster/internal/secrets"
	"muster/test/released"
	"muster/test/support/fake"
)

// releasedState is a fake cluster as a release left it.
type releasedState struct {
	Objects   map[string]any
	Files     map[string]map[string]fake.File
	Originals map[string]map[string]fake.File
}

// releasedCluster is a cluster in one of the states of an archive's records/, which the README there describes.
type releasedCluster struct {
	*rotationTest
	folder string
	old    *secrets.Bundle
}

func eachReleasedState(t *testing.T, name string, test func(t *testing.T, c *releasedCluster)) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(released.Unpack(t), "*/records", name))
	if err != nil || len(files) == 0 {
		t.Fatalf("no release has %s: %v", name, err)
	}
	for _, file := range files {
		folder := filepath.Dir(file)
		t.Run(filepath.Base(filepath.Dir(folder)), func(t *testing.T) {
			c := newReleasedCluster(t, folder)
			c.load(file)
			test(t, c)
		})
	}
}

func newReleasedCluster(t *testing.T, folder string) *releasedCluster {
	old, err := secrets.Load(filepath.Join(folder, "old.secrets"))
	must(t, err)
	next, err := secrets.Load(filepath.Join(folder, "new.secrets"))
	must(t, err)
	authority, err := old.Authority("k8s")
	must(t, err)
	rotation := &rotationTest{next: next, oldCA: authority.Certificate(), reachable: []string{"cp1", "cp2", "cp3"}}
	c := &releasedCluster{rotationTest: rotation, folder: folder, old: old}
	c.fakeCluster = newFake(t, c.edition(t, "1", old).Spec)
	return c
}

func (c *releasedCluster) load(file string) {
	text, err := os.ReadFile(file)
	must(c.T, err)
	var state releasedState
	must(c.T, json.Unmarshal(text, &state))
	maps.Copy(c.Objects, state.Objects)
	for name, m := range c.Machines {
		m.Files = state.Files[name]
		clear(m.Originals)
		maps.Copy(m.Originals, state.Originals[name])
	}
}

// edition plans the spec with other values for the chart shop. As in gen, each secrets file has its own salt.
func (c *releasedCluster) edition(t testing.TB, edition string, bundle *secrets.Bundle) Config {
	file := filepath.Join(c.folder, "spec.yaml")
	text, err := os.ReadFile(file)
	must(t, err)
	options := generate.ForTests()
	options.Secrets = func() (*secrets.Bundle, error) { return bundle, nil }
	result, err := fake.PlannedWith(options, file, bytes.Replace(text, []byte("edition: 2"), []byte("edition: "+edition), 1))
	must(t, err)
	return Config{Spec: result, Salt: []byte(bundle.Fingerprint())}
}

func (c *releasedCluster) applyEdition(edition string, bundle *secrets.Bundle) string {
	return c.apply(c.T.Context(), c.edition(c.T, edition, bundle))
}

func (c *releasedCluster) runRotation() string {
	return c.serve(c.T.Context(), c.edition(c.T, "2", c.next), func(ctx context.Context, config Config) (*session.Plan, error) {
		return Rotate(ctx, config, Rotation{OldCA: c.oldCA, RotationVerifier: c})
	})
}

const noAddonChanges = "!add-on (default/|routes)|drifted|not applied"

func TestAddonRecordsOfReleases(t *testing.T) {
	eachReleasedState(t, "addons.json", func(t *testing.T, c *releasedCluster) {
		says(t, c.applyEdition("2", c.old), noAddonChanges, succeeds)
		says(t, c.applyEdition("3", c.old), "install the add-on default/shop", "!drifted|default/kept|routes", succeeds)
	})
}

func TestDriftFromAddonRecordsOfReleases(t *testing.T) {
	eachReleasedState(t, "addons.json", func(t *testing.T, c *releasedCluster) {
		c.HelmUpgrade(shop, "2.0.0", nil)
		says(t, c.applyEdition("3", c.old), "not applied: .*shop has drifted", "!install the add-on default/shop")
	})
}

func TestInterruptedAddonsOfReleases(t *testing.T) {
	eachReleasedState(t, "interrupted.json", func(t *testing.T, c *releasedCluster) {
		says(t, c.applyEdition("2", c.old), "install the add-on default/shop", "!drifted", succeeds)
		says(t, c.applyEdition("2", c.old), noAddonChanges, succeeds)
	})
}

func TestUnfinishedRotationsOfReleases(t *testing.T) {
	eachReleasedState(t, "rotating.json", func(t *testing.T, c *releasedCluster) {
		says(t, c.applyEdition("2", c.old), c.next.Fingerprint()+`" is unfinished`)
		says(t, c.runRotation(), succeeds)
		says(t, c.Events, "cp2 .*credentials", "cp3 .*credentials")
		says(t, c.objects(), "!muster:alice")
		says(t, c.applyEdition("2", c.next), noAddonChanges, succeeds)
	})
}

func TestFinishedRotationsOfReleases(t *testing.T) {
	eachReleasedState(t, "rotated.json", func(t *testing.T, c *releasedCluster) {
		says(t, c.runRotation(), succeeds)
		says(t, c.objects(), "muster:bob")
		says(t, c.applyEdition("2", c.next), noAddonChanges, succeeds)
	})
}
