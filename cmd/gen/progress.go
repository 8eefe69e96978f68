package main

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"muster/internal/base/terminal"
)

// patience is how long a run may take before it shows its progress. The other is the shortest time between two
// updates.
const (
	patience = time.Second
	redraw   = 100 * time.Millisecond
)

// barWidth is in characters.
const barWidth = 24

// logEvery is how often a download says how far it is, where no line can be redrawn.
const logEvery = 10 * time.Second

// progress draws one line at a terminal. The zero value draws nothing. Its methods may be called from many goroutines.
type progress struct {
	w     io.Writer
	log   io.Writer // in place of w, if that is no terminal
	begin time.Time

	mu            sync.Mutex
	drawn, logged time.Time
}

// newProgress draws at w, if that is a terminal.
func newProgress(w io.Writer) *progress {
	if !terminal.Is(w) {
		return &progress{log: w, logged: time.Now()}
	}
	return &progress{w: w, begin: time.Now()}
}

// of returns what a stage reports to.
func (p *progress) of(stage string) func(done, all int) {
	return func(done, all int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.due() {
			p.draw(stage, int64(done), int64(all), fmt.Sprintf("%d of %d", done, all))
		}
	}
}

// bytes is what a download reports to. The line goes when the download is whole.
func (p *progress) bytes(name string, done, all int64) {
	if done == all {
		p.clear()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	logs := p.log != nil && time.Since(p.logged) >= logEvery
	if !logs && !p.due() {
		return
	}
	name, count := terminal.Masked(name), fmt.Sprintf("%d MiB", done>>20)
	if all > 0 {
		count = fmt.Sprintf("%d of %d MiB", done>>20, all>>20)
	}
	if logs {
		p.logged = time.Now()
		fmt.Fprintf(p.log, "gen: %s: %s\n", name, count)
		return
	}
	p.draw(fmt.Sprintf("%.22s", name), min(done, all), all, count) // a line that wraps cannot be redrawn
}

func (p *progress) due() bool {
	return p.w != nil && time.Since(p.begin) >= patience && time.Since(p.drawn) >= redraw
}

func (p *progress) draw(what string, done, all int64, count string) {
	p.drawn = time.Now()
	full := int(barWidth * done / max(all, 1))
	fmt.Fprintf(p.w, "\r\x1b[K%s [%s%s] %s", what, strings.Repeat("#", full), strings.Repeat(".", barWidth-full), count)
}

// clear takes the line away, before anything else is written.
func (p *progress) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.drawn.IsZero() {
		fmt.Fprint(p.w, "\r\x1b[K")
		p.drawn = time.Time{}
	}
}
