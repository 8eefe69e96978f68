package decode

import (
	"bytes"
	"fmt"
	"reflect"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// File is a text with the name that problems show.
type File struct {
	Name string
	Text []byte
	// Part is true if the file has only the differences from the file before it.
	Part bool
	// Edits are other texts for the values at some places, and Omit the paths of keys to leave out. Both are for Layers.
	Edits map[At]string
	Omit  []string
}

// Origin is a place in one of several files.
type Origin struct {
	File string
	At   At
}

// Overlaid is the result of several files, each laid over the one before it.
type Overlaid struct {
	Text []byte
	// Overrides are the values that later files have replaced or removed.
	Overrides []Override

	files map[string][][]byte // the lines of each file
	// places has the origin of every key and value of Text. values has the origin of each value by its path.
	places map[At]Origin
	values map[string]At
}

// Overlay lays files over each other, the widest first, as Merge does with structs of type T. Only Overlay can also
// remove something: a key with the value null, or an item of a keyed list that has nulls next to its key. A field
// with the tag own:"true" is about one file and not part of the result. With own:"last" the result has the last
// file's value.
//
// Overlay looks at all files, and returns nil if one of them has an error.
func Overlay[T any](files []File, problems *problem.List) *Overlaid {
	return (&overlay{problems: problems}).all(files, reflect.TypeFor[T]())
}

func (o *overlay) all(files []File, of reflect.Type) *Overlaid {
	o.spots = map[*yaml.Node]Origin{}
	var merged *yaml.Node
	failed := false
	for i, f := range files {
		own := problem.List{File: f.Name}
		root := read(reflect.New(of).Interface(), f.Text, f.Part, &own)
		for _, found := range own.Sorted() {
			o.problems.Add(found)
		}
		if failed = failed || own.Failed(); failed {
			continue
		}
		if o.layers {
			f.prepare(root)
		}
		o.note(root, f.Name, "")
		root = withoutOwn(root, of, i == len(files)-1)
		if merged == nil {
			merged = root
		} else {
			merged = o.mapping(merged, root, of)
		}
	}
	if failed {
		return nil
	}
	return o.written(merged, files)
}

// overlay is one run of Overlay.
type overlay struct {
	// spots are the places where nodes were written.
	spots    map[*yaml.Node]Origin
	problems *problem.List
	// layers is true for a run of Layers.
	layers    bool
	overrides []Override
}

// note remembers where the nodes of a file were written.
func (o *overlay) note(n *yaml.Node, file, path string) {
	eachNode(n, path, func(n *yaml.Node, path string) { o.spots[n] = Origin{file, place(n, path)} })
}

// eachNode visits a node and everything in it, keys included, each with its path.
func eachNode(n *yaml.Node, path string, visit func(n *yaml.Node, path string)) {
	visit(n, path)
	for i, child := range n.Content {
		switch {
		case n.Kind == yaml.SequenceNode:
			eachNode(child, fmt.Sprintf("%s[%d]", path, i), visit)
		case i%2 == 0:
			visit(child, JoinPath(path, child.Value))
		default:
			eachNode(child, JoinPath(path, n.Content[i-1].Value), visit)
		}
	}
}

// withoutOwn leaves out the keys with the tag own.
func withoutOwn(root *yaml.Node, structure reflect.Type, last bool) *yaml.Node {
	if len(root.Content) == 0 {
		return root
	}
	fields := fieldsOf(structure)
	var kept []*yaml.Node
	about := root.Content[0].HeadComment // the comment at the head of the file belongs to its first key, for the YAML reader
	for i := 0; i+1 < len(root.Content); i += 2 {
		if own := fields[root.Content[i].Value].Tag.Get("own"); own == "" || (own == "last" && last) {
			kept = append(kept, root.Content[i], root.Content[i+1])
		}
	}
	if len(kept) > 0 && kept[0].HeadComment == "" {
		kept[0].HeadComment = about
	}
	root.Content = kept
	return root
}

// takesAway reports whether a key's value is a written null. A key without a value is probably a mistake.
func takesAway(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Tag == "!!null" && n.Value != ""
}

// takesItemAway reports whether an item of a keyed list has only nulls next to its key.
func takesItemAway(n *yaml.Node) bool {
	nulls := 0
	for i := 1; i < len(n.Content); i += 2 {
		if takesAway(n.Content[i]) {
			nulls++
		}
	}
	return n.Kind == yaml.MappingNode && nulls > 0 && nulls == len(n.Content)/2-1
}

// value lays a node over another one of the same type.
func (o *overlay) value(wide, narrow *yaml.Node, of reflect.Type) *yaml.Node {
	if of == reflect.TypeFor[Free]() {
		o.warnIfEmpty(wide, narrow)
		return o.patch(wide, narrow)
	}
	if f, ok := aloneIn(of); ok {
		wide, narrow = o.whole(wide, f.key), o.whole(narrow, f.key)
		under, over := pairOf(wide, f.key), pairOf(narrow, f.key)
		if !o.layers && under != nil && over != nil && under[1].Value != over[1].Value && !takesAway(over[1]) {
			return narrow // settings of one kind do not apply to another
		}
	}
	switch {
	case wide.Kind == yaml.MappingNode && narrow.Kind == yaml.MappingNode:
		o.warnIfEmpty(wide, narrow)
		o.dropRivals(wide, narrow, of)
		return o.mapping(wide, narrow, of)
	case wide.Kind == yaml.SequenceNode && keyedItems(of) != nil:
		o.warnIfEmpty(wide, narrow)
		return o.list(wide, narrow, keyedItems(of))
	case wide.Kind == yaml.SequenceNode && narrow.Kind == yaml.SequenceNode && hasNamedItems(of):
		return o.withKept(wide, narrow)
	default:
		o.noteOverrides(wide, narrow)
		return narrow
	}
}

// whole writes out a block that was shortened to the value of one of its keys.
func (o *overlay) whole(n *yaml.Node, key string) *yaml.Node {
	if n.Kind != yaml.ScalarNode {
		return n
	}
	name := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}
	block := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Content: []*yaml.Node{name, n}}
	o.spots[name], o.spots[block] = o.spots[n], o.spots[n]
	return block
}

// keyedItems returns the type of a list's items if they are merged by key.
func keyedItems(list reflect.Type) reflect.Type {
	if v, ok := viewOf(reflect.New(list).Elem()); ok && v.keyed() {
		return v.elements().Type().Elem()
	}
	return nil
}

// mapping lays a mapping over another one, key by key.
func (o *overlay) mapping(wide, narrow *yaml.Node, of reflect.Type) *yaml.Node {
	merged := o.like(wide, narrow)
	for i := 0; i+1 < len(wide.Content); i += 2 {
		key, value := wide.Content[i], wide.Content[i+1]
		if over := pairOf(narrow, key.Value); over != nil {
			if takesAway(over[1]) {
				o.noteLost(value, over[1])
				continue
			}
			both := o.value(value, over[1], valueType(of, key.Value))
			if key = over[0]; both != over[1] && key.HeadComment == "" { // part of what the comment is about is still there
				key = o.like(wide.Content[i], key)
			}
			value = both
		}
		merged.Content = append(merged.Content, key, value)
	}
	for i := 0; i+1 < len(narrow.Content); i += 2 {
		key, value := narrow.Content[i], narrow.Content[i+1]
		switch there := pairOf(wide, key.Value) != nil; {
		case there:
		case takesAway(value):
			o.idle(key)
		default:
			merged.Content = append(merged.Content, key, value)
		}
	}
	return merged
}

// like copies a node, which then counts as written where the node at was.
func (o *overlay) like(n, at *yaml.Node) *yaml.Node {
	merged := *n
	merged.Content = nil
	o.spots[&merged] = o.spots[at]
	return &merged
}

func (o *overlay) idle(n *yaml.Node) {
	at := o.spots[n]
	o.problems.Add(problem.Problem{Severity: problem.Warning, File: at.File, At: at.At,
		Message: "there is nothing to remove here", Instead: "remove it"})
}

// pairOf returns a key of a mapping with its value, or nil.
func pairOf(n *yaml.Node, key string) []*yaml.Node {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i : i+2]
		}
	}
	return nil
}

// valueType returns the type of a key's value in a struct or a map.
func valueType(of reflect.Type, key string) reflect.Type {
	if g, ok := groupOf(of); ok {
		return g.of
	}
	return fieldsOf(of)[key].Type
}

// list adds items to a list. One replaces the item that has the same key.
func (o *overlay) list(wide, narrow *yaml.Node, item reflect.Type) *yaml.Node {
	merged := o.like(wide, narrow)
	over := map[string]*yaml.Node{}
	for _, n := range narrow.Content {
		over[mergeKey(n, item)] = n
	}
	there := map[string]bool{}
	for _, n := range wide.Content {
		key := mergeKey(n, item)
		there[key] = true
		if over[key] == nil {
			merged.Content = append(merged.Content, n)
		} else {
			o.noteOverrides(n, over[key])
		}
	}
	for _, n := range narrow.Content {
		switch {
		case !takesItemAway(n):
			merged.Content = append(merged.Content, n)
		case !there[mergeKey(n, item)]:
			o.idle(n)
		}
	}
	if o.layers {
		keepOrder(merged, wide, item)
	}
	return merged
}

func mergeKey(n *yaml.Node, item reflect.Type) string {
	v := reflect.New(item).Elem()
	(&decoder{problems: &problem.List{}, part: true}).value(v, n, "item")
	return v.Interface().(Keyed).MergeKey()
}

// written encodes a tree, and notes for each place of the text where its nodes come from.
func (o *overlay) written(root *yaml.Node, files []File) *Overlaid {
	out := &Overlaid{Overrides: o.overrides, files: map[string][][]byte{}, places: map[At]Origin{}, values: map[string]At{}}
	for _, f := range files {
		out.files[f.Name] = bytes.Split(f.Text, []byte("\n"))
	}
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	var again yaml.Node
	if err := encoder.Encode(root); err != nil {
		panic(fmt.Sprintf("what was read as YAML cannot be written: %v", err))
	}
	if err := yaml.Unmarshal(text.Bytes(), &again); err != nil {
		panic(fmt.Sprintf("what was written as YAML cannot be read: %v", err))
	}
	out.Text = text.Bytes()
	var origins []Origin
	eachNode(root, "", func(n *yaml.Node, _ string) { origins = append(origins, o.spots[n]) })
	eachNode(again.Content[0], "", func(n *yaml.Node, path string) { // in the same order
		at := place(n, path)
		out.places[at] = origins[0]
		origins = origins[1:]
		if len(path) > 0 {
			out.values[path] = at // the key comes first
		}
	})
	return out
}

// Origin returns where a place of Text was written. For a missing key that is the block around it.
func (o *Overlaid) Origin(at At) Origin {
	if origin, known := o.places[at]; known || !at.Known() {
		return origin
	}
	if value, known := o.values[at.Path]; known { // a line of a text
		origin := o.places[value]
		lines := o.files[origin.File]
		if line := origin.At.Line + at.Line - value.Line; at.Line >= value.Line && line <= len(lines) {
			origin.At.Line, origin.At.Column = line, 1+len(lines[line-1])-len(bytes.TrimLeft(lines[line-1], " "))
		}
		return origin
	}
	around := ParentPath(at.Path)
	origin := o.places[At{Line: 1, Column: 1}]
	if value, known := o.values[around]; known {
		origin = o.places[value]
	} else if around != "" {
		origin = o.Origin(At{Path: around, Line: at.Line, Column: at.Column})
	}
	origin.At.Path += at.Path[len(around):]
	if around == "" {
		origin.At.Path = at.Path
	}
	return origin
}
