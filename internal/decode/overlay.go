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

// OverlayResult is the result of several files, each laid over the one before it.
type OverlayResult struct {
	Text []byte
	// Overrides are the values that later files have replaced or removed.
	Overrides []Override

	fileLines map[string][][]byte // the lines of each file
	// origins has the origin of every key and value of Text. values has the origin of each value by its path.
	origins         map[At]Origin
	positionsByPath map[string]At
}

// Overlay lays files over each other, the widest first, as Merge does with structs of type T. Only Overlay can also
// remove something: a key with the value null, or an item of a keyed list that has nulls next to its key. A field
// with the tag own:"true" is about one file and not part of the result. With own:"last" the result has the last
// file's value.
//
// Overlay looks at all files, and returns nil if one of them has an error.
func Overlay[T any](files []File, problems *problem.List) *OverlayResult {
	return (&overlayMerger{problems: problems}).mergeFiles(files, reflect.TypeFor[T]())
}

func (o *overlayMerger) mergeFiles(files []File, t reflect.Type) *OverlayResult {
	o.origins = map[*yaml.Node]Origin{}
	var merged *yaml.Node
	failed := false
	for i, f := range files {
		own := problem.List{File: f.Name}
		root := read(reflect.New(t).Interface(), f.Text, f.Part, &own)
		for _, found := range own.Sorted() {
			o.problems.Add(found)
		}
		if failed = failed || own.Failed(); failed {
			continue
		}
		if o.isLayers {
			f.prepareForMerge(root)
		}
		o.recordOrigins(root, f.Name, "")
		root = dropPerFileKeys(root, t, i == len(files)-1)
		if merged == nil {
			merged = root
		} else {
			merged = o.mergeMapping(merged, root, t)
		}
	}
	if failed {
		return nil
	}
	return o.encodeResult(merged, files)
}

// overlayMerger is one run of Overlay.
type overlayMerger struct {
	// origins are the places where nodes were written.
	origins  map[*yaml.Node]Origin
	problems *problem.List
	// isLayers is true for a run of Layers.
	isLayers  bool
	overrides []Override
}

// recordOrigins remembers where the nodes of a file were written.
func (o *overlayMerger) recordOrigins(n *yaml.Node, file, path string) {
	walkNodes(n, path, func(n *yaml.Node, path string) { o.origins[n] = Origin{file, place(n, path)} })
}

// walkNodes visits a node and everything in it, keys included, each with its path.
func walkNodes(n *yaml.Node, path string, visit func(n *yaml.Node, path string)) {
	visit(n, path)
	for i, child := range n.Content {
		switch {
		case n.Kind == yaml.SequenceNode:
			walkNodes(child, fmt.Sprintf("%s[%d]", path, i), visit)
		case i%2 == 0:
			visit(child, JoinPath(path, child.Value))
		default:
			walkNodes(child, JoinPath(path, n.Content[i-1].Value), visit)
		}
	}
}

// dropPerFileKeys leaves out the keys with the tag own.
func dropPerFileKeys(root *yaml.Node, structure reflect.Type, last bool) *yaml.Node {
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

// isExplicitNull reports whether a key's value is a written null. A key without a value is probably a mistake.
func isExplicitNull(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Tag == "!!null" && n.Value != ""
}

// isItemRemoval reports whether an item of a keyed list has only nulls next to its key.
func isItemRemoval(n *yaml.Node) bool {
	nulls := 0
	for i := 1; i < len(n.Content); i += 2 {
		if isExplicitNull(n.Content[i]) {
			nulls++
		}
	}
	return n.Kind == yaml.MappingNode && nulls > 0 && nulls == len(n.Content)/2-1
}

// mergeValue lays a node over another one of the same type.
func (o *overlayMerger) mergeValue(base, override *yaml.Node, t reflect.Type) *yaml.Node {
	if t == reflect.TypeFor[Free]() {
		o.warnIfOverrideIsEmpty(base, override)
		return o.mergeFreeForm(base, override)
	}
	if f, ok := aloneIn(t); ok {
		base, override = o.expandShorthand(base, f.key), o.expandShorthand(override, f.key)
		under, over := findKeyValuePair(base, f.key), findKeyValuePair(override, f.key)
		if !o.isLayers && under != nil && over != nil && under[1].Value != over[1].Value && !isExplicitNull(over[1]) {
			return override // settings of one kind do not apply to another
		}
	}
	switch {
	case base.Kind == yaml.MappingNode && override.Kind == yaml.MappingNode:
		o.warnIfOverrideIsEmpty(base, override)
		o.dropMutuallyExclusiveKeys(base, override, t)
		return o.mergeMapping(base, override, t)
	case base.Kind == yaml.SequenceNode && keyedItemType(t) != nil:
		o.warnIfOverrideIsEmpty(base, override)
		return o.mergeKeyedList(base, override, keyedItemType(t))
	case base.Kind == yaml.SequenceNode && override.Kind == yaml.SequenceNode && hasNamedItems(t):
		return o.mergeNamedList(base, override)
	default:
		o.recordOverrides(base, override)
		return override
	}
}

// expandShorthand writes out a block that was shortened to the value of one of its keys.
func (o *overlayMerger) expandShorthand(n *yaml.Node, key string) *yaml.Node {
	if n.Kind != yaml.ScalarNode {
		return n
	}
	name := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}
	block := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Content: []*yaml.Node{name, n}}
	o.origins[name], o.origins[block] = o.origins[n], o.origins[n]
	return block
}

// keyedItemType returns the type of a list's items if they are merged by key.
func keyedItemType(list reflect.Type) reflect.Type {
	if v, ok := newValueView(reflect.New(list).Elem()); ok && v.isKeyedList() {
		return v.elements().Type().Elem()
	}
	return nil
}

// mergeMapping lays a mapping over another one, key by key.
func (o *overlayMerger) mergeMapping(base, override *yaml.Node, t reflect.Type) *yaml.Node {
	merged := o.newNodeLike(base, override)
	for i := 0; i+1 < len(base.Content); i += 2 {
		key, value := base.Content[i], base.Content[i+1]
		if over := findKeyValuePair(override, key.Value); over != nil {
			if isExplicitNull(over[1]) {
				o.recordLostValue(value, over[1])
				continue
			}
			both := o.mergeValue(value, over[1], valueType(t, key.Value))
			if key = over[0]; both != over[1] && key.HeadComment == "" { // part of what the comment is about is still there
				key = o.newNodeLike(base.Content[i], key)
			}
			value = both
		}
		merged.Content = append(merged.Content, key, value)
	}
	for i := 0; i+1 < len(override.Content); i += 2 {
		key, value := override.Content[i], override.Content[i+1]
		switch there := findKeyValuePair(base, key.Value) != nil; {
		case there:
		case isExplicitNull(value):
			o.warnNothingToRemove(key)
		default:
			merged.Content = append(merged.Content, key, value)
		}
	}
	return merged
}

// newNodeLike copies a node, which then counts as written where the node at was.
func (o *overlayMerger) newNodeLike(n, at *yaml.Node) *yaml.Node {
	merged := *n
	merged.Content = nil
	o.origins[&merged] = o.origins[at]
	return &merged
}

func (o *overlayMerger) warnNothingToRemove(n *yaml.Node) {
	at := o.origins[n]
	o.problems.Add(problem.Problem{Severity: problem.Warning, File: at.File, At: at.At,
		Message: "there is nothing to remove here", Instead: "remove it"})
}

// findKeyValuePair returns a key of a mapping with its value, or nil.
func findKeyValuePair(n *yaml.Node, key string) []*yaml.Node {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i : i+2]
		}
	}
	return nil
}

// valueType returns the type of a key's value in a struct or a map.
func valueType(t reflect.Type, key string) reflect.Type {
	if g, ok := describeCollection(t); ok {
		return g.elemType
	}
	return fieldsOf(t)[key].Type
}

// mergeKeyedList adds items to a list. One replaces the item that has the same key.
func (o *overlayMerger) mergeKeyedList(base, override *yaml.Node, item reflect.Type) *yaml.Node {
	merged := o.newNodeLike(base, override)
	over := map[string]*yaml.Node{}
	for _, n := range override.Content {
		over[itemMergeKey(n, item)] = n
	}
	there := map[string]bool{}
	for _, n := range base.Content {
		key := itemMergeKey(n, item)
		there[key] = true
		if over[key] == nil {
			merged.Content = append(merged.Content, n)
		} else {
			o.recordOverrides(n, over[key])
		}
	}
	for _, n := range override.Content {
		switch {
		case !isItemRemoval(n):
			merged.Content = append(merged.Content, n)
		case !there[itemMergeKey(n, item)]:
			o.warnNothingToRemove(n)
		}
	}
	if o.isLayers {
		restoreBaseOrder(merged, base, item)
	}
	return merged
}

func itemMergeKey(n *yaml.Node, item reflect.Type) string {
	v := reflect.New(item).Elem()
	(&decoder{problems: &problem.List{}, part: true}).value(v, n, "item")
	return v.Interface().(Keyed).MergeKey()
}

// encodeResult encodes a tree, and notes for each place of the text where its nodes come from.
func (o *overlayMerger) encodeResult(root *yaml.Node, files []File) *OverlayResult {
	out := &OverlayResult{Overrides: o.overrides, fileLines: map[string][][]byte{}, origins: map[At]Origin{},
		positionsByPath: map[string]At{}}
	for _, f := range files {
		out.fileLines[f.Name] = bytes.Split(f.Text, []byte("\n"))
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
	walkNodes(root, "", func(n *yaml.Node, _ string) { origins = append(origins, o.origins[n]) })
	walkNodes(again.Content[0], "", func(n *yaml.Node, path string) { // in the same order
		at := place(n, path)
		out.origins[at] = origins[0]
		origins = origins[1:]
		if len(path) > 0 {
			out.positionsByPath[path] = at // the key comes first
		}
	})
	return out
}

// Origin returns where a place of Text was written. For a missing key that is the block around it.
func (o *OverlayResult) Origin(at At) Origin {
	if origin, known := o.origins[at]; known || !at.Known() {
		return origin
	}
	if value, known := o.positionsByPath[at.Path]; known { // a line of a text
		origin := o.origins[value]
		lines := o.fileLines[origin.File]
		if line := origin.At.Line + at.Line - value.Line; at.Line >= value.Line && line <= len(lines) {
			origin.At.Line, origin.At.Column = line, 1+len(lines[line-1])-len(bytes.TrimLeft(lines[line-1], " "))
		}
		return origin
	}
	around := ParentPath(at.Path)
	origin := o.origins[At{Line: 1, Column: 1}]
	if value, known := o.positionsByPath[around]; known {
		origin = o.origins[value]
	} else if around != "" {
		origin = o.Origin(At{Path: around, Line: at.Line, Column: at.Column})
	}
	origin.At.Path += at.Path[len(around):]
	if around == "" {
		origin.At.Path = at.Path
	}
	return origin
}
