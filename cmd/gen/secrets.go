package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/project"
)

const secretsUsage = "the secrets: a file, a pipe, or - for standard input (default: $" + project.SecretsVariable +
	", else the spec's name with .secrets in place of .yaml)"

func (o *options) ensureSecrets() *cobra.Command {
	var reader, next string
	c := &cobra.Command{
		Use:   "secrets -spec cluster.yaml",
		Short: "Make the secrets of a new cluster without rendering, and print their fingerprint for the spec",
		Long: `secrets makes the file from which every credential of a cluster is derived. It never replaces a file. For new and for
existing secrets it prints a line to write under spec:

  secretsFingerprint: 3f9a:12bc:77d0:e1f4:08c5

The fingerprint is public, so commit it. With it gen makes no secrets and takes no others, so a fresh clone or a mistyped name
cannot start a second cluster. A spec of gen init has a comment in place of the line, which gen fills in for the secrets next to
that spec. With -secrets or MUSTER_SECRETS this command needs no spec.

-reader writes a read-only credential for a monitor. gen status accepts it as -secrets, and no other command does.
-next writes new secrets for an existing cluster. gen apply -old-secrets then rotates the cluster to them.

Secrets from a pipe touch no disk:

  sops -d cluster.secrets.sops | gen render -secrets - -out out/`,
		Args: noArguments,
		// Secrets that are named need no spec.
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			err := o.findSpec(c)
			if err != nil && (o.secrets != "" || os.Getenv(project.SecretsVariable) != "") {
				o.spec, err = "", nil
			}
			return err
		},
		RunE: func(c *cobra.Command, _ []string) error {
			o.out = "" // the default of other commands, which may be another cluster's folder
			switch flags := c.Flags(); {
			case flags.Changed("reader") && flags.Changed("next"):
				return wrongUsage("use -reader or -next, not both")
			case flags.Changed("next"):
				return o.createNext(c.Context(), next)
			case flags.Changed("reader"):
				return o.createReader(c.Context(), reader)
			}
			var problems problem.List
			k, read, err := o.project().EnsureSecrets(c.Context(), &problems)
			if errors.Is(err, errProblems) {
				err = errors.Join(o.print(&problems, read), err)
			}
			if err != nil {
				return err
			}
			switch {
			case k.New || k.FilledIn || k.NotFilledIn != nil || k.Earlier != "":
				o.leadToFingerprint(k)
			case k.InSpec:
				fmt.Fprintf(o.stderr, "gen: %s has the secrets that the spec names:\n", o.secretsFile())
			default:
				fmt.Fprintf(o.stderr, "gen: %s has secrets already, and nothing was written. %s\n", o.secretsFile(), o.commitFingerprint())
			}
			lineTo := o.stdout
			if o.resultAsJSON || ((k.InSpec || k.FilledIn) && o.printsIntoSpec()) {
				lineTo = o.stderr
			}
			_, err = fmt.Fprintln(lineTo, fingerprintLine(k))
			err = errors.Join(err, o.printResult(object{"file": o.project().SecretsFile(), "fingerprint": k.Fingerprint, "created": k.New}))
			o.tellUnignored(k.Unignored)
			return err
		},
	}
	o.fileFlags(c)
	o.formatFlag(c)
	c.Flags().StringVar(&reader, "reader", "", "write a read-only credential for gen status to this new file")
	c.Flags().StringVar(&next, "next", "", "write the secrets for a rotation to this new file")
	return c
}

func (o *options) commitFingerprint() string {
	where := "under spec"
	if len(o.bases) > 0 {
		where += " in " + o.spec
	}
	return "Add this public line " + where + " and commit it, so that nobody creates a second cluster by accident:"
}

func fingerprintLine(k project.Kept) string { return "  secretsFingerprint: " + k.Fingerprint }

// printsIntoSpec reports whether this is gen secrets >>cluster.yaml, which must not give the spec the line twice.
func (o *options) printsIntoSpec() bool {
	out, isFile := o.stdout.(*os.File)
	if !isFile {
		return false
	}
	printed, errPrinted := out.Stat()
	spec, errSpec := os.Stat(o.spec)
	return errPrinted == nil && errSpec == nil && os.SameFile(printed, spec)
}

// tellSecrets says what a command that renders has done about the secrets, if anything.
func (o *options) tellSecrets(k project.Kept) {
	if k.Fingerprint == "" {
		return
	}
	o.leadToFingerprint(k)
	fmt.Fprintln(o.stderr, fingerprintLine(k))
}

// leadToFingerprint ends with the sentence that the fingerprint follows.
func (o *options) leadToFingerprint(k project.Kept) {
	if k.New {
		o.tellNewSecrets(k)
	}
	if k.NotFilledIn != nil {
		o.say(fmt.Sprintf("the fingerprint of %s cannot be filled in: %v", o.secretsFile(), k.NotFilledIn))
	}
	if k.Earlier != "" {
		o.say(fmt.Sprintf("other secrets were created for %s before, with the fingerprint %s. If the cluster uses those, pass them with "+
			"-secrets, and uncomment secretsFingerprint in the spec. Only if it uses %s, add this line under spec:", o.spec, k.Earlier,
			o.secretsFile()))
		return
	}
	if k.FilledIn {
		o.say(fmt.Sprintf("wrote the fingerprint of %s into %s. Commit this public line, so that nobody creates a second cluster by "+
			"accident:", o.secretsFile(), o.spec))
		return
	}
	o.say(o.commitFingerprint())
}

func (o *options) tellNewSecrets(k project.Kept) {
	fmt.Fprintf(o.stderr, "gen: created %s: keep it as long as the cluster, show it to nobody, and keep it out of version "+
		"control; every credential comes from it\n", o.secretsFile())
	meant := "its own secrets"
	if len(k.Similar) > 0 {
		meant += " (did you mean " + terminal.Escaped(strings.Join(k.Similar, " or ")) + "?)"
	}
	fmt.Fprintf(o.stderr, "gen: these secrets are of a NEW cluster. An existing cluster needs %s\n", meant)
}

func (o *options) tellExposure(e project.Exposure) {
	o.tellUnignored(e.Unignored)
	var words []string
	for _, path := range e.Staged {
		words = append(words, shell.Word(path))
	}
	if len(words) > 0 {
		fmt.Fprintf(o.stderr, "gen: the cluster's credentials are staged for the next commit. If anyone else can read the repository, "+
			"unstage them, and list them in .gitignore:\n  git rm -r -q -f --cached %s\n", strings.Join(words, " "))
	}
}

func (o *options) tellUnignored(lines map[string][]string) {
	for _, file := range slices.Sorted(maps.Keys(lines)) {
		fmt.Fprintf(o.stderr, "gen: git would add the cluster's credentials to the repository. If anyone else can read it, add these "+
			"lines to %s:\n  %s\n", file, strings.Join(lines[file], "\n  "))
	}
}
