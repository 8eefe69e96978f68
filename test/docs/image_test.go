//go:build e2e

package docs

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

var imageArchive = flag.String("image", "", "the OCI archive that mk/image.sh has written")

// imageUser is the user ID in the image's configuration.
const imageUser = 1001

// container is an unpacked image. Its commands have a read-only root, no capabilities and no network.
type container struct {
	bundle string
	// uid overrides the image's user, unless it is 0.
	uid int
	// shared are directories of the host, which the container sees at the same paths.
	shared []string
}

func mustRun(t *testing.T, name string, args ...string) []byte {
	t.Helper()
	var stderr strings.Builder
	command := exec.Command(name, args...)
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, &stderr)
	}
	return out
}

// unpackImage lets skopeo choose an architecture, and umoci verify and unpack it.
func unpackImage(t *testing.T, architecture string) container {
	t.Helper()
	directory := t.TempDir()
	layout := directory + "/layout:image"
	mustRun(t, "skopeo", "--override-arch", architecture, "copy", "--quiet", "oci-archive:"+*imageArchive, "oci:"+layout)
	mustRun(t, "umoci", "unpack", "--image", layout, directory+"/bundle")
	mustRun(t, "mv", directory+"/bundle/config.json", directory+"/bundle/image.json")
	return container{bundle: directory + "/bundle"}
}

// runtimeConfig is a jq filter that adapts umoci's config.json. It keeps the image's user and working directory by default.
const runtimeConfig = `
.root.readonly = true | .process.capabilities = {} | del(.process.rlimits) |
.process.terminal = false | .process.args = $run.args |
.process.env |= (. + $run.env | reverse | unique_by(split("=")[0])) |
if $run.directory != "" then .process.cwd = $run.directory else . end |
if $run.uid != 0 then .process.user = {uid: $run.uid, gid: $run.uid} else . end |
.mounts |= map(select(.destination == "/proc" or .destination == "/dev")) + [{destination: "/tmp", type: "tmpfs", source: "tmpfs"}] +
  ($run.shared | map({destination: ., source: ., type: "bind", options: ["rbind"]}))`

// exec runs a command, and returns its output and exit code. The shared directories belong to its user meanwhile.
func (c container) exec(t *testing.T, directory string, env []string, args ...string) (string, int) {
	t.Helper()
	run, err := json.Marshal(map[string]any{"args": args, "env": env, "directory": directory, "uid": c.uid, "shared": c.shared})
	if err != nil {
		t.Fatal(err)
	}
	text := mustRun(t, "jq", "--argjson", "run", string(run), runtimeConfig, c.bundle+"/image.json")
	if err := os.WriteFile(c.bundle+"/config.json", text, 0o600); err != nil {
		t.Fatal(err)
	}
	giveTo := func(uid int) { mustRun(t, "chown", append([]string{"-R", fmt.Sprint(uid)}, c.shared...)...) }
	giveTo(cmp.Or(c.uid, imageUser))
	defer giveTo(os.Getuid())
	runc := exec.Command("runc", "--root", c.bundle+"/state", "run", "--bundle", c.bundle, rand.Text())
	out, err := runc.CombinedOutput()
	if runc.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), runc.ProcessState.ExitCode()
}

func (c container) run(t *testing.T, directory, script string, env ...string) (string, int) {
	t.Helper()
	return c.exec(t, directory, env, append(stepShell, script)...)
}

// TestImageMainJob renders a cluster with each architecture of the image, and compares the results. An architecture
// other than the host's runs under qemu-user.
func TestImageMainJob(t *testing.T) {
	var index struct {
		Manifests []struct{ Platform struct{ Architecture string } }
	}
	if err := json.Unmarshal(mustRun(t, "skopeo", "inspect", "--raw", "oci-archive:"+*imageArchive), &index); err != nil {
		t.Fatal(err)
	}
	project := t.TempDir()
	native := unpackImage(t, runtime.GOARCH)
	native.shared = []string{project}
	succeeds := func(out string, code int) {
		t.Helper()
		if code != 0 {
			t.Fatalf("exit code %d:\n%s", code, out)
		}
	}
	mustRun(t, "cp", root+"/examples/tutorial/cluster.yaml", project)
	succeeds(native.run(t, "", fmt.Sprintf(`set -x; test "$(id -u) $PWD" = "%d /work"; grep -x 'CapEff:\s0*' /proc/self/status
		grep -q 'BEGIN CERTIFICATE' /etc/ssl/certs/ca-certificates.crt; ssh -V; gen licenses | grep -c 'LESSER GENERAL'
		for file in /usr/bin/{curl,ssh} /usr/lib/git-core/git-remote-https; do /lib*/ld-linux*.so.? --list $file; done`, imageUser)))

	native.uid = 4242 // as with docker run --user, this ID is not in /etc/passwd
	succeeds(native.run(t, project, "gen -spec cluster.yaml -out out/ && test -s out/nodes/k8s-master/seed.iso"))

	for _, manifest := range index.Manifests {
		architecture := manifest.Platform.Architecture
		if architecture == runtime.GOARCH {
			continue
		}
		foreign := unpackImage(t, architecture)
		foreign.shared = native.shared
		emulator := map[string]string{"amd64": "qemu-x86_64-static", "arm64": "qemu-aarch64-static"}[architecture]
		mustRun(t, "cp", "/usr/bin/"+emulator, foreign.bundle+"/rootfs/emulator")
		succeeds(foreign.exec(t, project, nil, "/emulator", "/usr/bin/git", "--version"))
		succeeds(foreign.exec(t, project, nil, "/emulator", "/usr/local/bin/gen", "-spec", "cluster.yaml", "-out", architecture))
		mustRun(t, "diff", "-r", project+"/out/nodes", filepath.Join(project, architecture, "nodes"))
	}
}

// TestImageCIJob is TestCIJob with the changes for the image that docs/generate/ci.md lists.
func TestImageCIJob(t *testing.T) {
	image, step, _ := strings.Cut(blockOf(t, "generate/ci.md", "Use the container image", "yaml"), "steps:\n")
	step = regexp.MustCompile(`(?m)^ `).ReplaceAllString(step, "     ")
	download := regexp.MustCompile(`(?s)      - run: \|\n +cd "\$RUNNER_TEMP".*?GITHUB_PATH"\n`)
	workflow := download.ReplaceAllLiteralString(blockOf(t, "generate/ci.md", "A CI job with SOPS", "yaml"), step)
	workflow = strings.Replace(workflow, "    steps:\n", "    "+image+"    steps:\n", 1)
	if strings.Contains(workflow, "muster.tar.gz") {
		t.Fatalf("the workflow still downloads gen:\n%s", workflow)
	}
	c := unpackImage(t, runtime.GOARCH)
	inImage := func(t *testing.T, directory, script string, env ...string) (string, int) {
		t.Helper()
		c.shared = []string{directory}
		for _, variable := range env {
			name, value, _ := strings.Cut(variable, "=")
			if name == "HOME" || name == "RUNNER_TEMP" {
				c.shared = append(c.shared, value)
			}
		}
		return c.run(t, directory, script, env...)
	}
	runCIJob(t, workflow, runner{path: "/usr/local/bin:/usr/bin:/bin", run: inImage})
}
