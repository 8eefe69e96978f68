package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/provision/vm/local"
)

// dialPublisher is replaced by tests, so that none reaches a real publisher.
var dialPublisher = new(net.Dialer).DialContext

func (o *options) onlineChecker(limits online.Limits) online.Checker {
	return online.Checker{Limits: limits, Network: online.Network{Dial: dialPublisher}, Now: o.now(), Progress: o.bar.of("asking servers")}
}

// checkOnline adds to the problems of a good spec what the servers say.
func (o *options) checkOnline(ctx context.Context, result *generate.Result, problems *problem.List) online.Summary {
	// check.accept is for the spec's own problems. An entry for these would look unused to every other command.
	problems.Accepted = nil
	checker := o.onlineChecker(online.Thorough)
	checker.Proxy = http.ProxyFromEnvironment
	return checker.Spec(ctx, result, problems)
}

// foundOnline is the end of the line for a spec without gaps.
func foundOnline(s online.Summary) string {
	text := fmt.Sprintf("; the servers have %s, %s, %s, %s and %s", number(s.Keys, "key"), number(s.Sources, "package source"),
		number(s.Packages, "package"), number(s.Images, "container image"), number(s.Files, "file"))
	if s.Unchecked > 0 {
		text += ". The notices list what was not checked"
	}
	return text
}

// askBeforeUp makes gen up ask the servers before it makes machines, and adds the flag that prevents this.
func (o *options) askBeforeUp(c *cobra.Command, config *local.Config) {
	skip := c.Flags().Bool("no-online-check", false, "create machines without checking their downloads first")
	config.Ask = func(ctx context.Context, fresh local.Fresh) error {
		if *skip {
			return nil
		}
		checker := o.onlineChecker(online.Quick)
		checker.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			relay, _ := netip.ParseAddrPort(address) // a name is no relay
			if server, is := fresh.Relays[relay]; is {
				address = server
			}
			return dialPublisher(ctx, network, address)
		}
		problems := problem.List{File: fresh.File}
		checker.BeforeBoot(ctx, fresh.Result, fresh.Machines, &problems)
		o.bar.clear()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		printer := o
		if !problems.Failed() {
			printer = o.aside() // standard output is for the result
		}
		printer.reportedOnce = false
		if err := printer.print(&problems, fresh.Result); err != nil {
			return err
		}
		if problems.Failed() {
			o.say("no machine was created, because it would not become Ready; " + o.command("up", "-no-online-check") + " skips this check")
			return errProblems
		}
		return nil
	}
}
