package plan

import (
	"maps"
	"slices"
	"strings"

	"muster/internal/base/hint"
)

// DigestVariableByURLVariable has the variables of ConfFile with digests, by those with the URLs.
var DigestVariableByURLVariable = map[string]string{"ADDON_URLS": "ADDON_SHA256", "BINARY_URLS": "BINARY_DIGESTS",
	"DOWNLOAD_URLS": "DOWNLOAD_SHA256",
	"HELM_URL":      "HELM_SHA256", "IMAGE_URLS": "IMAGE_SHA256"}

// MovedFile is a file with a new source and its old digest. A machine that has the old file keeps it, and a new one fails
// unless the new source has the same file.
type MovedFile struct{ Source, Digest string }

// MovedFiles returns the files with a new URL. before and now return a variable of two versions of a ConfFile.
func MovedFiles(before, now func(name string) []string) (all []MovedFile) {
	for _, urls := range slices.Sorted(maps.Keys(DigestVariableByURLVariable)) {
		if urls == "BINARY_URLS" { // their digests are looked up by the publishers' URLs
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

// StaleChartDigests has a message for each chart with the digest of another version, as after replacing the version
// everywhere in the spec. That is never right, because a chart's file contains its version.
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

// chartVersion returns what Helm compares of the version in a chart's key.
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
