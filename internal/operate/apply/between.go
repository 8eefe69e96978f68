package apply

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	goruntime "runtime"
	"strings"
	"time"

	"muster/internal/operate/apply/kubeapi"
)

// awaitBetween repeats the command of -between until it succeeds. It also runs before the first machine, because an
// earlier run may have been stopped while it waited.
func (r *run) awaitBetween(ctx context.Context, next []*machine) error {
	if r.Between == "" {
		return nil
	}
	r.say("  waiting for -between, before %s", namesOf(next))
	begin := time.Now()
	defer r.every(ctx, 60*r.Pause, func() { r.say("  still waiting for -between (%.0f s)", time.Since(begin).Seconds()) })()
	var said time.Time
	for {
		err := r.runBetween(ctx, next)
		if err == nil || errors.As(err, new(final)) {
			return err
		}
		if ctx.Err() == nil && time.Since(said) >= 60*r.Pause {
			said = time.Now()
			r.say("  -between: %v", err)
		}
		if err := kubeapi.Sleep(ctx, 5*r.Pause); err != nil {
			return err
		}
	}
}

// runBetween returns an error with the command's last line. The command itself is in no message: it may have a token.
func (r *run) runBetween(ctx context.Context, next []*machine) error {
	command := exec.CommandContext(ctx, "/bin/sh", "-c", r.Between)
	if goruntime.GOOS == "windows" {
		command = exec.CommandContext(ctx, "cmd", "/C", r.Between)
	}
	var names []string
	for _, m := range next {
		names = append(names, m.name)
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
		return final{fmt.Errorf("the command of -between cannot be run: %w", err)}
	}
	return err
}
