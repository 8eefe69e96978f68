package decode

import (
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// MergeLayers is Overlay for files whose merged text nobody reads. It gives up comments and layout, to keep every value exact.
// An item of a keyed list keeps the position of the one that it replaces, and a shortened block is merged like any other.
func MergeLayers[T any](files []File, problems *problem.List) *OverlayResult {
	return (&overlayMerger{problems: problems, isLayers: true}).mergeFiles(files, reflect.TypeFor[T]())
}

// prepareForMerge applies the edits of a file to its tree, and gives the tree a form that the YAML writer does not change.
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
		case n.Style == yaml.LiteralStyle && canUseLiteralStyle(n.Value): // so that a problem can name a line of the text
		case n.Style != 0 || strings.ContainsAny(n.Value, "\n"+unicodeLineBreakChars):
			n.Style = yaml.DoubleQuotedStyle
		}
		if n.Kind == yaml.MappingNode {
			dropKeys(n, func(key string) bool { return slices.Contains(f.Omit, JoinPath(path, key)) })
		}
	})
}

const unicodeLineBreakChars = "\u0085\u2028\u2029"

// canUseLiteralStyle reports whether yaml.v3 reads a text back that it has written after |.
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

// dropMutuallyExclusiveKeys removes the keys from wide that cannot be next to a key of narrow, by the tags oneOf and atMostOne.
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
	for key, value := range Pairs(base) {
		if loses(key.Value) {
			o.recordLostValue(value, override)
		}
	}
	dropKeys(base, loses)
}

// mergeFreeForm lays one free part over another. A null stays, because it also removes what the other program has by default.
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

// restoreBaseOrder moves the items of a merged list to where wide has their keys. New ones stay at the end.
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

// warnIfOverrideIsEmpty is for a mapping or a keyed list, where an empty one looks as if it removed something.
func (o *overlayMerger) warnIfOverrideIsEmpty(base, override *yaml.Node) {
	if !o.isLayers || len(override.Content) > 0 || len(base.Content) == 0 {
		return
	}
	at := o.origins[override]
	o.problems.Add(problem.Problem{Severity: problem.Warning, File: at.File, At: at.At,
		Message: "an empty value removes nothing from " + o.origins[base].File,
		Instead: "set it to null to remove everything, or delete the key"})
}

// LineOrigin returns where a line of Text was written.
func (o *OverlayResult) LineOrigin(line int) Origin {
	var last At
	for at := range o.origins {
		if at.Line == line && at.Column > last.Column {
			last = at
		}
	}
	return o.origins[last]
}
