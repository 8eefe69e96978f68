// Package panics turns a panic in any goroutine into a single report that contains no secrets. Start reading at Catch.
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

// SetHandler sets the function that receives the description of the first panic. The handler must exit the process.
// Call SetHandler before starting any goroutine. Without a handler, panics propagate normally, as they should in tests
// and in the rendezvous.
func SetHandler(end func(what string)) { handler = end }

// Catch recovers a panic and passes its description to the handler. Defer Catch first in main and in every goroutine,
// because recover works only in the goroutine that panicked. It cannot catch a fatal error of Go's runtime, such as
// running out of memory, which still prints a traceback and exits with 2.
func Catch() {
	if handler == nil {
		return
	}
	if value := recover(); value != nil {
		what := describePanicValue(value) + " at " + formatCallStack()
		handleOnce.Do(func() { handler(what) }) // concurrent panics block here until the process exits
	}
}

// describePanicValue returns the message of a runtime.Error. For any other value it returns only the type, because the
// value may contain a secret.
func describePanicValue(value any) string {
	if err, ok := value.(runtime.Error); ok {
		return strings.TrimPrefix(err.Error(), "runtime error: ")
	}
	return fmt.Sprintf("a panic with a value of type %T", value)
}

// maxReportedFrames is the number of stack frames in a report.
const maxReportedFrames = 3

// formatCallStack returns the file and line of the panic, followed by its callers in Muster's code. Unlike Go's
// traceback, the result contains no function arguments.
func formatCallStack() string {
	calls := make([]uintptr, 256)
	frames := runtime.CallersFrames(calls[:runtime.Callers(3, calls)]) // skip Callers, formatCallStack and Catch
	var found []string
	for more := true; more && len(found) < maxReportedFrames; {
		var frame runtime.Frame
		frame, more = frames.Next()
		function, _, _ := strings.Cut(frame.Function, "[") // type arguments can contain slashes
		dir, name := path.Split(function)
		name, _, _ = strings.Cut(name, ".")
		below, own := strings.CutPrefix(dir+name, "muster/")
		if own || below == "main" || (len(found) == 0 && below != "runtime") {
			found = append(found, fmt.Sprintf("%s/%s:%d", below, path.Base(frame.File), frame.Line))
		}
	}
	return strings.Join(found, " < ")
}
