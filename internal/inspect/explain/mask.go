package explain

import (
	"slices"
	"strings"
	"sync"

	"muster/internal/base/urltext"
	"muster/internal/generate/redact"
	"muster/internal/outdir/layout"
)

// maskPrivateValues hides the private parts of a file's explanation. A value is also hidden if all lines that depend
// on it are private, because defaults and profiles may copy private values.
func (e *explainer) maskPrivateValues(data []byte) {
	if e.Policy.Reveal {
		return
	}
	out := e.out
	lines := strings.Split(string(data), "\n")
	mask := sync.OnceValue(func() redact.Mask {
		return redact.NewMask(string(data), e.Policy.PublicText(e.copyOf(out.File), string(data)))
	})
	isPublic := func(line int) bool { return line == 0 || mask().ApplyToLine(lines[line-1]) == lines[line-1] }
	if out.Text != "" {
		out.Text = urltext.Hide(mask().ApplyToLine(out.Text))
	}
	for _, values := range [][]Value{out.Values, out.Existence} {
		for i, v := range values {
			switch {
			case v.Value == "":
			case !isPublic(out.Line), len(v.Lines) > 0 && !slices.ContainsFunc(v.Lines, isPublic),
				slices.Contains(e.Policy.Values, strings.TrimSpace(v.Value)):
				values[i].Value = redact.Mark
			default:
				values[i].Value = urltext.Hide(redact.Text(e.Policy.Values.Hide(v.Value)))
			}
		}
	}
	for i, name := range out.Carries {
		if e.Policy.IsPrivatePath(name) {
			out.Carries[i] = out.Machine.Folder + "/" + layout.Embedded("/"+redact.Mark)
		}
	}
}
