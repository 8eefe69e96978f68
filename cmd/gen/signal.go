package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// cancelOnSignal lets a command clean up after Ctrl+C, or when its terminal closes. A second Ctrl+C ends the cleanup too.
func cancelOnSignal(parent context.Context) (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	signalled, stop := signal.NotifyContext(context.Background(), signals...)
	ctx, cancel := context.WithCancelCause(parent)
	forget := context.AfterFunc(signalled, func() {
		// Both the shell and the kernel send a hangup, and a reader of the output, such as tee, has ended too.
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
