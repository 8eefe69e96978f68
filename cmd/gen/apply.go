package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate"
	"muster/internal/operate/apply"
	"muster/internal/operate/rolling"
	"muster/internal/outdir/layout"
)

type applyCommand struct {
	applyFlags
	oldSecrets, maxUnavailable, reboot string
}

func newApplyCommand(s *services) *cobra.Command {
	cmd := &applyCommand{applyFlags: applyFlags{services: s}}
	c := &cobra.Command{
		Use:   "apply -spec cluster.yaml [-dry-run] [NODE|POOL|NODE=POOL ...]",
		Short: "Update a running cluster to match its spec",
		Long: `apply updates the version, settings, keys, files and add-ons of a running cluster.
It compares the cluster and its machines with the spec, prints a plan, and asks for confirmation. It downloads what
the machines need, and takes a backup if the control plane or an add-on changes. Then it changes one machine first, and
the workers in batches if the change restarts nothing. If a change leaves a machine unhealthy, the machine rolls back
and the run stops. After a failure or Ctrl+C, run the same command to resume.

It needs no SSH: it reaches each machine through a temporary privileged pod. It never changes networks or existing
mounts, and never runs commands; the plan lists what is not applied. Manual edits (drift) are kept. If one conflicts
with a change, the run stops until you pass -overwrite or -keep for it. An SSH key, user or password that an earlier run
has removed comes back only if -overwrite names it. With -strict, a plan that has warnings is refused.

  gen apply -dry-run
  gen apply
  gen apply -yes k8s-node1
  gen apply -no-spec -patch -reboot -max-unavailable 10%
  gen apply -no-spec -reboot=now k8s-node1

To change only some nodes or pools, pass their names. Use NODE=POOL if gen cannot determine the pool of a machine.

Exit codes: 0 the cluster matches the spec; 1 the spec has problems, -dry-run finds a difference, a change is not
applied, or a run with -strict had a warning; 2 wrong usage; 3 a change is refused, a machine failed, or any other error.`,
		ValidArgsFunction: cmd.files.completeMachines,
		RunE:              cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	flags := c.Flags()
	cmd.addSharedFlags(flags, "how long a drain may be blocked, or a machine be unhealthy before it rolls back")
	flags.BoolVar(&cmd.Patch, "patch", false, "also install OS updates, after a drain")
	flags.StringVar(&cmd.reboot, "reboot", "false", "drain and reboot the machines that need a reboot for a change or an update; "+
		"with -reboot=now, all the named machines")
	flags.Lookup("reboot").NoOptDefVal = "true"
	flags.BoolVar(&cmd.NoSpec, "no-spec", false, "apply nothing of the spec, and only do what -patch and -reboot ask for")
	flags.StringVar(&cmd.maxUnavailable, "max-unavailable", "1", "how many workers are drained or restart at a time, such as 3 or 10%")
	flags.StringVar(&cmd.Between, "between", "", "before each drain or restart, repeat this shell command until it succeeds")
	flags.BoolVar(&cmd.NoDrain, "no-drain", false, "leave pods on a machine that gets a new minor version or updates, or reboots")
	flags.StringArrayVar(&cmd.Overwrite, "overwrite", nil, "overwrite drift in this file, ConfigMap, add-on or CRD, delete this "+
		"claim or Namespace that leaves a chart, or give back this removed access; can be repeated")
	flags.StringArrayVar(&cmd.Format, "format-disk", nil, "allow formatting a blank disk for the mount at this path; can be repeated")
	flags.StringArrayVar(&cmd.Keep, "keep", nil, "leave this file, or another item of the plan, unchanged; can be repeated")
	flags.StringVar(&cmd.kubeconfig, "kubeconfig", "", "use this kubeconfig, for a cluster with an old or no rendezvous")
	flags.StringVar(&cmd.oldSecrets, "old-secrets", "",
		`rotate the cluster from this secrets file to that of -secrets, and change nothing else; `+
			`pass "lost" if you no longer have the file`)
	return c
}

func (cmd *applyCommand) run(c *cobra.Command, args []string) error {
	var err error
	if cmd.MaxUnavailable, err = rolling.ParseMaxUnavailable(cmd.maxUnavailable); err != nil {
		return wrongUsage("-max-unavailable: %v", err)
	}
	if c.Flags().Changed("between") && strings.TrimSpace(cmd.Between) == "" {
		return wrongUsage("-between needs a command")
	}
	if err := cmd.validateFlags(c, args); err != nil {
		return err
	}
	if err := cmd.validateMaintenanceFlags(); err != nil {
		return err
	}
	cmd.Common.Command = describeRun(c, cmd.Names, "no-spec", "patch", "reboot")
	ctx, stop := cancelOnSignal(c.Context())
	defer stop()
	if c.Flags().Changed("old-secrets") {
		return cmd.rotateSecrets(ctx, c)
	}
	return cmd.applySpec(ctx)
}

// validateMaintenanceFlags parses -reboot, and rejects the flags that -no-spec would otherwise ignore.
func (cmd *applyCommand) validateMaintenanceFlags() error {
	cmd.RebootNow = cmd.reboot == "now"
	ifDue, err := strconv.ParseBool(cmd.reboot)
	cmd.Reboot = ifDue || cmd.RebootNow
	choices := slices.Concat(pick.Without(cmd.Overwrite, []string{"gen"}), pick.Without(cmd.Keep, []string{"coredns"}), cmd.Format)
	switch {
	case err != nil && !cmd.RebootNow:
		return wrongUsage("-reboot is true, false or now, not %q", cmd.reboot)
	case cmd.RebootNow && len(cmd.Names) == 0:
		return wrongUsage("-reboot=now needs the names of the nodes or pools to reboot")
	case cmd.NoSpec && len(choices) > 0:
		return wrongUsage("-no-spec applies nothing of the spec: remove -overwrite, -keep and -format-disk")
	}
	return nil
}

func (cmd *applyCommand) applySpec(ctx context.Context) error {
	r, err := cmd.cluster.connect()
	if err != nil {
		return err
	}
	defer r.Close()
	config, place, err := cmd.prepareRun(ctx, r)
	if err != nil {
		return err
	}
	if cmd.kubeconfig == "" || len(r.Spec.Pools.Items) > 0 {
		cmd.addEnrollments(ctx, r, &config)
	}
	var revoked []string
	config.RevokePool = func(ctx context.Context, name string) error {
		_, all, err := r.Revoke(ctx, layout.MachineDir(true, name))
		if err != nil {
			return err
		}
		revoked = all
		return nil
	}
	plan, err := apply.Run(ctx, config)
	if len(revoked) > 0 {
		cmd.cluster.listRevoked(r, revoked, nil)
	}
	if plan == nil {
		return cmd.revokeAccessIfAPIUnreachable(ctx, r, config, err)
	}
	if err == nil {
		if err := cmd.running.RecordApplied(ctx, config, plan); err != nil {
			text := fmt.Sprint("gen up will keep reporting that the boot configs have changed: ", err)
			cmd.ui.infof("warning: %s", text)
			plan.RunWarnings.Add(code.StatusNotUpdated, "", text)
		}
	}
	if err := errors.Join(err, cmd.printPlanResult(plan)); err != nil {
		return fmt.Errorf("%w\ngen: stopped in %s", err, place)
	}
	if !cmd.Common.DryRun && len(plan.Changes) > 0 {
		if !r.IsLocal() && !cmd.NoSpec {
			cmd.ui.info("machines that boot later need boot configs of this spec, which " + cmd.hints.command("render") + " writes")
		}
		fmt.Fprint(cmd.ui.details, plan.FormatNotApplied())
		if len(plan.RebootsDue) > 0 {
			cmd.ui.warnf("a reboot is due on %s: run %s", problem.Names(plan.RebootsDue), cmd.hints.command("apply", "-no-spec", "-reboot"))
		}
		cmd.ui.successf("done in %s", place)
	}
	if len(plan.NotApplied) > 0 || (cmd.Common.DryRun && !plan.InSync) {
		return errProblems
	}
	return cmd.checkRunWarnings(plan)
}

// addEnrollments adds the pool membership and revocations that the rendezvous reports to config. An error is not
// fatal, because gen apply also works without the rendezvous.
func (cmd *applyCommand) addEnrollments(ctx context.Context, r *operate.Cluster, config *apply.Config) {
	enrolled, err := r.ReadEnrollment(ctx)
	if err != nil && len(r.Spec.Pools.Items) > 0 {
		cmd.ui.info("the rendezvous does not report the machines' pools, so gen uses the records on the machines")
	}
	config.Pools = enrolled.Pools
	config.Revoked = enrolled.Revoked
	config.OpenPools = enrolled.OpenPools
	config.RevokedPools = enrolled.RevokedPools
	config.Unadmitted = enrolled.Unadmitted
	config.Admit = r.AdmitControlPlane
}
