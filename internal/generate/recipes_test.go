package generate

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

const recipesBase = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  users:
    - {name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}
  nodes:
    - {name: cp0, role: control-plane, address: 192.168.31.130}
    - {name: cp1, role: control-plane, address: 192.168.31.131}
    - {name: cp2, role: control-plane, address: 192.168.31.132}
    - {name: w1, role: worker, address: 192.168.31.133}
`

// TestRecipes: gen reports no problem in the first part of a spec that each section of these pages shows.
func TestRecipes(t *testing.T) {
	var sections []string
	for _, name := range []string{"boot/air-gapped.md", "boot/bare-metal.md", "boot/clouds.md", "configure/add-ons.md",
		"configure/charts.md", "configure/disk-recipes.md", "configure/disks.md", "configure/firewall.md", "configure/flux.md",
		"configure/high-availability.md", "configure/host-network.md", "configure/networking.md", "configure/pools.md",
		"configure/recipes.md", "configure/registries.md", "configure/system.md"} {
		page, err := os.ReadFile("../../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		sections = append(sections, regexp.MustCompile(`\n###? `).Split(string(page), -1)[1:]...)
	}
	const begins = "```yaml\nspec:\n"
	sections = slices.DeleteFunc(sections, func(section string) bool { return !strings.Contains(section, begins) })
	if len(sections) < 20 {
		t.Errorf("only %d recipes were found", len(sections))
	}
	certificate, err := os.ReadFile("../spec/testdata/registries/ca.crt")
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range sections {
		title, text, _ := strings.Cut(section, "\n")
		t.Run(title, func(t *testing.T) {
			_, block, _ := strings.Cut(text, begins)
			block, _, _ = strings.Cut(block, "```\n")
			folder := t.TempDir()
			for name, contents := range map[string]string{
				"cluster.yaml": withMadeUpDigests(t, recipesBase+block),
				"encryption.yaml": "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n" +
					"resources: [{resources: [secrets], providers: [{identity: {}}]}]\n",
				"example-ca.crt": string(certificate), "puller.txt": "only-for-tests\n",
				"proxy-ca.crt": string(certificate), "mirror.crt": string(certificate), "vault.key": "only-for-tests\n",
			} {
				if err := os.WriteFile(filepath.Join(folder, name), []byte(contents), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			writeRecipeFiles(t, folder, text)
			var problems problem.List
			if _, err := FromFile(filepath.Join(folder, "cluster.yaml"), ForTests(), &problems); err != nil {
				t.Fatal(err)
			}
			for _, p := range problems.Sorted() {
				t.Error(p)
			}
		})
	}
}

var (
	recipeFile = regexp.MustCompile("(?s)```yaml\n# ([a-z-]+\\.yaml)\n(.*?)```")
	recipeMade = regexp.MustCompile(`>([a-z-]+\.yaml)\n`)
)

// writeRecipeFiles writes the files next to the spec that a recipe shows, and plays those that its commands fetch.
func writeRecipeFiles(t *testing.T, folder, text string) {
	t.Helper()
	write := func(name string, contents []byte) {
		if err := os.WriteFile(filepath.Join(folder, name), contents, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, made := range recipeMade.FindAllStringSubmatch(text, -1) {
		write(made[1], []byte("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"))
	}
	for _, shown := range recipeFile.FindAllStringSubmatch(text, -1) {
		write(shown[1], []byte(shown[2]))
	}
}

// withMadeUpDigests plays gen pin -write.
func withMadeUpDigests(t *testing.T, text string) string {
	digest := strings.Repeat("ab", 32)
	data := []byte(text)
	keep := func(edited []byte, err error) {
		if err != nil {
			t.Fatal(err)
		}
		data = edited
	}
	s := decodePartialSpec(data).Spec
	for _, r := range s.AddonReleases() {
		keep(decode.SetNestedString(data, []string{"spec", "kubernetes", "digests", r.DigestKey()}, digest, nil))
	}
	for _, m := range s.Manifests.Items {
		if m.URL.Set && !m.SHA256.Set {
			keep(decode.AddSiblingEntry(data, m.Path, [2]string{"url", m.URL.V}, [2]string{"sha256", digest}))
		}
	}
	return string(data)
}
