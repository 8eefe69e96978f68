// Package field looks up the documentation of spec fields by name, for gen help FIELD. It reads the spec's JSON
// Schema, so its descriptions match those in editors and in the reference. Start reading at Find.
package field

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// Field describes one key of a spec.
type Field struct {
	Path        string `json:"path"`
	Type        string `json:"type"`
	Description string `json:"description"`
	Required    bool   `json:"required"`
	// Values lists the allowed values if the field is an enum.
	Values  []string `json:"values,omitempty"`
	Default any      `json:"default,omitempty"`
	Example any      `json:"example,omitempty"`
	// Keys lists the nested fields of a block, except those with the struct tag unlisted.
	Keys []Key `json:"keys,omitempty"`
}

// Key is the name and short description of a field inside a block.
type Key struct {
	Name    string `json:"name"`
	Summary string `json:"summary"`
}

// Summary returns the first sentence of the description.
func (f Field) Summary() string { return firstSentence(f.Description) }

// Name returns the last key of the field's path.
func (f Field) Name() string { return f.Path[strings.LastIndex(f.Path, ".")+1:] }

// NotFoundError is returned if no field has the requested name.
type NotFoundError struct {
	Name string
	// Suggestions are the paths of fields with a similar name.
	Suggestions []string
}

func (u *NotFoundError) Error() string {
	if len(u.Suggestions) == 0 {
		return fmt.Sprintf("the spec has no field %q: gen help spec lists its fields", u.Name)
	}
	return fmt.Sprintf("the spec has no field %q, did you mean %s?", u.Name, strings.Join(u.Suggestions, " or "))
}

// Find returns the fields that match a name, ignoring case. The name is a path as error messages print it, or a suffix
// of such a path. A full path, with or without "spec.", matches exactly one field. A setting that also exists for
// roles, nodes and pools is returned only once.
func Find(name string) ([]Field, error) {
	fields, err := loadAllFields()
	if err != nil {
		return nil, err
	}
	wanted := normalizePath(name)
	for _, whole := range []string{wanted, "spec." + wanted} {
		if i := slices.IndexFunc(fields, func(f Field) bool { return normalizePath(f.Path) == whole }); i >= 0 {
			return fields[i : i+1], nil
		}
	}
	if found := findByPathSuffix(wanted, fields); len(found) > 0 {
		return found, nil
	}
	for word, meant := range (spec.Cluster{}).OtherWords().Anywhere.Meant { // synonyms, such as vip for kubernetes.virtualIP
		if decode.PlainSpelling(word) != decode.PlainSpelling(name) {
			continue
		}
		if found := findByPathSuffix(normalizePath(meant), fields); len(found) > 0 {
			return found, nil
		}
	}
	return nil, &NotFoundError{Name: name, Suggestions: suggestSimilarPaths(wanted, fields)}
}

// userChosenSegmentPattern matches the path segments that the user chooses: list indexes and map keys.
var userChosenSegmentPattern = regexp.MustCompile(`\[[^\]]*\]|\.` + mapKeyPlaceholder + `\b`)

func normalizePath(path string) string {
	return strings.ToLower(userChosenSegmentPattern.ReplaceAllString(path, ""))
}

// scopePrefixPattern matches the path prefix of a setting for a role, a node or a pool.
var scopePrefixPattern = regexp.MustCompile(`^spec\.(controlPlane|worker|nodes\[\]|pools\[\])\.`)

// findByPathSuffix returns the fields whose path ends with the given suffix. If the same field exists in several
// scopes, it is returned once, preferably with its cluster-wide path.
func findByPathSuffix(end string, fields []Field) (found []Field) {
	seen := map[[2]string]bool{}
	for _, scoped := range []bool{false, true} {
		for _, f := range fields {
			if scopePrefixPattern.MatchString(f.Path) != scoped || !strings.HasSuffix(normalizePath(f.Path), "."+end) {
				continue
			}
			meaning := [2]string{scopePrefixPattern.ReplaceAllString(f.Path, "spec."), f.Description}
			if !seen[meaning] {
				found = append(found, f)
			}
			seen[meaning] = true
		}
	}
	return found
}

// suggestSimilarPaths returns the paths of a few fields whose name resembles the last key of wanted. It prefers fields
// in the same block.
func suggestSimilarPaths(wanted string, fields []Field) (paths []string) {
	const most = 4
	cut := strings.LastIndex(wanted, ".") + 1
	var names []string
	for _, f := range fields {
		names = append(names, f.Name())
	}
	slices.Sort(names)
	name := strings.ToLower(problem.Nearest(wanted[cut:], slices.Compact(names)))
	found := findByPathSuffix(strings.TrimPrefix(wanted[:cut], "spec.")+name, fields)
	if len(found) == 0 {
		found = findByPathSuffix(name, fields)
	}
	for _, f := range found[:min(len(found), most)] {
		paths = append(paths, f.Path)
	}
	return paths
}
