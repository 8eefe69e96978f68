package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var repositoryHistories = flag.Int("repository-histories", 6, "how many seeds TestRepositoryHistories tries")

// TestRepositoryHistories mixes what people do with specs in real repositories. git must never stage a credential, and a
// spec must never get secrets twice.
func TestRepositoryHistories(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "git")
	for seed := range *repositoryHistories {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			h := newRepositoryHistory(t, uint64(seed))
			steps := []func(*historySpec){h.render, h.render, h.render, h.renderWithOwnNames, h.renderWithOwnNames, h.createSecrets,
				h.renameSpec, h.renameSecrets, h.renameSecretsFreely, h.moveOutput, h.copySpec, h.copyAsNewCluster, h.clone, h.addGitkeep}
			for range 30 {
				s := oneOf(h.random, h.specs...)
				oneOf(h.random, steps...)(s)
				if h.random.IntN(2) == 0 {
					h.stageAll(s)
				}
			}
			for _, s := range h.specs {
				h.checkRenders(s)
				h.stageAll(s)
			}
		})
	}
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// historyCluster is shared by the copies and clones of a spec that has secrets.
type historyCluster struct {
	// secrets is a copy of the secrets outside of all repositories, or "" before they are created.
	secrets string
}

// historySpec is the file NAME.yaml in one repository.
type historySpec struct {
	dir, name string
	cluster   *historyCluster
}

type repositoryHistory struct {
	t      *testing.T
	random *rand.Rand
	home   string
	specs  []*historySpec
	names  int
}

func newRepositoryHistory(t *testing.T, seed uint64) *repositoryHistory {
	h := &repositoryHistory{t: t, random: rand.New(rand.NewPCG(seed, 0)), home: t.TempDir()}
	s := &historySpec{dir: t.TempDir(), name: "cluster", cluster: &historyCluster{}}
	h.specs = []*historySpec{s}
	if err := os.WriteFile(filepath.Join(s.dir, "cluster.yaml"), []byte(readPageFile(t, firstSpec)), 0o644); err != nil {
		t.Fatal(err)
	}
	h.must(s, "git init -q -b main && "+oneOf(h.random, "true", "printf '*.swp' >.gitignore", "echo /cluster.secrets >.gitignore",
		"printf '/out/\\n!/out-*/\\n' >.gitignore"))
	return h
}

func (h *repositoryHistory) newName(prefix string) string {
	h.names++
	return fmt.Sprint(prefix, h.names)
}

func (h *repositoryHistory) shell(s *historySpec, script string) pageReader {
	h.t.Logf("%s$ %s", filepath.Base(s.dir), script)
	return pageReader{t: h.t, page: firstSpec, dir: s.dir, home: h.home}
}

func (h *repositoryHistory) must(s *historySpec, script string) {
	h.t.Helper()
	h.shell(s, script).mustRun(script)
}

// gen runs a command that gen may refuse. secrets is the file that the command would create.
func (h *repositoryHistory) gen(s *historySpec, arguments, secrets string) (code int) {
	h.t.Helper()
	_, errBefore := os.Stat(filepath.Join(s.dir, secrets))
	command := "gen " + arguments + " -spec " + s.name + ".yaml"
	out, code := h.shell(s, command).run(command)
	if code != 0 && code != 3 {
		h.t.Fatalf("exit code %d:\n%s", code, out)
	}
	if _, err := os.Stat(filepath.Join(s.dir, secrets)); errBefore == nil || err != nil {
		return code
	}
	if s.cluster.secrets != "" {
		h.t.Fatalf("%s.yaml has got a second cluster:\n%s", s.name, out)
	}
	s.cluster.secrets = filepath.Join(h.home, h.newName("safe"))
	h.must(s, "cp -p "+secrets+" "+s.cluster.secrets)
	return code
}

func (h *repositoryHistory) stageAll(s *historySpec) {
	h.must(s, "git add -A\n"+assertNoCredentials)
}

func (h *repositoryHistory) render(s *historySpec) { h.gen(s, "render", s.name+".secrets") }

func (h *repositoryHistory) renderWithOwnNames(s *historySpec) {
	secrets := h.newName("key") + oneOf(h.random, "", ".json", ".secrets")
	if s.cluster.secrets != "" && h.random.IntN(2) == 0 {
		secrets = s.cluster.secrets
		h.gen(s, "render -secrets "+secrets, ".")
		return
	}
	h.gen(s, "render -secrets "+secrets+" -out "+oneOf(h.random, "out", h.newName("boot"), h.newName("deep/er")), secrets)
}

func (h *repositoryHistory) createSecrets(s *historySpec) {
	secrets := oneOf(h.random, s.name+".secrets", h.newName("vault"))
	h.gen(s, "secrets -secrets "+secrets, secrets)
}

func (h *repositoryHistory) renameSpec(s *historySpec) {
	name := h.newName("renamed")
	h.must(s, "mv "+s.name+".yaml "+name+".yaml")
	if h.random.IntN(2) == 0 {
		h.must(s, fmt.Sprintf("[ ! -e %s.secrets ] || mv %[1]s.secrets %s.secrets", s.name, name))
	}
	s.name = name
}

func (h *repositoryHistory) renameSecrets(s *historySpec) {
	h.must(s, fmt.Sprintf("mkdir -p keys; [ ! -e %s.secrets ] || %s %[1]s.secrets %[3]s.secrets", s.name, oneOf(h.random, "mv", "cp -p"),
		h.newName(oneOf(h.random, "old", "keys/old"))))
}

// renameSecretsFreely gives the secrets a name that no pattern covers. gen learns that name from the next render.
func (h *repositoryHistory) renameSecretsFreely(s *historySpec) {
	if s.cluster.secrets == "" {
		return
	}
	name := h.newName("seed")
	h.must(s, "cp -p "+s.cluster.secrets+" "+name)
	if code := h.gen(s, "render -secrets "+name+" -out "+h.newName("boot"), name); code != 0 {
		h.t.Fatalf("gen refuses the secrets of %s.yaml", s.name)
	}
}

func (h *repositoryHistory) moveOutput(s *historySpec) {
	dir := oneOf(h.random, "out", "out-"+s.name)
	h.must(s, fmt.Sprintf("[ ! -e %s ] || %s %[1]s %[3]s", dir, oneOf(h.random, "mv", "cp -a"),
		h.newName(oneOf(h.random, "old", "out-old"))))
}

// derive adds a copy of a spec. Until a spec has secrets, each of its copies may become a cluster.
func (h *repositoryHistory) derive(s *historySpec, dir, name string) *historySpec {
	copied := &historySpec{dir: dir, name: name, cluster: s.cluster}
	if s.cluster.secrets == "" {
		copied.cluster = &historyCluster{}
	}
	h.specs = append(h.specs, copied)
	return copied
}

func (h *repositoryHistory) copySpec(s *historySpec) {
	copied := h.derive(s, s.dir, h.newName("copy"))
	h.must(s, "cp "+s.name+".yaml "+copied.name+".yaml")
}

// copyAsNewCluster follows the advice for a copy, and so must work at the first try.
func (h *repositoryHistory) copyAsNewCluster(s *historySpec) {
	copied := h.derive(s, s.dir, h.newName("new"))
	copied.cluster = &historyCluster{}
	h.must(s, fmt.Sprintf("sed -e /secretsFingerprint/d -e 's/^  name: .*/  name: %s/' %s.yaml >%[1]s.yaml", copied.name, s.name))
	if code := h.gen(copied, "render", copied.name+".secrets"); code != 0 {
		h.t.Fatalf("gen refuses the new cluster %s", copied.name)
	}
	h.must(s, "test -e out-"+copied.name+"/manifest.json")
}

func (h *repositoryHistory) clone(s *historySpec) {
	dir := h.t.TempDir()
	h.stageAll(s)
	h.must(s, "git commit -q --allow-empty -m change && git clone -q . "+dir)
	for _, other := range slices.Clone(h.specs) {
		if other.dir == s.dir {
			h.derive(other, dir, other.name)
		}
	}
}

func (h *repositoryHistory) addGitkeep(s *historySpec) {
	dir := oneOf(h.random, "out", "out-"+s.name)
	h.must(s, strings.ReplaceAll("mkdir -p DIR && touch DIR/.gitkeep && git add -f DIR/.gitkeep && git commit -q --allow-empty -m keep",
		"DIR", dir))
}

// checkRenders shows that refusing every command does not pass the test.
func (h *repositoryHistory) checkRenders(s *historySpec) {
	secrets := s.cluster.secrets
	created := "."
	if secrets == "" {
		secrets = h.newName("last")
		created = secrets
	}
	if code := h.gen(s, "render -secrets "+secrets+" -out "+h.newName("last"), created); code != 0 {
		h.t.Fatalf("%s.yaml does not render with its secrets", s.name)
	}
}
