package plan

import (
	"errors"
	"strings"

	"muster/internal/base/shell"
)

// ConfFile is the file on every machine with everything that differs between machines.
const ConfFile = etcFolder + "/node.conf"

// Variables are those of a ConfFile. A string is a list with one item.
type Variables map[string][]string

// VariablesIn reads a ConfFile of any release. Its error quotes nothing, because the text may have a password.
func VariablesIn(conf []byte) (Variables, error) {
	assignments, _, err := shell.ParseAssignments(string(conf))
	if err != nil {
		return nil, errors.New("bash cannot read " + ConfFile)
	}
	all := Variables{}
	for _, a := range assignments {
		all[a.Name] = a.Values
	}
	return all, nil
}

// Variables returns those of the machine's ConfFile.
func (m Machine) Variables() Variables {
	for _, f := range m.Config.Files {
		if f.Path == ConfFile {
			all, _ := VariablesIn(f.Contents) // conf has quoted each value
			return all
		}
	}
	return Variables{}
}

// List returns the items of a list.
func (v Variables) List(name string) []string { return v[name] }

// Text returns a string, or the items of a list with spaces between them.
func (v Variables) Text(name string) string { return strings.Join(v[name], " ") }

// conf has the settings that the scripts on a machine read: bash assignments, in the order in which they are set. The
// scripts are the same on every machine, and all differences are here. An empty value is left out, because bash reads
// an unset name in the same way, and a worker's document has to stay small.
type conf struct {
	lines []string
}

// set assigns a string.
func (c *conf) set(name, value string) {
	if value == "" {
		return
	}
	c.lines = append(c.lines, name+"="+shell.QuoteIfNeeded(value))
}

// setBool assigns true or false.
func (c *conf) setBool(name string, value bool) {
	text := "false"
	if value {
		text = "true"
	}
	c.set(name, text)
}

// setList assigns an array.
func (c *conf) setList(name string, values []string) {
	if len(values) == 0 {
		return
	}
	quoted := make([]string, len(values))
	for i, v := range values {
		quoted[i] = shell.QuoteIfNeeded(v)
	}
	c.lines = append(c.lines, name+"=("+strings.Join(quoted, " ")+")")
}

const confHeader = "# Written by muster; read by bash.\n"

func (c *conf) bytes() []byte {
	return []byte(confHeader + strings.Join(c.lines, "\n") + "\n")
}
