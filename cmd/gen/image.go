package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/plan/mirror"
	"muster/internal/provision/bake"
)

type imageCommand struct {
	*services
	outDir string
}

func newImageCommand(s *services) *cobra.Command {
	cmd := &imageCommand{services: s}
	c := &cobra.Command{
		Use:   "image -spec cluster.yaml [-out image/] [NODE|POOL...]",
		Short: "Generate scripts that bake machine images",
		Long: `image writes one script for each profile and architecture in the spec, or for the given nodes and pools. Run the script
as root with Packer, virt-customize or in a chroot. It installs the packages that these machines have in common, pulls their container
images, and prepares the OS for cloning. Machines boot the image with their usual user-data, and skip completed steps.

The scripts contain no secrets, and this command does not need the secrets file. See docs/boot/images.md.`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cmd.files.completeMachines,
		RunE:              cmd.run,
	}
	cmd.files.addSpecCommandFlags(c)
	c.Flags().StringVar(&cmd.outDir, "out", "image", "output directory")
	return c
}

func (cmd *imageCommand) run(c *cobra.Command, args []string) error {
	if cmd.outDir == "" {
		return wrongUsage("-out is empty: specify a directory")
	}
	result, err := cmd.files.readSpecAndReportProblems(func(problems *problem.List) (*generate.Result, error) {
		r, err := cmd.files.project().Check(c.Context(), problems)
		return r.Result, err
	})
	if err != nil {
		return err
	}
	return cmd.writeImageScripts(cmd.proc.path(cmd.outDir), result, args)
}

func (cmd *imageCommand) writeImageScripts(dir string, result *generate.Result, names []string) error {
	infof := cmd.files.newRedactingPrintf(result)
	if ca := result.WithheldCAFile(); ca != "" {
		return fmt.Errorf("the scripts need the registry's CA %s, which is missing: copy it here, or commit it, because it is public", ca)
	}
	machines, err := selectMachines(result.Machines, names)
	if err != nil {
		return err
	}
	scripts, without, err := bake.GenerateScripts(machines, result.Machines)
	if err != nil {
		return err
	}
	ignition := fmt.Errorf("no script for %s: Ignition runs only at the first start of the vendor's image, and that has the "+
		`container runtime already. Boot it as it is, with a mirror nearby: docs/boot/images.md, "Limits"`, strings.Join(without, ", "))
	if len(scripts) == 0 {
		return ignition
	}
	if err := bake.WriteScripts(dir, scripts); err != nil {
		return err
	}
	var written []jsonObject
	for _, s := range scripts {
		written = append(written, jsonObject{"file": filepath.Join(dir, s.Name), "machines": slices.Clone(s.Machines),
			"notes": emptyIfNil(s.Notes)})
		const most = 5
		if more := len(s.Machines) - most; more > 1 {
			s.Machines = append(s.Machines[:most], fmt.Sprintf("and %d more", more))
		}
		infof("wrote %s, for %s in cluster %s", filepath.Join(dir, s.Name), strings.Join(s.Machines, ", "), result.Cluster.Metadata.Name.V)
		for _, note := range s.Notes {
			infof("  %s", note)
		}
	}
	if len(without) > 0 {
		infof("%v", ignition)
	}
	found := mirror.ListDownloads(machines[0].Version, machines, result.Machines)
	for _, chart := range found.Charts {
		infof("to bake the images of the chart %s too, run the script with their names in MUSTER_PULL. When gen has written %s, this "+
			"shows them:\n  %s", chart.Name, cmd.files.defaultRenderDir(), cmd.files.helmTemplateCommand(chart, result.Machines))
	}
	if len(found.Manifests) > 0 {
		infof("to bake the images of manifests with a URL too, run the script with their names in MUSTER_PULL")
	}
	return cmd.ui.printResult(written)
}
