//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// managed is a cluster of specs/apply.yaml, whose administrator changes it with gen apply. The first letter of a
// machine's name is its kind: cp1 is a control plane, w1 a worker, and p1 belongs to a pool.
type managed struct {
	*cluster
	site     *applySite
	upgrade  minorUpgrade
	computer string // the folder with the spec and the secrets that gen apply runs in
	web      string // the URL of the service web

	base        string   // a spec that gen merges cluster.yaml into, or ""
	environment []string // more variables for gen
}

// newManaged writes a spec with cp1, further nodes, and settings for the block spec.
func newManaged(t testing.TB, settings string, nodes ...string) *managed {
	t.Helper()
	site := serveApplySite(t)
	folder := filepath.Join(runs, t.Name())
	for _, person := range []string{"alice", "bob", "carol"} {
		run(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", person, "-f", filepath.Join(folder, person))
	}
	text := strings.NewReplacer(
		placeholder, trimmed(t, folder+"/alice.pub")+", "+trimmed(t, folder+"/bob.pub"),
		strings.Repeat("0", 40), trimmed(t, applyBuild+"/mirror/kubernetes/FINGERPRINT"),
	).Replace(readSpec(t, "apply.yaml"))
	a := &managed{cluster: clusterOf(t, text), site: site, upgrade: prebuiltUpgrade, computer: folder, web: webURL}
	a.system.layers = []string{site.trust, applyBuild + "/mirror/image", plainRoot}
	a.system.kubectl = prebuilt + "/bin/kubectl"
	must(t, os.RemoveAll(folder+"/out"))
	a.change(settings)
	for _, name := range nodes {
		a.addNode(name)
	}
	return a
}

// trimmed returns a file's text without the white space around it.
func trimmed(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return strings.TrimSpace(string(text))
}

func isPlane(name string) bool { return strings.HasPrefix(name, "cp") }

func nodeAddress(name string) string {
	return strings.NewReplacer("cp", "10.77.0.1", "w", "10.77.0.2").Replace(name)
}

func (a *managed) addNode(name string) {
	a.t.Helper()
	role := "worker"
	if isPlane(name) {
		role = "control-plane"
	}
	const network = "{interface: host0, prefixLength: 24, gateway: " + gateway + ", nameservers: [" + gateway + "]}"
	a.change(fmt.Sprintf("nodes: [{name: %s, role: %s, address: %s, network: %s}]", name, role, nodeAddress(name), network))
}

// change removes paths from the block spec, and then merges settings into it. It does not render.
func (a *managed) change(settings string, removed ...string) {
	a.t.Helper()
	spec := parse(a.t, trimmed(a.t, a.spec()))
	for _, path := range removed {
		remove(a.t, spec["spec"], path)
	}
	merge(spec["spec"], parse(a.t, settings))
	a.writeSpec(encode(a.t, spec))
}

// setVersion writes a version of Kubernetes and its package source into the spec.
func (a *managed) setVersion(version string) {
	a.t.Helper()
	source := regexp.MustCompile(`stable:/v1\.\d+`)
	a.writeSpec(source.ReplaceAllString(trimmed(a.t, a.spec()), "stable:/"+anyMinor.FindString(version)))
	a.change("kubernetes: {version: " + version + "}")
}

// up boots machines from what is in out/, and waits until the service web answers.
func (a *managed) up(names ...string) {
	a.t.Helper()
	a.bootWithService(names...)
	a.runs(a.upgrade.from)
}

// bootWithService boots machines until they are Ready, and creates the service web.
func (a *managed) bootWithService(names ...string) {
	a.t.Helper()
	a.boot(names...)
	a.t.Cleanup(a.holdIfFailed) // before servers stop that have started after the machines were made
	a.wait(patience, "a control plane founds the cluster", func() string { return unless(len(a.initialised()) > 0, "none has") })
	// The first release has no field manifests.
	a.query("apply", "-f", "machines/prebuilt/corefile.yaml")
	a.query("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns", "--wait=false")
	a.awaitReady(names...)
	a.query("apply", "-f", "machines/apply/web.yaml")
	a.holdAfterBoot()
}

// unless is an answer for wait.
func unless(holds bool, missing string) string {
	if holds {
		return ""
	}
	return cmp.Or(missing, "the answer is empty")
}

// on returns the machines that are on.
func (a *managed) on() (names []string) {
	for _, m := range a.machines {
		if m.running() {
			names = append(names, m.name)
		}
	}
	return names
}

func (a *managed) planes() []string {
	return slices.DeleteFunc(a.on(), func(name string) bool { return !isPlane(name) })
}

// query runs kubectl until it succeeds, because an API server may be restarting.
func (a *managed) query(args ...string) (out string) {
	a.t.Helper()
	a.wait(soon, "kubectl succeeds", func() string {
		var err error
		out, err = a.kubectl(args...)
		return unless(err == nil, fmt.Sprint(err))
	})
	return out
}

// await runs kubectl until its output matches.
func (a *managed) await(limit time.Duration, pattern string, args ...string) {
	a.t.Helper()
	a.wait(limit, fmt.Sprintf("kubectl %v says %q", args, pattern), func() string {
		out := a.query(args...)
		return unless(regexp.MustCompile(pattern).MatchString(out), out)
	})
}

// root runs commands as root on a machine, until the first one fails.
func (a *managed) root(name, commands string) string {
	a.t.Helper()
	return strings.TrimSpace(a.machine(name).inside(a.t, "bash", "-ec", "PATH=/opt/bin:/usr/local/bin:$PATH\n"+commands))
}

// ssh runs commands as admin, with a person's key.
func (a *managed) ssh(person, name, commands string) (string, error) {
	return a.sshAs("admin", person, name, commands)
}

func (a *managed) sshAs(user, person, name, commands string) (string, error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, "ssh", "-F", "none", "-i", filepath.Join(a.dir, person), "-o", "BatchMode=yes",
		"-o", "IdentityAgent=none", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR",
		user+"@"+nodeAddress(name), "set -e\n"+commands).CombinedOutput()
	return string(out), err
}

func (a *managed) mustSSH(person, name, commands string) {
	a.t.Helper()
	if out, err := a.ssh(person, name, commands); err != nil {
		a.t.Fatalf("%s on %s: %v\n%s\n%s", person, name, err, commands, out)
	}
}

// trustClone lets git answer gen when the cases run with sudo, in the build directory of a user's clone.
var trustClone = []string{"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=safe.directory", "GIT_CONFIG_VALUE_0=*"}

// genCommand returns gen on the administrator's computer.
func (a *managed) genCommand(args ...string) *exec.Cmd {
	return a.program(absolute(build+"/gen"), args...)
}

func (a *managed) program(path string, args ...string) *exec.Cmd {
	a.t.Logf("%s $ %s %s", time.Now().Format(time.TimeOnly), filepath.Base(path), strings.Join(args, " "))
	ctx, cancel := context.WithTimeout(a.t.Context(), 3*patience)
	a.t.Cleanup(cancel)
	program := exec.CommandContext(ctx, path, args...)
	program.Dir = a.computer
	program.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + absolute(a.computer)}, a.environment...)
	program.Env = append(program.Env, trustClone...)
	return program
}

// withSpec adds the flags for a spec that takes the place of cluster.yaml.
func (a *managed) withSpec(file string, args ...string) []string {
	if a.base != "" {
		args = append(args, "-spec", a.base)
	}
	return append(args, "-spec", file)
}

// command runs gen, demands its exit code, and returns its output.
func (a *managed) command(code int, args ...string) string {
	a.t.Helper()
	return a.startCommand(a.genCommand(args...), a.t.Output()).end(code)
}

func (a *managed) startApply(args ...string) *command {
	a.t.Helper()
	return a.startCommand(a.genCommand(append([]string{"apply"}, args...)...), a.t.Output())
}

// apply runs gen apply, demands its exit code, and returns its output. However it ends, it has to clean up.
func (a *managed) apply(code int, args ...string) string {
	a.t.Helper()
	out := a.startApply(args...).end(code)
	a.nothingLeft()
	return out
}

// reach waits until gen's output matches. A dot also matches a line break.
func (r *command) reach(pattern string) {
	r.c.t.Helper()
	moment := regexp.MustCompile("(?s)" + pattern)
	r.until(pattern, func() bool { return moment.MatchString(r.text()) })
}

// until waits for a moment of gen's run, which may be short.
func (r *command) until(what string, reached func() bool) {
	r.c.t.Helper()
	for !reached() {
		if r.over() && !reached() {
			r.c.t.Fatalf("gen has ended before this moment: %s", what)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// meanwhile stops gen while something else happens.
func (r *command) meanwhile(happen func()) {
	r.c.t.Helper()
	must(r.c.t, r.gen.Process.Signal(syscall.SIGSTOP))
	happen()
	must(r.c.t, r.gen.Process.Signal(syscall.SIGCONT))
}
