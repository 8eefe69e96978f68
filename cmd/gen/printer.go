package main

import (
	"fmt"
	"io"
)

// printer writes everything that a command prints: results to stdout, and messages to stderr.
type printer struct {
	stdout, stderr io.Writer
	bar            *progress
	format         string // the value of -format
	resultAsJSON   bool   // standard output is for the result alone
}

func newPrinter(stdout, stderr io.Writer) *printer {
	return &printer{stdout: stdout, stderr: stderr, bar: newProgress(stderr), format: "text"}
}

func (ui *printer) say(text string) {
	ui.bar.clear()
	fmt.Fprintf(ui.stderr, "gen: %s\n", text)
}
