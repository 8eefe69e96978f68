package explain

import (
	"fmt"

	"muster/internal/decode"
	"muster/internal/render/cloudinit"
	"muster/internal/spec"
)

// listSnippetSources adds the position and file name of each of the machine's snippets to the explanation, without
// their contents.
func (e *explainer) listSnippetSources() {
	own, _ := e.machine.Target.Snippets(e.machine.Profile.Format.V)
	for _, s := range own {
		e.out.Values = append(e.out.Values, Value{Kind: FromSpec, Where: e.place(s.At), Value: s.Source.V})
	}
}

// explainSnippetLine explains the requested user-data line if it comes from a snippet, and returns false otherwise.
func (e *explainer) explainSnippetLine(userData []byte) bool {
	line := cloudinit.LineInSnippet(userData, e.out.Line)
	if line == 0 {
		return false
	}
	switch from, known := e.machine.Config.Snippets[0].Lines[line]; {
	case !known:
		e.listSnippetSources()
	case from.Source != "":
		e.out.Source = fmt.Sprintf("%s:%d", spec.Beside(e.Spec, from.Source), from.Line)
	default:
		at := decode.At{Path: from.Path, Line: from.Line, Column: from.Column}
		e.out.Values = append(e.out.Values, Value{Kind: FromSpec, Where: e.place(at)})
	}
	return true
}
