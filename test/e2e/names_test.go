package e2e

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// found returns the first group of each match in the files of a pattern that begin with a prefix.
func found(t *testing.T, files, prefix, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(files)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, path := range paths {
		text := read(t, path)
		if !strings.HasPrefix(text, prefix) {
			continue
		}
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			all = append(all, match[1])
		}
	}
	if len(all) == 0 {
		t.Fatalf("nothing in %s matches %s", files, pattern)
	}
	return all
}

// make finds a case and its machine by the name of the test. It would never run a case with another kind of name, and
// would build nothing for a machine or a case whose rule has a wrong name.
func TestNamesOfCases(t *testing.T) {
	cases := found(t, "*_test.go", "//go:build e2e", `(?m)^func Test(\w+)\(\w+ \*testing\.T\)`)
	machines := found(t, "machines/*/machine.mk", "", `(?m)^machine-(\w+): \S`)
	for _, name := range cases {
		parts := strings.Split(name, "_")
		if len(parts) != 2 || !slices.Contains(machines, parts[0]) {
			t.Errorf("Test%s has to be called Test<Machine>_<Subject>, with one of the machines %v", name, machines)
		}
	}
	for _, name := range found(t, "machines/*/machine.mk", "", `\bcase-(\w+)`) {
		if !slices.Contains(cases, name) {
			t.Errorf("a machine.mk has a rule for case-%s, and there is no such case", name)
		}
	}
}

func TestMakeChoosesCases(t *testing.T) {
	for cases, want := range map[string][]string{
		"CentOS7_Tutorial":        {"for name in CentOS7_Tutorial;", `-test.run "^Test$name\$"`},
		"Ubuntu Debian12_Restore": {"for name in Debian12_Restore Ubuntu_2404 Ubuntu_2604;"},
		"all":                     {"for name in ", " CentOS7VM_IPVS ", " Prebuilt_Cluster "},
		"Ubuntu CentOS7_Tutorail": {"no case or machine is called CentOS7_Tutorail:", " CentOS7_Tutorial"},
		"":                        {"CASES is empty", " CentOS7_Tutorial"},
	} {
		out, err := exec.Command("make", "-C", "../..", "--dry-run", "e2e", "CASES="+cases).CombinedOutput()
		runs := strings.Contains(string(out), "e2e.test -test.v")
		if runs != (err == nil) {
			t.Errorf("CASES=%q: make has to run cases or to fail: %v\n%s", cases, err, out)
		}
		for _, words := range want {
			if !strings.Contains(string(out), words) {
				t.Errorf("CASES=%q: the output lacks %q:\n%s", cases, words, out)
			}
		}
	}
}
