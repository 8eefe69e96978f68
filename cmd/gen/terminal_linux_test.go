package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/project"
	"muster/internal/provision/vm"
	"muster/internal/secrets"
	"muster/test/support/fake"
)

var escapeCode = regexp.MustCompile("\x1b\\[[0-9;]*[A-Za-z]|\r")

// onTerminal runs gen on a pseudo-terminal of 80 columns, and returns the text on it. Each line must fit.
func (d *desk) onTerminal(code int, args ...string) string {
	d.t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	d.must(err)
	defer screen.Close()
	d.must(unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	d.must(unix.IoctlSetWinsize(int(screen.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 80}))
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	d.must(err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	d.must(err)
	shown := make(chan []byte)
	go func() {
		text, _ := io.ReadAll(screen) // it ends with an error when the terminal closes
		shown <- text
	}()
	got := d.options(terminal).run(d.t.Context(), args)
	d.must(terminal.Close())
	text := regexp.MustCompile(`\r\x1b\[K[^\r\n]*\] \d+ of \d+`).ReplaceAllString(string(<-shown), "") // the progress bar
	text = escapeCode.ReplaceAllString(text, "")
	if got != code {
		d.t.Fatalf("gen %v exits with %d, want %d:\n%s", args, got, code, text)
	}
	for line := range strings.SplitSeq(text, "\n") {
		if utf8.RuneCountInString(line) > 80 || strings.HasPrefix(line, logPrefix) {
			d.t.Errorf("gen %v prints a line for a log: %q", args, line)
		}
	}
	d.t.Logf("$ gen %s\n%s", strings.Join(args, " "), text)
	return text
}

// enter makes the desk the working directory, so that paths have their usual length.
func (d *desk) enter() {
	d.t.Chdir(d.dir)
	d.t.Setenv("TERM", "xterm")
	os.Args[0] = "gen"
	d.process.dir = ""
}

func TestFirstStepsOnTerminal(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d := &desk{t: t, dir: t.TempDir(), process: released("")}
	example, err := os.ReadFile("../../examples/tutorial/cluster.yaml")
	d.must(err)
	d.enter()
	d.process.getenv = environment{}.get
	d.process.stdin = pipeWith(t, "")
	d.onTerminal(exitGood, "init", "-profile", "debian13-containerd2", "-platform", "proxmox", "cluster.yaml")
	d.must(os.WriteFile("cluster.yaml", example, 0o644))

	fake.Says(t, d.onTerminal(exitGood, "render"), `\n✓ wrote out: .*\n(  .*\n)?\nboot each machine`,
		`\n  k8s-node2 +worker +out/nodes/k8s-node2/seed.iso\n\n! back up cluster.secrets`,
		`\n\n→ [^\n]*:\n +gen status -wait\n$`, `!(?s)→.*→`)
	d.onTerminal(exitGood, "golden")
	d.addToSpec("  commands: {after: [echo this line is longer than a terminal of eighty columns], unknown: true}\n")
	fake.Says(t, d.onTerminal(exitProblems, "check", "cluster.yaml"), `(?m)^cluster.yaml:\d+:\d+: error: `)
	d.must(os.WriteFile("cluster.yaml", []byte(strings.Replace(d.read("cluster.yaml"), ", unknown: true", "", 1)), 0o644))
	d.onTerminal(exitGood, "check")
	d.onTerminal(exitProblems, "diff")
	d.onTerminal(exitGood, "profiles")
	fake.Says(t, d.onTerminal(exitUsage, "render", "-strikt"), `^✗ unknown flag`)
}

func TestRunningClusterOnTerminal(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d := newRemovalDesk(t)
	d.enter()
	state, err := os.MkdirTemp("", "") // the backup's path must fit on a line
	d.must(err)
	defer os.RemoveAll(state)
	t.Setenv(vm.StateDirEnvVar, state)
	options := generate.ForTests()
	options.Program = program
	options.Secrets = func() (*secrets.Bundle, error) { return d.load("cluster.secrets"), nil }
	booted, err := generate.FromFile("cluster.yaml", options, new(problem.List))
	d.must(err)
	d.cluster = fake.New(t, booted)
	d.service.Members = storeMembers{d.cluster}
	d.onTerminal(exitGood, "status", "-via", d.address)
	change := func(code int, args ...string) string {
		server, stop := d.serveAPI(args)
		defer stop()
		defer d.cluster.End()
		return d.onTerminal(code, append(args, "-via", d.address, "-server", server)...)
	}
	d.must(os.WriteFile("cluster.yaml", fake.SpecText(t, "pools: [{name: p1, role: worker, maxNodes: 2}]",
		fake.NodesNamed("cp1 cp2 cp3 w1"), `kubernetes: {apiServer: {extraArgs: {v: "2"}}, kubelet: {config: {maxPods: 90}}}`), 0o644))
	change(exitProblems, "apply", "-dry-run")

	// gen chooses the place of this backup, so a project from gen init gets no warning about it.
	d.must(exec.Command("git", "init", "-q").Run())
	err = project.IgnoreCredentials("cluster.yaml").Err
	d.must(err)
	d.plane.SetReady("cp3", false)
	d.cluster.Machines["cp3"].SwitchOff()
	fake.Says(t, change(exitGood, "remove", "-yes", "-off", "cp3"), `✓ wrote\s+\S+/real-backups/\S+\.tar\.gz\.age`,
		"!stored with|gitignore")
}

func TestRenderAbbreviatesLongLists(t *testing.T) {
	t.Parallel()
	all := []bootFileDelivery{{name: "cp1", role: "control-plane"}}
	for i := range 1000 {
		all = append(all, bootFileDelivery{name: fmt.Sprint("w", i), role: "worker"})
	}
	fake.Says(t, formatDeliveryTable(all[:maxDeliveryRows]), "w10", "!more")
	fake.Says(t, formatDeliveryTable(append(all, bootFileDelivery{name: "gpu", role: "worker pool"})), "(?s)cp1.*w2 .*gpu.*and 997 more",
		"!w3")
}
