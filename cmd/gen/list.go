package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/project"
)

// listKindCompletions are the shell completions for the first argument of gen list.
var listKindCompletions = []cobra.Completion{
	cobra.CompletionWithDesc("images", "container images"),
	cobra.CompletionWithDesc("packages", "packages, with their versions"),
	cobra.CompletionWithDesc("urls", "keys, binaries, charts, manifests and other files"),
	cobra.CompletionWithDesc("charts", "charts from registries and Helm repositories"),
}

type listCommand struct {
	*services
	withMirror bool
}

func newListCommand(s *services) *cobra.Command {
	cmd := &listCommand{services: s}
	c := &cobra.Command{
		Use:   "list images|packages|urls|charts -spec cluster.yaml [NODE|POOL...]",
		Short: "List the images, packages, files and charts that a mirror needs",
		Long: `list prints the downloads of the first boot, one per line, so that you can mirror them for an air-gapped site.
Add node or pool names to list only their downloads.

  gen list images      # container images of Kubernetes, CNI and add-ons
  gen list packages    # in apt-get or yum syntax, without dependencies
  gen list urls        # keys, binaries, archives, packaged charts, manifests
  gen list charts      # from registries and repositories, in helm pull syntax

With -mirror, each line has the upstream source and the destination on your mirror. For packages, these are repository
URLs, followed by the suite and components for apt. For charts, Helm's flags follow.

  gen list images -mirror | while read -r from to; do
    skopeo copy --all "docker://$from" "docker://$to"
  done

For items that gen cannot determine, such as the images in a chart, it prints a command on stderr that lists them.`,
		Args: cmd.checkArguments,
		ValidArgsFunction: func(c *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return listKindCompletions, cobra.ShellCompDirectiveNoFileComp
			}
			return cmd.files.completeMachines(c, nil, word)
		},
		RunE: cmd.run,
	}
	cmd.files.addSpecCommandFlags(c)
	c.Flags().BoolVar(&cmd.withMirror, "mirror", false, "print each item's upstream source and its destination on the mirror")
	return c
}

func (cmd *listCommand) checkArguments(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return wrongUsage("specify what to list: images, packages, urls or charts")
	}
	if !slices.Contains([]string{"images", "packages", "urls", "charts"}, args[0]) {
		return wrongUsage("%q cannot be listed: use images, packages, urls or charts", args[0])
	}
	return nil
}

func (cmd *listCommand) run(c *cobra.Command, args []string) error {
	result, err := cmd.files.readSpecAndReportProblems(func(problems *problem.List) (*generate.Result, error) {
		r, err := cmd.files.project().Check(c.Context(), problems)
		return r.Result, err
	})
	if err != nil {
		return err
	}
	machines, err := selectMachines(result.Machines, args[1:])
	if err != nil {
		return err
	}
	version, err := kube.Parse(result.Cluster.Spec.Kubernetes.Version.V)
	if err != nil {
		return err
	}
	found := mirror.ListDownloads(version, machines, result.Machines)
	if cmd.withMirror {
		cmd.reportUnlistedDownloads(args[0], found, result, version)
		return cmd.printMirrorCopies(args[0], result, machines)
	}
	var lines []string
	switch args[0] {
	case "images":
		lines = found.Images
	case "packages":
		lines = found.Packages
	case "charts":
		lines = found.NamedCharts
	case "urls":
		lines = slices.Sorted(slices.Values(slices.Concat(found.URLs, found.KeyCopies)))
	}
	cmd.reportUnlistedDownloads(args[0], found, result, version)
	if cmd.ui.resultAsJSON {
		return cmd.ui.printJSON(append([]string{}, lines...))
	}
	for _, line := range lines {
		if _, err := fmt.Fprintln(cmd.ui.stdout, line); err != nil {
			return err
		}
	}
	return nil
}

// selectMachines returns the machines with the given names, or all machines if names is empty.
func selectMachines(all []plan.Machine, names []string) ([]plan.Machine, error) {
	if len(names) == 0 {
		return all, nil
	}
	var known []string
	for _, m := range all {
		known = append(known, m.Config.Name)
	}
	var out []plan.Machine
	for _, name := range names {
		i := slices.Index(known, name)
		if i < 0 {
			near := problem.Nearest(name, known)
			if near != "" {
				near = ", did you mean " + near + "?"
			}
			return nil, wrongUsage("the spec has no node or pool %s%s", name, near)
		}
		out = append(out, all[i])
	}
	return out, nil
}

// reportUnlistedDownloads prints notes about downloads that a mirror needs, but that the list does not include.
func (cmd *listCommand) reportUnlistedDownloads(what string, found mirror.DownloadList, r *generate.Result, version kube.Version) {
	infof := cmd.files.newRedactingPrintf(r)
	switch what {
	case "packages":
		if len(found.Packages) == 0 {
			infof("the machines install no packages")
			return
		}
		infof("each package also needs those that it depends on. They come from %s", describePackageSources(found))
	case "urls":
		if len(found.NamedCharts) > 0 {
			infof("gen list charts prints the charts from registries and Helm repositories")
		}
		if len(found.KeyCopies) > 0 {
			infof("a package key is listed for several minor versions, because only some have its extended copy. " +
				"Skip the URLs that do not exist: see \"Package keys\" in docs/boot/air-gapped.md")
		}
	case "images":
		if known := kube.NewestWithKnownImageTags(version.Minor); version.Compare(known) > 0 {
			infof("this gen knows Kubernetes up to %s. Of %s compare the tags of etcd and CoreDNS with: kubeadm config images list",
				known, version)
		}
		if own, usual := r.Cluster.Spec.Kubernetes.ImageRepository, version.DefaultImageRepository(); own.Set && own.V != usual {
			infof("the images in %s are Kubernetes' own: copy them from %s, which has CoreDNS' as coredns/coredns", own.V, usual)
		}
		for _, chart := range found.Charts {
			infof("the images of the chart %s are not in this list. When gen has written %s, this shows them:\n  %s", chart.Name,
				cmd.files.defaultRenderDir(), cmd.files.helmTemplateCommand(chart, r.Machines))
			if chart.Name == "calico" {
				infof("Calico's operator pulls further images. Its own image, started with --print-images=list, shows them")
			}
		}
		for _, manifest := range found.Manifests {
			infof("the images of a manifest are not in this list. This shows them:\n  curl -fsSL %s | grep image:",
				shell.QuoteIfNeeded(manifest))
		}
	}
}

// defaultOutDir is the default value of -out.
const defaultOutDir = project.DefaultOutDir

const outDefaultUsage = "; out-NAME for NAME.yaml"
