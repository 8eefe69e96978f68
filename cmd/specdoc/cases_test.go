package main

import (
	"strings"
	"testing"
	"testing/fstest"

	"muster/cmd/specdoc/casedigest"
)

var twoReleases = &fstest.MapFile{Data: []byte(`| Release | Commit | Date |
|---|---|---|
| [2](#from-release-2) | 0123abcd | 2027-01-05, 19:31 UTC |
| [1](#from-release-1) | abcd0123 | 2027-01-01 |
`)}

func TestResultsUpToTheLastReleaseAreMarked(t *testing.T) {
	for date, want := range map[string]bool{"2027-01-03": true, "2027-01-05": true, "2027-01-06": false} {
		page, err := renderCasesPage(fstest.MapFS{
			notesPage:                twoReleases,
			casesDir + "/a_test.go":  {Data: []byte("package e2e\n// One.\nfunc TestA_B() {}\n")},
			resultsDir + "/A_B.json": {Data: []byte(`{"date": "` + date + `"}`)},
		})
		if err != nil {
			t.Fatal(err)
		}
		if marked := strings.Contains(string(page), date+", **older**"); marked != want {
			t.Errorf("for a result of %s, marked is %t", date, marked)
		}
	}
}

func TestEditedCasesAreMarked(t *testing.T) {
	const source = `package e2e
import "fmt"
// A cluster boots.
func TestA_B() { check("first step") }
func TestA_C() { check("another case") }
func check(step string) { fmt.Println(step, "helper") }
`
	passed, err := casedigest.Find(fstest.MapFS{"a_test.go": {Data: []byte(source)}}, "A_B")
	if err != nil {
		t.Fatal(err)
	}
	for edited, want := range map[string]bool{"first step": true, "helper": true, "another case": false, "boots": false, "fmt": false} {
		page, err := renderCasesPage(fstest.MapFS{
			notesPage:                twoReleases,
			casesDir + "/a_test.go":  {Data: []byte(strings.Replace(source, edited, "edited", 1))},
			resultsDir + "/A_B.json": {Data: []byte(`{"test": "` + passed + `"}`)},
		})
		if err != nil {
			t.Fatal(err)
		}
		if marked := strings.HasSuffix(string(page), "**changed since** |\n"); marked != want {
			t.Errorf("after an edit of %q, marked is %t", edited, marked)
		}
	}
}

func TestCasesPageAddsUpTheTimes(t *testing.T) {
	page, err := renderCasesPage(fstest.MapFS{
		notesPage:                twoReleases,
		casesDir + "/a_test.go":  {Data: []byte("package e2e\n// One.\nfunc TestA_B() {}\n// Two.\nfunc TestA_C() {}\n")},
		resultsDir + "/A_B.json": {Data: []byte(`{"took": 3600}`)},
		resultsDir + "/A_C.json": {Data: []byte(`{"took": 1800}`)},
	})
	if err != nil || !strings.Contains(string(page), " 1.5 hours") {
		t.Errorf("%v:\n%s", err, page)
	}
}
