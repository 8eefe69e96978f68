package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"muster/internal/operate/maintenance"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// maintenanceCommand is gen drain or gen uncordon.
type maintenanceCommand struct {
	applyFlags
	operation func(context.Context, maintenance.Config) (*session.Plan, error)
	// report prints the result of a successful run.
	report func(node, place string)
}

func newDrainCommand(s *services) *cobra.Command {
	cmd := &maintenanceCommand{applyFlags: applyFlags{services: s}, operation: maintenance.Drain}
	cmd.report = func(node, place string) {
		s.ui.successf("%s is under maintenance in %s, and may be powered off", node, place)
		s.ui.suggestNext("to bring it back, run", s.hints.command("uncordon", node))
	}
	c := &cobra.Command{
		Use:   "drain -spec cluster.yaml NODE",
		Short: "Take a machine out of service, for hardware work",
		Long: `drain prints a plan, and asks for confirmation. It then moves the node's pods with the checks of gen apply, and leaves
the node cordoned and under maintenance. You can then power the machine off: gen status reports no problem for it, and
gen apply skips it. gen uncordon brings it back. After a failure or Ctrl+C, run the same command to resume.

  gen drain k8s-node1

A control plane is refused if it is needed for quorum or as the API endpoint. A node that is not Ready is only marked.

Exit codes: 0 success, 1 invalid spec, or a run with -strict had a warning, 2 invalid usage, 3 the plan was refused, the
drain is blocked, or any other failure.`,
		ValidArgsFunction: cmd.files.completeMachines,
		RunE:              cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	cmd.addSharedFlags(c.Flags(), "how long the drain may be blocked")
	return c
}

func newUncordonCommand(s *services) *cobra.Command {
	cmd := &maintenanceCommand{applyFlags: applyFlags{services: s}, operation: maintenance.Uncordon}
	cmd.report = func(node, place string) {
		s.ui.successf("%s is in service in %s", node, place)
		s.ui.suggestNext("to see whether it has missed a change of the spec, run", s.hints.command("apply", "-dry-run", node))
	}
	c := &cobra.Command{
		Use:   "uncordon -spec cluster.yaml NODE",
		Short: "Check a machine after gen drain, and bring it back",
		Long: `uncordon waits until the machine works as before gen drain: it is Ready, and has its mounts, its DaemonSet pods and the
pod network. A control plane also needs its API server, etcd and the rendezvous. uncordon then ends the maintenance,
and checks that the pods which waited for the machine become Ready. An unhealthy machine stays under maintenance.

  gen uncordon k8s-node1

Exit codes: 0 success, 1 invalid spec, or a run with -strict had a warning, 2 invalid usage, 3 the machine or a workload
is unhealthy, or any other failure.`,
		ValidArgsFunction: cmd.files.completeMachines,
		RunE:              cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	var shared pflag.FlagSet
	cmd.addSharedFlags(&shared, "how long the machine may take to become healthy")
	for _, name := range []string{"dry-run", "yes", "accept-downtime", "accept-unknown", "timeout", "server"} {
		c.Flags().AddFlag(shared.Lookup(name))
	}
	cmd.noBackup = true
	return c
}

func (cmd *maintenanceCommand) run(c *cobra.Command, args []string) error {
	if len(args) != 1 {
		return wrongUsage("name one node")
	}
	if err := cmd.validateFlags(c, nil); err != nil {
		return err
	}
	ctx, stop := cancelOnSignal(c.Context())
	defer stop()
	cmd.Common.Command = describeRun(c, args)
	r, err := cmd.cluster.connect()
	if err != nil {
		return err
	}
	defer r.Close()
	config, place, err := cmd.prepareRun(ctx, r)
	if err != nil {
		return err
	}
	node := trimNodePrefix(args[0])
	plan, err := cmd.operation(ctx, maintenance.Config{Common: config.Common, Spec: config.Spec, Node: node, Backup: config.Backup,
		Consent: rolling.DrainConsent{Evict: config.Evict, Downtime: config.AcceptDowntime}, SilentStores: r.SilentStores})
	if plan == nil {
		return cmd.revokeAccessIfAPIUnreachable(ctx, r, config, err)
	}
	if err := errors.Join(err, cmd.printPlanResult(plan)); err != nil {
		return fmt.Errorf("%w\ngen: stopped in %s", err, place)
	}
	if cmd.Common.DryRun {
		return nil
	}
	cmd.report(node, place)
	return cmd.checkRunWarnings(plan)
}
