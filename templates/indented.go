package templates

import (
	"bytes"
	"slices"
	"strings"
)

// RestoreIndentation adds the templates' indentation back to the compact variant of one of Muster's scripts, without
// adding lines. Any other text is returned unchanged.
func RestoreIndentation(script []byte) []byte {
	commented := RestoreComments(script)
	if bytes.Equal(commented, script) {
		return script
	}
	source := strings.Split(string(commented), "\n")
	var out []byte
	for line := range strings.Lines(string(script)) {
		i := slices.IndexFunc(source, func(original string) bool { return compactLine(original) == strings.TrimSuffix(line, "\n") })
		if i >= 0 { // the header lines come from no template
			indentation := len(source[i]) - len(strings.TrimLeft(source[i], " \t"))
			out = append(out, source[i][:indentation]...)
			source = source[i+1:]
		}
		out = append(out, line...)
	}
	return out
}
