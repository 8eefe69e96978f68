package rolling

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// betweenHook is the shell command of the flag -between, which runs on this computer. The run waits for the command to
// succeed before each disruptive batch. That includes the first batch, because an earlier run may have been stopped
// while it waited.
type betweenHook struct {
	*session.Poller
	command string
}

// awaitSuccess repeats the command until it succeeds. It also runs before the first batch, because an earlier run may
// have been interrupted during this wait.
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

// runOnce runs the command. An error includes the last line of the output, but never the command itself, which may
// contain a token.
func (b betweenHook) runOnce(ctx context.Context, next []*session.Node) error {
	command := exec.CommandContext(ctx, "/bin/sh", "-c", b.command)
	var names []string
	for _, n := range next {
		names = append(names, n.Name)
	}
	command.Env = append(os.Environ(), "MUSTER_NEXT_NODES="+strings.Join(names, " "))
	command.WaitDelay = time.Second
	output, err := command.CombinedOutput()
	// ErrWaitDelay means that the command has succeeded, but has left a background process.
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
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
