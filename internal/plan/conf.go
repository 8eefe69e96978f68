package plan

import (
	"strings"

	"muster/internal/base/shell"
)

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
	c.lines = append(c.lines, name+"="+shell.Word(value))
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
		quoted[i] = shell.Word(v)
	}
	c.lines = append(c.lines, name+"=("+strings.Join(quoted, " ")+")")
}

func (c *conf) bytes() []byte {
	return []byte("# Written by muster; read by bash.\n" + strings.Join(c.lines, "\n") + "\n")
}
