package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/provision/vm/local"
)

// checkOnline adds to the problems of a good spec what the servers say.
func (cmd *checkCommand) checkOnline(ctx context.Context, result *generate.Result, problems *problem.List) online.Summary {
	// check.accept is for the spec's own problems. An entry for these would look unused to every other command.
	problems.Accepted = nil
	checker := newOnlineChecker(cmd.services, online.ThoroughLimits)
	checker.Proxy = http.ProxyFromEnvironment
	return checker.CheckSpec(ctx, result, problems)
}

// formatOnlineSummary is the end of the line for a spec without gaps.
func formatOnlineSummary(s online.Summary) string {
	text := fmt.Sprintf("; the servers have %s, %s, %s, %s and %s", pluralize(s.Keys, "key"), pluralize(s.Sources, "package source"),
		pluralize(s.Packages, "package"), pluralize(s.Images, "container image"), pluralize(s.Files, "file"))
	if s.Unchecked > 0 {
		text += ". The notices list what was not checked"
	}
	return text
}

func newOnlineChecker(s *services, limits online.Limits) online.Checker {
	return online.Checker{Limits: limits, Network: online.Network{Dial: s.proc.dial}, Now: s.proc.now(),
		Progress: s.ui.bar.of("asking servers")}
}

// checkDownloadsBeforeBoot asks the servers for the downloads of new machines.
func (cmd *upCommand) checkDownloadsBeforeBoot(ctx context.Context, fresh local.NewMachines) error {
	if cmd.noOnlineCheck {
		return nil
	}
	checker := newOnlineChecker(cmd.services, online.QuickLimits)
	checker.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		relay, _ := netip.ParseAddrPort(address) // a name is no relay
		if server, is := fresh.Relays[relay]; is {
			address = server
		}
		return cmd.proc.dial(ctx, network, address)
	}
	problems := problem.List{File: fresh.File, Hints: cmd.hints.format}
	checker.CheckBeforeBoot(ctx, fresh.Result, fresh.Machines, &problems)
	cmd.ui.bar.clear()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	reportedOnce := cmd.files.warningsReported
	cmd.files.warningsReported = false // the servers' answers are new
	err := cmd.files.printProblems(&problems, fresh.Result, false)
	cmd.files.warningsReported = reportedOnce
	if err != nil {
		return err
	}
	if problems.Failed() {
		cmd.ui.info("no machine was created, because it would not become Ready; " + cmd.hints.command("up",
			"-no-online-check") + " skips this check")
		return errProblems
	}
	return nil
}
