package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"muster/internal/base/version"
	"muster/internal/download"
	"muster/internal/provision/vm"
)

// isolatedTests hides the user's clusters, downloads and settings, which packages below gen find in the real environment.
type isolatedTests struct{ *testing.M }

func (m isolatedTests) Run() int {
	empty, err := os.MkdirTemp("", "gen")
	for name, value := range map[string]string{
		vm.StateDirEnvVar: filepath.Join(empty, "state"), download.CacheDirEnvVar: filepath.Join(empty, "cache"),
		"KUBECONFIG": "", "SUDO_UID": "", "GIT_CONFIG_GLOBAL": os.DevNull,
	} {
		err = errors.Join(err, os.Setenv(name, value))
	}
	defer os.RemoveAll(empty)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.M.Run()
}

// released returns gen as a release, or as it was built for the tests. Its clock does not move, because versions of
// Kubernetes get old. It reaches no publisher, also not through a proxy of the environment.
func released(name string) *processEnv {
	p := currentProcessEnv()
	p.rendezvousBinary = program
	p.now = func() time.Time { return time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC) }
	p.dial = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("tests have no network")
	}
	if name != "" {
		p.release = version.Release{Version: name}
	}
	return p
}

// printingTo returns the gen of the tests with other output streams.
func printingTo(stdout, stderr io.Writer) *processEnv {
	p := released("")
	p.stdout = stdout
	p.stderr = stderr
	return p
}

// run runs a command in the process of the test. Paths below p.dir are printed as gen prints them in that directory.
func (p *processEnv) run(ctx context.Context, args []string) int {
	inDir := *p
	if _, isFile := p.stdout.(*os.File); p.dir != "" && !isFile {
		inDir.stdout = relativePaths{p.stdout, p.dir}
		inDir.stderr = relativePaths{p.stderr, p.dir}
	}
	return run(ctx, newServices(&inDir), args)
}

type relativePaths struct {
	out io.Writer
	dir string
}

func (w relativePaths) Write(text []byte) (int, error) {
	_, err := w.out.Write(bytes.ReplaceAll(text, []byte(w.dir+string(filepath.Separator)), nil))
	return len(text), err
}

// environment is a process.getenv that tests can change.
type environment map[string]string

func (e environment) get(name string) string { return e[name] }

// servicesFor returns the parts of a run whose flags have selected a cluster.
func servicesFor(selected clusterSelection, out io.Writer) *services {
	s := newServices(printingTo(out, out))
	*s.files.clusterSelection = selected
	return s
}

var hasNamespaces = sync.OnceValue(func() bool {
	words := append(ownNetwork("127.0.0.2"), "true")
	return exec.Command(words[0], words[1:]...).Run() == nil
})

// ownNetwork is a command that runs its arguments in a network namespace without a way out, which has the address.
func ownNetwork(address string) []string {
	const script = `ip link set lo up && ip address add "$0/32" dev lo && exec "$@"`
	return []string{"unshare", "--map-root-user", "--net", "sh", "-c", script, address}
}

const ownProcessVariable = "MUSTER_TEST_OWN_PROCESS"

// inOwnProcess runs a test again in a child process, in parallel with the other tests, and reports whether this is that child.
// The child may change its directory and environment, which QEMU, git and other subprocesses inherit. prefix is a command
// that starts the child; the default gives it its own network.
func inOwnProcess(t *testing.T, prefix ...string) bool {
	if os.Getenv(ownProcessVariable) == t.Name() {
		return true
	}
	if prefix == nil && hasNamespaces() {
		prefix = ownNetwork("127.0.0.2")
	}
	if prefix != nil { // on a shared loopback, clusters of gen up would take each other's ports
		t.Parallel()
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	words := append(prefix, self, "-test.v", "-test.run=^"+t.Name()+"$", fmt.Sprint("-test.short=", testing.Short()))
	child := exec.CommandContext(t.Context(), words[0], words[1:]...)
	child.Env = append(os.Environ(), ownProcessVariable+"="+t.Name())
	said, err := child.CombinedOutput()
	if err != nil || !strings.Contains(string(said), "--- PASS: "+t.Name()+" ") {
		t.Errorf("%v\n%s", err, said)
	}
	return false
}
