//go:build unix

package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
)

func TestClosedTerminalLeavesTimeToCleanUp(t *testing.T) {
	const variable = "MUSTER_TEST_HANGUP"
	if os.Getenv(variable) != "" {
		ctx, stop := cancelOnSignal(t.Context())
		defer stop()
		fmt.Println("runs")
		<-ctx.Done()
		fmt.Println("cleans up")
		_, _ = io.ReadAll(os.Stdin) // it only waits
		fmt.Println("nobody reads this")
		return
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // or the child would inherit a nohup
	defer signal.Stop(hangups)
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"=1")
	input, err := child.StdinPipe()
	must(err)
	output, err := child.StdoutPipe()
	must(err)
	must(child.Start())
	lines := bufio.NewScanner(output)
	for range 2 {
		lines.Scan()
		must(child.Process.Signal(syscall.SIGHUP))
	}
	must(output.Close())
	must(input.Close())
	must(child.Wait())
}
