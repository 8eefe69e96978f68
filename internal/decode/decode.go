// Package decode reads strict YAML into Go structs and keeps the place of every value, so that a problem that any
// later stage finds is reported at the line that caused it. It is the only package that imports a YAML reader for
// input. It knows neither the spec nor the profiles that it reads; their types add what only they know (see Into).
//
// YAML notices wrong indentation only lines later. So where a syntax error has no better explanation, the package
// indents one of the last lines like its neighbours, or adds a space after a colon, and parses again, up to 42 times.
// If that helps, it reports this line. It blames only lines whose indentation is rare in the file.
package decode

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"gopkg.in/yaml.v3"

	"muster/internal/base/encryption"
	"muster/internal/base/problem"
)

// Into reads one strict YAML document into a struct that is made of this package's values, and keeps the place of every
// value. It reports everything that is wrong with the shape: YAML that does not parse, unknown, repeated and missing keys,
// values of the wrong type or outside their enumeration. target gets all that could be read, so that rules of meaning can be
// checked in the same run.
//
// The struct tags are
//
//   - yaml, the key, or ",inline" for an embedded struct;
//   - required:"true" for a key that must be there, and required:"merged" for one that has to be at one of several places
//     that are merged (see Missing);
//   - missing, what to write if the key is missing, in place of the example;
//   - enum:"a,b", the values of a Value[string];
//   - example, which is shown if the key is missing or its value has another type;
//   - empty:"true" for a list for which an empty one is proposed if nothing is written;
//   - integers:"true" for a string that may be a decimal integer without quotes;
//   - alone:"true" for the key whose value may be written in place of the whole struct: NAME for {name: NAME}.
//
// The target may have two methods: Advice() Advice has the texts about problems of the whole file, and OtherWords() Words
// knows what other tools call its keys.
func Into(target any, data []byte, problems *problem.List) { read(target, data, false, problems) }

// IntoPart reads a file that has only the differences from another one. Keys may be missing, and a null removes one.
func IntoPart(target any, data []byte, problems *problem.List) { read(target, data, true, problems) }

// Some reads the keys that target has, and passes over all others and over everything that is wrong.
func Some(target any, data []byte) {
	d := &decoder{problems: &problem.List{}, some: true}
	if root := d.parse(data); root != nil {
		d.value(reflect.ValueOf(target).Elem(), root, "")
	}
}

// read returns the root of the file, or nil if it is not YAML.
func read(target any, data []byte, part bool, problems *problem.List) *yaml.Node {
	d := &decoder{problems: problems, part: part}
	d.advice, d.ownFormat = adviceOf(target)
	if part {
		d.advice.Empty = "check the copy or the command that it comes from; a file that is meant to change nothing has {}"
	}
	if t, ok := target.(interface{ OtherWords() Words }); ok {
		d.words.load = t.OtherWords
	}
	root := d.parse(data)
	if root != nil {
		d.value(reflect.ValueOf(target).Elem(), root, "") // first, because it hides secrets from checkTree
		d.checkTree(root, "")
	}
	return root
}

// Advice is what a user is told about problems of the whole file. An empty text is replaced by a general one.
type Advice struct {
	// Empty is for a file without anything in it, TooLarge for one of more than MaxSize bytes.
	Empty, TooLarge string
	// Second is for a second document in the file, Alias for a value that is written as an alias.
	Second, Alias string
	// Foreign is for a file of another kind.
	Foreign string
	// PipeFlag is the flag that accepts the file from a pipe, if there is one.
	PipeFlag string
}

// adviceOf returns what a target says about problems of the whole file, and whether it knows files of another kind. If not,
// the file may be one of another tool.
func adviceOf(target any) (advice Advice, ownFormat bool) {
	var own Advice
	if a, ok := target.(interface{ Advice() Advice }); ok {
		own = a.Advice()
	}
	return Advice{
		Empty:    cmp.Or(own.Empty, "use a mapping of keys and values"),
		TooLarge: cmp.Or(own.TooLarge, "split it into several files"),
		Second:   cmp.Or(own.Second, "use one YAML document per file"),
		Alias:    cmp.Or(own.Alias, "repeat the value instead"),
		Foreign:  cmp.Or(own.Foreign, "look whether this is the file that you meant"),
		PipeFlag: own.PipeFlag,
	}, own.Foreign != ""
}

// parse returns the root of the only document in data, or nil after reporting why there is none.
func (d *decoder) parse(data []byte) *yaml.Node {
	if len(data) > MaxSize {
		d.problems.Errorf(At{Line: 1, Column: 1}, d.advice.TooLarge, "%v", TooLargeError{int64(len(data)), MaxSize})
		return nil
	}
	data = ToUTF8(data)
	if format, encrypted := encryption.Detect(data); encrypted {
		d.problems.Add(encryptedFileProblem(format, d.advice.PipeFlag))
		return nil
	}
	if at, what, instead := findInvalidCharacter(data); what != "" {
		d.problems.Errorf(at, instead, "%s", what)
		return nil
	}
	if at, found := prescanNestingDepth(data); found {
		d.problems.Add(tooDeepProblem(at))
		return nil
	}
	d.data = data
	dec := yaml.NewDecoder(bytes.NewReader(data))
	var document yaml.Node
	switch err := dec.Decode(&document); {
	case errors.Is(err, io.EOF):
		d.problems.Errorf(At{Line: 1, Column: 1}, d.advice.Empty, "the file is empty")
		return nil
	case err != nil:
		d.problems.Add(explainSyntaxError(err, data, d.advice.Foreign))
		return nil
	}
	if at, found := findTooDeepNode(&document, 0); found {
		d.problems.Add(tooDeepProblem(at))
		return nil
	}
	if tool := detectOtherTool(document.Content[0]); tool != "" && d.ownFormat {
		d.problems.Errorf(place(document.Content[0], ""), d.advice.Foreign, "this is a file for %s", tool)
		return nil
	}
	var second yaml.Node
	switch err := dec.Decode(&second); {
	case err == nil:
		d.problems.Errorf(At{Line: second.Line, Column: second.Column}, d.advice.Second, "a second document starts here")
	case errors.Is(err, io.EOF) && document.Content[0].Kind == yaml.MappingNode:
	case iniFilePattern.Match(data): // its first lines are a document of YAML
		d.problems.Add(explainSyntaxError(err, data, d.advice.Foreign))
		return nil
	case !errors.Is(err, io.EOF):
		d.problems.Add(explainSyntaxError(err, data, d.advice.Foreign))
	}
	root := document.Content[0]
	if root.Kind == yaml.ScalarNode && root.Tag == "!!null" {
		d.problems.Errorf(At{Line: 1, Column: 1}, d.advice.Empty, "the file is empty")
		return nil
	}
	return root
}

// decoder walks a YAML tree along a Go type.
type decoder struct {
	problems *problem.List
	advice   Advice
	words    Words
	// around are the structures that are being read, the innermost last.
	around []spot
	// field is the innermost field of a struct around a value.
	field field
	// part is true if other files say the rest. Keys may then be missing, and a null removes one (see Overlay).
	part bool
	// some is true if unknown keys are passed over.
	some bool
	// guessed are the unknown keys for which another place was looked for.
	guessed map[string]bool
	// ownFormat is true if the file cannot be one of another tool.
	ownFormat bool
	// data is the file, and lines are its lines as soon as a text needs them.
	data  []byte
	lines [][]byte
}

// field is a struct's field with its key and its place in the file.
type field struct {
	reflect.StructField
	key, path string
}

// example is an advice to write the field's example.
func (f field) example() string { return "use, for example, " + f.key + ": " + f.Tag.Get("example") }

// ifMissing is what to write if the field is missing.
func (f field) ifMissing() string {
	if text := f.Tag.Get("missing"); text != "" {
		return text
	}
	if enum := f.Tag.Get("enum"); strings.Contains(enum, ",") {
		return f.example() + "; it may be " + strings.ReplaceAll(enum, ",", ", ")
	}
	return f.example()
}

// orNothing adds that the key can be left out, unless it is required.
func (f field) orNothing(advice string) string {
	if f.Tag.Get("required") != "" {
		return advice
	}
	return advice + ", or remove the key"
}

func place(n *yaml.Node, path string) At { return At{Path: path, Line: n.Line, Column: n.Column} }

// checkTree refuses what strict YAML does not have: anchors, aliases, merge keys and tags.
func (d *decoder) checkTree(n *yaml.Node, path string) {
	switch {
	case n.Kind == yaml.AliasNode:
		d.problems.Errorf(place(n, path), d.advice.Alias, "aliases (*%s) are not supported", n.Value)
		return
	case n.Anchor != "":
		d.problems.Errorf(place(n, path), "remove &"+n.Anchor, "anchors (&%s) are not supported", n.Anchor)
	}
	if tagged(n) {
		d.problems.Errorf(place(n, path), "remove the tag", "the tag %s is not supported", n.Tag)
	}
	switch n.Kind {
	case yaml.SequenceNode:
		for i, item := range n.Content {
			d.checkTree(item, fmt.Sprintf("%s[%d]", path, i))
		}
	case yaml.MappingNode:
		d.checkPairs(n, path)
	}
}

func (d *decoder) checkPairs(n *yaml.Node, path string) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		below := JoinPath(path, key.Value)
		switch {
		case key.Tag == "!!merge":
			d.problems.Errorf(place(key, path), "repeat the keys instead", "merge keys (<<) are not supported")
			continue
		case key.Kind == yaml.ScalarNode:
			d.checkTree(key, below)
		default:
			d.checkTree(key, path)
			below = path
		}
		d.checkTree(value, below)
	}
}

func tagged(n *yaml.Node) bool { return n.Style&yaml.TaggedStyle != 0 }

// value reads n into v, which is a struct or a value of this package.
func (d *decoder) value(v reflect.Value, n *yaml.Node, path string) {
	if n.Kind == yaml.AliasNode || tagged(n) {
		return // reported by checkTree
	}
	of, ok := newValueView(v)
	if !ok {
		d.structure(v, n, path)
		return
	}
	*of.at = place(n, path)
	switch of.kind {
	case kindScalar:
		d.scalar(of, n, path)
	case kindList:
		d.list(of, n, path)
	case kindMap:
		d.table(of, n, path)
	case kindFree:
		f := of.contents.(*Free)
		f.Keys = map[string]At{}
		f.V, f.Set = d.free(n, path, f.Keys), true
	}
}

// structure reads a mapping into a struct.
func (d *decoder) structure(v reflect.Value, n *yaml.Node, path string) {
	setAt(v, place(n, path))
	fields := fieldsOf(v.Type())
	if n.Kind == yaml.ScalarNode && noBreakSpacePattern.MatchString(n.Value) {
		d.problems.Errorf(place(n, path), plainSpaces, noBreakMessage)
		return
	}
	if key, lacks := lacksSpaceAfterColon(n.Value, fields); lacks && n.Kind == yaml.ScalarNode && n.Style == 0 {
		d.problems.Errorf(place(n, path), missingSpaceAdvice(key), missingSpaceMessage)
		return
	}
	d.around = append(d.around, spot{structure: v.Type(), words: &d.words, path: path, plain: true})
	defer func() { d.around = d.around[:len(d.around)-1] }()
	if f, ok := aloneIn(v.Type()); ok && n.Kind == yaml.ScalarNode && n.Tag != "!!null" {
		d.read(v.FieldByIndex(f.Index), field{f.StructField, f.key, path}, n)
		return
	}
	if n.Kind != yaml.MappingNode {
		d.problems.Errorf(place(n, path), d.block(n, path, v.Type()), noMapping, describe(n))
		return
	}
	if d.foreign(n, path, fields) {
		return
	}
	d.demand(n, path, fields, d.keys(v, n, path))
}

// keys reads the values of a mapping into a struct's fields, and returns the keys that are there.
func (d *decoder) keys(v reflect.Value, n *yaml.Node, path string) map[string]bool {
	fields, there := fieldsOf(v.Type()), map[string]bool{}
	var others []meant
	d.pairs(n, path, func(key, value *yaml.Node) {
		if known, ok := fields[key.Value]; ok {
			there[key.Value] = true
			d.read(v.FieldByIndex(known.Index), field{known, key.Value, JoinPath(path, key.Value)}, value)
			return
		}
		if d.some {
			return
		}
		if reason := d.words.of(v.Type()).Refused[PlainSpelling(key.Value)]; reason != "" {
			d.problems.Errorf(place(key, JoinPath(path, key.Value)), reason, "there is no %s here", key.Value)
			d.wrapped(key, value, path)
			return
		}
		others = append(others, d.unknown(key, value, path))
	})
	for _, m := range others {
		d.readMeant(m, v, path)
		if len(m.keys) > 0 {
			there[m.keys[0]] = true
		}
	}
	return there
}

// demand reports the required keys that a structure lacks. It reports none if there is a merge key, which is refused,
// because that may have brought them.
func (d *decoder) demand(n *yaml.Node, path string, fields map[string]reflect.StructField, there map[string]bool) {
	if d.part || slices.ContainsFunc(n.Content, func(key *yaml.Node) bool { return key.Tag == "!!merge" }) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if f := (field{fields[name], name, JoinPath(path, name)}); f.Tag.Get("required") == "true" && !there[name] {
			d.problems.Errorf(place(n, f.path), f.ifMissing(), "is missing")
		}
	}
}

// read reads n into a struct's field.
func (d *decoder) read(v reflect.Value, f field, n *yaml.Node) {
	if d.part && isExplicitNull(n) {
		return
	}
	outer := d.field
	d.field = f
	defer func() { d.field = outer }()
	if isSecret(v.Type()) && misreadSecret(n, fieldsOf(v.Type())) {
		d.problems.Errorf(place(n, f.path), "put the whole value in single quotes", "YAML does not parse this as a string")
		*n = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Line: n.Line, Column: n.Column} // later messages would repeat it
		setAt(v, place(n, f.path))
		return
	}
	enum := f.Tag.Get("enum")
	if enum == "" || n.Kind != yaml.ScalarNode || n.Tag == "!!null" || tagged(n) {
		d.value(v, n, f.path)
		return
	}
	d.oneOf(v.Addr().Interface().(*Value[string]), strings.Split(enum, ","), n, f.path)
}

// isSecret reports whether a secret can be written at a value or block.
func isSecret(t reflect.Type) bool {
	if f, alone := aloneIn(t); alone {
		t = f.Type
	}
	return t == reflect.TypeFor[Value[Secret]]()
}

// misreadSecret reports whether a secret without quotes has become an alias, an anchor, a tag, a list or a mapping. A mapping with
// the block's own keys is meant.
func misreadSecret(n *yaml.Node, fields map[string]reflect.StructField) bool {
	if n.Kind == yaml.MappingNode && n.Anchor == "" && !tagged(n) {
		for i := 0; i < len(n.Content); i += 2 {
			if _, known := fields[n.Content[i].Value]; !known {
				return true
			}
		}
		return false
	}
	return n.Kind != yaml.ScalarNode || n.Anchor != "" || tagged(n)
}

// foreign reports a file of another kind, and whether it is one: it has none of the several keys that it must have.
// Problems of each of its keys would help nobody.
func (d *decoder) foreign(n *yaml.Node, path string, fields map[string]reflect.StructField) bool {
	required := slices.DeleteFunc(slices.Sorted(maps.Keys(fields)),
		func(key string) bool { return fields[key].Tag.Get("required") != "true" })
	if d.part || path != "" || len(required) < 2 || len(n.Content) == 0 {
		return false
	}
	for i := 0; i < len(n.Content); i += 2 {
		if problem.Nearest(n.Content[i].Value, required) != "" {
			return false
		}
	}
	d.problems.Errorf(place(n, path), d.advice.Foreign, "the file has no %s", either(required))
	return true
}

const noMapping = "a mapping is expected here, not %s"

// block returns the advice for a node that is no mapping where a structure is meant.
func (d *decoder) block(n *yaml.Node, path string, structure reflect.Type) string {
	f, fields := d.field, fieldsOf(structure)
	advice := d.words.of(structure).Instead[PlainSpelling(f.key+": "+n.Value)]
	switch named, ok := fields[n.Value]; {
	case advice != "":
		return advice
	case f.key == "":
		return "use a mapping of keys and values"
	case len(fields) == 0 && n.Value == "false":
		return "remove the key"
	case len(fields) == 0: // it is there or not
		return "use " + f.key + ": {}"
	case ok && f.path == path:
		return fmt.Sprintf("use %s: {%s: %s}", f.key, n.Value, named.Tag.Get("example"))
	case n.Tag == "!!null" && f.path == path:
		return f.orNothing(f.example())
	default:
		return f.example() + "; the keys here are " + strings.Join(slices.Sorted(maps.Keys(fields)), ", ")
	}
}

// instead returns the advice for a null or a value of the wrong type: the field's example if n is the whole field,
// otherwise the given text.
func (d *decoder) instead(n *yaml.Node, path, otherwise string) string {
	switch f := d.field; {
	case f.path != path || f.key == "":
		return otherwise
	case n.Tag == "!!null":
		return f.orNothing(f.example())
	default:
		return f.example()
	}
}

// pairs calls f for each key of a mapping. It reports keys that are not strings, and keys that are there twice.
func (d *decoder) pairs(n *yaml.Node, path string, f func(key, value *yaml.Node)) {
	first := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		// yaml.v3 gives the value of "? key" alone the place of whatever comes next
		if value.Tag == "!!null" && value.Value == "" && value.Line > key.Line {
			value.Line, value.Column = key.Line, key.Column
		}
		switch {
		case key.Tag == "!!merge" || key.Kind == yaml.AliasNode: // reported by checkTree
		case tagged(key) && key.Kind == yaml.ScalarNode: // reported as well; the key is what it looks like
			f(key, value)
		case key.Kind != yaml.ScalarNode || key.Tag != "!!str":
			d.problems.Errorf(place(key, path), "put the key in quotes", "a key has to be a string, not %s", describe(key))
		case first[key.Value] != 0:
			d.problems.Errorf(place(key, JoinPath(path, key.Value)), "keep one of the two", "line %d has this key already",
				first[key.Value])
		default:
			first[key.Value] = key.Line
			f(key, value)
		}
	}
}

// fieldsByType is the cache of fieldsOf.
var fieldsByType sync.Map

// fieldsOf lists a struct's fields by their YAML key, those of inlined structs included.
func fieldsOf(t reflect.Type) map[string]reflect.StructField {
	if known, ok := fieldsByType.Load(t); ok {
		return known.(map[string]reflect.StructField)
	}
	fields := map[string]reflect.StructField{}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if name != "" {
			fields[name] = f
		}
	}
	fieldsByType.Store(t, fields)
	return fields
}

// aloneIn returns the field whose value may be written in place of the whole struct.
func aloneIn(t reflect.Type) (keyedField, bool) {
	fields := orderedFields(t)
	i := slices.IndexFunc(fields, func(f keyedField) bool { return f.Tag.Get("alone") != "" })
	if i < 0 {
		return keyedField{}, false
	}
	return fields[i], true
}

// setAt stores a place in a struct's At, and in the At of the structs inlined into it.
func setAt(v reflect.Value, at At) {
	for i := range v.NumField() {
		f := v.Type().Field(i)
		switch {
		case f.Type == reflect.TypeFor[At]():
			v.Field(i).Set(reflect.ValueOf(at))
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			setAt(v.Field(i), at)
		}
	}
}

const plainLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"

// JoinPath appends a key to a path. A key that is not a plain word is quoted in brackets.
func JoinPath(path, key string) string {
	switch {
	case key == "" || strings.Trim(key, plainLetters) != "":
		return path + "[" + strconv.Quote(key) + "]"
	case path == "":
		return key
	default:
		return path + "." + key
	}
}

// ParentPath removes the last key or index from a path.
func ParentPath(path string) string {
	if strings.HasSuffix(path, `"]`) { // a quoted key, which may hold dots and brackets
		return path[:max(strings.LastIndex(path, `["`), 0)]
	}
	return path[:max(strings.LastIndexAny(path, ".["), 0)]
}

// describe names the type of a node in a user's words, without its value.
func describe(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	}
	switch n.Tag {
	case "!!null":
		return "nothing (null)"
	case "!!int", "!!float":
		return "a number"
	case "!!bool":
		return "a boolean"
	case "!!timestamp":
		return "a date"
	default:
		return "a string"
	}
}
