package plan

import (
	"maps"
	"slices"
	"strings"

	"muster/internal/base/hint"
	"muster/internal/spec"
)

// DigestVariableByURLVariable maps each node.conf variable that holds URLs to the variable that holds their digests.
var DigestVariableByURLVariable = map[string]string{"ADDON_URLS": "ADDON_SHA256", "BINARY_URLS": "BINARY_DIGESTS",
	"DOWNLOAD_URLS": "DOWNLOAD_SHA256",
	"HELM_URL":      "HELM_SHA256", "IMAGE_URLS": "IMAGE_SHA256"}

// MovedFile is a download whose source has changed while its digest has not. An existing machine keeps its copy, but a
// new machine fails unless the new source serves the same file.
type MovedFile struct{ Source, Digest string }

// MovedFiles returns the downloads whose URL has changed while their digest has not. before and now look up a variable
// in the old and the new node.conf.
func MovedFiles(before, now func(name string) []string) (all []MovedFile) {
	for _, urls := range slices.Sorted(maps.Keys(DigestVariableByURLVariable)) {
		if urls == "BINARY_URLS" { // the digests of binaries are looked up by upstream URL
			continue
		}
		digests := DigestVariableByURLVariable[urls]
		old := pairSourcesWithDigests(before(urls), before(digests))
		for _, file := range pairSourcesWithDigests(now(urls), now(digests)) {
			if slices.Contains(before(digests), file.Digest) && !slices.Contains(old, file) {
				all = append(all, file)
			}
		}
	}
	return all
}

// HasOnlyNewMirror reports whether the file has the same upstream as before, because a mirror was added, moved or
// removed. A chart from a repository has a URL only on a mirror.
func (m MovedFile) HasOnlyNewMirror(before, now func(name string) []string) bool {
	oldCharts := pairSourcesWithDigests(before("ADDON_CHARTS"), before("ADDON_SHA256"))
	for _, chart := range pairSourcesWithDigests(now("ADDON_CHARTS"), now("ADDON_SHA256")) {
		if chart.Digest == m.Digest && slices.Contains(oldCharts, chart) {
			return true
		}
	}
	for urls, digests := range DigestVariableByURLVariable {
		for _, old := range pairSourcesWithDigests(before(urls), before(digests)) {
			if old.Digest == m.Digest && spec.HaveSameUpstream(old.Source, m.Source) {
				return true
			}
		}
	}
	return false
}

// StaleChartDigests returns a message for each chart whose version has changed while its digest has not, as after a
// search and replace in the spec. Such a digest is always wrong, because a chart archive contains its version.
func StaleChartDigests(before, now func(name string) []string, hints hint.Formatter) (messages []string) {
	old := pairSourcesWithDigests(before("ADDON_CHARTS"), before("ADDON_SHA256"))
	for _, chart := range pairSourcesWithDigests(now("ADDON_CHARTS"), now("ADDON_SHA256")) {
		if slices.ContainsFunc(old, func(was MovedFile) bool {
			return was.Digest == chart.Digest && was.chartVersion() != chart.chartVersion()
		}) &&
			!slices.Contains(old, chart) {
			messages = append(messages, chart.Source+" has the digest of another version: remove it from kubernetes.digests, "+
				"and run "+hints.Command("pin", "-write"))
		}
	}
	return messages
}

// chartVersion returns the chart version in Source as Helm compares it: without a leading v and without build
// metadata.
func (m MovedFile) chartVersion() string {
	version, _, _ := strings.Cut(m.Source[strings.LastIndexByte(m.Source, ':')+1:], "+")
	return strings.TrimPrefix(version, "v")
}

func pairSourcesWithDigests(sources, digests []string) (all []MovedFile) {
	for i := range min(len(sources), len(digests)) {
		if sources[i] != "" && digests[i] != "" {
			all = append(all, MovedFile{sources[i], digests[i]})
		}
	}
	return all
}
