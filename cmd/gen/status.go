package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/operate"
	"muster/internal/operate/status"
	"muster/internal/provision/vm/local"
)

// usualTimeout is longer than the ten minutes after which a lease passes on.
const usualTimeout = 15 * time.Minute

func (o *options) status() *cobra.Command {
	wait := false
	c := &cobra.Command{
		Use:   "status -spec cluster.yaml [-wait]",
		Short: "Ask the cluster's rendezvous how far each machine of the spec has come",
		Long: `status asks the rendezvous on the control planes how far each machine has come: its step, since when, and what failed
last. It also lists machines of the spec that have not called yet. For each control plane it shows the age of the last
backup, when its certificates expire, and etcd's size and alarms. It needs the secrets that the boot configs were made with.

With -wait it goes on until every node of the spec is Ready; it does not wait for pools. On a terminal it redraws a
table, and elsewhere it prints a line for each change.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 no control plane answered, nothing changed for the time of
-timeout, or anything else.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("timeout") && !wait {
				return wrongUsage("-timeout is for -wait")
			}
			r, err := o.aside().connect(local.Virtual)
			if err != nil {
				return err
			}
			defer r.Close()
			if wait {
				return o.waitForAll(c.Context(), r)
			}
			return o.showStatus(c.Context(), r)
		},
	}
	o.clusterFlags(c)
	o.timeoutFlag(c)
	c.Flags().BoolVar(&wait, "wait", false, "follow the machines until all are Ready")
	return c
}

func (o *options) timeoutFlag(c *cobra.Command) {
	c.Flags().DurationVar(&o.timeout, "timeout", usualTimeout, "give up after this time without any change, such as 90s or 1h; 0 is never")
}

func (o *options) showStatus(ctx context.Context, r *operate.Cluster) error {
	view := r.Look(ctx)
	switch {
	case view.Failure != nil && o.format == "json":
		return view.Failure
	case o.format == "json":
		return o.encodeStatus(r, view)
	}
	var table bytes.Buffer
	if view.Failure == nil {
		_ = view.WriteTable(&table) // a Buffer never fails
	}
	if health := view.Health(); health != "" { // also if the store has no majority
		table.WriteString("\n" + health)
	}
	_, err := io.WriteString(o.stdout, o.fitting(table.String()))
	return errors.Join(view.Failure, err)
}

// encodeStatus marks the cluster of gen up, because a program does not read the line on standard error.
func (o *options) encodeStatus(r *operate.Cluster, view status.View) error {
	return o.encode(struct {
		status.View
		Local bool `json:"local,omitempty"`
	}{view, r.IsLocal()})
}

func (o *options) waitForAll(ctx context.Context, r *operate.Cluster) error {
	view, err := r.WaitReady(ctx, o.waiting())
	if err != nil {
		return err
	}
	if o.format == "json" {
		return o.encodeStatus(r, view)
	}
	if o.readsPipe() {
		o.say("every machine is Ready")
		return nil
	}
	fmt.Fprintf(o.stderr, "gen: every machine is Ready. This gives you kubectl:\n  %s\n", o.command("kubeconfig"))
	return nil
}
