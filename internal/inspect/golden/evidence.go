package golden

import (
	"path/filepath"
	"strings"

	"muster/internal/decode"
	"muster/internal/generate/redact"
)

// ReadClusterID returns the cluster that the golden files in dir belong to, or false if dir has no golden files.
func ReadClusterID(dir string) (ClusterID, bool) {
	data, err := decode.ReadFile(filepath.Join(dir, MachinesFile), maxFileSize)
	if err != nil {
		return ClusterID{}, false
	}
	_, clusters := decodeFile(data)
	if len(clusters) == 0 {
		return ClusterID{}, false
	}
	return clusters[0], true
}

// KeepsPlaceholders reports whether every redacted line in the old golden files is still present in the new ones, in a
// section with the same title.
func (f Files) KeepsPlaceholders(changes []Change) bool {
	kept := map[section]bool{}
	for _, text := range f.Texts {
		for _, line := range redactedLines(text) {
			kept[line] = true
		}
	}
	for _, c := range changes {
		for _, line := range redactedLines(c.Old) {
			if !kept[line] {
				return false
			}
		}
	}
	return true
}

// redactedLines returns the lines that contain a placeholder, or whose section title contains one.
func redactedLines(text string) (all []section) {
	for title, body := range parseSections(text) {
		for line := range strings.Lines(body) {
			if strings.Contains(title+line, redact.Mark) {
				all = append(all, section{title, line})
			}
		}
	}
	return all
}
