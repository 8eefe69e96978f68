package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/inspect/show"
	"muster/internal/project"
	"muster/internal/render"
)

func (o *options) show() *cobra.Command {
	c := &cobra.Command{
		Use:   "show NAME|FILE",
		Short: "Print a boot config in readable form, without its secrets",
		Long: `show unpacks a boot config, and prints its settings and each file that it writes. Binaries are named with their size
and digest. The scripts of this gen have their comments, also if they are packed or fetched. It writes nothing.

NAME is a node or pool, whose boot config show renders from the spec. FILE needs no spec, and may be of an earlier gen:
user-data or an Ignition config, plain, packed or in base64, a seed ISO, a machine's folder, or - for standard input.

  gen show k8s-node1
  gen show out/nodes/k8s-master/user-data
  gen show -reveal seed.iso

Without -reveal it hides what gen golden hides: credentials, files that are not world-readable, the texts of private inputs,
and values that look like a password or token. See docs/redaction.md.
Private texts stay visible in a FILE that the spec no longer renders, if that file was copied out of its output directory.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 the file is no boot config, or anything else.`,
		Args: arguments(1, 1, "one node, pool or file"),
		ValidArgsFunction: func(c *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
			names, _ := o.completeMachines(c, args, word)
			return names, cobra.ShellCompDirectiveDefault
		},
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil }, // only a name needs the spec
		RunE:              func(c *cobra.Command, args []string) error { return o.showBootConfig(c, args[0]) },
	}
	o.specFlags(c)
	c.Flags().BoolVar(&o.reveal, "reveal", false, "print the secrets too")
	c.Flags().BoolVar(&o.publicSpec, "public-spec", false, "show the texts of every -spec, also of a private one")
	return c
}

func (o *options) showBootConfig(c *cobra.Command, argument string) error {
	files, err := bootFilesOf(argument)
	if err != nil {
		return err
	}
	if files == nil {
		return o.showMachine(c, argument)
	}
	if result := o.specOfFile(c, argument); result != nil {
		if choice, found := show.Find(result, files); found {
			return o.showRendered(c, result, choice)
		}
	}
	if public, hadPrivate := project.PublicFilesOf(files[0].Name); hadPrivate {
		return o.printBootConfig(show.Stored(files).Only(public), "no spec at hand renders this boot config, and it may have "+
			"private text, so only its public files are shown: gen show NAME prints that of the spec, and -reveal prints all")
	}
	return o.printBootConfig(show.Stored(files), "no spec at hand renders this boot config, so only what looks like a secret is "+
		"hidden, and texts of private files may be shown: gen show NAME hides those too, and -reveal prints all")
}

// specOfFile renders the spec that a file may come from. A file needs no spec, so it returns nil if none renders.
func (o *options) specOfFile(c *cobra.Command, file string) *generate.Result {
	o.out = "" // the file may be in any folder
	err := o.findSpec(c)
	if listed := project.ListedSpec(file); listed != nil && !o.specNamed {
		o.setSpec(listed)
	} else if err != nil {
		return nil
	}
	if !o.specNamed && o.readsPipe() { // nobody may be writing to it
		return nil
	}
	preview, err := o.project().Preview(c.Context(), &problem.List{})
	o.bar.clear()
	if err != nil {
		return nil
	}
	return preview.Result
}

func (o *options) showRendered(c *cobra.Command, result *generate.Result, choice show.Choice) error {
	if o.reveal {
		return o.printBootConfig(choice.In(result))
	}
	redacted, notes, err := o.project().Redacted(c.Context(), result, choice.Machine)
	o.bar.clear()
	if err != nil {
		return err
	}
	if o.format != "json" {
		notes = append(notes, "secrets are hidden as in golden files: -reveal prints them")
	}
	config := choice.In(result)
	config.Public = new(choice.In(redacted))
	return o.printBootConfig(config, notes...)
}

// printBootConfig ends with the notes about what is hidden.
func (o *options) printBootConfig(config show.BootConfig, notes ...string) error {
	config.Reveal = o.reveal
	parts, err := config.Parts()
	if err != nil {
		return err
	}
	if o.format == "json" {
		err = o.encode(object{"parts": parts})
	} else {
		err = show.Print(o.stdout, parts)
	}
	if err != nil || o.reveal {
		return err
	}
	for _, note := range notes {
		fmt.Fprintln(o.stderr, "gen:", terminal.Escaped(note))
	}
	return nil
}

// bootFilesOf reads a file or a machine's folder. It returns nothing for any other word.
func bootFilesOf(argument string) ([]render.File, error) {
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
		return nil, wrongUsage("%s has neither %s nor %s: specify a machine's directory, such as out/nodes/NAME", argument,
			render.UserData, render.IgnitionConfig)
	case isPath:
		return nil, err
	}
	return nil, nil
}

// showMachine prints what the spec gives a node or pool now.
func (o *options) showMachine(c *cobra.Command, name string) error {
	if err := o.findSpec(c); err != nil {
		return fmt.Errorf("there is no file %s, and the name of a node needs a spec: %w", name, err)
	}
	result, err := o.readAside()
	if err != nil {
		return err
	}
	var others []string
	for _, m := range result.Machines {
		if m.Config.Name != name {
			others = append(others, m.Config.Name)
			continue
		}
		return o.showRendered(c, result, show.Choose(m))
	}
	return wrongUsage("%s is no file, and no node or pool of %s, which has %s", name, o.spec, problem.Names(others))
}
