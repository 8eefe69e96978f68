package terminal

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"muster/internal/base/reflow"
)

// LiveText is a text at the end of a terminal that is replaced again and again.
type LiveText struct {
	Out io.Writer
	// Size is the result of the function Size for Out, and must not be nil when Draw is called.
	Size func() (columns, lines int)

	drawnLines int // lines on the terminal
}

// Draw replaces the text, wraps it, and masks what the terminal would obey. It leaves out the lines for which there is
// no room, because what has scrolled away cannot be replaced.
func (l *LiveText) Draw(text string) {
	columns, room := l.Size()
	var screen strings.Builder
	height := 0
	for line := range strings.Lines(reflow.FitToWidth(text, columns)) {
		line = Masked(strings.TrimRight(line, " \n"))
		needs := max(1, (utf8.RuneCountInString(line)+columns-1)/columns)
		if height+needs >= room {
			break
		}
		height += needs
		screen.WriteString(line + "\n")
	}
	l.Erase()
	fmt.Fprint(l.Out, screen.String())
	l.drawnLines = height
}

// Erase takes the text away. Call it before anything else is written.
func (l *LiveText) Erase() {
	if l.drawnLines > 0 {
		fmt.Fprintf(l.Out, "\x1b[%dA\r\x1b[J", l.drawnLines)
	}
	l.drawnLines = 0
}
