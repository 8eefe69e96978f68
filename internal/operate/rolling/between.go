package rolling

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	goruntime "runtime"
	"strings"
	"time"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// betweenHook is a command for this computer's shell. The run waits for its success before it disturbs a machine.
type betweenHook struct {
	*session.Poller
	command string
}

// awaitSuccess repeats the command of -between until it succeeds. It also runs before the first machine, because an
// earlier run may have been stopped while it waited.
func (b betweenHook) awaitSuccess(ctx context.Context, next []*session.Node) error {
	if b.command == "" {
		return nil
	}
	b.Progressf("  waiting for -between, before %s", session.JoinNames(next))
	begin := time.Now()
	defer session.RunPeriodically(ctx, 60*b.PollInterval,
		func() { b.Progressf("  still waiting for -between (%.0f s)", time.Since(begin).Seconds()) })()
	var lastPrinted time.Time
	for {
		err := b.runOnce(ctx, next)
		if err == nil || session.IsPermanent(err) {
			return err
		}
		if ctx.Err() == nil && time.Since(lastPrinted) >= 60*b.PollInterval {
			lastPrinted = time.Now()
			b.Progressf("  -between: %v", err)
		}
		if err := kubeapi.Sleep(ctx, 5*b.PollInterval); err != nil {
			return err
		}
	}
}

// runOnce returns an error with the command's last line. The command itself is in no message: it may have a token.
func (b betweenHook) runOnce(ctx context.Context, next []*session.Node) error {
	command := exec.CommandContext(ctx, "/bin/sh", "-c", b.command)
	if goruntime.GOOS == "windows" {
		command = exec.CommandContext(ctx, "cmd", "/C", b.command)
	}
	var names []string
	for _, n := range next {
		names = append(names, n.Name)
	}
	command.Env = append(os.Environ(), "MUSTER_NEXT_NODES="+strings.Join(names, " "))
	command.WaitDelay = time.Second
	output, err := command.CombinedOutput()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // it has succeeded, and left a process behind
		return nil
	}
	text := strings.TrimSpace(string(output))
	if text != "" {
		err = fmt.Errorf("%w: %.300s", err, text[strings.LastIndex(text, "\n")+1:])
	}
	const notExecutable, notFound = 126, 127
	if code := command.ProcessState.ExitCode(); command.ProcessState == nil || code == notExecutable || code == notFound {
		return session.Permanent(fmt.Errorf("the command of -between cannot be run: %w", err))
	}
	return err
}
