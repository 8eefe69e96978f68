package decode

import (
	"bytes"
	"fmt"
	"reflect"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// File is one input file of a merge. Name is the file name shown in error messages.
type File struct {
	Name string
	Text []byte
	// Part is true if the file contains only the differences from the previous file.
	Part bool
	// Edits holds replacement values by position. Omit lists the paths of keys to remove. Only MergeLayers uses these
	// two fields.
	Edits map[At]string
	Omit  []string
}

// Origin identifies the source file and position of a merged value.
type Origin struct {
	File string
	At   At
}

// OverlayResult is the result of merging several files, each overriding the previous ones.
type OverlayResult struct {
	Text []byte
	// Overrides are the values that later files have replaced or removed.
	Overrides []Override

	fileLines map[string][][]byte // the lines of each source file, by file name
	// origins maps the position of every key and value in Text to its origin. positionsByPath maps the path of each
	// value to its position in Text.
	origins         map[At]Origin
	positionsByPath map[string]At
}

// Overlay merges YAML files, the base first, by the rules that Merge applies to structs of type T. Unlike Merge, it
// also supports removal: null removes a key, and a keyed list item whose other fields are all null removes that item.
// A field tagged own:"true" describes a single file and is omitted from the result. A field tagged own:"last" gets its
// value from the last file only.
//
// Overlay checks all files, and returns nil if any of them has an error.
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

// overlayMerger holds the state of one call to Overlay or MergeLayers.
type overlayMerger struct {
	// origins maps each node to its source file and position.
	origins  map[*yaml.Node]Origin
	problems *problem.List
	// isLayers is true for MergeLayers and false for Overlay.
	isLayers  bool
	overrides []Override
}

// recordOrigins records the source file and position of n and all its descendants.
func (o *overlayMerger) recordOrigins(n *yaml.Node, file, path string) {
	walkNodes(n, path, func(n *yaml.Node, path string) { o.origins[n] = Origin{file, place(n, path)} })
}

// walkNodes calls visit with the path of n and of each descendant, including mapping keys.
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

// dropPerFileKeys removes the top-level keys whose fields have the struct tag "own", because they describe a single
// file. Keys tagged own:"last" are kept in the last file.
func dropPerFileKeys(root *yaml.Node, structure reflect.Type, last bool) *yaml.Node {
	if len(root.Content) == 0 {
		return root
	}
	fields := fieldsOf(structure)
	var kept []*yaml.Node
	about := root.Content[0].HeadComment // yaml.v3 attaches the file's header comment to the first key.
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

// isExplicitNull reports whether a value is spelled out as null. A key with no value does not count, because it is
// probably a mistake.
func isExplicitNull(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Tag == "!!null" && n.Value != ""
}

// isItemRemoval reports whether all fields of a keyed list item are null, apart from its merge key.
func isItemRemoval(n *yaml.Node) bool {
	nulls := 0
	for i := 1; i < len(n.Content); i += 2 {
		if isExplicitNull(n.Content[i]) {
			nulls++
		}
	}
	return n.Kind == yaml.MappingNode && nulls > 0 && nulls == len(n.Content)/2-1
}

// mergeValue merges override into base. Both nodes decode to the Go type t.
func (o *overlayMerger) mergeValue(base, override *yaml.Node, t reflect.Type) *yaml.Node {
	if t == reflect.TypeFor[Free]() {
		o.warnIfOverrideIsEmpty(base, override)
		return o.mergeFreeForm(base, override)
	}
	if f, ok := aloneIn(t); ok {
		base, override = o.expandShorthand(base, f.key), o.expandShorthand(override, f.key)
		under, over := findKeyValuePair(base, f.key), findKeyValuePair(override, f.key)
		if !o.isLayers && under != nil && over != nil && under[1].Value != over[1].Value && !isExplicitNull(over[1]) {
			return override // The override selects another variant, so the base's settings do not apply.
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

// expandShorthand converts the shorthand VALUE to the mapping {key: VALUE}. Nodes other than scalars are returned
// unchanged.
func (o *overlayMerger) expandShorthand(n *yaml.Node, key string) *yaml.Node {
	if n.Kind != yaml.ScalarNode {
		return n
	}
	name := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}
	block := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Content: []*yaml.Node{name, n}}
	o.origins[name], o.origins[block] = o.origins[n], o.origins[n]
	return block
}

// keyedItemType returns the item type of a list that is merged by key, or nil for any other type.
func keyedItemType(list reflect.Type) reflect.Type {
	if v, ok := newValueView(reflect.New(list).Elem()); ok && v.isKeyedList() {
		return v.elements().Type().Elem()
	}
	return nil
}

// mergeMapping merges the mapping override into the mapping base, key by key.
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
			// Part of the base value remains, so keep the base key's comment.
			if key = over[0]; both != over[1] && key.HeadComment == "" {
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

// newNodeLike returns a copy of n without its children. The copy gets the origin of the node at.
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

// findKeyValuePair returns the key node and value node for a key of a mapping, or nil if the key is missing.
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

// mergeKeyedList adds the items of override to base. An item replaces the base item that has the same merge key.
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

// encodeResult encodes the merged tree as YAML, and records the origin of each position in the encoded text.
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
	walkNodes(again.Content[0], "", func(n *yaml.Node, path string) { // Both trees are walked in the same order.
		at := place(n, path)
		out.origins[at] = origins[0]
		origins = origins[1:]
		if len(path) > 0 {
			out.positionsByPath[path] = at // the value is visited after its key, and overwrites it
		}
	})
	return out
}

// Origin maps a position in the merged text to its source file and position. For a missing key it returns the origin
// of the enclosing block.
func (o *OverlayResult) Origin(at At) Origin {
	if origin, known := o.origins[at]; known || !at.Known() {
		return origin
	}
	if value, known := o.positionsByPath[at.Path]; known { // The position is a line inside a multi-line string.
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
