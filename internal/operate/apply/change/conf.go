package change

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"muster/internal/base/shell"
)

// Conf is a node.conf of any release, which people may have edited.
type Conf struct {
	// assigned has the right side of each assignment, in the quoting of this release. Empty ones are left out.
	assigned map[string]string
	// others are the statements that are no plain assignments.
	others []string
}

// ParseConf returns an error that quotes nothing, because the text may have a password.
func ParseConf(text string) (Conf, error) {
	c := Conf{assigned: map[string]string{}}
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		return c, errors.New("bash cannot read /etc/muster/node.conf")
	}
	for _, statement := range file.Stmts {
		a, values := plainAssignment(statement)
		switch {
		case a == nil:
			c.others = append(c.others, text[statement.Pos().Offset():statement.End().Offset()])
		case a.Array != nil && len(values) > 0:
			c.assigned[a.Name.Value] = Array(values)
		case len(values) > 0 && values[0] != "":
			c.assigned[a.Name.Value] = shell.Word(values[0])
		}
	}
	return c, nil
}

// plainAssignment returns nil unless the statement assigns one variable, and expands nothing.
func plainAssignment(statement *syntax.Stmt) (a *syntax.Assign, values []string) {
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
		value, plain := literal(word.Parts)
		if !plain {
			return nil, nil
		}
		values = append(values, value)
	}
	return a, values
}

func literal(parts []syntax.WordPart) (text string, plain bool) {
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			text += strings.ReplaceAll(p.Value, `\'`, "'")
		case *syntax.SglQuoted:
			text += p.Value
		case *syntax.DblQuoted:
			inner, plain := literal(p.Parts)
			if !plain {
				return "", false
			}
			text += inner
		default:
			return "", false
		}
	}
	return text, true
}

// Array returns values as an array of bash.
func Array(values []string) string {
	words := make([]string, len(values))
	for i, value := range values {
		words[i] = shell.Word(value)
	}
	return "(" + strings.Join(words, " ") + ")"
}

// Items returns the values in the right side of an assignment.
func Items(assigned string) []string {
	file, err := syntax.NewParser().Parse(strings.NewReader("x="+assigned), "")
	if err != nil {
		return nil
	}
	_, values := plainAssignment(file.Stmts[0])
	return values
}

// List returns the items of an array, and Text the value of another variable.
func (c Conf) List(name string) []string { return Items(c.assigned[name]) }
func (c Conf) Text(name string) string   { return strings.Join(c.List(name), " ") }

// Rows returns arrays that belong together as one row for each item of the first.
func (c Conf) Rows(names ...string) [][]string {
	rows := make([][]string, len(c.List(names[0])))
	for _, name := range names {
		column := append(c.List(name), make([]string, len(rows))...)
		for i := range rows {
			rows[i] = append(rows[i], column[i])
		}
	}
	return rows
}

// NewConf returns the machine's node.conf with the variables that are applied. Without edits it is the plan's.
func (m *Machine) NewConf() []byte {
	assigned := maps.Clone(m.LiveConf.assigned)
	for _, d := range m.Differences {
		if name, is := strings.CutPrefix(d.Key, "var:"); is {
			assigned[name] = d.Is
		}
	}
	maps.DeleteFunc(assigned, func(_, value string) bool { return value == "" })
	if maps.Equal(assigned, m.Conf.assigned) && len(m.LiveConf.others) == 0 {
		return m.confText
	}
	lines := []string{"# Written by muster; read by bash."}
	for _, name := range slices.Sorted(maps.Keys(assigned)) {
		lines = append(lines, name+"="+assigned[name])
	}
	return []byte(strings.Join(append(lines, m.LiveConf.others...), "\n") + "\n")
}
