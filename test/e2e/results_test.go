//go:build e2e

package e2e

import (
	"embed"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"muster/cmd/specdoc/casedigest"
)

// resultsFolder has one file for each case, about the last run that passed as a whole. The files are committed, and
// test/e2e/results/README.md is made from them.
const resultsFolder = "results"

var (
	record    = flag.Bool("record", true, "write the results of the cases that pass")
	builtFrom string // the commit of main from which make has built this test and gen, if the tree was clean
	runBegan  = time.Now()
)

// result is the content of such a file.
type result struct {
	Profiles   []string `json:"profiles"`
	Kubernetes string   `json:"kubernetes"`
	Runtime    string   `json:"runtime"`
	// Installed is true if the machines installed their packages or programs themselves.
	Installed bool `json:"installed,omitempty"`
	// Seconds are how long each cluster of the case took, from the first start of its last machine until all nodes
	// were Ready. The quickest is first.
	Seconds []int `json:"seconds"`
	// Took is the seconds of the whole case. It is known if the case had a process of its own, as with make e2e.
	Took   int    `json:"took,omitempty"`
	Commit string `json:"commit"`
	Date   string `json:"date"`
	// Test is the digest of the case's code.
	Test string `json:"test"`
}

// caseSources are embedded, because the files may be edited while a case runs.
//
//go:embed *_test.go
var caseSources embed.FS

var results = struct {
	sync.Mutex
	passed map[string]*result // by the name of the case
	failed map[string]bool
}{passed: map[string]*result{}, failed: map[string]bool{}}

// keepResult notes the result of a cluster's case when the case is over.
func (c *cluster) keepResult() {
	if _, ok := c.t.(*testing.T); !ok {
		return // a benchmark prints its own figures
	}
	results.Lock()
	defer results.Unlock()
	name, _, _ := strings.Cut(strings.TrimPrefix(c.t.Name(), "Test"), "/")
	if c.t.Failed() || c.t.Skipped() || c.result.Kubernetes == "" {
		results.failed[name] = true
		return
	}
	if r := results.passed[name]; r != nil {
		c.result.Seconds = append(c.result.Seconds, r.Seconds...)
		slices.Sort(c.result.Seconds)
	}
	results.passed[name] = &c.result
}

// keepPassed notes that a case without a cluster passed. Call it at the end of the case.
func keepPassed(t *testing.T) {
	results.Lock()
	defer results.Unlock()
	if !t.Failed() {
		results.passed[strings.TrimPrefix(t.Name(), "Test")] = &result{Profiles: []string{}, Seconds: []int{}}
	}
}

var (
	anyProfile = regexp.MustCompile(`\bprofile: ([^\s,}]+)`)
	// debianSuffix is what Debian adds to the version of a program whose sources it has changed.
	debianSuffix = regexp.MustCompile(`\+dfsg\d*`)
)

// describe asks the cluster for its versions when it is Ready for the first time.
func (c *cluster) describe() {
	c.t.Helper()
	if c.result.Kubernetes != "" {
		return
	}
	var on time.Time
	for _, m := range c.machines {
		if m.booted.After(on) {
			on = m.booted
		}
	}
	c.result.Seconds = []int{int(time.Since(on).Round(time.Second).Seconds())}
	spec, err := os.ReadFile(c.spec())
	must(c.t, err)
	for _, match := range anyProfile.FindAllStringSubmatch(string(spec), -1) {
		c.result.Profiles = append(c.result.Profiles, strings.TrimSuffix(filepath.Base(match[1]), ".yaml"))
	}
	c.result.Installed = !strings.Contains(string(spec), "preinstalled: true")
	slices.Sort(c.result.Profiles)
	c.result.Profiles = slices.Compact(c.result.Profiles)
	c.result.Kubernetes = c.ofAllNodes("{.status.nodeInfo.kubeletVersion}")
	runtime := debianSuffix.ReplaceAllString(c.ofAllNodes("{.status.nodeInfo.containerRuntimeVersion}"), "")
	c.result.Runtime = strings.ReplaceAll(runtime, "://", " ")
}

// ofAllNodes returns the different values of a field of all nodes.
func (c *cluster) ofAllNodes(field string) string {
	c.t.Helper()
	var of map[string]string
	c.wait(soon, "the API server lists the nodes", func() string { // on a busy host it may be restarting
		var err error
		of, err = c.nodes(field)
		return unless(err == nil, fmt.Sprint(err))
	})
	var values []string
	for _, value := range of {
		values = append(values, value)
	}
	slices.Sort(values)
	return strings.Join(slices.Compact(values), ", ")
}

// commitToRecord returns the commit that the results of this run are about, or "" if the run writes none.
func commitToRecord() string {
	if !*record {
		return ""
	}
	if strings.Contains(flag.Lookup("test.run").Value.String(), "/") || flag.Lookup("test.skip").Value.String() != "" {
		fmt.Fprintln(os.Stderr, "e2e: this run writes no result, because it may leave out parts of a case")
		return ""
	}
	commit, err := exec.Command("../../mk/main-commit.sh").Output()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		fmt.Fprintf(os.Stderr, "e2e: this run writes no result, because %s", exit.Stderr)
	case err != nil:
		fmt.Fprintln(os.Stderr, "e2e: this run writes no result:", err)
	case strings.TrimSpace(string(commit)) != builtFrom:
		fmt.Fprintln(os.Stderr, "e2e: this run writes no result, because make e2e has not built it from this commit")
	default:
		return builtFrom
	}
	return ""
}

// writeResults writes the files of the cases that passed as a whole.
func writeResults(commit string) error {
	if commit == "" {
		return nil
	}
	for name, r := range results.passed {
		if results.failed[name] {
			continue
		}
		if len(results.passed)+len(results.failed) == 1 {
			r.Took = int(time.Since(runBegan).Seconds())
		}
		test, err := casedigest.Find(caseSources, name)
		if err != nil {
			return err
		}
		r.Test = test
		r.Commit = commit
		r.Date = time.Now().UTC().Format(time.DateOnly)
		text, err := json.MarshalIndent(r, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(resultsFolder, name+".json"), append(text, '\n'), 0o644); err != nil {
			return err
		}
	}
	return nil
}
