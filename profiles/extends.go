package profiles

import (
	"bytes"
	"errors"
	"regexp"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// MergeKey makes files add up by path.
func (f File) MergeKey() string { return f.Path.V }

// MergeKey makes units add up by name.
func (u Unit) MergeKey() string { return u.Name.V }

// MergeKey makes package sources add up by name.
func (r Repository) MergeKey() string { return r.Name.V }

// MergedYAML is a profile as one text, with everything that it extends.
type MergedYAML struct {
	Data []byte
	// Files are the files that it was made of, by the name that problems are reported under.
	Files map[string][]byte
	// file is the profile's own file, and overlaid what came of several.
	file     string
	overlaid *decode.OverlayResult
	// builtin are the files that muster brings, and extends is where the profile's own file names the next one.
	builtin map[string]bool
	extends decode.At
	// alias is the name by which the user's files extend a built-in one.
	alias string
	// lineage is that of the profile.
	lineage []string
}

// Origin is where a place of the text was written.
func (t *MergedYAML) Origin(at decode.At) decode.Origin {
	if t.overlaid == nil || !at.Known() {
		return decode.Origin{File: t.file, At: at}
	}
	return t.overlaid.Origin(at)
}

// fileHeader is what a file says about itself before anything else is read.
type fileHeader struct {
	decode.At
	Extends text       `yaml:"extends"`
	Aliases list[text] `yaml:"aliases"`
}

// parseHeader reads a file's header. Whatever is wrong in the file is reported when all of it is read.
func parseHeader(data []byte) fileHeader {
	var h fileHeader
	decode.Some(&h, data)
	return h
}

// Resolve merges a profile with those that it extends. It returns nil after it reported an error, as far as that can be told without
// the merged text: Parse finds the others.
func Resolve(data []byte, file string, problems *problem.List) *MergedYAML {
	return ResolveWith(decode.ReadFile, data, file, problems)
}

// ResolveWith is Resolve for files that read returns.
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

// readBaseProfile reads the profile that another one extends.
func readBaseProfile(read decode.ReadFunc, extends text, file string, above []decode.File, problems *problem.List) (decode.File, bool) {
	refuse := func(instead, format string, args ...any) (decode.File, bool) {
		own := problem.List{File: file}
		own.Errorf(extends.At, instead, format, args...)
		problems.Add(own.Sorted()[0])
		return decode.File{}, false
	}
	if !extends.Set { // Overlay reports that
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
	case err == nil && !bytes.Equal(above[same].Text, data): // a file of the user's own that is called like a built-in one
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

// Parse reads the text and holds it to rules. Problems are reported where the mistakes were written.
func (t *MergedYAML) Parse(problems *problem.List, rules ...func(*Profile, *problem.List)) *Profile {
	own := problem.List{File: t.file}
	p := &Profile{}
	decode.Into(p, t.Data, &own)
	p.lineage = t.lineage
	p.applyAliasImage(t.alias, func(s ImageSource) bool { return !t.builtin[t.Origin(s.URL.At).File] })
	p.applyRules(rules, &own)
	for _, found := range own.Sorted() {
		origin := t.Origin(found.At)
		if t.builtin[origin.File] { // where nobody can mend what does not fit the user's own file
			at := t.nearestPosition(found.Path)
			origin = decode.Origin{File: t.file, At: decode.At{Path: found.Path, Line: at.Line, Column: at.Column}}
		}
		found.File, found.At = origin.File, origin.At
		problems.Add(found)
	}
	return p
}

// nearestPosition returns the place of the smallest part around a path that the profile's own file has, or else of extends.
func (t *MergedYAML) nearestPosition(path string) decode.At {
	own, places := &Profile{}, map[string]decode.At{}
	decode.IntoPart(own, t.Files[t.file], &problem.List{})
	decode.Walk(own, func(part decode.Part) bool {
		places[part.At.Path] = part.At
		return true
	})
	if item := listIndexPattern.FindStringIndex(path); item != nil { // it has another number there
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

// CheckWithoutBase holds to rules what a file says itself, without the profiles that it extends: so much can be told
// if they cannot be merged.
func CheckWithoutBase(data []byte, file string, problems *problem.List, rules ...func(*Profile, *problem.List)) {
	own := problem.List{File: file}
	p := &Profile{}
	decode.IntoPart(p, data, &own)
	p.applyRules(rules, &own)
	for _, found := range own.Sorted() {
		problems.Add(found)
	}
}

// applyRules applies the rules. They are silent about values that could not be read; a file that is no profile has none.
func (p *Profile) applyRules(rules []func(*Profile, *problem.List), problems *problem.List) {
	p.migrateRuntimeService(problems)
	if !p.Known() || (!p.Name.Known() && !p.Extends.Known() && !p.Format.Known()) {
		return
	}
	for _, rule := range rules {
		rule(p, problems)
	}
}
