package decode

import (
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// MergeLayers merges files like Overlay, for callers that never show the merged text to users. It drops comments and
// layout in order to preserve every value exactly. An item of a keyed list keeps the index of the item that it
// replaces. A block in shorthand form is merged like any other block.
func MergeLayers[T any](files []File, problems *problem.List) *OverlayResult {
	return (&overlayMerger{problems: problems, isLayers: true}).mergeFiles(files, reflect.TypeFor[T]())
}

// prepareForMerge applies f.Edits and f.Omit to the file's tree. It also normalizes comments and styles, so that
// encoding the tree does not change any value.
func (f File) prepareForMerge(root *yaml.Node) {
	walkNodes(root, "", func(n *yaml.Node, path string) {
		if value, edited := f.Edits[place(n, path)]; edited {
			n.Value = value
		}
		n.HeadComment = ""
		n.LineComment = ""
		n.FootComment = ""
		switch {
		case n.Kind != yaml.ScalarNode:
			n.Style = 0
		case n.Style == yaml.LiteralStyle && canUseLiteralStyle(n.Value): // kept, so that problems can point into the string
		case n.Style != 0 || strings.ContainsAny(n.Value, "\n"+unicodeLineBreakChars):
			n.Style = yaml.DoubleQuotedStyle
		}
		if n.Kind == yaml.MappingNode {
			dropKeys(n, func(key string) bool { return slices.Contains(f.Omit, JoinPath(path, key)) })
		}
	})
}

const unicodeLineBreakChars = "\u0085\u2028\u2029"

// canUseLiteralStyle reports whether a string survives a round trip through yaml.v3 as a literal block scalar (|).
func canUseLiteralStyle(text string) bool {
	return text != "" && !strings.ContainsAny(text[:1], " \t\n") && !strings.ContainsAny(text, unicodeLineBreakChars)
}

func dropKeys(mapping *yaml.Node, drop func(key string) bool) {
	var kept []*yaml.Node
	for pair := range slices.Chunk(mapping.Content, 2) {
		if !drop(pair[0].Value) {
			kept = append(kept, pair...)
		}
	}
	mapping.Content = kept
}

// dropMutuallyExclusiveKeys removes the keys from base that conflict with a key set in override, according to the
// oneOf and atMostOne struct tags.
func (o *overlayMerger) dropMutuallyExclusiveKeys(base, override *yaml.Node, t reflect.Type) {
	at, _ := t.FieldByName("At")
	rivals := strings.FieldsFunc(at.Tag.Get("oneOf")+","+at.Tag.Get("atMostOne"), func(r rune) bool { return r == ',' })
	chooses := slices.ContainsFunc(rivals, func(key string) bool {
		pair := findKeyValuePair(override, key)
		return pair != nil && !isExplicitNull(pair[1])
	})
	if !chooses {
		return
	}
	loses := func(key string) bool { return slices.Contains(rivals, key) && findKeyValuePair(override, key) == nil }
	for key, value := range MappingEntries(base) {
		if loses(key.Value) {
			o.recordLostValue(value, override)
		}
	}
	dropKeys(base, loses)
}

// mergeFreeForm merges two free-form values recursively. Nulls are kept, because they also remove the defaults of the
// program that reads the result.
func (o *overlayMerger) mergeFreeForm(base, override *yaml.Node) *yaml.Node {
	if base.Kind != yaml.MappingNode || override.Kind != yaml.MappingNode {
		o.recordOverrides(base, override)
		return override
	}
	merged := o.newNodeLike(base, override)
	merged.Content = slices.Clone(base.Content)
	for over := range slices.Chunk(override.Content, 2) {
		under := findKeyValuePair(merged, over[0].Value)
		if under == nil {
			merged.Content = append(merged.Content, over...)
			continue
		}
		under[0] = over[0]
		under[1] = o.mergeFreeForm(under[1], over[1])
	}
	return merged
}

// restoreBaseOrder sorts the items of a merged list into the order of their keys in base. New items stay at the end.
func restoreBaseOrder(merged, base *yaml.Node, item reflect.Type) {
	byKey := map[string]int{}
	for i, n := range base.Content {
		byKey[itemMergeKey(n, item)] = i - len(base.Content)
	}
	rank := map[*yaml.Node]int{}
	for _, n := range merged.Content {
		rank[n] = byKey[itemMergeKey(n, item)]
	}
	for i, n := range base.Content {
		rank[n] = i - len(base.Content)
	}
	slices.SortStableFunc(merged.Content, func(a, b *yaml.Node) int { return rank[a] - rank[b] })
}

// warnIfOverrideIsEmpty warns about an empty mapping or keyed list in an overriding file. The user may expect it to
// clear the base value, but it has no effect.
func (o *overlayMerger) warnIfOverrideIsEmpty(base, override *yaml.Node) {
	if !o.isLayers || len(override.Content) > 0 || len(base.Content) == 0 {
		return
	}
	at := o.origins[override]
	o.problems.Add(problem.Problem{Severity: problem.Warning, File: at.File, At: at.At,
		Message: "an empty value removes nothing from " + o.origins[base].File,
		Instead: "set it to null to remove everything, or delete the key"})
}

// LineOrigin returns the source file and position of a line of the merged text.
func (o *OverlayResult) LineOrigin(line int) Origin {
	var last At
	for at := range o.origins {
		if at.Line == line && at.Column > last.Column {
			last = at
		}
	}
	return o.origins[last]
}
