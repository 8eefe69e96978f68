package diff

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/hint"
	"muster/internal/base/urltext"
	"muster/internal/generate/redact"
	"muster/internal/plan"
)

// FindLikelyMistakes returns a message for each download whose URL has changed while its digest has not, and for each
// Helm release whose name or namespace has changed.
func FindLikelyMistakes(before, now []Member, hints hint.Formatter) (messages []string) {
	old := map[string]Member{}
	for _, m := range before {
		old[m.Folder()] = m
	}
	for _, m := range now {
		if was, existed := old[m.Folder()]; existed {
			messages = append(messages, findMachineMistakes(was, m, hints)...)
		}
	}
	slices.Sort(messages)
	return slices.Compact(messages)
}

func findMachineMistakes(before, now Member, hints hint.Formatter) []string {
	oldText, _ := before.Read(plan.ConfFile) // other checks report a file that cannot be read or parsed
	newText, _ := now.Read(plan.ConfFile)
	if bytes.Equal(oldText, newText) {
		return nil
	}
	was, _ := plan.VariablesIn(oldText)
	is, _ := plan.VariablesIn(newText)
	messages := append(plan.StaleChartDigests(was.List, is.List, hints),
		renamedReleaseWarnings(parseHelmReleases(was.List), parseHelmReleases(is.List))...)
	for _, file := range plan.MovedFiles(was.List, is.List) {
		if file.HasOnlyNewMirror(was.List, is.List) {
			continue
		}
		messages = append(messages, file.Source+" is a new URL with an old digest: unless it serves the same file, remove the digest "+
			"and run "+hints.Command("pin", "-write"))
	}
	messages = slices.DeleteFunc(messages, hasPlaceholder)
	for i, message := range messages {
		messages[i] = urltext.Hide(message)
	}
	return messages
}

var redactedQueryValuePattern = regexp.MustCompile(`[?&=]` + redact.Mark)

// hasPlaceholder reports whether a message contains a golden file's placeholder for a private name or URL.
// Placeholders are numbered, so they change whenever another private value is added.
func hasPlaceholder(message string) bool {
	return strings.Contains(redactedQueryValuePattern.ReplaceAllString(message, ""), redact.Mark)
}

// helmRelease identifies a Helm release. The chart field omits the version, and is empty for a local chart.
type helmRelease struct{ namespace, name, chart string }

func (r helmRelease) isSameRelease(other helmRelease) bool {
	return r.namespace == other.namespace && r.name == other.name
}

// chartVersionPattern matches the version and everything after it in a chart's digest key or URL.
var chartVersionPattern = regexp.MustCompile(`[:-]v?\d+\.\d+[^/]*$`)

func parseHelmReleases(variable func(name string) []string) (all []helmRelease) {
	for i, name := range variable("ADDON_NAMES") {
		column := func(list string) string {
			if values := variable(list); i < len(values) {
				return values[i]
			}
			return ""
		}
		if namespace := column("ADDON_NAMESPACES"); namespace != "" { // only Helm charts have a namespace
			chart := chartVersionPattern.ReplaceAllString(cmp.Or(column("ADDON_CHARTS"), column("ADDON_URLS")), "")
			all = append(all, helmRelease{namespace, name, chart})
		}
	}
	return all
}

func renamedReleaseWarnings(before, now []helmRelease) (messages []string) {
	for _, added := range now {
		i := slices.IndexFunc(before, func(old helmRelease) bool {
			return (old.name == added.name || old.chart == added.chart) && !slices.ContainsFunc(now, old.isSameRelease)
		})
		if i >= 0 && !slices.ContainsFunc(before, added.isSameRelease) {
			messages = append(messages, fmt.Sprintf("the Helm release %s/%s replaces %s/%s, but Helm cannot rename or move a release: "+
				"a running cluster would get a second installation; restore the old name and namespace, or migrate the data and "+
				"uninstall the old release first", added.namespace, added.name, before[i].namespace, before[i].name))
		}
	}
	return messages
}
