package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// cancelOnSignal returns a context that is canceled by Ctrl+C, SIGTERM or a closed terminal, so the command can clean
// up. A second Ctrl+C aborts the cleanup.
func cancelOnSignal(parent context.Context) (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores SIGHUP
		signals = append(signals, syscall.SIGHUP)
	}
	signalled, stop := signal.NotifyContext(context.Background(), signals...)
	ctx, cancel := context.WithCancelCause(parent)
	forget := context.AfterFunc(signalled, func() {
		// Further signals must not abort the cleanup. Both the shell and the kernel send SIGHUP, and a reader of the
		// output, such as tee, has exited too.
		signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
		stop()
		cancel(context.Cause(signalled))
	})
	return ctx, func() {
		forget()
		stop()
		cancel(nil)
	}
}
