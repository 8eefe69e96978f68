// Package panics turns a panic in any goroutine into one report that has no secret.
package panics

import (
	"fmt"
	"path"
	"runtime"
	"strings"
	"sync"
)

var (
	report func(what string)
	once   sync.Once
)

// Handle sets the function that gets the first panic, and has to end the process. Call it before any goroutine starts.
// Without it a panic takes its usual course, as tests and the rendezvous want.
func Handle(end func(what string)) { report = end }

// Catch has to be deferred first in main and in each goroutine, because a panic can be recovered only in its own.
func Catch() {
	if report == nil {
		return
	}
	if value := recover(); value != nil {
		what := describe(value) + " at " + places()
		once.Do(func() { report(what) }) // further panics wait here for the end
	}
}

// describe gives the text only of Go's own errors. Any other value may have a secret.
func describe(value any) string {
	if err, ok := value.(runtime.Error); ok {
		return strings.TrimPrefix(err.Error(), "runtime error: ")
	}
	return fmt.Sprintf("a panic with a value of type %T", value)
}

// shownPlaces is how many calls a report has.
const shownPlaces = 3

// places returns the line that panicked, and Muster's own lines that led there. Go's traceback would also have
// arguments.
func places() string {
	calls := make([]uintptr, 256)
	frames := runtime.CallersFrames(calls[:runtime.Callers(3, calls)]) // without Callers, places and Catch
	var found []string
	for more := true; more && len(found) < shownPlaces; {
		var frame runtime.Frame
		frame, more = frames.Next()
		function, _, _ := strings.Cut(frame.Function, "[") // type arguments can have slashes
		folder, name := path.Split(function)
		name, _, _ = strings.Cut(name, ".")
		below, own := strings.CutPrefix(folder+name, "muster/")
		if own || below == "main" || (len(found) == 0 && below != "runtime") {
			found = append(found, fmt.Sprintf("%s/%s:%d", below, path.Base(frame.File), frame.Line))
		}
	}
	return strings.Join(found, " < ")
}
