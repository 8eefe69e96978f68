//go:build e2e

package terraform_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var (
	tools = flag.String("tools", "../../../build/terraform", "the folder with tofu and providers/")
	gen   = flag.String("gen", "../../../bin/gen", "the gen to run")
)

const isolated = "MUSTER_TEST_ISOLATED"

// TestMain runs the tests in a network namespace that has only loopback, so providers reach nothing but the mocks.
func TestMain(m *testing.M) {
	if os.Getenv(isolated) == "" {
		inside := []string{"--map-root-user", "--net", "sh", "-ec", `ip link set lo up; exec "$0" "$@"`}
		again := exec.Command("unshare", append(inside, os.Args...)...)
		again.Env = append(os.Environ(), isolated+"=yes")
		again.Stdout = os.Stdout
		again.Stderr = os.Stderr
		if err := again.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "the tests in their network namespace:", err)
			os.Exit(1)
		}
		return
	}
	nics, err := net.Interfaces()
	if err != nil || slices.ContainsFunc(nics, func(n net.Interface) bool { return n.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp }) {
		fmt.Fprintf(os.Stderr, "this network namespace may have a way out: %v, %v\n", nics, err)
		os.Exit(1)
	}
	m.Run()
}

// checkout is a user's copy of an example.
type checkout struct {
	t      *testing.T
	folder string
	// env has nothing of the caller's, such as credentials.
	env []string
}

func newCheckout(t *testing.T, example string) *checkout {
	t.Helper()
	home := t.TempDir()
	c := &checkout{t: t, folder: filepath.Join(home, "first")}
	must(t, os.Mkdir(c.folder, 0o700))
	for _, name := range []string{"main.tf", "cluster.yaml"} {
		text, err := os.ReadFile(filepath.Join(examples, example, name))
		must(t, err)
		c.write(name, string(text))
	}
	settings := filepath.Join(home, "tofurc")
	mirror := fmt.Sprintf("provider_installation {\n  filesystem_mirror { path = %q }\n}\n", built(t, *tools+"/providers"))
	must(t, os.WriteFile(settings, []byte(mirror), 0o600))
	c.env = []string{"HOME=" + home, "TF_CLI_CONFIG_FILE=" + settings, "CHECKPOINT_DISABLE=1", "TF_INPUT=0", "TF_CLI_ARGS=-no-color",
		"GOGC=400", `TF_VAR_admin_networks=["` + adminNetwork + `"]`}
	return c
}

func built(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	must(t, err)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: run make test-terraform", err)
	}
	return path
}

func (c *checkout) read(name string) string {
	c.t.Helper()
	text, err := os.ReadFile(filepath.Join(c.folder, name))
	must(c.t, err)
	return string(text)
}

func (c *checkout) write(name, text string) {
	c.t.Helper()
	must(c.t, os.WriteFile(filepath.Join(c.folder, name), []byte(text), 0o600))
}

// move gives the checkout another path, as a colleague's has.
func (c *checkout) move() {
	c.t.Helper()
	must(c.t, os.Rename(c.folder, c.folder+"-moved"))
	c.folder += "-moved"
}

func (c *checkout) try(program string, args ...string) (string, error) {
	c.t.Helper()
	command := exec.CommandContext(c.t.Context(), built(c.t, program), args...)
	command.Dir, command.Env = c.folder, c.env
	said, err := command.CombinedOutput()
	return string(said), err
}

func (c *checkout) run(program string, args ...string) string {
	c.t.Helper()
	said, err := c.try(program, args...)
	if err != nil {
		c.t.Fatalf("%s %s: %v\n%s", filepath.Base(program), args, err, said)
	}
	return said
}

func (c *checkout) render() {
	c.t.Helper()
	c.run(*gen, "-spec", "cluster.yaml", "-out", "out/")
}

// tofu also fails for a warning, such as one about a deprecated argument.
func (c *checkout) tofu(args ...string) string {
	c.t.Helper()
	said := c.run(*tools+"/tofu", args...)
	if args[0] != "init" && strings.Contains(said, "Warning: ") { // init warns that a mirror has no checksums for other systems
		c.t.Errorf("tofu %s warns:\n%s", args, said)
	}
	return said
}

func (c *checkout) refusesToPlan(why string, args ...string) {
	c.t.Helper()
	said, err := c.try(*tools+"/tofu", append([]string{"plan", "-refresh=false"}, args...)...)
	if err == nil || !strings.Contains(strings.Join(strings.Fields(said), " "), why) {
		c.t.Errorf("want a refusal with %q, got %v:\n%s", why, err, said)
	}
}

// plan returns the text of a plan, and its changes as "create ADDRESS", sorted.
func (c *checkout) plan(args ...string) (text string, changes []string) {
	c.t.Helper()
	text = c.tofu(append([]string{"plan", "-out", "plan"}, args...)...)
	var plan struct {
		Changes []struct {
			Address string
			Change  struct{ Actions []string }
		} `json:"resource_changes"`
	}
	must(c.t, json.Unmarshal([]byte(c.run(*tools+"/tofu", "show", "-json", "plan")), &plan))
	for _, r := range plan.Changes {
		if action := strings.Join(r.Change.Actions, "+"); action != "no-op" {
			changes = append(changes, action+" "+r.Address)
		}
	}
	slices.Sort(changes)
	return text, changes
}
