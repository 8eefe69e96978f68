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
	handler    func(what string)
	handleOnce sync.Once
)

// SetHandler sets the function that gets the first panic, and has to end the process. Call it before any goroutine starts.
// Without it a panic takes its usual course, as tests and the rendezvous want.
func SetHandler(end func(what string)) { handler = end }

// Catch has to be deferred first in main and in each goroutine, because a panic can be recovered only in its own.
func Catch() {
	if handler == nil {
		return
	}
	if value := recover(); value != nil {
		what := describePanicValue(value) + " at " + formatCallStack()
		handleOnce.Do(func() { handler(what) }) // further panics wait here for the end
	}
}

// describePanicValue gives the text only of Go's own errors. Any other value may have a secret.
func describePanicValue(value any) string {
	if err, ok := value.(runtime.Error); ok {
		return strings.TrimPrefix(err.Error(), "runtime error: ")
	}
	return fmt.Sprintf("a panic with a value of type %T", value)
}

// maxReportedFrames is how many calls a report has.
const maxReportedFrames = 3

// formatCallStack returns the line that panicked, and Muster's own lines that led there. Go's traceback would also have
// arguments.
func formatCallStack() string {
	calls := make([]uintptr, 256)
	frames := runtime.CallersFrames(calls[:runtime.Callers(3, calls)]) // without Callers, places and Catch
	var found []string
	for more := true; more && len(found) < maxReportedFrames; {
		var frame runtime.Frame
		frame, more = frames.Next()
		function, _, _ := strings.Cut(frame.Function, "[") // type arguments can have slashes
		dir, name := path.Split(function)
		name, _, _ = strings.Cut(name, ".")
		below, own := strings.CutPrefix(dir+name, "muster/")
		if own || below == "main" || (len(found) == 0 && below != "runtime") {
			found = append(found, fmt.Sprintf("%s/%s:%d", below, path.Base(frame.File), frame.Line))
		}
	}
	return strings.Join(found, " < ")
}
