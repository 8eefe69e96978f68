//go:build unix

package project_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/project"
)

func TestWriteLeavesTheFolderOfAClusterAlone(t *testing.T) {
	for want, change := range map[string]func(t *testing.T, p *project.Project, spec string){
		"metadata.name is now lab": func(t *testing.T, p *project.Project, spec string) {
			must(t, os.WriteFile(p.Spec, []byte(strings.Replace(spec, "k8s", "lab", 1)), 0o600))
		},
		"rendered with other secrets": func(t *testing.T, p *project.Project, spec string) {
			withoutFingerprint := regexp.MustCompile(`"secretsFingerprint": "\S+", `).ReplaceAllString(spec, "")
			must(t, os.WriteFile(p.Spec, []byte(withoutFingerprint), 0o600))
			other := project.Project{Secrets: filepath.Join(t.TempDir(), "other.secrets"), Now: p.Now}
			_, _, err := other.EnsureSecrets(t.Context(), &problem.List{})
			must(t, err)
			p.Secrets = other.Secrets
		},
		"contains the spec itself": func(t *testing.T, p *project.Project, spec string) {
			p.Secrets = p.SecretsFile()
			p.Spec = filepath.Join(p.Out, "cluster.yaml")
			must(t, os.WriteFile(p.Spec, []byte(spec), 0o600))
		},
		"the secrets file cannot be kept in": func(_ *testing.T, p *project.Project, _ string) {
			p.Secrets = filepath.Join(p.Out, "new.secrets")
		},
	} {
		t.Run(want, func(t *testing.T) {
			p := fresh(t)
			first := p
			_, err := first.Write(t.Context(), &problem.List{})
			must(t, err)
			spec, err := os.ReadFile(p.Spec)
			must(t, err)
			change(t, &p, string(spec))
			w, err := p.Write(t.Context(), &problem.List{})
			if err == nil || !strings.Contains(err.Error(), want) || w.Files.Written {
				t.Errorf("got the error %v", err)
			}
		})
	}
}

func TestWriteStopsIfGitWouldStageCredentials(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	for name, script := range map[string]string{
		"a symlinked .gitignore":   "touch rules && ln -s rules .gitignore",
		"an exempted secrets file": `printf '*.secrets\n!cluster.secrets\n' >.gitignore`,
		"exempted boot configs":    `mkdir out && printf '*\n!manifest.json\n' >out/.gitignore`,
		"a tracked secrets file":   "touch cluster.secrets && git add cluster.secrets && rm cluster.secrets",
		"a tracked manifest":       "mkdir out && touch out/manifest.json && git add out && rm -r out",
	} {
		t.Run(name, func(t *testing.T) {
			p := fresh(t)
			dir := filepath.Dir(p.Spec)
			p.Out = filepath.Join(dir, "out")
			inRepository := func(script string) string {
				shell := exec.Command("sh", "-ec", script)
				shell.Dir = dir
				out, err := shell.Output()
				must(t, err)
				return string(out)
			}
			inRepository("git init -q && " + script)
			if w, err := p.Write(t.Context(), &problem.List{}); err == nil || w.Files.Written {
				t.Errorf("got the error %v", err)
			}
			if staged := inRepository("git add -A && git ls-files"); regexp.MustCompile(`secrets|manifest|nodes`).MatchString(staged) {
				t.Errorf("git stages\n%s", staged)
			}
		})
	}
}
