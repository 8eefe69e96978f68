package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/operate"
	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/internal/outdir/layout"
)

type removeCommand struct {
	applyFlags
	request remove.Request
}

func newRemoveCommand(s *services) *cobra.Command {
	cmd := &removeCommand{applyFlags: applyFlags{services: s}}
	c := &cobra.Command{
		Use:   "remove -spec cluster.yaml [-wipe|-off] NODE",
		Short: "Remove a running or dead node from the cluster",
		Long: `remove prints a plan, and asks for confirmation. It then drains the node, permanently stops Kubernetes on the machine,
and deletes the Node. For a control plane, it takes a backup, and also removes it from etcd and the rendezvous store.
It needs no SSH. After a failure or Ctrl+C, run the same command to resume.

With -wipe, the machine then deletes the cluster's keys, its credentials and its Kubernetes state; the plan lists the
paths. It formats nothing, and keeps the data of volumes. After a reboot, install.sh can add the machine again.

If the node is still in the spec, a blank machine can then replace it; boot that with a freshly rendered boot config.
A pool machine frees its slot. Any other name is revoked; run gen apply afterwards to update the other machines.

  gen remove k8s-node1
  gen remove -wipe k8s-node1
  gen remove -off k8s-node1      # for a dead machine

You cannot remove the last control plane, or one that is needed for quorum or as the API endpoint.

Exit codes: 0 success, 1 invalid spec, or a run with -strict had a warning, 2 invalid usage, 3 the plan was refused, the
drain is blocked, or any other failure.`,
		ValidArgsFunction: cmd.files.completeMachines,
		RunE:              cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	cmd.addSharedFlags(c.Flags(), "how long the drain may be blocked, and volumes may take to detach")
	c.Flags().BoolVar(&cmd.request.Off, "off", false, "the machine is dead or powered off")
	c.Flags().BoolVar(&cmd.request.Wipe, "wipe", false, "also delete the cluster's keys and state from the machine")
	c.Flags().BoolVar(&cmd.request.LoseVolumes, "lose-volumes", false, "give up the machine's local volumes; disruption budgets still hold")
	c.Flags().BoolVar(&cmd.request.Force, "force", false, "end the pods that cannot be evicted, and give up the machine's local volumes")
	return c
}

func (cmd *removeCommand) run(c *cobra.Command, args []string) error {
	if len(args) != 1 {
		return wrongUsage("name one node")
	}
	if cmd.request.Wipe && cmd.request.Off {
		return wrongUsage("a machine that is off cannot be wiped: power it on and remove -off, or remove -wipe and erase its disk")
	}
	if err := cmd.validateFlags(c, nil); err != nil {
		return err
	}
	ctx, stop := cancelOnSignal(c.Context())
	defer stop()
	cmd.request.Node = trimNodePrefix(args[0])
	cmd.Common.Command = describeRun(c, args, "off", "wipe", "force")
	return cmd.removeNode(ctx, cmd.request)
}

// trimNodePrefix removes "nodes/" or "node/" from a name. It keeps "pools/", so a pool is not mistaken for a node with
// the same name.
func trimNodePrefix(name string) string {
	for _, kind := range []string{layout.MachineDir(false, ""), "node/"} {
		name = strings.TrimPrefix(name, kind)
	}
	return name
}

func (cmd *removeCommand) removeNode(ctx context.Context, request remove.Request) error {
	r, err := cmd.cluster.connect()
	if err != nil {
		return err
	}
	defer r.Close()
	config, place, err := cmd.prepareRun(ctx, r)
	if err != nil {
		return err
	}
	removal, revoked, err := r.PrepareRemoval(ctx, request.Node)
	if err != nil {
		return err
	}
	removal.Off = request.Off
	removal.LoseVolumes = request.LoseVolumes
	removal.Wipe = request.Wipe
	removal.Force = request.Force
	run := remove.Config{Common: config.Common, Spec: config.Spec, Evict: config.Evict, AcceptDowntime: config.AcceptDowntime,
		Backup: config.Backup}
	plan, outcome, err := remove.Run(ctx, run, removal)
	if plan == nil {
		return cmd.revokeAccessIfAPIUnreachable(ctx, r, config, err)
	}
	err = errors.Join(err, cmd.printPlanResult(plan))
	if err != nil && !errors.Is(err, session.ErrFinalCheckFailed) { // if only the final check failed, the node is removed
		return fmt.Errorf("%w\ngen: stopped in %s", err, place)
	}
	if cmd.Common.DryRun {
		return nil
	}
	if outcome.NameState == remove.NameRevoked {
		cmd.cluster.listRevoked(r, append(revoked, layout.MachineDir(false, request.Node)), nil)
	}
	nextSteps := cmd.prepareNextSteps(ctx, r, outcome, request.Off)
	cmd.ui.successf("%s is removed from %s%s", request.Node, place, nextSteps)
	for _, claim := range outcome.LostClaims {
		namespace, name, _ := strings.Cut(claim, "/")
		cmd.ui.warnf("the claim %s is still Bound, so its pod stays Pending or starts without its data. For a new volume, run "+
			"kubectl -n %s delete pvc %s --wait=false, and delete the pod", claim, namespace, name)
	}
	if err != nil {
		return err
	}
	return cmd.checkRunWarnings(plan)
}

// prepareNextSteps returns the end of the success message, which lists the user's remaining steps. If a machine is to
// replace the node, it first updates the boot configs.
func (cmd *removeCommand) prepareNextSteps(ctx context.Context, r *operate.Cluster, outcome remove.Outcome, isOff bool) string {
	switch fate := outcome.NameState; {
	case outcome.IsWiped && fate == remove.NameRevoked:
		return ", and wiped. " + cmd.hints.command("apply") + " tells the other machines"
	case outcome.IsWiped && fate == remove.NameReopened && !r.IsLocal():
		return ", and wiped. To add it again, reboot it and run install.sh, or boot a blank machine with " + cmd.updateBootConfigs(ctx)
	case outcome.IsWiped && (fate == remove.NameReopened || r.IsLocal()):
		return ", and wiped"
	case outcome.IsWiped:
		return ", and wiped. In a cloud, terminate its instance: until then that costs money, and its scaling group may not replace it"
	case fate == remove.NameFreed && r.IsLocal():
		return ""
	case fate == remove.NameFreed:
		return ". Wipe it, or in a cloud terminate its instance: until then that costs money, and its scaling group may not replace it"
	case fate == remove.NameRevoked:
		return ". Wipe it. " + cmd.hints.command("apply") + " tells the other machines"
	case r.IsLocal():
		return ". You can replace it with a virtual machine that has a new disk"
	case isOff:
		return ". Wipe it, and boot a blank machine with " + cmd.updateBootConfigs(ctx)
	}
	return ". Power it off, and boot a blank machine with " + cmd.updateBootConfigs(ctx)
}

// updateBootConfigs renders the spec again if it was rendered here, and describes where the replacement's boot config
// is. An old one would restore removed SSH keys, or not list newer control planes and so start a second cluster.
func (cmd *removeCommand) updateBootConfigs(ctx context.Context) string {
	manually := "a new boot config from " + cmd.hints.command("render")
	p := cmd.files.project()
	if !p.UseRenderedOutDir() {
		return manually
	}
	cmd.files.out = p.Out
	cmd.files.warningsReported = false // a render also warns about breaking changes
	if _, _, err := cmd.writer.write(ctx); err != nil {
		cmd.ui.warnf("%s may have outdated boot configs, because the render has failed: %v", p.Out, err)
		return manually
	}
	return "its new boot config in " + p.Out + ", and not with an older copy"
}
