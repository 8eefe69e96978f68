//go:build e2e

package docs

import (
	"os"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// gitLabPipeline is the part of .gitlab-ci.yml that the test runs.
type gitLabPipeline struct {
	Variables map[string]string
	Default   struct {
		BeforeScript []string `yaml:"before_script"`
	}
	Review, Deliver gitLabJob
}

type gitLabJob struct {
	Script    []string
	Artifacts struct{ Paths []string }
}

// TestGitLabJob runs the pipeline of docs/generate/ci.md with the real git and sops. GitLab's runner is played: each job gets a
// detached checkout without other branches, which belongs to another user.
func TestGitLabJob(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a clone to another user")
	}
	t.Parallel()
	var pipeline gitLabPipeline
	if err := yaml.Unmarshal([]byte(blockOf(t, "generate/ci.md", "GitLab", "yaml")), &pipeline); err != nil {
		t.Fatal(err)
	}
	home := t.TempDir()
	user := userShell(t, home)
	user(ciRepository)
	user(commandsOf(t, "generate/ci.md", "A CI job with SOPS")[0])

	seed := strings.TrimSpace(user("jq -r .seed cluster.secrets"))

	// run returns the job's artifacts.
	run := func(job gitLabJob, key string, wantCode int, wantText string) (artifacts string) {
		t.Helper()
		clone := t.TempDir()
		user("git clone -q --single-branch . " + clone + " && cd " + clone + " && git checkout -q --detach && chown -R 4242 .")
		env := []string{"PATH=" + home + "/tools/muster/bin:/usr/bin:/bin", "HOME=" + t.TempDir(), "CI_PROJECT_DIR=" + clone,
			"SOPS_AGE_KEY=" + key}
		for name, value := range pipeline.Variables {
			env = append(env, name+"="+strings.ReplaceAll(value, "$CI_PROJECT_DIR", clone))
		}
		script := strings.Join(pipeline.Default.BeforeScript, "\n") + "\n" + strings.Join(job.Script, "\n")
		script = strings.ReplaceAll(script, "https://files.example.com", "file://"+home)
		script = strings.ReplaceAll(script, "./deliver.sh", "HOME="+home+" ./deliver.sh")
		said, code := runOnHost(t, clone, script, env...)
		for _, file := range job.Artifacts.Paths {
			text, _ := os.ReadFile(clone + "/" + file) // a job that fails early writes none
			artifacts += string(text)
		}
		if code != wantCode || !strings.Contains(said, wantText) || strings.Contains(said+artifacts, seed) {
			t.Fatalf("exit code %d, want %d and %q:\n%s", code, wantCode, wantText, said)
		}
		user("cd " + clone + " && test ! -e out")
		return artifacts
	}

	key := user("cat ~/ci.key")
	user(`echo '    - {name: w2, role: worker, address: 10.0.0.22}' >>cluster.yaml && gen golden && git commit -qam 'Add a worker'`)
	if summary := run(pipeline.Review, "", 0, "golden is up to date"); !strings.Contains(summary, "\nw2: new: ") {
		t.Errorf("the artifact lacks the new worker:\n%s", summary)
	}
	run(pipeline.Deliver, key, 0, "wrote out/")
	user(`test -d ~/delivered/nodes/w2 && test "$(git rev-parse delivered)" = "$(git rev-parse main)"`)

	user("sed -i s/cp1/cp9/ cluster.yaml && gen golden && git commit -qam 'Rename the control plane'")
	if summary := run(pipeline.Review, "", 1, "a second cluster"); !strings.Contains(summary, "a breaking change is not accepted") {
		t.Errorf("the artifact lacks the verdict:\n%s", summary)
	}
	run(pipeline.Deliver, key, 1, "a second cluster")

	clear(pipeline.Variables)
	run(pipeline.Review, "", 128, "detected dubious ownership")
}
