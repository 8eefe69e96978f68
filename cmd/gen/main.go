// Command gen reads one cluster spec and writes, per role and per node, the user-data or Ignition config that each
// machine boots with.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"muster/internal/base/fault"
	"muster/internal/base/version"
	"muster/internal/project"
	"muster/internal/provision/vm"
)

func main() {
	vm.ServeIfAsked()
	askForLargePages()
	collectEarly()
	newOptions(os.Stdout, os.Stderr).main()
}

func newOptions(stdout, stderr io.Writer) *options {
	return &options{stdout: stdout, stderr: stderr, program: project.BuiltinProgram, release: version.Current(), now: time.Now}
}

// main runs gen as the process, and ends it.
func (o *options) main() {
	fault.Handle(func(what string) {
		o.bar.clear()
		fmt.Fprintf(o.stderr, "gen: internal error: this is a bug in gen. Please report it with your command and the next line:\ngen: "+
			"%s, in gen %s\n", what, o.release)
		os.Exit(exitOther)
	})
	defer fault.Catch()
	os.Exit(o.run(context.Background(), os.Args[1:]))
}
