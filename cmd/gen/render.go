package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"muster/internal/base/shell"
	"muster/internal/generate"
	"muster/internal/outdir/layout"
	"muster/internal/project"
)

type renderCommand struct{ *services }

func newRenderCommand(s *services) *cobra.Command {
	cmd := &renderCommand{services: s}
	c := &cobra.Command{
		Use:   "render -spec cluster.yaml -out out/",
		Short: "Generate each machine's cloud-init user-data or Ignition config",
		Long: `render generates the boot config of each node and pool: cloud-init user-data, or an Ignition config. It needs no network.
If it fails, the existing files stay unchanged. gen -spec cluster.yaml -out out/ is the same command.

Repeat -spec to merge files in order. The last file sets the cluster name, and names the secrets file and the output
directory. This command uses staging.secrets and out-staging/ (docs/generate/environments.md):

  gen render -spec base.yaml -spec staging.yaml

For all commands, -spec defaults to $MUSTER_SPEC or cluster.yaml, and -secrets to $MUSTER_SECRETS or the file next to
the spec. If the secrets file is missing, render creates one for a new cluster, and writes its fingerprint into the spec.
It makes git ignore the secrets file and the output directory, and stops if git would still stage them.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 any other failure.`,
		Args: rejectArguments,
		RunE: cmd.run,
	}
	cmd.addRenderFlags(c)
	return c
}

func (cmd *renderCommand) addRenderFlags(c *cobra.Command) {
	cmd.files.addSpecCommandFlags(c)
	c.Flags().StringVar(&cmd.files.out, "out", defaultOutDir, "output directory"+outDefaultUsage)
}

// run renders the spec into the output directory. An interrupt leaves the directory unchanged, and leaves no temporary
// files. A second interrupt exits immediately.
func (cmd *renderCommand) run(c *cobra.Command, _ []string) error {
	ctx, stop := cancelOnSignal(c.Context())
	defer stop()
	cmd.ui.deferWarnings()
	result, w, err := cmd.writer.write(ctx)
	if err != nil {
		return err
	}
	cmd.printBootInstructions(result, w)
	uploads := []jsonObject{}
	for _, u := range result.Uploads() {
		uploads = append(uploads, jsonObject{"file": u.Path, "url": u.URL})
	}
	return cmd.ui.printResult(jsonObject{"cluster": result.Cluster.Metadata.Name.V, "out": cmd.files.out, "uploads": uploads,
		"added": emptyIfNil(w.Files.Added), "changed": emptyIfNil(slices.Concat(w.Files.Changed, w.Files.Modes)),
		"removed": emptyIfNil(w.Files.Removed)})
}

func summarizeNodesAndPools(r *generate.Result) string {
	return fmt.Sprintf("%s, %s in cluster %s", pluralize(len(r.Cluster.Spec.Nodes.Items), "node"),
		pluralize(len(r.Cluster.Spec.Pools.Items), "pool"), r.Cluster.Metadata.Name.V)
}

// pluralize returns a count with its noun, such as "1 node" or "2 nodes".
func pluralize(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}

// printBootInstructions lists each machine's boot file and suggests the next step. It prints nothing if the run added
// or changed no files.
func (cmd *renderCommand) printBootInstructions(r *generate.Result, w project.WriteResult) {
	if len(r.Machines) == 0 || r.Cluster.Spec.Kubernetes.DryRun.V || len(w.Files.Added)+len(w.Files.Changed) == 0 {
		return
	}
	printDeliveries(cmd.ui, r, cmd.files.out)
	first := r.Machines[0]
	if w.IsFirstWrite && first.Installation != nil {
		script := shell.QuoteIfNeeded(chooseDelivery(r, first, cmd.files.out).file)
		cmd.ui.infof("for %s, that is:\n  scp %s USER@%[3]s:\n  ssh -t USER@%[3]s sudo bash %s", first.Config.Name, script,
			first.Installation.Addresses[0], layout.InstallScript)
	}
	if cmd.files.hasPipedInput() {
		return
	}
	if !w.IsFirstWrite {
		cmd.ui.suggestOnTerminal("if the cluster is already running, preview its update", cmd.hints.command("apply", "-dry-run"))
		return
	}
	if !first.Config.Readable && first.Installation == nil {
		cmd.ui.info("the boot configs are packed; " + cmd.hints.command("show", first.Config.Name) + " prints one in readable form")
	}
	if usesQEMUUserNetwork(r) {
		cmd.ui.suggestNext("to boot it on this computer, run", cmd.hints.command("up"))
		return
	}
	if node := first.Target.Node; node != nil && node.MAC.Set && first.Installation == nil {
		cmd.hints.serveIsChainLoaded = r.Cluster.Spec.PXE.ServeURL.Set
		cmd.ui.info(cmd.hints.format("serve") + " can install blank machines over PXE instead")
	}
	cmd.ui.suggestNext("to watch the machines boot, run", cmd.hints.command("status", "-wait"))
}

// usesQEMUUserNetwork reports whether the cluster's only machine has the IP address that QEMU's user-mode network
// assigns. That IP address is unreachable from outside the VM.
func usesQEMUUserNetwork(r *generate.Result) bool {
	node := r.Machines[0].Target.Node
	return len(r.Machines) == 1 && node != nil && node.Address.V.String() == "10.0.2.15"
}
