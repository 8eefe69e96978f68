package decode

import (
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// Layers is Overlay for files whose merged text nobody reads. It gives up comments and layout, to keep every value exact.
// An item of a keyed list keeps the position of the one that it replaces, and a shortened block is merged like any other.
func Layers[T any](files []File, problems *problem.List) *Overlaid {
	return (&overlay{problems: problems, layers: true}).all(files, reflect.TypeFor[T]())
}

// prepare applies the edits of a file to its tree, and gives the tree a form that the YAML writer does not change.
func (f File) prepare(root *yaml.Node) {
	eachNode(root, "", func(n *yaml.Node, path string) {
		if value, edited := f.Edits[place(n, path)]; edited {
			n.Value = value
		}
		n.HeadComment = ""
		n.LineComment = ""
		n.FootComment = ""
		switch {
		case n.Kind != yaml.ScalarNode:
			n.Style = 0
		case n.Style == yaml.LiteralStyle && staysLiteral(n.Value): // so that a problem can name a line of the text
		case n.Style != 0 || strings.ContainsAny(n.Value, "\n"+otherLineEnds):
			n.Style = yaml.DoubleQuotedStyle
		}
		if n.Kind == yaml.MappingNode {
			dropKeys(n, func(key string) bool { return slices.Contains(f.Omit, JoinPath(path, key)) })
		}
	})
}

const otherLineEnds = "\u0085\u2028\u2029"

// staysLiteral reports whether yaml.v3 reads a text back that it has written after |.
func staysLiteral(text string) bool {
	return text != "" && !strings.ContainsAny(text[:1], " \t\n") && !strings.ContainsAny(text, otherLineEnds)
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

// dropRivals removes the keys from wide that cannot be next to a key of narrow, by the tags oneOf and atMostOne.
func (o *overlay) dropRivals(wide, narrow *yaml.Node, of reflect.Type) {
	at, _ := of.FieldByName("At")
	rivals := strings.FieldsFunc(at.Tag.Get("oneOf")+","+at.Tag.Get("atMostOne"), func(r rune) bool { return r == ',' })
	chooses := slices.ContainsFunc(rivals, func(key string) bool {
		pair := pairOf(narrow, key)
		return pair != nil && !takesAway(pair[1])
	})
	if !chooses {
		return
	}
	loses := func(key string) bool { return slices.Contains(rivals, key) && pairOf(narrow, key) == nil }
	for key, value := range Pairs(wide) {
		if loses(key.Value) {
			o.noteLost(value, narrow)
		}
	}
	dropKeys(wide, loses)
}

// patch lays one free part over another. A null stays, because it also removes what the other program has by default.
func (o *overlay) patch(wide, narrow *yaml.Node) *yaml.Node {
	if wide.Kind != yaml.MappingNode || narrow.Kind != yaml.MappingNode {
		o.noteOverrides(wide, narrow)
		return narrow
	}
	merged := o.like(wide, narrow)
	merged.Content = slices.Clone(wide.Content)
	for over := range slices.Chunk(narrow.Content, 2) {
		under := pairOf(merged, over[0].Value)
		if under == nil {
			merged.Content = append(merged.Content, over...)
			continue
		}
		under[0] = over[0]
		under[1] = o.patch(under[1], over[1])
	}
	return merged
}

// keepOrder moves the items of a merged list to where wide has their keys. New ones stay at the end.
func keepOrder(merged, wide *yaml.Node, item reflect.Type) {
	byKey := map[string]int{}
	for i, n := range wide.Content {
		byKey[mergeKey(n, item)] = i - len(wide.Content)
	}
	rank := map[*yaml.Node]int{}
	for _, n := range merged.Content {
		rank[n] = byKey[mergeKey(n, item)]
	}
	for i, n := range wide.Content {
		rank[n] = i - len(wide.Content)
	}
	slices.SortStableFunc(merged.Content, func(a, b *yaml.Node) int { return rank[a] - rank[b] })
}

// warnIfEmpty is for a mapping or a keyed list, where an empty one looks as if it removed something.
func (o *overlay) warnIfEmpty(wide, narrow *yaml.Node) {
	if !o.layers || len(narrow.Content) > 0 || len(wide.Content) == 0 {
		return
	}
	at := o.spots[narrow]
	o.problems.Add(problem.Problem{Severity: problem.Warning, File: at.File, At: at.At,
		Message: "an empty value removes nothing from " + o.spots[wide].File,
		Instead: "set it to null to remove everything, or delete the key"})
}

// LineOrigin returns where a line of Text was written.
func (o *Overlaid) LineOrigin(line int) Origin {
	var last At
	for at := range o.places {
		if at.Line == line && at.Column > last.Column {
			last = at
		}
	}
	return o.places[last]
}
