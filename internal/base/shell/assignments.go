package shell

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Assignment is a bash statement that sets a variable or an array.
type Assignment struct {
	Name    string
	Values  []string
	IsArray bool
}

// ParseAssignments parses a bash script. It returns the statements that assign literal values to one variable, and the
// source text of all other statements. The error may quote the script.
func ParseAssignments(text string) (assignments []Assignment, others []string, err error) {
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		return nil, nil, err
	}
	for _, statement := range file.Stmts {
		if a, values := parseLiteralAssignment(statement); a != nil {
			assignments = append(assignments, Assignment{Name: a.Name.Value, Values: values, IsArray: a.Array != nil})
		} else {
			others = append(others, text[statement.Pos().Offset():statement.End().Offset()])
		}
	}
	return assignments, others, nil
}

// parseLiteralAssignment returns the assignment and its values if the statement sets one variable without any
// expansion. Otherwise it returns nil.
func parseLiteralAssignment(statement *syntax.Stmt) (a *syntax.Assign, values []string) {
	call, ok := statement.Cmd.(*syntax.CallExpr)
	if !ok || len(call.Args) > 0 || len(call.Assigns) != 1 || call.Assigns[0].Append || call.Assigns[0].Index != nil {
		return nil, nil
	}
	a = call.Assigns[0]
	words := []*syntax.Word{a.Value}
	if a.Array != nil {
		for _, element := range a.Array.Elems {
			words = append(words, element.Value)
		}
	}
	for _, word := range words {
		if word == nil {
			continue
		}
		value, isPlain := joinLiteralParts(word.Parts)
		if !isPlain {
			return nil, nil
		}
		values = append(values, value)
	}
	return a, values
}

func joinLiteralParts(parts []syntax.WordPart) (text string, isPlain bool) {
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			text += strings.ReplaceAll(p.Value, `\'`, "'")
		case *syntax.SglQuoted:
			text += p.Value
		case *syntax.DblQuoted:
			inner, isPlain := joinLiteralParts(p.Parts)
			if !isPlain {
				return "", false
			}
			text += inner
		default:
			return "", false
		}
	}
	return text, true
}
