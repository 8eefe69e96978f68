package main

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/provision/vm"
	"muster/internal/provision/vm/local"
)

type downCommand struct {
	*services
	stop vm.Stop
	name string
}

func newDownCommand(s *services) *cobra.Command {
	cmd := &downCommand{services: s}
	c := &cobra.Command{
		Use:   "down [-spec cluster.yaml] [-delete] [NODE...]",
		Short: "Shut down the virtual machines of gen up, or delete them",
		Long: `down shuts down the virtual machines of gen up, or only the given ones. gen up starts them again.

With -delete it powers them off and deletes their disks. The spec, the secrets, out/ and downloaded images stay.

If the spec is invalid, or the spec or secrets file is missing, select the cluster with -cluster.`,
		ValidArgsFunction: cmd.files.completeMachines,
		PersistentPreRunE: cmd.prepare,
		RunE:              cmd.run,
	}
	cmd.files.fileFlags(c)
	cmd.ui.formatFlag(c)
	c.Flags().BoolVar(&cmd.stop.Delete, "delete", false, "delete the machines with their disks")
	c.Flags().StringVar(&cmd.name, "cluster", "", "the cluster's metadata.name, in place of a spec")
	c.Flags().DurationVar(&cmd.stop.Patience, "timeout", vm.UsualPatience, "cut the power of machines that still run after this time")
	return c
}

func (cmd *downCommand) prepare(c *cobra.Command, _ []string) error {
	if c.Flags().Changed("cluster") && cmd.name == "" { // as from a variable that is not set
		return wrongUsage("-cluster names no cluster")
	}
	if cmd.name != "" && (c.Flags().Changed("spec") || c.Flags().Changed("secrets")) {
		return wrongUsage("name a spec or a cluster, not both")
	}
	if cmd.name != "" {
		return nil
	}
	if err := cmd.files.findSpec(c); err != nil {
		return wrongUsage("there is no %s here: add -spec FILE or -cluster NAME", cmd.files.spec)
	}
	return nil
}

func (cmd *downCommand) run(c *cobra.Command, nodes []string) error {
	cmd.files.target.chosen = local.Virtual
	machines, secrets, err := cmd.machinesToStop(cmd.name)
	if err != nil {
		return err
	}
	cmd.stop.Secrets = secrets
	cmd.stop.Nodes = nodes
	nodes, left, err := machines.Down(c.Context(), cmd.stop)
	if err != nil {
		return err
	}
	which := fmt.Sprintf("%s among the virtual machines of %s", problem.Names(nodes), machines.Name)
	switch {
	case len(nodes) == 0:
		cmd.ui.say(machines.Name + " has no virtual machines on this computer")
	case !cmd.stop.Delete:
		cmd.ui.done("powered off %s; %s starts them", which, cmd.hints.command("up"))
	case left:
		cmd.ui.done("deleted %s. If one had joined, %s lets it join again, while a control plane runs", which,
			cmd.hints.command("reopen", "NODE"))
	default:
		cmd.ui.done("deleted %s", which)
	}
	return cmd.ui.printResult(object{"cluster": machines.Name, "machines": orEmpty(nodes), "deleted": cmd.stop.Delete})
}

// machinesToStop returns the machines of the cluster with a name, or else those of the spec.
func (cmd *downCommand) machinesToStop(name string) (machines *vm.Cluster, secrets string, err error) {
	if name == "" {
		machines, secrets, err = cmd.cluster.ownMachines()
		if err != nil && machines == nil {
			cmd.ui.say("without a spec and its secrets, " + self() + " down -cluster NAME stops the machines")
		}
		return machines, secrets, err
	}
	machines, err = cmd.cluster.machinesNamed(name)
	if err != nil {
		return nil, "", err
	}
	cmd.files.setSpec(cmd.proc.splitSpecs(cmp.Or(machines.Spec(), "FILE"))) // for hints: the spec in this folder may be another cluster's
	cmd.files.specNamed = true
	return machines, "", nil
}
