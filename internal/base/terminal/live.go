package terminal

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"muster/internal/base/reflow"
)

// LiveText is a block of text at the bottom of a terminal that is redrawn in place.
type LiveText struct {
	Out io.Writer
	// Size returns the terminal size of Out. It must be set before Draw is called.
	Size func() (columns, lines int)

	drawnLines int // the number of lines currently on screen
}

// Draw replaces the text on screen. It wraps the text, and masks control characters. It omits lines that do not fit on
// the screen, because lines that have scrolled away cannot be redrawn.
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

// Erase removes the text from the screen. Call it before writing any other output.
func (l *LiveText) Erase() {
	if l.drawnLines > 0 {
		fmt.Fprintf(l.Out, "\x1b[%dA\r\x1b[J", l.drawnLines)
	}
	l.drawnLines = 0
}
