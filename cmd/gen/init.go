package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/project"
	"muster/internal/spec"
	"muster/internal/spec/starter"
	"muster/profiles"
)

func (o *options) init() *cobra.Command {
	var choices starter.Choices
	c := &cobra.Command{
		Use:   "init [-profile NAME] [-platform NAME] [-arch arm64] [-single] [FILE]",
		Short: "Create a commented starter spec",
		Long: `init writes a commented starter spec to FILE, which must not exist. Without FILE, or with -, it prints the spec.

  gen init -profile debian13-containerd -platform proxmox cluster.yaml

The spec uses the newest tested Kubernetes version that the profile supports, and enables certificate renewal.
The user admin gets your public SSH keys (~/.ssh/*.pub). Comments show how to add a VIP, a pool and hardening.
-platform sets the NIC name, and a delivery method for the rendezvous binary that fits the user-data size limit.
On a terminal, init prompts for the profile, and for an SSH key if you have none.

init does not create the secrets file. The first gen render, gen up or gen secrets creates it next to the spec, and
fills in secretsFingerprint. init adds the secrets file and out/ to the .gitignore next to FILE.`,
		Args: arguments(0, 1, "one file"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := o.complete(&choices); err != nil {
				return err
			}
			text := starter.Spec(choices)
			if len(args) == 0 || args[0] == standardInput {
				if o.resultAsJSON {
					return o.encode(object{"spec": text})
				}
				_, err := fmt.Fprint(o.stdout, text)
				return err
			}
			if err := writeNew(args[0], []byte(text)); err != nil {
				return err
			}
			o.ignoreCredentials(args[0])
			o.spec, o.specNamed = args[0], args[0] != unnamedSpec()
			if choices.Single && choices.Platform == "" {
				fmt.Fprintf(o.stderr, "gen: wrote %s. To generate the boot config, run:\n  %s\n"+
					"To start the cluster on this computer, run:\n  %s\n", args[0], o.command("render"), o.command("up"))
			} else {
				fmt.Fprintf(o.stderr, "gen: wrote %s: fill in your machines, and then run\n  %s\n", args[0], o.command("check"))
			}
			return o.printResult(object{"file": args[0], "spec": text})
		},
	}
	o.formatFlag(c)
	c.Flags().BoolVar(&choices.Single, "single", false, "create a single-node cluster, for example for gen up")
	c.Flags().StringVar(&choices.Name, "profile", "", "the built-in profile for the machines' OS (default: "+starter.Suggested()+")")
	c.Flags().StringVar(&choices.Platform, "platform", "", "where the machines run: "+strings.Join(platforms, ", "))
	c.Flags().StringVar(&choices.Architecture, "arch", "",
		"the CPU architecture: amd64 or arm64 (default: amd64; with -single, this computer's)")
	for flag, words := range map[string][]string{"platform": platforms, "arch": {"amd64", "arm64"}} {
		_ = c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	}
	return c
}

// ignoreCredentials does not fail the command, because the spec is written and works.
func (o *options) ignoreCredentials(specFile string) {
	file, lines, err := project.IgnoreCredentials(specFile)
	switch {
	case err != nil:
		fmt.Fprintf(o.stderr, "gen: %v. To keep the cluster's credentials out of git, add these lines to %s:\n  %s\n", err, file,
			strings.Join(lines, "\n  "))
	case len(lines) > 0:
		fmt.Fprintf(o.stderr, "gen: added %s to %s, to keep the cluster's credentials out of git\n", problem.Names(lines), file)
	}
}

var platforms = slices.Sorted(maps.Keys(spec.Platforms))

// architectures also has the names that uname -m prints.
var architectures = map[string]string{"": "", "amd64": "amd64", "x86_64": "amd64", "arm64": "arm64", "aarch64": "arm64"}

// complete checks the flags of gen init, and on a terminal asks for what they leave open.
func (o *options) complete(c *starter.Choices) (err error) {
	architecture, known := architectures[strings.ToLower(c.Architecture)]
	switch platform := strings.ToLower(c.Platform); {
	case !known:
		return wrongUsage("-arch must be amd64 or arm64, not %q", c.Architecture)
	case platform != "" && !slices.Contains(platforms, platform):
		return wrongUsage("-platform must be one of %s, not %q", strings.Join(platforms, ", "), c.Platform)
	case profiles.IsPath(c.Name):
		return wrongUsage("%s is a file: pass the built-in profile that it extends, and then set profile: %[1]s in the spec", c.Name)
	default:
		c.Platform, c.Architecture = platform, architecture
	}
	in, asks := bufio.NewScanner(os.Stdin), terminal.Is(os.Stdin) && terminal.Is(o.stderr)
	if asks && c.Name == "" {
		c.Name = o.askForProfile(in)
	}
	c.Name = cmp.Or(c.Name, starter.Suggested())
	if c.Profile, _, err = builtinProfile(c.Name); err != nil {
		return err
	}
	o.fitToHost(c)
	if !c.HasPackages() {
		return wrongUsage("%s has no packages for %s: choose another profile", c.Name, c.Architecture)
	}
	o.sayHowToUpgrade(*c)
	var unread []error
	c.Keys, unread = starter.OwnKeys()
	for _, err := range unread {
		fmt.Fprintf(o.stderr, "gen: one of your SSH keys may be missing from the spec: %v\n", err)
	}
	if asks && len(c.Keys) == 0 {
		c.Keys = o.askForKey(in)
	}
	return nil
}

// sayHowToUpgrade speaks up if the profile cannot take the next upgrade of Kubernetes.
func (o *options) sayHowToUpgrade(c starter.Choices) {
	why := starter.NoUpgrade(c.Profile)
	if why == "" {
		return
	}
	if newer := c.Profile.Containerd.NewerProfile.V; newer != "" {
		fmt.Fprintf(o.stderr, "gen: %s. Before that upgrade, gen apply -reboot can move the cluster to the profile %s\n", why, newer)
		return
	}
	fmt.Fprintf(o.stderr, "gen: %s does not support the next upgrade: %s. Choose %s for a long-lived cluster\n", c.Name, why,
		starter.Suggested())
}

// askForProfile asks until it gets one built-in profile, or nothing.
func (o *options) askForProfile(in *bufio.Scanner) string {
	for i, name := range profiles.Names(profiles.Builtin) {
		if p, _, err := builtinProfile(name); err == nil {
			if starter.NoUpgrade(p) != "" {
				name += " *"
			}
			fmt.Fprintf(o.stderr, "  %2d  %-24s %s\n", i+1, name, p.Description.V)
		}
	}
	fmt.Fprintln(o.stderr, "   *  does not support the next Kubernetes upgrade")
	for {
		fmt.Fprintf(o.stderr, "Which OS do the machines run? Type its number or the start of its name, or press Enter for %s: ",
			starter.Suggested())
		if !in.Scan() || strings.TrimSpace(in.Text()) == "" {
			return ""
		}
		answer := strings.TrimSpace(in.Text())
		switch meant := starter.Meant(answer); len(meant) {
		case 1:
			return meant[0]
		case 0:
			fmt.Fprintf(o.stderr, "There is no profile %q; %s\n", answer, profiles.Instead(answer, profiles.AllNames()))
		default:
			fmt.Fprintf(o.stderr, "That can be %s\n", strings.Join(meant, " or "))
		}
	}
}

// askForKey asks until it gets a public key, or nothing.
func (o *options) askForKey(in *bufio.Scanner) []string {
	for {
		fmt.Fprint(o.stderr, "There is no public SSH key in ~/.ssh. Paste one, or press Enter to add a user later: ")
		if !in.Scan() {
			return nil
		}
		key := strings.TrimSpace(in.Text())
		if key == "" {
			return nil
		}
		if spec.IsSSHKey(key) {
			return []string{key}
		}
		fmt.Fprintln(o.stderr, "That is not a public key. To create one in ~/.ssh/id_ed25519.pub, run:\n  ssh-keygen -t ed25519")
	}
}

// writeNew writes a file that must not exist yet.
func writeNew(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists: choose another file name, or remove it", name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the directory %s does not exist: create it first", filepath.Dir(name))
	}
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(name)) // or the next try would find it
	}
	return nil
}
