package main

import (
	"fmt"
	"io"
	"strings"
	"sync"

	"muster/internal/base/reflow"
	"muster/internal/base/terminal"
)

// printer writes everything that a command prints: data to stdout, and messages to stderr.
//
// In a pipe or a log, each message is one line that starts with "gen: ". On a terminal, messages are wrapped and have a
// mark for their kind. Results, warnings and the next step are then separate blocks.
type printer struct {
	stdout, stderr io.Writer
	// listing and details are stdout and stderr for tables, plans and other lines that have no kind. A terminal gets
	// them wrapped.
	listing, details io.Writer
	bar              *progress
	format           string // the value of -format
	resultAsJSON     bool   // standard output is for the result alone

	// size measures stderr. It is nil if that is no terminal.
	size  func() (columns, lines int)
	color bool

	mu sync.Mutex
	// last is the kind of the latest output on the terminal.
	last          kind
	holdsWarnings bool
	held          []string
	nextStep      string
}

// kind is what a message is for.
type kind int

const (
	nothing kind = iota
	detail
	success
	warning
	failure
	nextStep
)

var marks = map[kind]struct{ text, color string }{
	success: {"✓ ", terminal.Green}, warning: {"! ", terminal.BoldYellow}, failure: {"✗ ", terminal.BoldRed},
	nextStep: {"→ ", terminal.BoldCyan},
}

const logPrefix = "gen: "

func newPrinter(stdout, stderr io.Writer) *printer {
	ui := &printer{stdout: stdout, stderr: stderr, listing: stdout, details: stderr, bar: newProgress(stderr), format: "text",
		size: terminal.Size(stderr), color: terminal.Colors(stderr)}
	if size := terminal.Size(stdout); size != nil {
		ui.listing = fittingWriter{ui, stdout, size}
	}
	if ui.size != nil {
		ui.details = fittingWriter{ui, stderr, ui.size}
	}
	return ui
}

// say reports progress or a fact. Packages below this one start their warnings with "warning: ".
func (ui *printer) say(text string) {
	if strings.HasPrefix(text, "warning: ") {
		ui.print(warning, text)
		return
	}
	ui.print(detail, text)
}

func (ui *printer) sayf(format string, args ...any) { ui.say(fmt.Sprintf(format, args...)) }

// done reports a result.
func (ui *printer) done(format string, args ...any) { ui.print(success, fmt.Sprintf(format, args...)) }

// warn reports something that the user has to know or decide. It does not affect -strict.
func (ui *printer) warn(format string, args ...any) { ui.print(warning, fmt.Sprintf(format, args...)) }

// next suggests the command to run after this one. A terminal shows it last, and shows only the latest.
func (ui *printer) next(purpose, command string) { ui.print(nextStep, purpose+":\n  "+command) }

// suggest is next for a step that would be noise in a log.
func (ui *printer) suggest(purpose, command string) {
	if ui.size != nil {
		ui.next(purpose, command)
	}
}

// holdWarnings makes a terminal show the warnings after the result. It is for commands that end within seconds.
func (ui *printer) holdWarnings() { ui.holdsWarnings = true }

// finish prints what is held back, and the command's error if it has one.
func (ui *printer) finish(errorText string) {
	ui.mu.Lock()
	defer ui.mu.Unlock()
	for _, text := range ui.held {
		ui.write(warning, text)
	}
	if errorText != "" {
		ui.write(failure, errorText)
	}
	if ui.nextStep != "" {
		ui.write(nextStep, ui.nextStep)
	}
}

func (ui *printer) print(k kind, text string) {
	ui.mu.Lock()
	defer ui.mu.Unlock()
	switch {
	case ui.size != nil && k == nextStep:
		ui.nextStep = text
	case ui.size != nil && k == warning && ui.holdsWarnings:
		ui.held = append(ui.held, text)
	default:
		ui.write(k, text)
	}
}

func (ui *printer) write(k kind, text string) {
	ui.bar.clear()
	if ui.size == nil {
		fmt.Fprintln(ui.stderr, logPrefix+text)
		return
	}
	columns, _ := ui.size()
	text = withoutLogPrefix(strings.TrimPrefix(text, "warning: "))
	mark, isMarked := marks[k]
	if isMarked {
		first, rest, _ := strings.Cut(text, "\n")
		if ui.color {
			mark.text = mark.color + mark.text + terminal.Reset
		}
		text = reflow.Hang(mark.text, first, columns)
		for line := range strings.Lines(rest) {
			text += "\n  " + strings.TrimSuffix(line, "\n")
		}
	}
	ui.separate(k, ui.stderr)
	fmt.Fprintln(ui.stderr, reflow.Fit(text, columns))
}

// separate prints an empty line between blocks of different kinds.
func (ui *printer) separate(k kind, out io.Writer) {
	if ui.last != nothing && ui.last != k {
		fmt.Fprintln(out)
	}
	ui.last = k
}

// withoutLogPrefix removes the prefix from the lines that other packages have formatted for a log.
func withoutLogPrefix(text string) string {
	return strings.TrimPrefix(strings.ReplaceAll(text, "\n"+logPrefix, "\n"), logPrefix)
}

// fittingWriter wraps text for a terminal. Each write must have whole lines and whole tables.
type fittingWriter struct {
	ui   *printer
	out  io.Writer
	size func() (columns, lines int)
}

func (w fittingWriter) Write(text []byte) (int, error) {
	if len(text) == 0 {
		return 0, nil
	}
	w.ui.mu.Lock()
	defer w.ui.mu.Unlock()
	w.ui.bar.clear()
	w.ui.separate(detail, w.out)
	columns, _ := w.size()
	if _, err := io.WriteString(w.out, reflow.Fit(withoutLogPrefix(string(text)), columns)); err != nil {
		return 0, err
	}
	return len(text), nil
}
