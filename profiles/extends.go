package profiles

import (
	"bytes"
	"errors"
	"regexp"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// MergeKey returns the path, by which files are merged when a profile extends another.
func (f File) MergeKey() string { return f.Path.V }

// MergeKey returns the name, by which units are merged when a profile extends another.
func (u Unit) MergeKey() string { return u.Name.V }

// MergeKey returns the name, by which repositories are merged when a profile extends another.
func (r Repository) MergeKey() string { return r.Name.V }

// MergedYAML is the YAML of a profile, merged with all profiles that it extends.
type MergedYAML struct {
	Data []byte
	// Files holds the contents of the merged files, keyed by the file name that error messages use.
	Files map[string][]byte
	// file is the name of the profile's top-level file. overlaid is the merge result, or nil if the profile extends
	// nothing.
	file     string
	overlaid *decode.OverlayResult
	// builtin marks the files that are built into Muster. extends is the position of the extends key in the top-level
	// file.
	builtin map[string]bool
	extends decode.At
	// alias is the name under which the user's files extend a built-in profile.
	alias string
	// lineage is the value for Profile.Lineage.
	lineage []string
}

// Origin maps a position in the merged YAML to the file and position that it came from.
func (t *MergedYAML) Origin(at decode.At) decode.Origin {
	if t.overlaid == nil || !at.Known() {
		return decode.Origin{File: t.file, At: at}
	}
	return t.overlaid.Origin(at)
}

// fileHeader holds the keys of a profile file that are read before the rest.
type fileHeader struct {
	decode.At
	Extends text       `yaml:"extends"`
	Aliases list[text] `yaml:"aliases"`
}

// parseHeader reads a profile file's header. It ignores errors, which are reported when the whole file is parsed.
func parseHeader(data []byte) fileHeader {
	var h fileHeader
	decode.Some(&h, data)
	return h
}

// Resolve merges a profile with the profiles that it extends. It reports errors that prevent merging, and then returns
// nil. Parse reports all other errors.
func Resolve(data []byte, file string, problems *problem.List) *MergedYAML {
	return ResolveWith(decode.ReadFile, data, file, problems)
}

// ResolveWith is like Resolve, but uses read to load files.
func ResolveWith(read decode.ReadFunc, data []byte, file string, problems *problem.List) *MergedYAML {
	t := &MergedYAML{Data: data, Files: map[string][]byte{file: data}, file: file, builtin: map[string]bool{}}
	layers := []decode.File{{Name: file, Text: data}}
	found := true
	for {
		last := &layers[len(layers)-1]
		h := parseHeader(last.Text)
		if len(layers) == 1 {
			t.extends = h.Extends.At
		}
		if last.Part = h.Extends.Known(); !last.Part {
			break
		}
		next, ok := readBaseProfile(read, h.Extends, last.Name, layers, problems)
		if found = ok; !found {
			break
		}
		layers = append(layers, next)
		t.Files[next.Name] = next.Text
		t.builtin[next.Name] = !IsPath(h.Extends.V)
		if t.builtin[next.Name] && t.alias == "" {
			t.alias = h.Extends.V
		}
	}
	if found && len(layers) == 1 {
		return t
	}
	slices.Reverse(layers)
	t.overlaid = decode.Overlay[Profile](layers, problems)
	if t.overlaid == nil || !found {
		return nil
	}
	t.Data = t.overlaid.Text
	t.lineage = sameOSLineage(layers)
	return t
}

// readBaseProfile reads the profile that an extends key refers to.
func readBaseProfile(read decode.ReadFunc, extends text, file string, above []decode.File, problems *problem.List) (decode.File, bool) {
	refuse := func(instead, format string, args ...any) (decode.File, bool) {
		own := problem.List{File: file}
		own.Errorf(extends.At, instead, format, args...)
		problems.Add(own.Sorted()[0])
		return decode.File{}, false
	}
	if !extends.Set { // decode.Overlay reports the invalid value
		return decode.File{}, false
	}
	name := extends.V
	next, data, err := Find(name)
	if IsPath(name) {
		next = ResolveRelativePath(file, name)
		data, err = read(next, decode.MaxSize)
	}
	advice, path := LooksLikePath(name)
	same := slices.IndexFunc(above, func(f decode.File) bool { return f.Name == next })
	switch {
	case err == nil && same < 0:
		return decode.File{Name: next, Text: data}, true
	case err == nil && !bytes.Equal(above[same].Text, data): // the user's file has the same name as a built-in profile
		return decode.File{Name: "built-in " + next, Text: data}, true
	case err == nil:
		return refuse("extend another profile, or repeat the keys instead", "%s extends this file in turn", name)
	case errors.As(err, new(decode.TooLargeError)):
		return refuse("check that this is the right file", "the profile cannot be read: %v", err)
	case IsPath(name):
		return refuse("name a built-in profile, or a file by its path from this one", "the profile cannot be read: %v", err)
	case path:
		return refuse(advice, "a profile's path starts with ./, ../ or /")
	default:
		return refuse(UnknownNameAdvice(name, AllNames()), "there is no profile %q", name)
	}
}

// Parse decodes the merged YAML and applies the rules. Problems are reported at their position in the original files.
func (t *MergedYAML) Parse(problems *problem.List, rules ...func(*Profile, *problem.List)) *Profile {
	own := problem.List{File: t.file}
	p := &Profile{}
	decode.Into(p, t.Data, &own)
	p.lineage = t.lineage
	p.applyAliasImage(t.alias, func(s ImageSource) bool { return !t.builtin[t.Origin(s.URL.At).File] })
	p.applyRules(rules, &own)
	for _, found := range own.Sorted() {
		origin := t.Origin(found.At)
		if t.builtin[origin.File] { // users cannot edit a built-in file, so report the problem in their file
			at := t.nearestPosition(found.Path)
			origin = decode.Origin{File: t.file, At: decode.At{Path: found.Path, Line: at.Line, Column: at.Column}}
		}
		found.File, found.At = origin.File, origin.At
		problems.Add(found)
	}
	return p
}

// nearestPosition returns the position of path, or of its nearest parent, in the profile's top-level file. It falls
// back to the position of the extends key.
func (t *MergedYAML) nearestPosition(path string) decode.At {
	own, places := &Profile{}, map[string]decode.At{}
	decode.IntoPart(own, t.Files[t.file], &problem.List{})
	decode.Walk(own, func(part decode.Part) bool {
		places[part.At.Path] = part.At
		return true
	})
	if item := listIndexPattern.FindStringIndex(path); item != nil { // list indexes differ between the merged YAML and the file
		path = path[:item[0]]
	}
	for ; path != ""; path = decode.ParentPath(path) {
		if at := places[path]; at.Known() {
			return at
		}
	}
	return t.extends
}

var listIndexPattern = regexp.MustCompile(`\[[0-9]`)

// CheckWithoutBase applies the rules to one file, ignoring the profiles that it extends. It is the fallback if the
// profiles cannot be merged.
func CheckWithoutBase(data []byte, file string, problems *problem.List, rules ...func(*Profile, *problem.List)) {
	own := problem.List{File: file}
	p := &Profile{}
	decode.IntoPart(p, data, &own)
	p.applyRules(rules, &own)
	for _, found := range own.Sorted() {
		problems.Add(found)
	}
}

// applyRules runs the rules on the profile. Rules ignore values that failed to decode. No rule runs if the file is not
// a profile at all.
func (p *Profile) applyRules(rules []func(*Profile, *problem.List), problems *problem.List) {
	p.migrateRuntimeService(problems)
	if !p.Known() || (!p.Name.Known() && !p.Extends.Known() && !p.Format.Known()) {
		return
	}
	for _, rule := range rules {
		rule(p, problems)
	}
}
