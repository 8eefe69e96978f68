package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"muster/cmd/specdoc/casedigest"
)

const (
	resultsDir = "test/e2e/results" // `make test-long` stores the result of each case here
	casesDir   = "test/e2e"
	notesPage  = "docs/release-notes.md"
)

// releaseRow matches a row of the table of releases, which begins with the newest.
var releaseRow = regexp.MustCompile(`(?m)^\| \[(\d+)\]\S+ \| [0-9a-f]+ \| (\d{4}-\d\d-\d\d)`)

const casesIntro = `<!-- Made by make docs from the comments in test/e2e and the results in this directory. -->

# End-to-end cases

[The tests' README](../../README.md#end-to-end-cases) says what the machines are.
Each case has last passed with the commit in its row.
**Older** marks a result from the day of release %s or before, so the case has not been run for the next release.
**Changed since** marks a case whose test function, or a helper in the same file, has been edited after that run.
"Ready after" is the time from the first start of the last machine until all nodes are Ready.
All times are from two cores without KVM.
They are no benchmarks: most were measured next to other work.
Together, the cases took %.1f hours.

| Case | What happens | Profiles | Ready after | Whole case | Commit | Date |
|---|---|---|---|---|---|---|
`

// caseResult is the stored result of the last run of an end-to-end case.
type caseResult struct {
	Profiles   []string `json:"profiles"`
	Kubernetes string   `json:"kubernetes"`
	Seconds    []int    `json:"seconds"`
	Took       int      `json:"took"`
	Commit     string   `json:"commit"`
	Date       string   `json:"date"`
	Test       string   `json:"test"`
}

// readResults returns the stored results, keyed by case name.
func readResults(project fs.FS) (map[string]caseResult, error) {
	files, err := fs.Glob(project, resultsDir+"/*.json")
	if err != nil {
		return nil, err
	}
	results := map[string]caseResult{}
	for _, file := range files {
		data, err := fs.ReadFile(project, file)
		if err != nil {
			return nil, err
		}
		var r caseResult
		if err := json.Unmarshal(data, &r); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		results[strings.TrimSuffix(file[len(resultsDir)+1:], ".json")] = r
	}
	return results, nil
}

// lastRelease returns the number and the date of the newest release.
func lastRelease(project fs.FS) (number, date string, err error) {
	notes, err := fs.ReadFile(project, notesPage)
	if err != nil {
		return "", "", err
	}
	row := releaseRow.FindStringSubmatch(string(notes))
	if row == nil {
		return "", "", fmt.Errorf("%s has no table of releases", notesPage)
	}
	return row[1], row[2], nil
}

// renderCasesPage returns the page that lists each end-to-end test that has a result, with the test's doc comment.
func renderCasesPage(project fs.FS) ([]byte, error) {
	results, err := readResults(project)
	if err != nil {
		return nil, err
	}
	release, releaseDate, err := lastRelease(project)
	if err != nil {
		return nil, err
	}
	files, err := fs.Glob(project, casesDir+"/*_test.go")
	if err != nil {
		return nil, err
	}
	var rows []string
	left := maps.Clone(results)
	for _, file := range files {
		data, err := fs.ReadFile(project, file)
		if err != nil {
			return nil, err
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, data, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		for _, declaration := range parsed.Decls {
			test, ok := declaration.(*ast.FuncDecl)
			if !ok {
				continue
			}
			name, isTest := strings.CutPrefix(test.Name.Name, "Test")
			if _, ran := results[name]; !isTest || !ran {
				continue
			}
			what := strings.Join(strings.Fields(test.Doc.Text()), " ")
			if what == "" {
				return nil, fmt.Errorf("%s: %s has no comment that says what happens in it", file, test.Name.Name)
			}
			digest, err := casedigest.FromSource(data, name)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			mark := ""
			if results[name].Date <= releaseDate {
				mark += ", **older**"
			}
			if digest != results[name].Test {
				mark += ", **changed since**"
			}
			rows = append(rows, fmt.Sprintf("| %s | %s | %s%s |\n", name, escape(what), results[name], mark))
			delete(left, name)
		}
	}
	for name := range left {
		return nil, fmt.Errorf("%s/%s.json is the result of no case: remove it", resultsDir, name)
	}
	slices.Sort(rows)
	var total time.Duration
	for _, r := range results {
		total += time.Duration(r.Took) * time.Second
	}
	return []byte(fmt.Sprintf(casesIntro, release, total.Hours()) + strings.Join(rows, "")), nil
}

// String formats the result as cells of a Markdown table row.
func (r caseResult) String() string {
	after := "passed"
	if n := len(r.Seconds); n > 0 {
		after = fmt.Sprintf("%d s", r.Seconds[0])
		if n > 1 {
			after = fmt.Sprintf("%d to %d s", r.Seconds[0], r.Seconds[n-1])
		}
	}
	took := "not measured"
	if r.Took > 0 {
		took = fmt.Sprintf("%d s", r.Took)
	}
	return strings.Join([]string{strings.Join(r.Profiles, ", "), after, took, r.Commit, r.Date}, " | ")
}
