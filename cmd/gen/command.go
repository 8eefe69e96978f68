package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/generate"
	"muster/internal/project"
)

// The exit codes of gen.
const (
	exitGood     = 0
	exitProblems = 1 // the spec has problems
	exitUsage    = 2
	exitOther    = 3
	exitOutdated = 4 // golden files differ
)

// errProblems ends a run whose problems have been printed.
var errProblems = project.ErrProblems

// errHelp ends a run without arguments, which shows help. The exit code is an error, because a script may have lost
// its arguments.
var errHelp = errors.New("no arguments")

// usageError is a mistake on the command line.
type usageError struct{ error }

func wrongUsage(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// services are the parts that all commands are built from. Each run has its own, and each command's type embeds them.
type services struct {
	proc    *processEnv
	ui      *printer
	hints   *hintFormatter
	files   *workspace
	writer  *outputWriter
	cluster *clusterConnector
}

func newServices(proc *processEnv) *services {
	selected := &clusterSelection{out: defaultOutDir}
	ui := newPrinter(proc.stdout, proc.stderr)
	hints := newHintFormatter(selected, proc)
	files := &workspace{clusterSelection: selected, proc: proc, ui: ui, hints: hints}
	return &services{proc: proc, ui: ui, hints: hints, files: files, writer: &outputWriter{ui: ui, hints: hints, files: files},
		cluster: &clusterConnector{proc: proc, ui: ui, hints: hints, files: files}}
}

// run returns the exit code.
func run(ctx context.Context, s *services, args []string) int {
	err := execute(ctx, s, args)
	code := exitOther
	text := ""
	switch {
	case err == nil:
		code = exitGood
	case errors.Is(err, errProblems):
		code = exitProblems
	case errors.Is(err, errGoldenOutdated):
		code = exitOutdated
	case errors.Is(err, errHelp):
		code = exitUsage
	case errors.As(err, new(usageError)):
		code = exitUsage
		text = err.Error()
	default:
		text = err.Error()
	}
	s.ui.flush(text)
	return code
}

// execute runs the command that the arguments name.
func execute(ctx context.Context, s *services, args []string) error {
	root := newRoot(s)
	addCobrasCommands(s, root)
	root.InitDefaultVersionFlag()
	if isCompletion(args) {
		return answerCompletion(ctx, root, args, s.ui.stdout)
	}
	if len(args) == 0 {
		if _, err := os.Stat(s.proc.path(s.proc.defaultSpecList())); err == nil {
			return wrongUsage("run %s render to render %s; %[1]s -help lists all commands", executableName(), s.proc.defaultSpecList())
		}
		root.SetOut(s.ui.stderr)
		return errors.Join(root.Help(), errHelp)
	}
	args, command, err := normalise(root, args)
	if err == nil {
		root.SetArgs(args)
		command, err = root.ExecuteContextC(ctx)
	}
	if two, ok := errors.AsType[generate.TwoClustersError](err); ok {
		err = wrongUsage("%v: pass only -spec %s, or remove apiVersion and kind from that file to merge it", two,
			formatInputArgument(two.Last))
	}
	if errors.As(err, new(usageError)) || errors.As(err, new(project.UsageError)) {
		usage, path := strings.TrimPrefix(command.UseLine(), "gen"), strings.TrimPrefix(command.CommandPath(), "gen")
		err = usageError{fmt.Errorf("%w\nusage: %s%s\nfor details, run %s%s -help", err, executableName(), usage, executableName(), path)}
	}
	return err
}

func newRoot(s *services) *cobra.Command {
	render := &renderCommand{services: s}
	root := &cobra.Command{
		Use:   "gen -spec cluster.yaml -out out/",
		Short: "Render the cloud-init user-data and Ignition configs of a kubeadm cluster",
		Long: `gen is Muster's command-line tool. It creates and manages a kubeadm cluster from one spec. To get started:

  gen init cluster.yaml    # create a spec
  gen render               # generate each machine's boot config
  gen golden               # write golden files, to review changes in git
  gen up                   # try it in virtual machines on this computer

With flags but no command, gen runs gen render.
The manual is in docs/ in the source tree, and in /usr/share/doc/muster or PREFIX/share/doc/muster after installation.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 any other failure.`,
		Args:          rejectArguments,
		Version:       s.proc.release.String(),
		SilenceErrors: true, SilenceUsage: true, DisableFlagsInUseLine: true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return s.files.findSpec(c) },
		RunE:              render.run,
	}
	root.SetOut(s.ui.stdout)
	root.SetErr(s.ui.stderr)
	root.Flags().Bool("version", false, "print the version of gen") // cobra's own has a shorthand, and flags have one dash here
	root.SetVersionTemplate("gen {{.Version}}\n")
	root.SetFlagErrorFunc(wrongFlag)
	root.PersistentFlags().BoolP("help", "h", false, "show help")
	root.SetHelpFunc(printHelp)
	render.addRenderFlags(root)
	addCommands(s, root)
	s.files.offerCompletions(root)
	return root
}

// addCobrasCommands adds cobra's own commands, and makes them refuse unknown arguments. By default they show help and
// succeed, and a shell that reads its completion from gen would run that help.
func addCobrasCommands(s *services, root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd() // normalise has to know its flags
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			c.Args = rejectArguments
			c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
			for _, shell := range c.Commands() {
				shell.Args = rejectArguments
			}
		case "help":
			configureHelpCommand(s, c)
		}
	}
}
