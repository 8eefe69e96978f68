package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/backup"
	"muster/internal/diff"
	"muster/internal/generate"
	"muster/internal/layout"
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/problem"
	"muster/internal/rendezvous/binaries"
	"muster/internal/secrets"
	"muster/internal/spec"
	"muster/internal/terminal"
	"muster/internal/version"
)

// The exit codes of gen.
const (
	exitGood     = 0
	exitProblems = 1 // the spec has problems
	exitUsage    = 2
	exitOther    = 3
)

// errProblems ends a run whose problems have been printed.
var errProblems = errors.New("the spec has problems")

// errHelp ends a run without arguments, which shows help. The exit code is an error, because a script may have lost
// its arguments.
var errHelp = errors.New("no arguments")

// usageError is a mistake on the command line.
type usageError struct{ error }

func wrongUsage(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// options are the flags of all commands.
type options struct {
	spec, out, format, secrets string
	profile                    string // to check instead of a spec
	strict                     bool
	specNamed                  bool // by the flag
	via                        []string
	timeout                    time.Duration
	reportedOnce               bool // warnings about the spec are not printed again
	stdout, stderr             io.Writer
	mark                       *backup.Mark // for the documents of gen restore
	release                    version.Release
	now                        func() time.Time
	// program returns the control planes' program for an architecture, which gen carries.
	program func(architecture string) ([]byte, error)
}

// run is the whole program, without the process around it.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o := &options{stdout: stdout, stderr: stderr, program: binaries.Get, release: version.Current(), now: time.Now}
	return o.run(ctx, args)
}

// run returns the exit code.
func (o *options) run(ctx context.Context, args []string) int {
	err := o.execute(ctx, args)
	switch {
	case err == nil:
		return exitGood
	case errors.Is(err, errProblems):
		return exitProblems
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
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd() // normalise has to know its flags
	refuseArguments(root)
	root.InitDefaultVersionFlag()
	if isCompletion(args) {
		return o.answerCompletion(ctx, root, args)
	}
	if len(args) == 0 {
		if _, err := os.Stat(unnamedSpec()); err == nil {
			return wrongUsage("write %s -out out/ to render %s; %[1]s -help lists all commands", self(), unnamedSpec())
		}
		root.SetOut(o.stderr)
		return errors.Join(root.Help(), errHelp)
	}
	args, err := normalise(root, args)
	command := root
	if err == nil {
		root.SetArgs(args)
		command, err = root.ExecuteContextC(ctx)
	}
	if errors.As(err, new(usageError)) {
		usage, path := strings.TrimPrefix(command.UseLine(), "gen"), strings.TrimPrefix(command.CommandPath(), "gen")
		err = usageError{fmt.Errorf("%w (usage: %s%s; %s%s -help tells more)", err, self(), usage, self(), path)}
	}
	return err
}

func (o *options) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "gen -spec cluster.yaml -out out/",
		Short: "Render the documents that a cluster's machines boot with",
		Long: `gen reads one cluster spec and renders, per role and per node, the cloud-init or Ignition document that each
machine boots with. Files are replaced when all new ones are written: a run that fails leaves the old ones.

Without -spec all commands take the spec that the environment variable MUSTER_SPEC names, or else cluster.yaml.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 anything else.`,
		Args:          noArguments,
		Version:       o.release.String(),
		SilenceErrors: true, SilenceUsage: true, DisableFlagsInUseLine: true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return o.findSpec(c) },
		RunE:              func(c *cobra.Command, _ []string) error { return o.generate(c.Context()) },
	}
	root.SetOut(o.stdout)
	root.SetErr(o.stderr)
	root.Flags().Bool("version", false, "version for gen") // cobra's own has a shorthand, and flags have one dash here
	root.SetVersionTemplate("gen {{.Version}}\n")
	root.SetFlagErrorFunc(wrongFlag)
	root.PersistentFlags().BoolP("help", "h", false, "show help")
	o.specFlags(root)
	root.Flags().StringVar(&o.out, "out", usualOut, "folder to write")
	root.AddCommand(o.check(), o.profiles(), o.init(), o.diff(), o.explain(), o.list(), o.pin(), o.status(), o.reopen(), o.revoke(),
		o.kubeconfig(), o.backup(), o.restore(), o.schema(), o.rendezvous(), o.version(), o.licenses())
	for _, c := range root.Commands() {
		c.DisableFlagsInUseLine = true
	}
	offerCompletions(root)
	return root
}

// refuseArguments makes cobra's own commands refuse unknown arguments. By default they show help and succeed, and a
// shell that reads its completion from gen would run that help.
func refuseArguments(root *cobra.Command) {
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			c.Args = noArguments
			c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
			for _, shell := range c.Commands() {
				shell.Args = noArguments
			}
		case "help":
			c.Run, c.RunE = nil, func(_ *cobra.Command, args []string) error {
				about, rest, err := root.Find(args)
				if err != nil || len(rest) > 0 {
					return wrongUsage("there is no help for %q", strings.Join(args, " "))
				}
				return about.Help()
			}
		}
	}
}

func (o *options) version() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version of gen, its commit and the commit's date",
		Args:  noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(o.stdout, "gen %s\n", c.Root().Version)
			return err
		},
	}
}

func (o *options) licenses() *cobra.Command {
	return &cobra.Command{
		Use:   "licenses",
		Short: "Print the licences of everything that gen contains",
		Args:  noArguments,
		RunE: func(*cobra.Command, []string) error {
			text, err := binaries.Notices()
			if err == nil {
				_, err = o.stdout.Write(text)
			}
			return err
		},
	}
}

// specFlags are the flags of every command that reads a spec.
func (o *options) specFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.spec, "spec", "", "the cluster spec, - for standard input (default: $"+specVariable+", else "+usualSpec+")")
	c.Flags().BoolVar(&o.strict, "strict", false, "let warnings fail the run")
	c.Flags().StringVar(&o.secrets, "secrets", "", "the secrets bundle (default: the spec's name with .secrets in place of .yaml)")
	c.Flags().StringVar(&o.format, "format", "text", "how problems are printed: text or json")
	_ = c.MarkFlagFilename("spec", "yaml", "yml") // the flag is defined above
}

// generate is the main job. An interrupt leaves the output folder as it was and no other files. A second interrupt
// ends gen at once.
func (o *options) generate(ctx context.Context) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	result, written, err := o.write(ctx, nil, o.lookBack)
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("interrupted, %s is as it was: %w", o.out, err)
	}
	if err != nil {
		return err
	}
	for _, name := range written.EditedByHand {
		if path.Base(name) == layout.Seed { // a git repository may leave it out, and the folder then has that of another branch
			continue
		}
		became := "replaced; say it in the spec instead (files, units, patches)"
		if slices.Contains(written.Removed, name) {
			became = "removed, since the spec makes no such file any more"
		}
		fmt.Fprintf(o.stderr, "gen: %s had been edited by hand and was %s\n", filepath.Join(o.out, name), became)
	}
	for _, name := range o.strangers(result) {
		fmt.Fprintf(o.stderr, "gen: the spec has no machine for %s, which may hold credentials: "+
			"remove it, if you do not keep files of your own there\n", name)
	}
	if left := outdir.Leftovers(o.out); len(left) > 0 {
		fmt.Fprintf(o.stderr, "gen: an earlier version of gen was killed while it wrote %s, and left %s, where credentials can be: "+
			"remove that, after a look for files that you saved in %s at the time\n", o.out, strings.Join(left, ", "), o.out)
	}
	if written.Open {
		fmt.Fprintf(o.stderr, "gen: other users could read the documents in %s, which hold secrets: now only you can\n", o.out)
	}
	first := len(written.Added) == len(result.Tree) // the folder had no documents
	if len(result.Tree) > 0 {
		o.keepOutOfGit(ctx, result, first)
	}
	if len(written.Added)+len(written.Changed)+len(written.Removed)+len(written.Modes) == 0 {
		fmt.Fprintf(o.stderr, "gen: %s is up to date: %s\n", o.out, count(result))
		return nil
	}
	modes := ""
	if n := len(written.Modes); n > 0 {
		modes = fmt.Sprintf(", %d with other permissions", n)
	}
	fmt.Fprintf(o.stderr, "gen: wrote %s: %s; %s added, %d changed, %d removed%s\n", o.out, count(result),
		number(len(written.Added), "file"), len(written.Changed), len(written.Removed), modes)
	if first {
		o.whatNext(result)
	}
	return nil
}

// strangers are folders in nodes/ and pools/ whose machine is not in the spec. A checkout in git can bring them back.
func (o *options) strangers(r *generate.Result) (names []string) {
	known := map[string]bool{}
	for _, m := range r.Machines {
		known[m.Folder()] = true
	}
	for _, pool := range []bool{false, true} {
		parent := path.Dir(layout.Machine(pool, "any"))
		entries, _ := os.ReadDir(filepath.Join(o.out, parent)) // it need not be there
		for _, e := range entries {
			if name := parent + "/" + e.Name(); e.IsDir() && !known[name] {
				names = append(names, filepath.Join(o.out, name))
			}
		}
	}
	return names
}

// finish puts the remaining files in place if an earlier run was killed while it did that. It needs no spec.
func (o *options) finish() error {
	if o.spec == "" || o.out == "" {
		return nil // the command itself refuses that later
	}
	finished, err := outdir.Finish(o.out)
	if finished && err == nil {
		fmt.Fprintf(o.stderr, "gen: an earlier run was killed while it wrote %s: the files that it had not put in place "+
			"yet now are\n", o.out)
	}
	return err
}

// write generates everything from the spec and writes it into the output folder. mark is for the documents of a restore.
// look sees the documents before they are written.
func (o *options) write(ctx context.Context, mark *backup.Mark,
	look func(*generate.Result, *problem.List) error) (*generate.Result, outdir.Result, error) {
	if o.out == "" {
		return nil, outdir.Result{}, wrongUsage("-out names no folder")
	}
	if err := o.finish(); err != nil {
		return nil, outdir.Result{}, err
	}
	var bundle *secrets.Bundle
	var fresh bool
	marked := *o
	marked.mark = mark
	result, err := marked.read(ctx, func() (_ *secrets.Bundle, err error) {
		bundle, fresh, err = o.secretsToKeep()
		return bundle, err
	}, o.program, func(result *generate.Result, problems *problem.List) error {
		if result.SpecIn(o.out) {
			return o.holdsSpec()
		}
		return look(result, problems)
	})
	if err == nil && fresh {
		err = o.keep(bundle)
	}
	if err != nil {
		return nil, outdir.Result{}, err
	}
	bar := newProgress(o.stderr)
	defer bar.clear()
	written, err := outdir.Write(o.out, result.Tree, outdir.Options{Context: ctx, Origin: o.origin(result), Progress: bar.of("files")})
	return result, written, err
}

// origin is what the documents are made from.
func (o *options) origin(r *generate.Result) *outdir.Origin {
	return &outdir.Origin{Gen: o.release, SpecSHA256: r.SpecSHA256}
}

// lookBack compares the new documents with those in the output folder. If the new ones threaten the cluster of the
// old ones, it warns. It is not an error, because the old ones may never have booted.
func (o *options) lookBack(result *generate.Result, problems *problem.List) error {
	manifest, err := o.sameCluster(result)
	if err != nil {
		return err
	}
	if markIn(o.out).SHA256 != "" {
		problems.Warnf(problem.At{}, "run gen restore again, unless the cluster is back", "%s held the documents of a restore that is "+
			"not finished: blank control planes with the new ones make an empty cluster", o.out)
	}
	if made := manifest.Origin; made != nil && o.release.OlderThan(made.Gen) {
		problems.Warnf(problem.At{}, "use the newer one", "%s was written by gen %s, and this is the older gen %s: "+
			"it takes back what later releases changed in documents", o.out, made.Gen.Version, o.release.Version)
	}
	for _, warning := range diff.Warnings(o.out, manifest, result.Machines) {
		problems.Warnf(problem.At{}, "", "%s holds the documents of a cluster that may run: %s", o.out, warning)
	}
	return nil
}

// sameCluster refuses to replace the documents of another cluster. Credentials and instance-ids hold the cluster's
// name, and machines trust the CA of one secrets bundle only, so running machines would not accept the new documents.
// It returns the manifest of the folder.
func (o *options) sameCluster(result *generate.Result) (outdir.Manifest, error) {
	manifest, err := outdir.Read(o.out)
	if errors.Is(err, fs.ErrNotExist) {
		return manifest, nil // there are none
	}
	if err != nil {
		return manifest, err
	}
	is := result.Cluster.Metadata.Name.V
	if was := clusterIn(o.out, manifest); was != "" && was != is {
		return manifest, fmt.Errorf("%s holds the documents of the cluster %s, and metadata.name is %s now, which no machine "+
			"that runs would belong to: write metadata: {name: %s} again; for a new cluster choose another -out, or move %s elsewhere",
			o.out, was, is, was, o.out)
	}
	authority, err := result.Input.Rendezvous.Secrets.Authority(is)
	if err != nil {
		return manifest, err
	}
	if ca := authorityIn(manifest); ca != "" && ca != fmt.Sprintf("%x", sha256.Sum256(authority.Certificate())) {
		return manifest, fmt.Errorf("%s holds the documents of another cluster, made with another secrets bundle than %s: "+
			"choose this cluster's own -out; if it is this one, name its bundle with -secrets",
			o.out, o.secretsFile())
	}
	return manifest, nil
}

// clusterIn returns the name of the cluster whose documents are in a folder, or "" if no document tells it.
func clusterIn(folder string, manifest outdir.Manifest) string {
	for _, entry := range manifest.Files {
		if on, embedded := layout.OnMachine(entry.Path); !embedded || on != plan.ConfFile {
			continue
		}
		text, err := os.ReadFile(filepath.Join(folder, filepath.FromSlash(entry.Path)))
		if name := plan.ClusterOf(string(text)); err == nil && name != "" {
			return name
		}
	}
	return ""
}

// authorityIn returns the digest of the CA that the documents were made with, or "" if no document tells it.
func authorityIn(manifest outdir.Manifest) string {
	for _, entry := range manifest.Files {
		if on, embedded := layout.OnMachine(entry.Path); embedded && on == plan.CAFile {
			return entry.SHA256
		}
	}
	return ""
}

func (o *options) holdsSpec() error {
	return fmt.Errorf("-out %s holds the spec itself: choose a folder of its own", o.out)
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

// read runs all stages with the given bundle and control planes' program, and prints the problems. look may be nil.
// Otherwise it adds its own problems if the spec has no errors.
func (o *options) read(ctx context.Context, bundle func() (*secrets.Bundle, error), program func(string) ([]byte, error),
	look func(*generate.Result, *problem.List) error) (*generate.Result, error) {
	bar := newProgress(o.stderr)
	return o.reported(func(problems *problem.List) (*generate.Result, error) {
		defer bar.clear()
		result, err := generate.FromFile(o.spec, generate.Options{Context: ctx, Secrets: bundle, Program: program,
			ProgramUnknown: o.incomplete(), Restore: o.mark, Now: o.now(), Progress: bar.of("documents")}, problems)
		if err == nil && !problems.Failed() && look != nil {
			err = look(result, problems)
		}
		return result, err
	})
}

// reported calls read, which reads the spec, and prints its problems.
func (o *options) reported(read func(*problem.List) (*generate.Result, error)) (*generate.Result, error) {
	if o.spec == "" && o.profile == "" {
		return nil, wrongUsage("no spec is named")
	}
	if o.format != "text" && o.format != "json" {
		return nil, wrongUsage("-format is text or json, not %q", o.format)
	}
	var problems problem.List
	result, err := read(&problems)
	if other := otherEnding(o.spec); other != "" && errors.Is(err, fs.ErrNotExist) && result == nil {
		err = fmt.Errorf("%w; there is %s", err, other)
	}
	if err != nil && o.format == "json" { // a program that reads JSON does not look at stderr
		problems.Errorf(problem.At{}, "", "%v", err)
	}
	var sources map[string][]byte
	if result != nil { // the spec was read
		sources = result.Sources
	}
	if err := errors.Join(err, o.print(&problems, sources)); err != nil {
		return nil, err
	}
	if problems.Failed() || o.strict && problems.Count(problem.Warning) > 0 {
		return nil, errProblems
	}
	return result, nil
}

// print writes the problems: as text for people on stderr, as JSON for editors on stdout.
func (o *options) print(problems *problem.List, sources map[string][]byte) error {
	if o.reportedOnce && !problems.Failed() && !o.strict {
		return nil
	}
	found := problems.Sorted()
	if o.format == "json" {
		return problem.JSON(o.stdout, found)
	}
	if err := problem.Print(o.stderr, found, o.style(sources)); err != nil {
		return err
	}
	if errs, warnings := problems.Count(problem.Error), problems.Count(problem.Warning); errs+warnings > 0 {
		fmt.Fprintf(o.stderr, "gen: %s, %s\n", number(errs, "error"), number(warnings, "warning"))
	}
	return nil
}

// style makes problems quote the lines of the sources, without secrets.
func (o *options) style(sources map[string][]byte) problem.Style {
	if !terminal.Is(o.stderr) {
		return problem.Style{}
	}
	style := problem.Style{Source: map[string][]byte{}, Color: terminal.Colors(o.stderr)}
	for name, text := range sources {
		style.Source[name] = spec.Hide(text)
	}
	return style
}

func (o *options) check() *cobra.Command {
	c := &cobra.Command{
		Use:   "check -spec cluster.yaml | -profile mine.yaml",
		Short: "Report every problem of a spec or a profile, and write nothing",
		Long: `check reports every problem of a spec, and writes nothing. With -profile it checks a profile of your own, by itself:

  gen check -spec cluster.yaml
  gen check -profile mine.yaml`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("profile") {
				return o.checkProfile(true)
			}
			warned := false
			result, err := o.read(c.Context(), o.lookAtSecrets, o.programToLookAt, func(_ *generate.Result, problems *problem.List) error {
				warned = problems.Count(problem.Warning) > 0
				return nil
			})
			if err == nil && !warned {
				o.good(o.spec, ": "+count(result))
			}
			return err
		},
	}
	o.specFlags(c)
	c.Flags().StringVar(&o.profile, "profile", "", "check this profile instead: a file, a built-in one's name, or - for standard input")
	return c
}

// checkProfile checks a profile without a spec, and says so if it is good and aloud is true.
func (o *options) checkProfile(aloud bool) error {
	if o.profile == "" {
		return wrongUsage("no profile is named")
	}
	if _, err := os.Stat(o.profile); errors.Is(err, fs.ErrNotExist) && o.profile != standardInput &&
		!strings.ContainsAny(o.profile, "./") {
		if _, _, err := builtinProfile(o.profile); err != nil {
			return err
		}
	}
	_, err := o.reported(func(problems *problem.List) (*generate.Result, error) {
		result, err := generate.CheckProfile(o.profile, problems)
		aloud = aloud && problems.Count(problem.Warning) == 0
		return result, err
	})
	if err == nil && aloud {
		o.good(o.profile, "")
	}
	return err
}

// good says that a check found nothing. Whoever reads JSON sees an empty list.
func (o *options) good(file, contents string) {
	if file == standardInput {
		file = "standard input"
	}
	if o.format == "text" {
		fmt.Fprintf(o.stderr, "gen: %s is good%s\n", file, contents)
	}
}
