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

var sourceRules = []func(*checker, plan.Machine){ruleNoSnippetPackageSourcesWithOSMirror, ruleNoConflictingAptSources}

// Rule: A snippet should not add a package source if the spec has a mirror of the OS packages, because Muster then
// disables that source (a notice).
func ruleNoSnippetPackageSourcesWithOSMirror(c *checker, m plan.Machine) {
	for _, f := range m.Target.FromSnippets.Files {
		if len(parsePackageSources(f.Path.V, f.Contents.V)) > 0 && m.DisablesOtherPackageSources() {
			c.notice(f.Path.At, "add it to packages.repositories if nodes need it later",
				"Muster disables this package source after the snippets have run, because the spec has a mirror of the OS")
		}
	}
}

func parsePackageSources(file, text string) []mirror.PackageSource {
	return mirror.ParsePackageSources(node.File{Path: file, Contents: []byte(text)})
}

var (
	debLinePattern     = regexp.MustCompile(`\bdeb +(\[[^]]*] *)?https?://[^"'\n|>]+`)
	aptListFilePattern = regexp.MustCompile(`/etc/apt/sources\.list(\.d/[\w.-]+\.list)?`)
)

// Rule: A file must not repeat an apt source with a different signed-by or trusted option, because apt then rejects
// all sources. A snippet's command that adds such a source gets a warning.
func ruleNoConflictingAptSources(c *checker, m plan.Machine) {
	if m.Profile.Packages.Manager.V != "apt" {
		return
	}
	for _, s := range collectUserTexts(m) {
		if spec.IsInSnippet(s.at) && m.DisablesOtherPackageSources() {
			continue
		}
		sources := parsePackageSources(s.file, s.text)
		report := c.reportError
		if s.isScript && spec.IsInSnippet(s.at) {
			sources = aptSourcesWrittenByScript(s.text)
			report = c.warn
		}
		for _, source := range sources {
			planned := mirror.PackageSources(m)
			if i := slices.IndexFunc(planned, source.ConflictsWith); i >= 0 {
				report(s.at, "remove this source",
					"%s has the same repository with a different signed-by or trusted option, so apt fails", planned[i].File)
			}
		}
	}
}

// aptSourcesWrittenByScript returns the apt sources that a script adds with commands like: echo "deb URL SUITE" >FILE.
func aptSourcesWrittenByScript(script string) (sources []mirror.PackageSource) {
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		sources = append(sources, parsePackageSources(aptListFilePattern.FindString(line), debLinePattern.FindString(line))...)
	}
	return sources
}
