package online

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/test/support/publishertest"
)

// The dates of Kubernetes' key.
var (
	created  = publishertest.Created
	before   = date("2026-12-09")
	extended = date("2026-12-16")
	expiry   = date("2026-12-29")
	after    = expiry.Add(20 * time.Hour)
	today    = date("2026-12-30")
	never    time.Time
)

func date(text string) time.Time {
	t, err := time.Parse(time.DateOnly, text)
	if err != nil {
		panic(err)
	}
	return t
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is the publishers, and a folder for a spec.
type site struct {
	*publishertest.Publishers
	t       *testing.T
	folder  string
	checker Checker
	summary Summary
}

func newSite(t *testing.T) *site {
	s := &site{Publishers: publishertest.NewPublishers(t, 35, 37), t: t, folder: t.TempDir()}
	s.checker = Checker{Limits: ThoroughLimits, Network: Network{Dial: s.Dial, Roots: s.Roots()}, Now: today}
	s.checker.IdleTimeout = time.Minute
	s.checker.RetryInterval = time.Millisecond
	return s
}

func (s *site) write(name string, data []byte) {
	must(s.t, os.WriteFile(filepath.Join(s.folder, name), data, 0o600))
}

// render plans a spec whose line 7 is the first of more. The profile's fingerprints become those of the test's keys.
func (s *site) render(profile, version, more string) *generate.Result {
	s.t.Helper()
	s.write("cluster.yaml", []byte(`apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: `+profile+`
  kubernetes: {version: `+version+`}
`+more+`
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.11}
    - {name: w1, role: worker, address: 10.0.0.21}
`))
	var problems problem.List
	result, err := generate.FromFile(filepath.Join(s.folder, "cluster.yaml"), generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		s.t.Fatalf("%v %v", err, problems.Sorted())
	}
	for _, m := range result.Machines {
		for i, f := range m.Config.Files {
			m.Config.Files[i].Contents = s.Pin(f.Contents)
		}
		for _, image := range m.Profile.Image.Sources.Entries {
			s.CloudImage(image.Value.URL.V, image.Value.Checksums.V)
		}
	}
	return result
}

// found is the problems of a check, as gen prints them.
type found struct {
	t     *testing.T
	lines []string
}

func (s *site) lines(problems *problem.List) found {
	f := found{t: s.t}
	for _, p := range problems.Sorted() {
		f.lines = append(f.lines, strings.TrimPrefix(p.String(), ":"))
	}
	return f
}

func (s *site) ask(result *generate.Result) found {
	var problems problem.List
	s.summary = s.checker.CheckSpec(s.t.Context(), result, &problems)
	return s.lines(&problems)
}

func (s *site) check(profile, version, more string) found {
	s.t.Helper()
	return s.ask(s.render(profile, version, more))
}

func (s *site) beforeBoot(result *generate.Result, ownImage bool) found {
	var problems problem.List
	var machines []BootingMachine
	for _, m := range result.Machines {
		machines = append(machines, BootingMachine{m, ownImage})
	}
	s.checker.CheckBeforeBoot(s.t.Context(), result, machines, &problems)
	return s.lines(&problems)
}

// are demands a problem for each pattern, and no other errors or warnings.
func (f found) are(patterns ...string) {
	f.t.Helper()
	left := slices.Clone(f.lines)
	for _, pattern := range patterns {
		i := slices.IndexFunc(left, regexp.MustCompile(pattern).MatchString)
		if i < 0 {
			f.t.Errorf("no problem is like %s:\n%s", pattern, strings.Join(f.lines, "\n"))
			return
		}
		left = slices.Delete(left, i, i+1)
	}
	for _, line := range left {
		if !strings.Contains(line, " notice: ") {
			f.t.Errorf("unexpected: %s", line)
		}
	}
	if text := strings.Join(f.lines, "\n"); strings.Contains(text, "only-for-tests") {
		f.t.Errorf("a secret is shown:\n%s", text)
	}
}

// severity returns that of the worst problem with a text, or "" if none has it.
func (f found) severity(text string) string {
	worst := ""
	for _, line := range f.lines {
		switch {
		case !strings.Contains(line, text) || strings.Contains(line, " notice: "):
		case strings.Contains(line, " warning: "):
			worst = "warning"
		default:
			return "error"
		}
	}
	return worst
}
