package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/base/version"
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

// options are the flags of all commands.
type options struct {
	spec, out, format, secrets string
	bases                      []string // the files that spec is merged into
	specFlagValues             []string
	profile                    string // to check instead of a spec
	strict                     bool
	reveal, publicSpec         bool
	specNamed                  bool // by the flag
	outUnnamed                 bool // the command has an output folder, and no flag names it
	outOnlyRead                bool // the command does not write that folder
	resultAsJSON               bool // standard output is for the result alone
	via                        []string
	target                     *target
	timeout                    time.Duration
	reportedOnce               bool // warnings about the spec are not printed again
	stdout, stderr             io.Writer
	release                    version.Release
	now                        func() time.Time
	// program returns the control planes' program for an architecture, which gen carries.
	program func(architecture string) ([]byte, error)
	opened  *project.Project
	bar     *progress
}

// project is the cluster that the flags name.
func (o *options) project() *project.Project {
	if o.opened == nil {
		o.opened = &project.Project{Spec: o.spec, Bases: o.bases, Secrets: o.secrets, Out: o.out, Strict: o.strict, Release: o.release,
			Now: o.now, Program: o.program, Progress: func(stage string, done, all int) { o.bar.of(stage)(done, all) },
			SecretsOfVariable: os.Getenv(project.SecretsVariable), Reveal: o.reveal, PublicSpec: o.publicSpec}
		if o.outUnnamed {
			o.findOut(o.opened)
		}
	}
	return o.opened
}

// secretsFile is what messages call the secrets.
func (o *options) secretsFile() string { return o.project().SecretsName() }

// run returns the exit code.
func (o *options) run(ctx context.Context, args []string) int {
	o.bar = newProgress(o.stderr)
	err := o.execute(ctx, args)
	switch {
	case err == nil:
		return exitGood
	case errors.Is(err, errProblems):
		return exitProblems
	case errors.Is(err, errOutdated):
		return exitOutdated
	case errors.Is(err, errHelp):
		return exitUsage
	case errors.As(err, new(usageError)):
		fmt.Fprintf(o.stderr, "gen: %s\n", o.fitting(err.Error()))
		return exitUsage
	default:
		fmt.Fprintf(o.stderr, "gen: %s\n", o.fitting(err.Error()))
		return exitOther
	}
}

// execute runs the command that the arguments name.
func (o *options) execute(ctx context.Context, args []string) error {
	root := o.root()
	o.addCobrasCommands(root)
	root.InitDefaultVersionFlag()
	if isCompletion(args) {
		return o.answerCompletion(ctx, root, args)
	}
	if len(args) == 0 {
		if _, err := os.Stat(unnamedSpec()); err == nil {
			return wrongUsage("run %s render to render %s; %[1]s -help lists all commands", self(), unnamedSpec())
		}
		root.SetOut(o.stderr)
		return errors.Join(root.Help(), errHelp)
	}
	args, command, err := normalise(root, args)
	if err == nil {
		root.SetArgs(args)
		command, err = root.ExecuteContextC(ctx)
	}
	if errors.As(err, new(usageError)) || errors.As(err, new(project.UsageError)) {
		usage, path := strings.TrimPrefix(command.UseLine(), "gen"), strings.TrimPrefix(command.CommandPath(), "gen")
		err = usageError{fmt.Errorf("%w (usage: %s%s; %s%s -help tells more)", err, self(), usage, self(), path)}
	}
	return err
}

func (o *options) root() *cobra.Command {
	o.target = &target{}
	root := &cobra.Command{
		Use:   "gen -spec cluster.yaml -out out/",
		Short: "Render the cloud-init user-data and Ignition configs of a kubeadm cluster",
		Long: `gen is Muster's command-line tool. It creates and manages a kubeadm cluster from one spec. To get started:

  gen init cluster.yaml    # create a spec
  gen up                   # try it in virtual machines on this computer
  gen render               # generate the cloud-init user-data or Ignition configs for real machines

With flags but no command, gen runs gen render.
The manual is in docs/ in the source tree, and in /usr/share/doc/muster or PREFIX/share/doc/muster after installation.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 any other failure.`,
		Args:          noArguments,
		Version:       o.release.String(),
		SilenceErrors: true, SilenceUsage: true, DisableFlagsInUseLine: true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return o.findSpec(c) },
		RunE:              func(c *cobra.Command, _ []string) error { return o.generate(c.Context()) },
	}
	root.SetOut(o.stdout)
	root.SetErr(o.stderr)
	root.Flags().Bool("version", false, "print the version of gen") // cobra's own has a shorthand, and flags have one dash here
	root.SetVersionTemplate("gen {{.Version}}\n")
	root.SetFlagErrorFunc(wrongFlag)
	root.PersistentFlags().BoolP("help", "h", false, "show help")
	root.SetUsageFunc(printUsage)
	o.renderFlags(root)
	o.offerJSON(root)
	o.addCommands(root)
	o.offerCompletions(root)
	return root
}

// addCobrasCommands adds cobra's own commands, and makes them refuse unknown arguments. By default they show help and
// succeed, and a shell that reads its completion from gen would run that help.
func (o *options) addCobrasCommands(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd() // normalise has to know its flags
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			c.Args = noArguments
			c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
			for _, shell := range c.Commands() {
				shell.Args = noArguments
			}
		case "help":
			o.offerHelp(root, c)
		}
	}
}

// specFlags are the flags of every command that reports on a spec.
func (o *options) specFlags(c *cobra.Command) {
	o.fileFlags(c)
	c.Flags().BoolVar(&o.strict, "strict", false, "treat warnings as errors")
	o.formatFlag(c)
}

// fileFlags name the spec and its secrets.
func (o *options) fileFlags(c *cobra.Command) {
	o.specFlag(c)
	c.Flags().StringVar(&o.secrets, "secrets", "", secretsUsage)
}

func (o *options) specFlag(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.specFlagValues, "spec", nil, "the cluster spec, - for standard input; repeat it to merge files "+
		"(default: $"+specVariable+", else "+usualSpec+")")
	_ = c.MarkFlagFilename("spec", "yaml", "yml") // the flag is defined above
}
