package main

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"muster/internal/base/terminal"
	"muster/internal/provision/vm"
)

func (o *options) clusters() *cobra.Command {
	c := &cobra.Command{
		Use:   "clusters [-json]",
		Short: "List the clusters of gen up and their resource usage",
		Long: `clusters lists the clusters of gen up in $MUSTER_STATE, else in ~/.local/state/muster. It needs no spec.

CPUs and memory are those of the machines that are on. The disk is without the images, which gen prune lists.
gen down -cluster NAME stops a cluster, and deletes it with -delete.`,
		Args: noArguments,
		RunE: func(*cobra.Command, []string) error {
			all, err := vm.List()
			if err != nil {
				return err
			}
			if o.resultAsJSON {
				return o.encode(object{"clusters": all})
			}
			return o.showClusters(all)
		},
	}
	o.formatFlag(c)
	return c
}

func (o *options) showClusters(all []vm.Usage) error {
	if len(all) == 0 {
		folder, _ := vm.StateFolder() // it was just read
		o.say(fmt.Sprintf("%s has no clusters: %s up creates one", folder, self()))
		return nil
	}
	table := tabwriter.NewWriter(o.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "CLUSTER\tMACHINES\tCPUS\tMEMORY\tDISK\tSPEC")
	for _, c := range all {
		fmt.Fprintf(table, "%s\t%s\t%d\t%s\t%s\t%s\n", terminal.Masked(c.Name), countStates(c.Machines), c.CPUs, vm.Bytes(c.MemoryBytes),
			vm.Bytes(c.DiskBytes), terminal.Masked(c.Spec))
	}
	return table.Flush()
}

func countStates(machines []vm.MachineUsage) string {
	counts := map[string]int{}
	for _, m := range machines {
		counts[m.State]++
	}
	var parts []string
	for _, state := range []string{"running", "paused", "off", "damaged"} {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	return strings.Join(parts, ", ")
}

func (o *options) prune() *cobra.Command {
	remove := false
	c := &cobra.Command{
		Use:   "prune [-delete] [ID...]",
		Short: "List the downloaded disk images, and delete those that no disk needs",
		Long: `prune lists the disk images that gen up and gen serve keep in $MUSTER_CACHE, else in ~/.cache/muster.

With -delete it deletes those that are unused. gen fetches an image again when it needs one, which takes a network.
An image that is marked unsure is deleted only if you name its ID, and one that a disk uses never is.`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(_ *cobra.Command, ids []string) error {
			cache, err := o.downloads()
			if err != nil {
				return err
			}
			do := vm.Images
			if remove {
				do = vm.Prune
			}
			images, err := do(cache, ids)
			if err != nil {
				return err
			}
			if o.resultAsJSON {
				return o.encode(object{"folder": cache.Folder, "images": images})
			}
			return o.showImages(cache.Folder, images, ids)
		},
	}
	c.Flags().BoolVar(&remove, "delete", false, "delete the unused images, or those that you name")
	o.formatFlag(c)
	return c
}

func (o *options) showImages(folder string, images []vm.CachedImage, ids []string) error {
	if len(images) == 0 {
		o.say(folder + " has no images")
		return nil
	}
	sizes := map[string]int64{}
	table := tabwriter.NewWriter(o.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tIMAGE\tSIZE\tSTATE")
	for _, i := range images {
		sizes[i.State] += i.Bytes
		state := strings.TrimSuffix(i.State+": "+i.Reason, ": ")
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", i.ID, terminal.Masked(cmp.Or(i.Name, "-")), vm.Bytes(i.Bytes), terminal.Masked(state))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if _, some := sizes[vm.Unsure]; some {
		o.say(self() + " prune -delete ID deletes an image that is marked unsure")
	}
	if size, some := sizes[vm.Unused]; some {
		o.say(fmt.Sprintf("%s frees %s", o.command(append([]string{"prune", "-delete"}, ids...)...), vm.Bytes(size)))
	}
	if size, some := sizes[vm.Deleted]; some {
		o.say(fmt.Sprintf("freed %s in %s", vm.Bytes(size), folder))
		return nil
	}
	o.say("nothing was deleted in " + folder)
	return nil
}
