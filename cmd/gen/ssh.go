package main

import (
	"github.com/spf13/cobra"

	"muster/internal/provision/vm"
)

func newSSHCommand(s *services) *cobra.Command {
	return newVMCommand(s, &cobra.Command{
		Use:   "ssh [-spec cluster.yaml] [USER@]NODE [-- COMMAND...]",
		Short: "Log in to a virtual machine of gen up",
		Long: `ssh logs in to a virtual machine of gen up, as the spec's first user who has an SSH key. What follows -- goes to ssh: its
options, and then a command. The exit code is that of ssh.

  gen ssh k8s-node1
  gen ssh k8s-master -- -i ~/.ssh/other sudo journalctl -u kubelet`,
		Args: requireArgumentCount(1, 1<<20, "a node"),
	}, func(machines *vm.Cluster, args []string) error { return machines.SSH(args[0], args[1:]) })
}

func newConsoleCommand(s *services) *cobra.Command {
	return newVMCommand(s, &cobra.Command{
		Use:   "console [-spec cluster.yaml] NODE",
		Short: "Show the serial console of a virtual machine of gen up",
		Long: `console connects the terminal to the serial console of a virtual machine of gen up. Press Ctrl+] to exit.
If the output is a pipe, or the machine is off, it prints the console log since the last start.`,
		Args: requireArgumentCount(1, 1, "one node"),
	}, func(machines *vm.Cluster, args []string) error {
		return machines.Console(args[0], s.proc.stdin, s.ui.stdout)
	})
}

func newVMCommand(s *services, c *cobra.Command, do func(*vm.Cluster, []string) error) *cobra.Command {
	s.files.addSpecAndSecretsFlags(c)
	c.ValidArgsFunction = s.files.completeMachines
	c.RunE = func(_ *cobra.Command, args []string) error {
		machines, _, err := s.cluster.loadVMCluster()
		if err != nil {
			return err
		}
		return do(machines, args)
	}
	return c
}
