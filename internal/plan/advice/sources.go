package advice

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

var sourceRules = []func(*checker, plan.Machine){ruleSourceDisabled, ruleSourceConflicts}

// Rule: No snippet adds a package source if the spec has a mirror of the OS, because Muster then disables it (a notice).
func ruleSourceDisabled(c *checker, m plan.Machine) {
	for _, f := range m.Target.FromSnippets.Files {
		if len(sourcesIn(f.Path.V, f.Contents.V)) > 0 && m.DisablesOtherSources() {
			c.notice(f.Path.At, "add it to packages.repositories if nodes need it later",
				"Muster disables this package source after the snippets have run, because the spec has a mirror of the OS")
		}
	}
}

func sourcesIn(file, text string) []mirror.Source {
	return mirror.SourcesIn(node.File{Path: file, Contents: []byte(text)})
}

var (
	debLine  = regexp.MustCompile(`\bdeb +(\[[^]]*] *)?https?://[^"'\n|>]+`)
	listFile = regexp.MustCompile(`/etc/apt/sources\.list(\.d/[\w.-]+\.list)?`)
)

// Rule: No file repeats another apt source with a different signed-by or trusted option, because apt then reads no source
// at all. Neither does a command of a snippet (a warning).
func ruleSourceConflicts(c *checker, m plan.Machine) {
	if m.Profile.Packages.Manager.V != "apt" {
		return
	}
	for _, s := range sayings(m) {
		if spec.IsInSnippet(s.at) && m.DisablesOtherSources() {
			continue
		}
		sources := sourcesIn(s.file, s.text)
		report := c.refuse
		if s.isScript && spec.IsInSnippet(s.at) {
			sources = sourcesWrittenBy(s.text)
			report = c.warn
		}
		for _, source := range sources {
			planned := mirror.Sources(m)
			if i := slices.IndexFunc(planned, source.ConflictsWith); i >= 0 {
				report(s.at, "remove this source",
					"%s has the same repository with a different signed-by or trusted option, so apt fails", planned[i].File)
			}
		}
	}
}

// sourcesWrittenBy finds commands like: echo "deb URL SUITE" >FILE.
func sourcesWrittenBy(script string) (sources []mirror.Source) {
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		sources = append(sources, sourcesIn(listFile.FindString(line), debLine.FindString(line))...)
	}
	return sources
}
