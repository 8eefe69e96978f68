package change

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/shell"
)

// NodeConf is a parsed node.conf, the file with a machine's bash variables. It may come from any release, and users
// may have edited it.
type NodeConf struct {
	// assigned maps each variable to the right-hand side of its assignment, in this release's quoting. Empty variables
	// are omitted.
	assigned map[string]string
	// others has the statements that are not plain assignments.
	others []string
}

// ParseNodeConf parses the text of a node.conf. Its error never quotes the text, which may contain a password.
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

// FormatBashArray formats values as a bash array literal.
func FormatBashArray(values []string) string {
	words := make([]string, len(values))
	for i, value := range values {
		words[i] = shell.QuoteIfNeeded(value)
	}
	return "(" + strings.Join(words, " ") + ")"
}

// ParseBashValues returns the values in the right-hand side of a bash assignment, which is a word or an array.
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

// List returns the items of an array variable. Text returns the value of a scalar variable.
func (c NodeConf) List(name string) []string { return ParseBashValues(c.assigned[name]) }
func (c NodeConf) Text(name string) string   { return strings.Join(c.List(name), " ") }

// Rows zips parallel array variables. It returns one row for each item of the first array.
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

// NextNodeConf returns the machine's current node.conf, updated with the variables that this run applies. If the
// result has no manual edits, it is the planned file, byte for byte.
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
