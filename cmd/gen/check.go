package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

func (o *options) check() *cobra.Command {
	var asks bool
	c := &cobra.Command{
		Use:   "check -spec cluster.yaml | -profile mine.yaml",
		Short: "Validate a spec or a profile",
		Long: `check reports all problems in a spec, or in a custom profile. It writes no files, and needs no network.

  gen check -spec cluster.yaml
  gen check -profile mine.yaml

With -online, it also verifies that the machines' downloads are available: keys, packages, container images, files and
the cloud image. It connects from this computer with the spec's mirrors, CAs, credentials and proxy, and skips large
downloads. A missing item is an error, an unreachable server is a warning, and notices list what cannot be checked.
To fail on warnings too:

  gen check -online -strict`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			o.resultAsJSON = false // the problems are the result
			if c.Flags().Changed("profile") && asks {
				return wrongUsage("-online needs a spec, which %s init -profile NAME writes", self())
			}
			if c.Flags().Changed("profile") {
				return o.checkProfile(true)
			}
			warned, unchecked := false, false
			found := ""
			result, err := o.reported(func(problems *problem.List) (*generate.Result, error) {
				r, err := o.project().Check(c.Context(), problems)
				if asks && (err == nil || errors.Is(err, errProblems)) && !problems.Failed() {
					found = foundOnline(o.checkOnline(c.Context(), r.Result, problems))
				}
				warned, unchecked = problems.Count(problem.Warning) > 0, r.WithoutSecrets
				return r.Result, err
			})
			if err != nil {
				return err
			}
			o.tellExposure(o.project().Exposure(c.Context(), result))
			if unchecked && result.Cluster.Spec.SecretsFingerprint.Set && o.format == "text" {
				fmt.Fprintf(o.stderr, "gen: %s is not available, so secretsFingerprint was not verified\n", o.secretsFile())
			}
			if !warned {
				o.good(o.spec, ": "+count(result)+found)
			}
			return nil
		},
	}
	o.specFlags(c)
	c.Flags().StringVar(&o.profile, "profile", "", "check this profile instead: a file, a built-in one's name, or - for standard input")
	c.Flags().BoolVar(&asks, "online", false, "also verify that the machines' downloads are available")
	c.Flags().BoolVar(&o.reveal, "reveal", false, "let messages quote private files")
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
