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
	// lastKind is the kind of the latest output on the terminal.
	lastKind       messageKind
	defersWarnings bool
	heldWarnings   []string
	nextStep       string
}

// messageKind is what a message is for.
type messageKind int

const (
	kindNone messageKind = iota
	kindDetail
	kindSuccess
	kindWarning
	kindFailure
	kindNextStep
)

var messageMarkers = map[messageKind]struct{ text, color string }{
	kindSuccess: {"✓ ", terminal.Green}, kindWarning: {"! ", terminal.BoldYellow}, kindFailure: {"✗ ", terminal.BoldRed},
	kindNextStep: {"→ ", terminal.BoldCyan},
}

const logPrefix = "gen: "

func newPrinter(stdout, stderr io.Writer) *printer {
	ui := &printer{stdout: stdout, stderr: stderr, listing: stdout, details: stderr, bar: newProgress(stderr), format: "text",
		size: terminal.Size(stderr), color: terminal.Colors(stderr)}
	if size := terminal.Size(stdout); size != nil {
		ui.listing = wrappingWriter{ui, stdout, size}
	}
	if ui.size != nil {
		ui.details = wrappingWriter{ui, stderr, ui.size}
	}
	return ui
}

// info reports progress or a fact. Packages below this one start their warnings with "warning: ".
func (ui *printer) info(text string) {
	if strings.HasPrefix(text, "warning: ") {
		ui.printOrDefer(kindWarning, text)
		return
	}
	ui.printOrDefer(kindDetail, text)
}

func (ui *printer) infof(format string, args ...any) { ui.info(fmt.Sprintf(format, args...)) }

// successf reports a result.
func (ui *printer) successf(format string, args ...any) {
	ui.printOrDefer(kindSuccess, fmt.Sprintf(format, args...))
}

// warnf reports something that the user has to know or decide. It does not affect -strict.
func (ui *printer) warnf(format string, args ...any) {
	ui.printOrDefer(kindWarning, fmt.Sprintf(format, args...))
}

// suggestNext suggests the command to run after this one. A terminal shows it last, and shows only the latest.
func (ui *printer) suggestNext(purpose, command string) {
	ui.printOrDefer(kindNextStep, purpose+":\n  "+command)
}

// suggestOnTerminal is next for a step that would be noise in a log.
func (ui *printer) suggestOnTerminal(purpose, command string) {
	if ui.size != nil {
		ui.suggestNext(purpose, command)
	}
}

// deferWarnings makes a terminal show the warnings after the result. It is for commands that end within seconds.
func (ui *printer) deferWarnings() { ui.defersWarnings = true }

// flush prints what is held back, and the command's error if it has one.
func (ui *printer) flush(errorText string) {
	ui.mu.Lock()
	defer ui.mu.Unlock()
	for _, text := range ui.heldWarnings {
		ui.writeMessage(kindWarning, text)
	}
	if errorText != "" {
		ui.writeMessage(kindFailure, errorText)
	}
	if ui.nextStep != "" {
		ui.writeMessage(kindNextStep, ui.nextStep)
	}
}

func (ui *printer) printOrDefer(k messageKind, text string) {
	ui.mu.Lock()
	defer ui.mu.Unlock()
	switch {
	case ui.size != nil && k == kindNextStep:
		ui.nextStep = text
	case ui.size != nil && k == kindWarning && ui.defersWarnings:
		ui.heldWarnings = append(ui.heldWarnings, text)
	default:
		ui.writeMessage(k, text)
	}
}

func (ui *printer) writeMessage(k messageKind, text string) {
	ui.bar.clear()
	if ui.size == nil {
		fmt.Fprintln(ui.stderr, logPrefix+text)
		return
	}
	columns, _ := ui.size()
	text = trimLogPrefixes(strings.TrimPrefix(text, "warning: "))
	mark, isMarked := messageMarkers[k]
	if isMarked {
		first, rest, _ := strings.Cut(text, "\n")
		if ui.color {
			mark.text = mark.color + mark.text + terminal.Reset
		}
		text = reflow.WrapHanging(mark.text, first, columns)
		for line := range strings.Lines(rest) {
			text += "\n  " + strings.TrimSuffix(line, "\n")
		}
	}
	ui.separateBlocks(k, ui.stderr)
	fmt.Fprintln(ui.stderr, reflow.FitToWidth(text, columns))
}

// separateBlocks prints an empty line between blocks of different kinds.
func (ui *printer) separateBlocks(k messageKind, out io.Writer) {
	if ui.lastKind != kindNone && ui.lastKind != k {
		fmt.Fprintln(out)
	}
	ui.lastKind = k
}

// trimLogPrefixes removes the prefix from the lines that other packages have formatted for a log.
func trimLogPrefixes(text string) string {
	return strings.TrimPrefix(strings.ReplaceAll(text, "\n"+logPrefix, "\n"), logPrefix)
}

// wrappingWriter wraps text for a terminal. Each write must have whole lines and whole tables.
type wrappingWriter struct {
	ui   *printer
	out  io.Writer
	size func() (columns, lines int)
}

func (w wrappingWriter) Write(text []byte) (int, error) {
	if len(text) == 0 {
		return 0, nil
	}
	w.ui.mu.Lock()
	defer w.ui.mu.Unlock()
	w.ui.bar.clear()
	w.ui.separateBlocks(kindDetail, w.out)
	columns, _ := w.size()
	if _, err := io.WriteString(w.out, reflow.FitToWidth(trimLogPrefixes(string(text)), columns)); err != nil {
		return 0, err
	}
	return len(text), nil
}
