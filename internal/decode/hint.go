package decode

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// Words are the words of other tools that people write into a file.
type Words struct {
	// Anywhere are words that mean the same in every structure.
	Anywhere Hints
	// In are the words of single structures. They also count in the structures that these are inlined into.
	In map[reflect.Type]Hints
	// merged has what hints has returned.
	merged map[wordsOf]Hints
	// load returns the words when the first of them is asked for: a file without mistakes needs none.
	load func() Words
}

func (w *Words) loaded() *Words {
	if w.load != nil {
		*w = w.load()
	}
	return w
}

// Hints are answers to unknown keys.
type Hints struct {
	// Meant maps a word to the key that is meant: a key of the structure, or a path that begins in it or in one
	// around it.
	Meant map[string]string
	// Instead maps a word to what to write in its place. "KEY: VALUE" stands for a value that is not one of an
	// enumeration, or that is written where the structure is meant. A word that ends in * stands for all that begin so
	// and have no answer of their own.
	Instead map[string]string
	// Wraps maps a word to the path of the block whose keys other tools have below this word, or to "." for the structure
	// itself. The keys in it get their answers as if they were in that block. What to write for the word is in Instead.
	Wraps map[string]string
	// Refused are keys that are left out on purpose, with the reason or what to write.
	Refused map[string]string
	// Unfit are keys that are read and then refused by a rule with its reason. They are never proposed.
	Unfit []string
}

// of returns the words that count in a structure.
func (w *Words) of(t reflect.Type) Hints { return w.hints(wordsOf{t, true}) }

// wordsOf names the words of a structure, with or without those that count anywhere.
type wordsOf struct {
	structure reflect.Type
	anywhere  bool
}

func (w *Words) hints(of wordsOf) Hints {
	all, known := w.loaded().merged[of]
	if known {
		return all
	}
	all = Hints{Meant: map[string]string{}, Instead: map[string]string{}, Refused: map[string]string{}, Wraps: map[string]string{}}
	if of.anywhere {
		all.add(w.Anywhere)
	}
	w.add(&all, of.structure)
	if w.merged == nil {
		w.merged = map[wordsOf]Hints{}
	}
	w.merged[of] = all
	return all
}

// add adds the words of the structures that are inlined into one, and then its own.
func (w *Words) add(all *Hints, t reflect.Type) {
	for i := range t.NumField() {
		if f := t.Field(i); f.Anonymous && f.Type != reflect.TypeFor[At]() {
			w.add(all, f.Type)
		}
	}
	all.add(w.In[t])
}

// add adds the words of a narrower place. They replace those of wider ones.
func (h *Hints) add(own Hints) {
	all := []map[string]string{h.Meant, h.Instead, h.Refused}
	for i, words := range []map[string]string{own.Meant, own.Instead, own.Refused} {
		for word, answer := range words {
			for _, others := range all {
				delete(others, PlainSpelling(word))
			}
			all[i][PlainSpelling(word)] = answer
		}
	}
	for word, path := range own.Wraps {
		h.Wraps[PlainSpelling(word)] = path
	}
	h.Unfit = append(h.Unfit, own.Unfit...)
}

// byBeginning returns what to write for all words that begin like one, by the longest beginning.
func (h *Hints) byBeginning(spelling string) string {
	for end := len(spelling); end > 0; end-- {
		if instead := h.Instead[spelling[:end]+"*"]; instead != "" {
			return instead
		}
	}
	return ""
}

// PlainSpelling is the same for podSubnet, pod-subnet, pod_subnet and PodSubnet. People write keys in the style of the tool that they
// know.
func PlainSpelling(word string) string { return strings.ToLower(separators.Replace(word)) }

var separators = strings.NewReplacer("-", "", "_", "")

// offered are the structure's keys that may be proposed.
func (s spot) offered() map[string]reflect.StructField {
	fields := maps.Clone(fieldsOf(s.structure))
	for _, key := range s.words.loaded().In[s.structure].Unfit {
		delete(fields, key)
	}
	return fields
}

// seenFrom shortens a path by the part that its reader sees already: at spec.commands the path commands.before is
// before.
func seenFrom(place, path string) string {
	for i := range path {
		if path[i] == '.' && strings.HasSuffix("."+place, "."+path[:i]) {
			return path[i+1:]
		}
	}
	return path
}

// meant is the key that an unknown key probably means.
type meant struct {
	keys []string
	at   At
	// value is read as that of the meant key. It is nil if it does not look like one.
	value *yaml.Node
}

// readMeant reads the value of an unknown key into the key that is meant, unless the file has that one too. The meant
// key then at least counts as set, so that nothing reports it as missing.
func (d *decoder) readMeant(m meant, v reflect.Value, path string) {
	var f field
	for i, key := range m.keys {
		f = field{fieldsOf(v.Type())[key], key, m.at.Path}
		v = v.FieldByIndex(f.Index)
		path = JoinPath(path, key)
		switch {
		case placeOf(v).Known() && i == len(m.keys)-1:
			return
		case placeOf(v).Known():
		case i == len(m.keys)-1:
			setAt(v, m.at)
		default:
			setAt(v, At{Path: path, Line: m.at.Line, Column: m.at.Column})
		}
	}
	if len(m.keys) > 0 && m.value != nil {
		d.read(v, f, m.value)
	}
}

// unknown reports a key in the mapping at path that the innermost structure does not have, and returns the key that it probably means.
func (d *decoder) unknown(key, value *yaml.Node, path string) (m meant) {
	s := d.around[len(d.around)-1]
	hints, keys := d.words.of(s.structure), slices.Sorted(maps.Keys(s.offered()))
	m.at = place(key, JoinPath(path, key.Value))
	if strings.Contains(key.Value, noBreakSpace) {
		d.problems.Errorf(m.at, plainSpaces, noBreakMessage)
		word, _, _ := strings.Cut(strings.Trim(key.Value, noBreakSpace+" "), ":")
		if slices.Contains(keys, word) {
			m.keys = []string{word}
		}
		return m
	}
	if name, lacks := lacksSpaceAfterColon(key.Value, s.offered()); lacks && value.Tag == "!!null" {
		d.problems.Errorf(m.at, missingSpaceAdvice(name), missingSpaceMessage)
		m.keys = []string{name}
		return m
	}
	spelling := PlainSpelling(key.Value)
	word := cmp.Or(seenFrom(s.path, hints.Meant[spelling]), problem.Nearest(key.Value, keys))
	instead := hints.Instead[spelling]
	if i := slices.IndexFunc(keys, func(own string) bool { return PlainSpelling(own) == spelling }); i >= 0 {
		word, instead = keys[i], ""
	}
	if instead == "" && !d.mayGuess(key.Value) {
		instead = mayStand(keys, s.path)
	}
	if instead == "" {
		found, inside := d.find(cmp.Or(word, key.Value), value)
		if word == "" && len(found) == 1 && found[0].key() != key.Value {
			word = found[0].key()
		}
		instead = cmp.Or(advise(found, inside, word), hints.byBeginning(spelling))
		if instead == "" {
			instead = cmp.Or(d.elsewhere(spelling), mayStand(keys, s.path))
		}
		if len(found) == 1 && inside && found[0].plain {
			m.keys = found[0].keys
			if found[0].fits {
				m.value = value
			}
		}
	}
	d.problems.Errorf(m.at, instead, "unknown key")
	d.wrapped(key, value, path)
	return m
}

// mostGuesses is how many different unknown keys of a file are looked for in all other blocks, which takes milliseconds each.
const mostGuesses = 50

func (d *decoder) mayGuess(key string) bool {
	if d.guessed == nil {
		d.guessed = map[string]bool{}
	}
	if len(d.guessed) < mostGuesses {
		d.guessed[key] = true
	}
	return d.guessed[key]
}

// wrapped reports the unknown keys in the value of a word that other tools have around the keys of a block.
func (d *decoder) wrapped(key, value *yaml.Node, path string) {
	in := d.around[len(d.around)-1]
	block := d.words.of(in.structure).Wraps[PlainSpelling(key.Value)]
	if block == "" || value.Kind != yaml.MappingNode {
		return
	}
	if block != "." {
		at, ok := in.follow(strings.Split(block, "."))
		if ok {
			in, ok = at.into(at.key(), at.field)
		}
		if !ok { // such as a pool's network, which is refused
			return
		}
	}
	d.around = append(d.around, spot{structure: in.structure, words: in.words, path: in.path, plain: true})
	defer func() { d.around = d.around[:len(d.around)-1] }()
	d.keys(reflect.New(in.structure).Elem(), value, JoinPath(path, key.Value))
}

// elsewhere returns the answer to a word that another block has it for: the nearest one below the innermost structure, or below those
// around it. It returns "" if several blocks are as near and have different answers.
func (d *decoder) elsewhere(spelling string) string {
	for _, around := range slices.Backward(d.around) {
		answers := nearest(around, func(at spot) (string, bool) {
			answer := at.answer(spelling)
			return answer, answer != ""
		})
		if answers = slices.Compact(answers); len(answers) == 1 {
			return answers[0]
		} else if len(answers) > 1 {
			break
		}
	}
	return ""
}

// answer is what a structure's own words say about a word, for a reader who is elsewhere.
func (s spot) answer(spelling string) string {
	hints := s.words.hints(wordsOf{s.structure, false})
	if meant := hints.Meant[spelling]; meant != "" {
		if at, ok := s.follow(strings.Split(meant, ".")); ok {
			return "use " + JoinPath(at.path, at.key())
		}
	}
	instead := cmp.Or(hints.Refused[spelling], hints.Instead[spelling])
	if startsWithKey.MatchString(instead) && !strings.Contains(instead, " under ") {
		return "under " + s.path + " " + instead
	}
	return instead
}

// startsWithKey matches advice to add a key to the block that it is about.
var startsWithKey = regexp.MustCompile(`^(set|use|add) [a-zA-Z]+: `)

// mayStand lists the keys that a structure has, for a key that means nothing.
func mayStand(keys []string, path string) string {
	if len(keys) == 0 { // a block without keys, which is there or not
		return fmt.Sprintf("remove it, and set %s: {}", path[strings.LastIndex(path, ".")+1:])
	}
	return "the keys here are " + strings.Join(keys, ", ")
}

// spot is a place for a key in the types, seen from the structure that is being read.
type spot struct {
	structure reflect.Type
	words     *Words
	// path is the structure's path, with [] for any item of a list and NAME for any key of a map.
	path string
	// keys lead from the structure that is being read to the spot. plain is true if they pass through no list or map.
	keys  []string
	plain bool
	// field is the field of the last key. fits is true if the value looks like one of the field's type.
	field reflect.StructField
	fits  bool
}

// key is the last key.
func (s spot) key() string { return s.keys[len(s.keys)-1] }

// find looks for a key or a path of keys: first in the innermost structure and below it (inside), then in the
// structures around it. It returns the nearest places, and of these only the ones that fit the value if any does.
func (d *decoder) find(wanted string, value *yaml.Node) (found []spot, inside bool) {
	for i := len(d.around) - 1; i >= 0; i-- {
		found = nearest(d.around[i], func(at spot) (spot, bool) { return at.follow(strings.Split(wanted, ".")) })
		for j := range found {
			found[j].fits = takes(found[j].field.Type, value)
		}
		if fit := slices.DeleteFunc(slices.Clone(found), func(s spot) bool { return !s.fits }); len(fit) > 0 {
			found = fit
		}
		if len(found) > 0 {
			return found, i == len(d.around)-1
		}
	}
	return nil, false
}

// The most places that an advice names, and the most keys of the same name with different meanings.
const (
	maxPlaces = 4
	maxKinds  = 2
)

// advise says where a key belongs that is written at another place or with another word. It returns "" if there are
// too many places.
func advise(found []spot, inside bool, word string) string {
	var places []string
	kinds := map[string]bool{}
	for _, s := range found {
		if s.path != "" {
			places = append(places, s.path)
		}
		kinds[s.field.Name+string(s.field.Tag)] = true
	}
	switch {
	case len(found) == 0 || len(found) > maxPlaces || len(kinds) > maxKinds || (len(places) == 0 && word == ""):
		return ""
	case word != "" && inside:
		return fmt.Sprintf("did you mean %s?", strings.Join(found[0].keys, "."))
	case word != "":
		return "use " + JoinPath(found[0].path, found[0].key())
	case !inside:
		return fmt.Sprintf("a key %s belongs under %s", found[0].key(), either(places))
	case !found[0].fits && len(kinds) == 1:
		return fmt.Sprintf("move it under %s, for example %s: %s", either(places), found[0].key(), found[0].field.Tag.Get("example"))
	default:
		return "move it under " + either(places)
	}
}

func either(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// nearest returns what look finds in a structure, or else in those below it that have the fewest keys before them.
func nearest[T any](s spot, look func(spot) (T, bool)) (found []T) {
	for level := []spot{s}; len(level) > 0 && len(found) == 0; {
		var below []spot
		for _, at := range level {
			if hit, ok := look(at); ok {
				found = append(found, hit)
			}
			below = append(below, at.below()...)
		}
		level = below
	}
	return found
}

// follow walks along a path of keys, in whatever spelling, and ends at the structure that has the last one.
func (s spot) follow(keys []string) (spot, bool) {
	wanted := PlainSpelling(keys[0])
	for key, f := range s.offered() {
		if PlainSpelling(key) != wanted {
			continue
		}
		if len(keys) == 1 {
			s.keys = append(slices.Clone(s.keys), key)
			s.field = f
			return s, true
		}
		if inner, ok := s.into(key, f); ok {
			return inner.follow(keys[1:])
		}
	}
	return s, false
}

// below returns the structures that are values of the structure's keys.
func (s spot) below() (all []spot) {
	fields := s.offered()
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if inner, ok := s.into(key, fields[key]); ok {
			all = append(all, inner)
		}
	}
	return all
}

// into enters the structure that is a key's value, or an item of its list or map.
func (s spot) into(key string, f reflect.StructField) (spot, bool) {
	in := spot{structure: f.Type, words: s.words, path: JoinPath(s.path, key), keys: append(slices.Clone(s.keys), key), plain: s.plain}
	for {
		g, ok := describeCollection(in.structure)
		if !ok {
			return in, isBlockType(in.structure)
		}
		in.structure = g.elemType
		in.path += g.pathSegment
		in.plain = false
	}
}

// takes reports whether a node looks like a value of a type: it has the right kind, and no unknown keys.
func takes(t reflect.Type, n *yaml.Node) bool {
	if g, ok := describeCollection(t); ok {
		return n.Kind == g.kind
	}
	switch {
	case t == reflect.TypeFor[Free]():
		return true
	case isValueType(t):
		return n.Kind == yaml.ScalarNode
	case n.Kind != yaml.MappingNode:
		return false
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if _, known := fieldsOf(t)[n.Content[i].Value]; !known {
			return false
		}
	}
	return true
}

// noBreakSpace looks like a space, but YAML takes it for a letter. Texts that were copied from a web page have it.
const (
	noBreakSpace   = "\u00a0"
	noBreakMessage = "this is a no-break space (U+00A0), which YAML does not treat as white space"
	plainSpaces    = "replace each one with a plain space"
)
