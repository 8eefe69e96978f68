//go:build e2e

package docs

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

var (
	ciTools = flag.String("ci-tools", "", "folder with sops and actionlint, which make test-ci-job fetches")
	ciGen   = flag.String("ci-gen", "", "a complete gen")
)

// ciRepository makes a user's repository after their first render, and the files on their server.
const ciRepository = `mkdir -p ~/tools/muster/bin ~/k8s && cd ~/k8s
cp "$(command -v gen)" ~/tools/muster/bin && cp "$(command -v sops)" ~/tools && tar -C ~/tools -cf - muster | gzip -1 >~/tools/muster.tar.gz
git init -q -b main && git config --global user.name Test && git config --global user.email test@example.com
echo '/golden export-ignore' >.gitattributes
printf '#!/bin/sh\nrm -rf ~/delivered && cp -r "$1" ~/delivered\n' >deliver.sh && chmod +x deliver.sh
cat >cluster.yaml <<END
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  users: [{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you]}]
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.11}
    - {name: w1, role: worker, address: 10.0.0.21}
END
gen render && gen golden && git add . && git commit -qm 'Describe the cluster'
`

// addIgnoredFile adds a registry password, which is only for this test, and encrypts it like the secrets.
const addIgnoredFile = `echo only-for-this-test >puller.txt && echo /puller.txt >>.gitignore
sed -i '/^  profile:/a\  registries: {harbor.example.com: {username: puller, password: {source: ./puller.txt}}}' cluster.yaml
sops -e --age "$(age-keygen -y ~/ci.key)" puller.txt >puller.txt.sops
gen golden && git add . && git commit -qm 'Add a registry' && git branch --force delivered
`

// withIgnoredFile edits the workflow as the page says for such a file.
func withIgnoredFile(t *testing.T, workflow string) string {
	t.Helper()
	const trap, decrypt = "trap 'rm -rf out' EXIT", "sops -d puller.txt.sops >puller.txt"
	if !strings.Contains(workflow, trap) || !strings.Contains(read(t, "docs/generate/ci.md"), decrypt) {
		t.Fatalf("docs/generate/ci.md lacks %q or %q", trap, decrypt)
	}
	return strings.Replace(workflow, trap, "trap 'rm -rf out puller.txt' EXIT\n          "+decrypt, 1)
}

// releasedSteps are what users have copied from the manual of 5a62eba5, in place of the step with -against.
const releasedSteps = `      - run: gen golden -strict -check
      - run: |
          meant=$(git log -1 --format=%H --grep '^Cluster-change: meant' origin/delivered..HEAD)
          git --work-tree="$RUNNER_TEMP" restore --overlay --source "${meant:-origin/delivered}" golden
          grep -q '^# gen golden .*(' golden/machines.txt || { echo 'the spec has no secretsFingerprint'; exit 1; }
          gen golden -strict -out "$RUNNER_TEMP/golden"
`

// TestCIJob runs the commands and the workflow of docs/generate/ci.md with the real git, age and sops. GitHub's runner is played: each job
// gets a fresh clone, and only the system's PATH. The user's server is a folder.
func TestCIJob(t *testing.T) {
	const step = "      - run: gen golden -strict -check -against origin/delivered -markdown | tee -a \"$GITHUB_STEP_SUMMARY\"\n"
	workflow := blockOf(t, "generate/ci.md", "A CI job with SOPS", "yaml")
	if !strings.Contains(workflow, step) {
		t.Fatalf("the workflow lacks\n%s", step)
	}
	host := runner{path: "/usr/bin:/bin", run: runOnHost}
	for name, workflow := range map[string]string{"manual": workflow, "released": strings.Replace(workflow, step, releasedSteps, 1)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runCIJob(t, workflow, host)
		})
	}
}

// runner runs the steps of a job.
type runner struct {
	path string
	// run returns the output and the exit code of a script.
	run func(t *testing.T, directory, script string, env ...string) (string, int)
}

// stepShell is how GitHub runs a step with "shell: bash".
var stepShell = []string{"bash", "--noprofile", "--norc", "-eo", "pipefail", "-c"}

func runOnHost(t *testing.T, directory, script string, env ...string) (string, int) {
	t.Helper()
	command := exec.Command(stepShell[0], append(stepShell[1:], script)...)
	command.Dir = directory
	command.Env = env
	out, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), command.ProcessState.ExitCode()
}

// userShell returns a function that runs a script in ~/k8s, or in the home directory until that exists, and returns
// its output. The script has to succeed.
func userShell(t *testing.T, home string, env ...string) func(script string) string {
	env = append([]string{"HOME=" + home, "PATH=" + filepath.Dir(*ciGen) + ":" + *ciTools + ":" + os.Getenv("PATH")}, env...)
	return func(script string) string {
		t.Helper()
		out, code := runOnHost(t, home, "[ ! -d k8s ] || cd k8s\n"+script, env...)
		if code != 0 {
			t.Fatalf("exit code %d:\n%s\n%s", code, script, out)
		}
		return out
	}
}

// blockOf returns the first block in a language after a heading of a page in docs.
func blockOf(t *testing.T, page, title, language string) string {
	t.Helper()
	_, section, _ := strings.Cut(read(t, "docs/"+page), "## "+title+"\n")
	_, block, found := strings.Cut(section, "```"+language+"\n")
	if !found {
		t.Fatalf("docs/%s has no %s under %q", page, language, title)
	}
	block, _, _ = strings.Cut(block, "```")
	return block
}

// workflowStep is a step of a GitHub Actions job.
type workflowStep struct {
	If, Run string
	Env     map[string]string
}

func stepsOf(t *testing.T, workflow, job string) []workflowStep {
	t.Helper()
	var parsed struct {
		Jobs map[string]struct{ Steps []workflowStep }
	}
	if err := yaml.Unmarshal([]byte(workflow), &parsed); err != nil {
		t.Fatal(err)
	}
	return parsed.Jobs[job].Steps
}

func runCIJob(t *testing.T, workflow string, r runner) {
	const page, title = "generate/ci.md", "A CI job with SOPS"
	home := t.TempDir()
	user := userShell(t, home)
	user(ciRepository)
	user(commandsOf(t, page, title)[0])
	user(addIgnoredFile)
	workflow = withIgnoredFile(t, workflow)
	user(`if git grep -e only-for-this-test -e "$(jq -r .seed cluster.secrets)" -e 'PRIVATE KEY'; then exit 1; fi`)

	user("actionlint - <<'END'\n" + workflow + "END")
	hasAgainst := strings.Contains(workflow, "-against")
	summary := ""
	wantInSummary := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			if hasAgainst && !strings.Contains(summary, text) {
				t.Errorf("the job summary lacks %q:\n%s", text, summary)
			}
		}
	}
	job := func(event, key string, wantCode int, wantText string) {
		t.Helper()
		clone, temporary := t.TempDir(), t.TempDir()
		said, code := "", 0
		user("git clone -q . " + clone)
		for _, step := range stepsOf(t, workflow, "cluster") {
			if code != 0 || step.Run == "" || (step.If != "" && step.If != "github.event_name == '"+event+"'") {
				continue
			}
			added, _ := os.ReadFile(temporary + "/path") // no step has written it at first
			env := []string{"PATH=" + strings.ReplaceAll(string(added), "\n", ":") + r.path, "RUNNER_TEMP=" + temporary,
				"HOME=" + home, "GITHUB_WORKSPACE=" + clone, "GITHUB_PATH=" + temporary + "/path",
				"GITHUB_STEP_SUMMARY=" + temporary + "/summary"}
			for name, value := range step.Env {
				env = append(env, name+"="+strings.ReplaceAll(value, "${{ secrets.SOPS_AGE_KEY }}", key))
			}
			var out string
			out, code = r.run(t, clone, strings.ReplaceAll(step.Run, "https://files.example.com", "file://"+home), env...)
			said += out
		}
		written, _ := os.ReadFile(temporary + "/summary") // the released steps write none
		summary = string(written)
		if code != wantCode || !strings.Contains(said, wantText) || strings.Contains(said+summary, "only-for-this-test") {
			t.Fatalf("%s: exit code %d, want %d and %q:\n%s", event, code, wantCode, wantText, said)
		}
		if left := user("git -C " + clone + " status --porcelain --ignored"); left != "" {
			t.Errorf("%s: the job has left\n%s", event, left)
		}
	}

	key := user("cat ~/ci.key")
	job("pull_request", "", 0, "golden is up to date")
	wantInSummary("### Cluster `k8s` compared with `origin/delivered`\n", "The check passes.", "No machine changes.")
	for range 2 {
		job("push", key, 0, "wrote out/")
		user("gen -out out/ && diff -r out ~/delivered")
	}
	job("push", user("age-keygen 2>/dev/null"), 128, "Failed to get the data key")

	user(`echo '    - {name: w2, role: worker, address: 10.0.0.22}' >>cluster.yaml && git commit -qam 'Add a worker'`)
	job("pull_request", "", 4, "+  10.0.0.22 w2\n")
	wantInSummary("the golden files are out of date", "\nw2: new: ")
	command, shown, _ := strings.Cut(commandsOf(t, "generate/review.md", "Golden files")[0], "\n")
	if got := user("exec 2>/dev/null\n" + strings.TrimPrefix(command, "$ ") + " || true"); got != shown {
		t.Errorf("the page shows\n%s\nand gen prints\n%s", shown, got)
	}
	user("gen golden && git commit -qam 'Update the golden files'")
	job("pull_request", "", 0, "golden is up to date")
	wantInSummary("The check passes.", "\nchanged on w1: /etc/hosts\n", "\nw2: new: ", "\ngen apply on cp1 and w1: restarts nothing\n")

	job("push", key, 0, "wrote out/")

	// An old job that is run again must not take the new worker away.
	user("git reset -q --hard HEAD~2")
	job("push", key, 1, "lacks commits that are delivered")
	user("test -d ~/delivered/nodes/w2 && git reset -q --hard delivered")

	// The job stops at what the cluster cannot take: before the golden files are rewritten, after that, and at the next push too.
	for change, warning := range map[string]string{
		`sed -i s/cp1/cp9/ cluster.yaml`:                                              "a second cluster",
		`echo '  kubernetes: {networking: {podSubnet: 10.50.0.0/16}}' >>cluster.yaml`: "podSubnet was",
		`echo '  kubernetes: {version: v1.34.4}' >>cluster.yaml`:                      "a downgrade",
	} {
		user(change + " && git commit -qam 'Change the spec'")
		job("pull_request", "", 1, warning)
		user("gen golden && git commit -qam 'Update the golden files'")
		job("pull_request", "", 1, warning)
		user("git commit -q --allow-empty -m 'Something else'")
		job("push", key, 1, warning)
		wantInSummary("a breaking change is not accepted", warning, "accept: [breaking/")
		user("git reset -q --hard delivered")
	}

	// Other secrets would make machines for another cluster.
	user("sed -i /secretsFingerprint/d cluster.yaml && gen golden && git commit -qam 'Drop the fingerprint'")
	job("push", key, 1, "has no secretsFingerprint")
	user("(cd && gen secrets -secrets other.secrets) >>cluster.yaml && gen golden && git commit -qam 'Take other secrets'")
	otherCluster := 3
	if hasAgainst {
		otherCluster = 1
	}
	job("push", key, otherCluster, "has the golden files of the cluster")
	user("git reset -q --hard delivered")

	// An accepted change goes through, and the next one stops again.
	entry := regexp.MustCompile(`breaking/[0-9a-f]{8}`)
	printed := entry.FindString(user("sed -i s/cp1/cp9/ cluster.yaml && gen golden"))
	accept := blockOf(t, "generate/review.md", "Accept a breaking change", "yaml")
	accept = entry.ReplaceAllString(strings.TrimPrefix(accept, "spec:\n"), printed)
	user("cat >>cluster.yaml <<END\n" + accept + "END\ngit commit -qam 'Rename the control plane'")
	job("pull_request", "", 0, "golden is up to date")
	wantInSummary("The check passes.", "accepted breaking change", printed)
	user("sed -i s/cp9/cp7/ cluster.yaml && gen golden && git commit -qam 'Rename it before the delivery'")
	job("push", key, 1, "a second cluster")
	user("git reset -q --hard HEAD~")
	job("push", key, 0, "wrote out/")
	user("test -d ~/delivered/nodes/cp9 && sed -i s/cp9/cp8/ cluster.yaml && gen golden && git commit -qam 'Rename it again'")
	job("push", key, 1, "a second cluster")

	// The command for a review works in a fresh clone, and warns of a change that a running cluster cannot take.
	review := commandsOf(t, "generate/review.md", "Review a pull request")[1]
	user(`git clone -q . ~/colleague && echo '  kubernetes: {networking: {dnsDomain: other.local}}' >>~/colleague/cluster.yaml`)
	if said := user("cd ~/colleague && gen golden 2>/dev/null\n! " + review); !strings.Contains(said, "dnsDomain was") {
		t.Errorf("no warning:\n%s", said)
	}
}
