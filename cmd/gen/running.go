package main

import (
	"errors"

	"github.com/spf13/cobra"

	"muster/internal/operate"
	"muster/internal/status"
	"muster/internal/terminal"
)

// clusterFlags are the flags of every command that talks to a running cluster.
func (o *options) clusterFlags(c *cobra.Command) {
	o.specFlags(c)
	c.Flags().StringSliceVar(&o.via, "via", nil, "reach the control planes at this comma-separated list of HOST or HOST:PORT, "+
		"such as 127.0.0.1 for a forwarded port (default: those of the spec)")
}

// connect reads the spec and its secrets. It opens no connection yet.
func (o *options) connect() (*operate.Cluster, error) {
	result, err := o.reported(o.project().Read)
	if err != nil {
		return nil, err
	}
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, err
	}
	r, err := operate.Connect(result.Cluster, bundle, operate.Options{Via: o.via, Self: self(), Command: o.command,
		Secrets: o.secretsFile(), Now: o.now})
	if errors.Is(err, operate.ErrAddress) {
		return nil, wrongUsage("-via: %v", err)
	}
	return r, err
}

// waiting shows machines on standard output, unless that is for JSON.
func (o *options) waiting() operate.Waiting {
	watch := &status.Watch{Out: o.stdout, Fit: o.fitting}
	if o.format == "json" {
		watch.Out = o.stderr
	}
	watch.Size = terminal.Size(watch.Out)
	return operate.Waiting{Watch: watch, Timeout: o.timeout}
}
