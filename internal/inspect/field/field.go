// Package field looks up the fields of a spec by name. It reads the JSON Schema, so it says what editors and the
// reference say.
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
	// Values are all that the field takes, if they are few.
	Values  []string `json:"values,omitempty"`
	Default any      `json:"default,omitempty"`
	Example any      `json:"example,omitempty"`
	// Keys are those of a block, without the unlisted ones.
	Keys []Key `json:"keys,omitempty"`
}

// Key is a field in a block.
type Key struct {
	Name    string `json:"name"`
	Summary string `json:"summary"`
}

// Summary is the first sentence of the description.
func (f Field) Summary() string { return firstSentence(f.Description) }

// Name is the last key of the path.
func (f Field) Name() string { return f.Path[strings.LastIndex(f.Path, ".")+1:] }

// NotFoundError is the error for a name that no field has.
type NotFoundError struct {
	Name string
	// Suggestions are the paths of the fields that may have been meant.
	Suggestions []string
}

func (u *NotFoundError) Error() string {
	if len(u.Suggestions) == 0 {
		return fmt.Sprintf("the spec has no field %q: gen help spec lists its fields", u.Name)
	}
	return fmt.Sprintf("the spec has no field %q, did you mean %s?", u.Name, strings.Join(u.Suggestions, " or "))
}

// Find returns the fields that a name can mean: a path as messages print it, or the end of one, in any case. A whole
// path means only one field, also without "spec.". A setting that roles, nodes and pools can have too is returned once.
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
	for word, meant := range (spec.Cluster{}).OtherWords().Anywhere.Meant { // such as vip for kubernetes.virtualIP
		if decode.PlainSpelling(word) != decode.PlainSpelling(name) {
			continue
		}
		if found := findByPathSuffix(normalizePath(meant), fields); len(found) > 0 {
			return found, nil
		}
	}
	return nil, &NotFoundError{Name: name, Suggestions: suggestSimilarPaths(wanted, fields)}
}

// userChosenSegmentPattern matches the parts of a path that people choose: the items of lists, and the keys of maps.
var userChosenSegmentPattern = regexp.MustCompile(`\[[^\]]*\]|\.` + mapKeyPlaceholder + `\b`)

func normalizePath(path string) string {
	return strings.ToLower(userChosenSegmentPattern.ReplaceAllString(path, ""))
}

// scopePrefixPattern matches the beginning of the path of a setting for a role, a node or a pool.
var scopePrefixPattern = regexp.MustCompile(`^spec\.(controlPlane|worker|nodes\[\]|pools\[\])\.`)

// findByPathSuffix returns the fields whose path has an end. Of those that say the same in several scopes it returns the widest.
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

// suggestSimilarPaths returns a few fields whose name resembles the last key of a path, and prefers those in the same block.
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
