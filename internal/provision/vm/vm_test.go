//go:build linux

package vm

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/download/osimage"
	"muster/internal/generate"
	"muster/profiles"
	"muster/test/support/qemutest"
)

func TestMain(m *testing.M) {
	qemutest.RunIfAsked()
	RunNetworkProcessIfRequested()
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func says(t *testing.T, got any, pattern string) {
	t.Helper()
	if !regexp.MustCompile("(?s)" + pattern).MatchString(fmt.Sprint(got)) {
		t.Errorf("want %q, got:\n%v", pattern, got)
	}
}

const (
	static = "network: {interface: enp1s0, prefixLength: 24, gateway: 192.0.2.1, nameservers: [192.0.2.53]}"
	cp     = "{name: cp, role: control-plane, address: 192.0.2.11}"
	w1     = "{name: w1, role: worker, address: 192.0.2.12}"
)

// fit renders a spec with these further lines, and returns what only Fit says about it.
func fit(t *testing.T, lines string, nodes ...string) (*Request, string) {
	t.Helper()
	if !strings.Contains(lines, "profile:") {
		lines += "\nprofile: debian13-containerd"
	}
	text := "apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec:\n  " + strings.ReplaceAll(lines, "\n", "\n  ") +
		"\n  nodes: [" + strings.Join(nodes, ", ") + "]\n"
	var problems, own problem.List
	options := generate.ForTests()
	options.Edit = AdaptDiskSelectors
	result, err := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(text)}, options, &problems)
	if err != nil || problems.Failed() {
		t.Fatalf("%v %v\n%s", err, problems.Sorted(), text)
	}
	w, said := NewRequest(result, &own), ""
	for _, p := range own.Sorted() {
		said += fmt.Sprintf("%s: %s; %s\n", p.Severity, p.Message, p.Instead)
	}
	return w, said
}

func wish(t *testing.T, lines string, nodes ...string) *Request {
	t.Helper()
	w, said := fit(t, lines, nodes...)
	if said != "" {
		t.Fatal(said)
	}
	return w
}

// desk is a computer with a folder for clusters. Its /proc and /dev are a test's own files.
type desk struct {
	*Cluster
	t       *testing.T
	start   UpOptions
	fetched int

	mu   sync.Mutex
	said string
}

func newDesk(t *testing.T) *desk {
	root, err := os.MkdirTemp("", "vm") // the name of a test would make the sockets' paths too long
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(root)) })
	t.Setenv(StateDirEnvVar, filepath.Join(root, "state"))
	d := &desk{t: t, start: UpOptions{Host: Host{"linux", "amd64", root, 8}, SecretsFingerprint: "ours", Spec: "/k8s/cluster.yaml"}}
	setFreeSpace(t, 1<<40)
	d.start.WriteBootConfigs = func(string) error { return nil }
	d.write("cache/image", "an image")
	d.start.FetchImage = func(context.Context, *profiles.Profile, string, string) (osimage.Image, error) {
		d.fetched++
		return osimage.Image{Path: filepath.Join(root, "cache/image"), Format: "qcow2", Name: "debian.qcow2", Size: 3 << 30}, nil
	}
	d.Cluster = d.find("k8s")
	return d
}

func (d *desk) write(name, text string) {
	path := filepath.Join(d.start.Host.Root, name)
	must(d.t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(d.t, os.WriteFile(path, []byte(text), 0o600))
}

func (d *desk) read(node, name string) string {
	d.t.Helper()
	text, err := os.ReadFile(d.machinePath(node, name))
	must(d.t, err)
	return string(text)
}

// find returns a cluster as another run of gen has it.
func (d *desk) find(name string) *Cluster {
	c, err := FindCluster(name)
	must(d.t, err)
	c.Command = func(words ...string) string { return "gen " + strings.Join(words, " ") }
	c.Print = func(text string) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.said += text + "\n"
	}
	d.t.Cleanup(func() {
		_, _, err := c.Down(context.Background(), DownOptions{Delete: true})
		must(d.t, err)
	})
	return c
}

// up returns what was said, with the error at its end.
func (d *desk) up(w *Request, changes ...func(*UpOptions)) string {
	start := d.start
	for _, change := range changes {
		change(&start)
	}
	d.said = ""
	_, err := d.Up(d.t.Context(), w, start)
	return fmt.Sprintf("%serror: %v", d.said, err)
}

func (d *desk) mustUp(w *Request, changes ...func(*UpOptions)) string {
	d.t.Helper()
	said := d.up(w, changes...)
	if !strings.HasSuffix(said, "error: <nil>") {
		d.t.Fatal(said)
	}
	return said
}

func (d *desk) down(s DownOptions) string {
	d.t.Helper()
	d.said = ""
	_, _, err := d.Down(d.t.Context(), s)
	must(d.t, err)
	return d.said
}

func (d *desk) pid(file string) int {
	d.t.Helper()
	f, err := os.Open(file)
	must(d.t, err)
	defer f.Close()
	pid, held := pidFileLockHolder(f)
	if !held || pid <= 0 {
		d.t.Fatalf("nothing holds %s", file)
	}
	return pid
}

// leavesNothing checks that no file is left, and no process that works in one.
func (d *desk) leavesNothing() {
	d.t.Helper()
	if _, err := os.Stat(d.Dir); err == nil {
		files, _ := filepath.Glob(d.path("*", "*"))
		d.t.Errorf("%s is left, with %v", d.Dir, files)
	}
	processes, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, cwd := range processes {
		if folder, _ := os.Readlink(cwd); strings.HasPrefix(folder, d.Dir) && runsOn(cwd) {
			d.t.Errorf("a process is left in %s", folder)
		}
	}
}

// runsOn gives a process that has let go of its lock the time to end.
func runsOn(cwd string) bool {
	return !eventually(func() bool {
		_, err := os.Readlink(cwd)
		return err != nil
	})
}

func eventually(holds func() bool) bool {
	for begin := time.Now(); time.Since(begin) < time.Minute; time.Sleep(pollInterval) {
		if holds() {
			return true
		}
	}
	return false
}
