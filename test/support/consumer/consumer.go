// Package consumer is for tests only. It gives what Muster writes to the programs that read it on a node: kubeadm,
// cloud-init, Ignition's own engine, butane, dockerd, containerd, systemd and shellcheck. Each exported function runs
// one such program. It fails the test with the program's whole output if the program refuses the document or warns,
// because nobody reads a warning on a node. The methods of Release run the programs of a newer Debian.
//
// The programs come from `make tools` (build/tools, build/chroot-*) and `make test-deps`. If one is missing,
// the test fails and is never skipped. They run as root in namespaces of their own and never change the machine. So a
// test that calls one has the build tag consumers. Only JSONSchema needs no program.
//
// The package does not know Muster's own types. It takes bytes and paths, so that a mistake that an encoder and its
// test share is found here.
package consumer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// timeout limits one run of one program. The slowest, cloud-init's four stages, needs a few seconds on a busy
// machine.
const timeout = 3 * time.Minute

// projectRoot is the folder of the module muster. It is searched upwards from the folder of the running test.
var projectRoot = sync.OnceValues(func() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if mod, err := os.ReadFile(filepath.Join(dir, "go.mod")); err == nil &&
			bytes.Contains(append([]byte("\n"), mod...), []byte("\nmodule muster\n")) {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod of the module muster above the working folder")
		}
		dir = filepath.Dir(dir)
	}
})

// built returns the path of something that `make tools` makes under build/. A pattern must match exactly one path.
func built(tb testing.TB, pattern ...string) string {
	tb.Helper()
	root, err := projectRoot()
	if err != nil {
		tb.Fatalf("find the tools: %v", err)
	}
	full := filepath.Join(append([]string{root, "build"}, pattern...)...)
	found, err := filepath.Glob(full)
	if err != nil || len(found) != 1 {
		tb.Fatalf("%s is missing: run make tools", full)
	}
	return found[0]
}

// installed returns the path of a program of the machine itself.
func installed(tb testing.TB, name string) string {
	tb.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		tb.Fatalf("%s is not installed: run make test-deps", name)
	}
	return path
}

// result is the output and the error of one run of a program.
type result struct {
	stdout, stderr string
	err            error
}

// fail fails the test with everything that the program printed.
func (r result) fail(tb testing.TB, what string) {
	tb.Helper()
	reason := "it warned"
	if r.err != nil {
		reason = r.err.Error()
	}
	tb.Fatalf("%s: %s\n--- stdout\n%s\n--- stderr\n%s", what, reason, strings.TrimSpace(r.stdout), strings.TrimSpace(r.stderr))
}

// run starts a program with a time limit and a fixed, small environment, so that a developer's own settings change
// nothing.
func run(cmd func(context.Context) *exec.Cmd, stdin []byte) result {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c := cmd(ctx)
	var stdout, stderr bytes.Buffer
	c.Stdin = bytes.NewReader(stdin)
	c.Stdout = &stdout
	c.Stderr = &stderr
	c.Env = append([]string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8", "HOME=/root"}, c.Env...)
	c.WaitDelay = 5 * time.Second
	err := c.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("no answer within %s: %w", timeout, ctx.Err())
	}
	return result{stdout.String(), stderr.String(), err}
}

// command runs a program of the machine itself, outside of the namespaces.
func command(stdin []byte, argv ...string) result {
	return run(func(ctx context.Context) *exec.Cmd { return exec.CommandContext(ctx, argv[0], argv[1:]...) }, stdin)
}
