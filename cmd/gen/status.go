package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/internal/status"
	"muster/internal/terminal"
)

// usualTimeout is longer than the ten minutes after which a lease passes on.
const usualTimeout = 15 * time.Minute

func (o *options) status() *cobra.Command {
	wait := false
	c := &cobra.Command{
		Use:   "status -spec cluster.yaml [-wait]",
		Short: "Ask the cluster's rendezvous how far each machine of the spec has come",
		Long: `status asks the rendezvous on the control planes how far each machine has come: its step, since when, and what failed
last. It also lists machines of the spec that have not called yet. Of each control plane it shows the age of the last
backup, the end of its certificates, and etcd's size and alarm. It needs the secrets bundle that the documents
were made with.

With -wait it goes on until every node of the spec is Ready; it does not wait for pools. On a terminal it redraws a
table, and elsewhere it prints a line for each change.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 no control plane answered, nothing changed for the time of
-timeout, or anything else.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("timeout") && !wait {
				return wrongUsage("-timeout is for -wait")
			}
			r, err := o.aside().connect()
			if err != nil {
				return err
			}
			defer r.close()
			if wait {
				return o.waitForAll(c.Context(), r)
			}
			return o.showStatus(c.Context(), r)
		},
	}
	o.clusterFlags(c)
	o.timeoutFlag(c)
	c.Flags().BoolVar(&wait, "wait", false, "follow the machines until all are Ready")
	c.Flags().Lookup("format").Usage = "how the status is written: text or json"
	return c
}

func (o *options) timeoutFlag(c *cobra.Command) {
	c.Flags().DurationVar(&o.timeout, "timeout", usualTimeout, "give up after this time without any change, such as 90s or 1h; 0 is never")
}

func (o *options) showStatus(ctx context.Context, r *running) error {
	view, _ := r.look(ctx)
	switch {
	case view.Failure != nil && o.format == "json":
		return view.Failure
	case o.format == "json":
		return o.encode(view)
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

// look asks for the report of the store, and each control plane for its health.
func (r *running) look(ctx context.Context) (status.View, []answer) {
	asked := make(chan []answer)
	go func() { asked <- r.askAll(ctx) }()
	view := status.View{Silent: map[string]string{}}
	view.StatusReport, view.Failure = r.any.Status(ctx)
	view.Cluster = r.Metadata.Name.V
	for _, n := range r.Spec.Nodes.Items {
		if i := slices.IndexFunc(view.Nodes, func(k rendezvous.Node) bool { return k.Name == n.Name.V }); i < 0 {
			view.Nodes = append(view.Nodes, rendezvous.Node{Name: n.Name.V, Role: credential.Role(n.Role.V), Step: status.Unheard})
		}
	}
	answers := <-asked
	for _, a := range answers {
		var refusal *rendezvous.Error
		switch {
		case a.err == nil:
			view.ControlPlanes = append(view.ControlPlanes, a.health)
		case rendezvous.LacksCall(a.err):
			view.Silent[a.String()] = "it runs the program of an earlier release, which makes no backups and tells no more; see " +
				`"A new program for running control planes" in docs/upgrade.md`
		case errors.As(a.err, &refusal):
			view.Silent[a.String()] = refusal.Message
		}
	}
	return view, answers
}

// waitForAll returns when every node of the spec is Ready.
func (o *options) waitForAll(ctx context.Context, r *running) error {
	var names []string
	for _, n := range r.Spec.Nodes.Items {
		names = append(names, n.Name.V)
	}
	view, err := o.follow(ctx, r, names, func(_ *status.Watch, answers []answer) error {
		if slices.ContainsFunc(answers, func(a answer) bool { return !rendezvous.LacksCall(a.err) }) {
			return nil
		}
		return fmt.Errorf("no control plane can say which machines are Ready:\n  %s", r.bringProgram(answers[0].plane))
	})
	if err != nil {
		return err
	}
	if o.format == "json" {
		return o.encode(view)
	}
	fmt.Fprintf(o.stderr, "gen: every machine is Ready. This gives you kubectl:\n  %s\n", o.command("kubeconfig"))
	return nil
}

// follow shows the machines with these names until all are Ready. It calls each after every round of questions.
func (o *options) follow(ctx context.Context, r *running, names []string, each func(*status.Watch, []answer) error) (status.View, error) {
	watch := &status.Watch{Out: o.stdout, Fit: o.fitting}
	if o.format == "json" {
		watch.Out = o.stderr
	}
	watch.Size = terminal.Size(watch.Out)
	for changed := time.Now(); ; {
		view, answers := r.look(ctx)
		machines := view.Machines(names)
		if watch.Show(o.now(), view, machines) {
			changed = time.Now()
		}
		before := time.Now()
		if err := each(watch, answers); err != nil {
			return view, err
		}
		changed = changed.Add(time.Since(before)) // sending a backup is no waiting
		if !slices.ContainsFunc(machines, func(m status.Machine) bool { return !m.Ready }) {
			return view, nil
		}
		if o.timeout > 0 && time.Since(changed) >= o.timeout {
			return view, fmt.Errorf("nothing has changed for %s (-timeout); %s\n%s", o.timeout, view.Summary(), status.Stuck(machines))
		}
		select {
		case <-ctx.Done():
			return view, ctx.Err()
		case <-time.After(askEvery):
		}
	}
}

// askEvery is the pause between two rounds of questions.
var askEvery = 2 * time.Second
