package change

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/shell"
)

// NodeConf is a node.conf of any release, which people may have edited.
type NodeConf struct {
	// assigned has the right side of each assignment, in the quoting of this release. Empty ones are left out.
	assigned map[string]string
	// others are the statements that are no plain assignments.
	others []string
}

// ParseNodeConf returns an error that quotes nothing, because the text may have a password.
func ParseNodeConf(text string) (NodeConf, error) {
	c := NodeConf{assigned: map[string]string{}}
	assignments, others, err := shell.ParseAssignments(text)
	if err != nil {
		return c, errors.New("bash cannot read /etc/muster/node.conf")
	}
	c.others = others
	for _, a := range assignments {
		switch {
		case a.IsArray && len(a.Values) > 0:
			c.assigned[a.Name] = FormatBashArray(a.Values)
		case len(a.Values) > 0 && a.Values[0] != "":
			c.assigned[a.Name] = shell.QuoteIfNeeded(a.Values[0])
		}
	}
	return c, nil
}

// FormatBashArray returns values as an array of bash.
func FormatBashArray(values []string) string {
	words := make([]string, len(values))
	for i, value := range values {
		words[i] = shell.QuoteIfNeeded(value)
	}
	return "(" + strings.Join(words, " ") + ")"
}

// ParseBashValues returns the values in the right side of an assignment.
func ParseBashValues(assigned string) []string {
	if assigned == "" {
		return nil
	}
	assignments, _, err := shell.ParseAssignments("x=" + assigned)
	if err != nil || len(assignments) == 0 {
		return nil
	}
	return assignments[0].Values
}

// List returns the items of an array, and Text the value of another variable.
func (c NodeConf) List(name string) []string { return ParseBashValues(c.assigned[name]) }
func (c NodeConf) Text(name string) string   { return strings.Join(c.List(name), " ") }

// Rows returns arrays that belong together as one row for each item of the first.
func (c NodeConf) Rows(names ...string) [][]string {
	rows := make([][]string, len(c.List(names[0])))
	for _, name := range names {
		column := append(c.List(name), make([]string, len(rows))...)
		for i := range rows {
			rows[i] = append(rows[i], column[i])
		}
	}
	return rows
}

// NextNodeConf returns the machine's node.conf with the variables that are applied. Without edits it is the plan's.
func (m *MachineDiff) NextNodeConf() []byte {
	assigned := maps.Clone(m.LiveConf.assigned)
	for _, d := range m.Differences {
		if name, is := strings.CutPrefix(d.Key, "var:"); is {
			assigned[name] = d.New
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
