package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/shell"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

type renderCommand struct{ *services }

func newRenderCommand(s *services) *cobra.Command {
	cmd := &renderCommand{services: s}
	c := &cobra.Command{
		Use:   "render -spec cluster.yaml -out out/",
		Short: "Generate each machine's cloud-init user-data or Ignition config",
		Long: `render generates the boot config of each node and pool: cloud-init user-data, or an Ignition config. It needs no network.
If it fails, the existing files stay unchanged. gen -spec cluster.yaml -out out/ is the same command.

Repeat -spec to merge files in order. The last file sets the cluster name, and the secrets file is next to it. If out/
belongs to another cluster, this example writes to out-staging/. See docs/environments.md, "Staging and production":

  gen render -spec base.yaml -spec staging.yaml

For all commands, -spec defaults to $MUSTER_SPEC or cluster.yaml, and -secrets to $MUSTER_SECRETS or the file next to
the spec. If the secrets file is missing, render creates one for a new cluster. To prevent that, see gen secrets -help.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 any other failure.`,
		Args: noArguments,
		RunE: cmd.run,
	}
	cmd.addFlags(c)
	return c
}

func (cmd *renderCommand) addFlags(c *cobra.Command) {
	cmd.files.specFlags(c)
	c.Flags().StringVar(&cmd.files.out, "out", usualOut, "output directory")
}

// run is the main job. An interrupt leaves the output folder as it was and no other files. A second interrupt
// ends gen at once.
func (cmd *renderCommand) run(c *cobra.Command, _ []string) error {
	ctx, stop := untilSignal(c.Context())
	defer stop()
	result, w, err := cmd.writer.write(ctx)
	if err != nil {
		return err
	}
	if w.First {
		cmd.whatNext(result)
	}
	uploads := []object{}
	for _, u := range result.Uploads() {
		uploads = append(uploads, object{"file": u.Path, "url": u.URL})
	}
	return cmd.ui.printResult(object{"cluster": result.Cluster.Metadata.Name.V, "out": cmd.files.out, "uploads": uploads,
		"added": orEmpty(w.Files.Added), "changed": orEmpty(slices.Concat(w.Files.Changed, w.Files.Modes)),
		"removed": orEmpty(w.Files.Removed)})
}

func count(r *generate.Result) string {
	return number(len(r.Cluster.Spec.Nodes.Items), "node") + ", " + number(len(r.Cluster.Spec.Pools.Items), "pool")
}

// number is "1 node" or "2 nodes".
func number(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}

// whatNext tells users what to do with their first documents.
func (cmd *renderCommand) whatNext(r *generate.Result) {
	if len(r.Machines) == 0 || r.Cluster.Spec.Kubernetes.DryRun.V {
		return
	}
	if slices.ContainsFunc(r.Machines, losesFirewall) {
		fmt.Fprintln(cmd.ui.stderr, "gen: the first boot disables the host firewall; to change that, set system.firewall")
	}
	if cmd.files.readsPipe() {
		fmt.Fprintf(cmd.ui.stderr, "gen: next, %s\n", cmd.howToBoot(r))
		return
	}
	packed := ""
	if !r.Machines[0].Config.Readable {
		packed = "boot configs are packed (platforms such as libvirt and metal get plain text); "
	}
	fmt.Fprintf(cmd.ui.stderr, "gen: %sto review a boot config, run:\n  %s\n", packed, cmd.hints.command("show", r.Machines[0].Config.Name))
	fmt.Fprintf(cmd.ui.stderr, "gen: next, %s\n", cmd.howToBoot(r))
	if behindQEMU(r) {
		fmt.Fprintf(cmd.ui.stderr, "gen: to boot it on this computer, run:\n  %s\n", cmd.hints.command("up"))
		return
	}
	fmt.Fprintf(cmd.ui.stderr, "gen: to watch progress from a computer that can reach the control planes, run:\n  %s\n",
		cmd.hints.command("status", "-wait"))
	if node := r.Machines[0].Target.Node; node != nil && node.MAC.Set {
		fmt.Fprintf(cmd.ui.stderr, "gen: or, to install blank machines over PXE, run:\n  %s\n", cmd.hints.commandAsRoot("serve"))
	}
}

// howToBoot says how the machines get their documents.
func (cmd *renderCommand) howToBoot(r *generate.Result) string {
	if !slices.ContainsFunc(r.Machines, func(m plan.Machine) bool { return m.Installation == nil }) {
		m := r.Machines[0]
		script := filepath.Join(cmd.files.out, m.Folder(), layout.InstallScript)
		return fmt.Sprintf("copy each node's script to its machine, and run it there as root. For %s:\n  scp %s USER@%[3]s:\n"+
			"  ssh -t USER@%[3]s sudo bash %s", m.Config.Name, shell.Word(script), m.Installation.Addresses[0], layout.InstallScript)
	}
	if slices.ContainsFunc(r.Tree, func(f outdir.File) bool { return strings.HasPrefix(f.Path, layout.PXE+"/") }) {
		return fmt.Sprintf("serve %s and boot the machines over the network, in any order: see README.txt in that directory",
			filepath.Join(cmd.files.out, layout.PXE))
	}
	first := r.Machines[0]
	document := cmd.writer.documentOf(r, first)
	if len(r.Machines) == 1 {
		return fmt.Sprintf("boot the machine with its boot config: %s gets %s", first.Config.Name, document)
	}
	return fmt.Sprintf("boot each machine with its own boot config, in any order: %s gets %s", first.Config.Name, document)
}

// losesFirewall reports whether a machine switches its firewall off although the spec does not say so.
func losesFirewall(m plan.Machine) bool {
	return !m.Target.System.Firewall.Set && m.Profile.Defaults.Firewall.V == "disabled" && len(m.Profile.Firewall.Services.Items) > 0
}

// behindQEMU reports whether the only machine has the address that QEMU's user network gives. Nothing reaches that from outside.
func behindQEMU(r *generate.Result) bool {
	node := r.Machines[0].Target.Node
	return len(r.Machines) == 1 && node != nil && node.Address.V.String() == "10.0.2.15"
}
