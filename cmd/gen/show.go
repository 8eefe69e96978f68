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

type showCommand struct{ *services }

func newShowCommand(s *services) *cobra.Command {
	cmd := &showCommand{services: s}
	c := &cobra.Command{
		Use:   "show NAME|FILE",
		Short: "Print a boot config in readable form, without its secrets",
		Long: `show unpacks a boot config, and prints its settings and each file that it writes. Binaries are listed with their size
and digest. Scripts from this version of gen include their comments, even if they are packed or fetched. It writes nothing.

NAME is a node or pool, whose boot config show renders from the spec. FILE needs no spec, and may come from an older gen:
user-data or an Ignition config, plain, packed or in base64, a seed ISO, a machine's directory, or - for standard input.

  gen show k8s-node1
  gen show out/nodes/k8s-master/user-data
  gen show -reveal seed.iso

Without -reveal it hides what gen golden hides: credentials, files that are not world-readable, the texts of private inputs,
and values that look like a password or token. See docs/reference/redaction.md.
Private texts stay visible in a FILE that the spec no longer renders, if that file was copied out of its output directory.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 the file is not a boot config, or any other failure.`,
		Args: requireArgumentCount(1, 1, "one node, pool or file"),
		ValidArgsFunction: func(c *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
			names, _ := cmd.files.completeMachines(c, args, word)
			return names, cobra.ShellCompDirectiveDefault
		},
		// Skip the default spec lookup, because a FILE argument needs no spec.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE:              func(c *cobra.Command, args []string) error { return cmd.showBootConfig(c, args[0]) },
	}
	cmd.files.addSpecCommandFlags(c)
	c.Flags().BoolVar(&cmd.files.reveal, "reveal", false, "print the secrets too")
	c.Flags().BoolVar(&cmd.files.publicSpec, "public-spec", false, "show the texts of every -spec, also of a private one")
	return c
}

func (cmd *showCommand) showBootConfig(c *cobra.Command, argument string) error {
	files, err := cmd.readBootFiles(argument)
	if err != nil {
		return err
	}
	if files == nil {
		return cmd.showMachine(c, argument)
	}
	result := cmd.renderSpecForFile(c, cmd.proc.path(argument))
	if result != nil {
		if choice, found := show.FindIdenticalFiles(result, files); found {
			return cmd.showRenderedBootConfig(c, result, choice)
		}
	}
	switch old, found := cmd.files.project().ClassifyOldBootConfig(files[0].Name, result); {
	case old.IsPublic:
		return cmd.printBootConfig(show.FromFiles(files), "no spec at hand renders this boot config, but all its inputs are public, so "+
			"only what looks like a secret is hidden: -reveal prints all")
	case found:
		return cmd.printBootConfig(show.FromFiles(files).MaskAllExcept(old.PublicFiles), "no spec at hand renders this boot config, and "+
			"it may have private text, so only its public files are shown: a node's name as the argument prints the spec's version, and "+
			"-reveal prints all")
	}
	return cmd.printBootConfig(show.FromFiles(files), "no spec at hand renders this boot config, so only what looks like a secret is "+
		"hidden, and texts of private files may be shown: a node's name as the argument hides those too, and -reveal prints all")
}

// renderSpecForFile renders the spec that may have produced a boot config file. It returns nil if no spec is found or
// the spec does not render, because gen show FILE also works without a spec.
func (cmd *showCommand) renderSpecForFile(c *cobra.Command, file string) *generate.Result {
	cmd.files.out = "" // the file need not be in the default output directory
	err := cmd.files.findSpec(c)
	if listed := project.SpecFilesFromManifest(file); listed != nil && !cmd.files.specFlagSet {
		cmd.files.setSpecFiles(listed)
	} else if err != nil {
		return nil
	}
	if !cmd.files.specFlagSet && cmd.files.hasPipedInput() { // reading the pipe could block forever
		return nil
	}
	preview, err := cmd.files.project().Preview(c.Context(), &problem.List{})
	cmd.ui.bar.clear()
	if err != nil {
		return nil
	}
	return preview.Result
}

func (cmd *showCommand) showRenderedBootConfig(c *cobra.Command, result *generate.Result, choice show.FileSelection) error {
	if cmd.files.reveal {
		return cmd.printBootConfig(choice.BootConfigFrom(result))
	}
	redacted, notes, err := cmd.files.project().RenderRedacted(c.Context(), result, choice.Machine)
	cmd.ui.bar.clear()
	if err != nil {
		return err
	}
	if !cmd.ui.resultAsJSON {
		notes = append(notes, "secrets are hidden as in golden files: -reveal prints them")
	}
	config := choice.BootConfigFrom(result)
	config.Public = new(choice.BootConfigFrom(redacted))
	return cmd.printBootConfig(config, notes...)
}

// printBootConfig prints a boot config, followed by the notes about hidden content.
func (cmd *showCommand) printBootConfig(config show.BootConfig, notes ...string) error {
	config.Reveal = cmd.files.reveal
	parts, err := config.Parts()
	if err != nil {
		return err
	}
	if cmd.ui.resultAsJSON {
		err = cmd.ui.printJSON(jsonObject{"parts": parts})
	} else {
		err = show.Print(cmd.ui.stdout, parts)
	}
	if err != nil || cmd.files.reveal {
		return err
	}
	for _, note := range notes {
		cmd.ui.info(terminal.Escaped(note))
	}
	return nil
}

// readBootFiles reads the boot config from a file, a machine's directory or standard input. It returns nil if the
// argument is none of these, such as a node name.
func (cmd *showCommand) readBootFiles(argument string) ([]render.File, error) {
	if argument == standardInput {
		data, err := decode.ReadOpenFile(cmd.proc.stdin, show.MaxFileSize)
		return []render.File{{Name: "standard input", Data: data}}, err
	}
	path := cmd.proc.path(argument)
	if files, err := show.ReadMachineDir(path); err != nil || len(files) > 0 {
		return files, err
	}
	info, err := os.Stat(path)
	isPath := strings.ContainsAny(argument, `/\`)
	switch {
	case err == nil && !info.IsDir():
		data, err := decode.ReadFile(path, show.MaxFileSize)
		return []render.File{{Name: path, Data: data}}, err
	case err == nil && isPath:
		return nil, wrongUsage("%s has neither %s nor %s: specify a machine's directory, such as out/nodes/NAME", argument,
			render.UserData, render.IgnitionConfig)
	case isPath:
		return nil, err
	}
	return nil, nil
}

// showMachine renders the current spec, and prints the boot config of one node or pool.
func (cmd *showCommand) showMachine(c *cobra.Command, name string) error {
	if err := cmd.files.findSpec(c); err != nil {
		return fmt.Errorf("there is no file %s, and the name of a node needs a spec: %w", name, err)
	}
	result, err := cmd.files.renderPreview()
	if err != nil {
		return err
	}
	var others []string
	for _, m := range result.Machines {
		if m.Config.Name != name {
			others = append(others, m.Config.Name)
			continue
		}
		return cmd.showRenderedBootConfig(c, result, show.SelectBootFiles(m))
	}
	return wrongUsage("%s is no file, and no node or pool of %s, which has %s", name, cmd.files.spec, problem.Names(others))
}
