package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"muster/internal/base/reflow"
	"muster/internal/inspect/field"
)

func init() { cobra.EnableCommandSorting = false } // the help lists commands in the order of addCommands

// addCommands adds all subcommands to root, with the generator first, and the rest in the order of a cluster's lifecycle.
func addCommands(s *services, root *cobra.Command) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title})
		for _, c := range commands {
			c.GroupID = title
			c.DisableFlagsInUseLine = true
			root.AddCommand(c)
		}
	}
	group("Generate and review", newInitCommand(s), newRenderCommand(s), newGoldenCommand(s), newDiffCommand(s), newShowCommand(s),
		newExplainCommand(s))

	group("Write a spec", newProfilesCommand(s), newCheckCommand(s), newPinCommand(s), newSecretsCommand(s))

	group("Try it on this computer", newUpCommand(s), newSSHCommand(s), newConsoleCommand(s), newDownCommand(s), newClustersCommand(s))

	group("Provision machines", newServeCommand(s), newImageCommand(s), newMirrorCommand(s), newListCommand(s))

	group("Use the cluster", newStatusCommand(s), newKubeconfigCommand(s), newLogsCommand(s), newReportCommand(s))

	group("Change the cluster", newApplyCommand(s), newDrainCommand(s), newUncordonCommand(s), newRemoveCommand(s), newReopenCommand(s),
		newRevokeCommand(s))

	group("Back up and restore", newBackupCommand(s), newRestoreCommand(s))

	const about = "About gen"
	group(about, newVersionCommand(s))
	root.SetHelpCommandGroupID(about)
	root.SetCompletionCommandGroupID(about)

	group(rarelyNeededGroup, newSchemaCommand(s), newPruneCommand(s), newRendezvousCommand(s), newLicensesCommand(s))
}

// rarelyNeededGroup is the command group that only "gen help all" lists. Its commands are not marked Hidden, so they
// keep their man pages and shell completion.
const rarelyNeededGroup = "Rarely needed"

// configureHelpCommand extends cobra's help command to describe the fields of the spec, and to fail on an unknown
// topic.
func configureHelpCommand(s *services, help *cobra.Command) {
	help.Use = "help [COMMAND | FIELD | all]"
	help.Short = "Describe a command, or a field of the spec"
	help.Long = `help describes a command, or a field of the spec with its type, default, example and keys.
Name a field by its full path, or by its last keys. If a command has the same name, begin the path with spec:

  gen help virtualIP
  gen help spec.backup
  gen help spec

gen help all also lists the commands that are rarely needed.`
	help.Run = nil
	help.ValidArgsFunction = completeHelp
	help.RunE = (&helpCommand{s}).run
}

type helpCommand struct{ *services }

func (cmd *helpCommand) run(c *cobra.Command, args []string) error {
	root := c.Root()
	if slices.Equal(args, []string{"all"}) {
		return writeUsage(cmd.ui.stdout, root, true)
	}
	if about, rest, err := root.Find(args); err == nil && len(rest) == 0 {
		return about.Help()
	}
	topic := strings.Join(args, " ")
	found, err := field.Find(topic)
	if errors.As(err, new(*field.NotFoundError)) {
		return wrongUsage("there is no help for %q: it is not a command, and %v", topic, err)
	}
	if err != nil {
		return err
	}
	return cmd.ui.printFields(found)
}

// printHelp replaces cobra's help function, which prints flags with two dashes and does not wrap lines.
func printHelp(c *cobra.Command, _ []string) {
	fmt.Fprintf(c.OutOrStdout(), "%s\n\n", wrappedDescription(c))
	_ = writeUsage(c.OutOrStdout(), c, false) // cobra's help function cannot return an error
}

// wrappedDescription returns a command's help text, wrapped at helpWidth.
func wrappedDescription(c *cobra.Command) string {
	return reflow.WrapParagraphs(strings.TrimSpace(cmp.Or(c.Long, c.Short)), helpWidth)
}

func writeUsage(w io.Writer, c *cobra.Command, withRare bool) error {
	var text strings.Builder
	fmt.Fprintf(&text, "Usage:\n  %s\n", c.UseLine())
	groups := c.Groups()
	if c.HasSubCommands() {
		fmt.Fprintf(&text, "  %s COMMAND [-help]\n", c.CommandPath())
		if len(groups) == 0 {
			groups = []*cobra.Group{{Title: "Commands"}}
		}
	}
	for _, group := range groups {
		if group.ID == rarelyNeededGroup && !withRare {
			text.WriteString("\ngen help all also lists the commands that are rarely needed.\n")
			continue
		}
		fmt.Fprintf(&text, "\n%s:\n", group.Title)
		for _, sub := range commandsInGroup(c, group) {
			writeHelpRow(&text, sub.Name(), sub.NamePadding(), sub.Short)
		}
	}
	flags := visibleFlags(c)
	if len(flags) > 0 {
		text.WriteString("\nFlags:\n")
	}
	width := 0
	for _, f := range flags {
		width = max(width, len(flagSyntax(f)))
	}
	for _, f := range flags {
		writeHelpRow(&text, flagSyntax(f), width, flagDescription(f))
	}
	_, err := io.WriteString(w, text.String())
	return err
}

func commandsInGroup(c *cobra.Command, group *cobra.Group) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(c.Commands()), func(sub *cobra.Command) bool { return sub.Hidden || sub.GroupID != group.ID })
}

func visibleFlags(c *cobra.Command) (flags []*pflag.Flag) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			flags = append(flags, f)
		}
	})
	return flags
}

const helpWidth = 80

// maxNameColumnWidth limits the name column in help output. The description of a longer name starts on the next line.
const maxNameColumnWidth = 26

// writeHelpRow writes a name and its description in two columns, and wraps the description within its column.
func writeHelpRow(w io.Writer, name string, width int, description string) {
	width = min(width, maxNameColumnWidth)
	if len(name) > width {
		fmt.Fprintln(w, "  "+name)
		name = ""
	}
	fmt.Fprintln(w, reflow.WrapHanging(fmt.Sprintf("  %-*s  ", width, name), description, helpWidth))
}

// flagValuePlaceholders maps a flag's name or type to the placeholder that the help shows for its value. The name
// takes precedence.
var flagValuePlaceholders = map[string]string{
	"spec": "FILE", "secrets": "FILE", "image": "FILE", "keyring": "FILE", "restore": "FILE", "out": "DIR", "from": "DIR",
	"mirror": "URL", "server": "HOST:PORT", "via": "HOSTS", "reinstall": "NODES", "pool": "NAME=PREFIX",
	"memory": "SIZE", "disk": "SIZE", "cpus": "NUMBER", "forward": "PORTS",
	"backup": "DIR", "kubeconfig": "FILE", "overwrite": "ITEM", "keep": "ITEM", "between": "COMMAND", "max-unavailable": "NUMBER",
	"format-disk": "PATH", "old-secrets": "FILE", "next": "FILE", "reader": "FILE", "against": "REF",
	"evict": "NAMESPACE/NAME", "accept-downtime": "GROUPS", "accept-unknown": "CHECK",
	"dir": "DIR", "listen": "HOST:PORT", "also": "KIND:NAME", "upstream": "NAME=URL",
	"publish": "NAME", "skip": "NAME", "withdraw": "NAME",
	"string": "NAME", "stringSlice": "NAMES", "duration": "TIME", "int": "NUMBER", "uint16": "NUMBER",
}

func flagSyntax(f *pflag.Flag) string {
	if f.NoOptDefVal != "" {
		return "-" + f.Name
	}
	return "-" + f.Name + " " + cmp.Or(flagValuePlaceholders[f.Name], flagValuePlaceholders[f.Value.Type()], "VALUE")
}

func flagDescription(f *pflag.Flag) string {
	if slices.Contains([]string{"", "false", "[]", "0", "0s"}, f.DefValue) {
		return f.Usage
	}
	return f.Usage + " (default: " + f.DefValue + ")"
}
