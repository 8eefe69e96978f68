package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/inspect/show"
	"muster/internal/render"
)

func (o *options) show() *cobra.Command {
	var reveal bool
	c := &cobra.Command{
		Use:   "show NAME|FILE",
		Short: "Print a boot config in readable form, without its secrets",
		Long: `show unpacks a boot config, and prints its settings and each file that it writes. Binaries are named with their size
and digest. It writes nothing.

NAME is a node or pool, whose boot config show renders from the spec. FILE needs no spec, and may be of an earlier gen:
user-data or an Ignition config, plain, packed or in base64, a seed ISO, a machine's folder, or - for standard input.

  gen show k8s-node1
  gen show out/nodes/k8s-master/user-data
  gen show -reveal seed.iso

Without -reveal it hides the files that only some users may read on the machine, password hashes, logins in URLs, and
values with a name such as password or token. A secret that looks like none of these, such as in a command, is shown.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 the file is no boot config, or anything else.`,
		Args: arguments(1, 1, "one node, pool or file"),
		ValidArgsFunction: func(c *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
			names, _ := o.completeMachines(c, args, word)
			return names, cobra.ShellCompDirectiveDefault
		},
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil }, // only a name needs the spec
		RunE:              func(c *cobra.Command, args []string) error { return o.showBootConfig(c, args[0], reveal) },
	}
	o.specFlags(c)
	c.Flags().BoolVar(&reveal, "reveal", false, "print the secrets too")
	return c
}

func (o *options) showBootConfig(c *cobra.Command, argument string, reveal bool) error {
	files, err := o.bootFilesOf(c, argument)
	if err != nil {
		return err
	}
	var parts []show.Part
	for _, f := range files {
		found, err := show.Of(filepath.Base(f.Name), f.Data, reveal)
		if err != nil {
			return fmt.Errorf("%s cannot be shown: %w", f.Name, err)
		}
		parts = append(parts, found...)
	}
	if o.format == "json" {
		return o.encode(object{"parts": parts})
	}
	if err := show.Print(o.stdout, parts); err != nil {
		return err
	}
	if slices.ContainsFunc(parts, func(p show.Part) bool { return p.Hidden || p.Redacted }) {
		fmt.Fprintln(o.stderr, "gen: secrets are hidden: -reveal prints them")
	}
	return nil
}

// bootFilesOf reads a file or a machine's folder, and takes any other word for the name of a node or pool.
func (o *options) bootFilesOf(c *cobra.Command, argument string) ([]render.File, error) {
	if argument == standardInput {
		data, err := decode.ReadOpen(os.Stdin, show.LargestFile)
		return []render.File{{Name: "standard input", Data: data}}, err
	}
	if files, err := show.ReadFolder(argument); err != nil || len(files) > 0 {
		return files, err
	}
	info, err := os.Stat(argument)
	isPath := strings.ContainsAny(argument, `/\`)
	switch {
	case err == nil && !info.IsDir():
		data, err := decode.ReadFile(argument, show.LargestFile)
		return []render.File{{Name: argument, Data: data}}, err
	case err == nil && isPath:
		return nil, wrongUsage("%s has neither %s nor %s: name a machine's folder, such as out/nodes/NAME", argument,
			render.UserData, render.IgnitionConfig)
	case isPath:
		return nil, err
	}
	if err := o.findSpec(c); err != nil {
		return nil, fmt.Errorf("there is no file %s, and the name of a node needs a spec: %w", argument, err)
	}
	return o.renderedFor(argument)
}

// renderedFor returns what the spec gives a node or pool now.
func (o *options) renderedFor(name string) ([]render.File, error) {
	result, err := o.readAside()
	if err != nil {
		return nil, err
	}
	var others []string
	for _, m := range result.Machines {
		if m.Config.Name != name {
			others = append(others, m.Config.Name)
			continue
		}
		return show.FilesOf(result, m), nil
	}
	return nil, wrongUsage("%s is no file, and no node or pool of %s, which has %s", name, o.spec, problem.Names(others))
}
