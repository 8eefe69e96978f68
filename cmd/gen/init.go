package main

import (
	"bufio"
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/spec"
	"muster/internal/terminal"
	"muster/profiles"
)

// Commented specs that gen accepts as they are. A test checks that.
var (
	//go:embed starting-spec.yaml
	startingSpec string
	// startingMachine is for one machine, with the address that QEMU's user network gives it.
	//go:embed starting-machine.yaml
	startingMachine string
)

func (o *options) init() *cobra.Command {
	single, profile := false, ""
	c := &cobra.Command{
		Use:   "init [FILE]",
		Short: "Write a commented spec to start from: to FILE, which must not exist yet, or to standard output (no FILE, or -)",
		Long: "Write a commented spec to start from: to FILE, which must not exist yet, or to standard output.\n\n" +
			"It has the newest version of Kubernetes that the profile fits. Its user admin gets your public SSH keys (~/.ssh/*.pub).\n" +
			"On a terminal gen asks for the profile, and for a key if there is none.",
		Args: arguments(0, 1, "one file"),
		RunE: func(_ *cobra.Command, args []string) error {
			text := startingSpec
			if single {
				text = startingMachine
			}
			keys, in := ownKeys(), bufio.NewScanner(os.Stdin)
			asks := terminal.Is(os.Stdin) && terminal.Is(o.stderr)
			if asks && profile == "" {
				profile = o.askForProfile(in)
			}
			text, err := withProfile(text, cmp.Or(profile, startingProfile()))
			if err != nil {
				return err
			}
			if asks && len(keys) == 0 {
				keys = o.askForKey(in)
			}
			if len(keys) > 0 {
				text = withUser(text, keys)
			}
			if len(args) == 0 || args[0] == standardInput {
				_, err = fmt.Fprint(o.stdout, text)
				return err
			}
			if err := writeNew(args[0], []byte(text)); err != nil {
				return err
			}
			o.spec, o.specNamed = args[0], args[0] != unnamedSpec()
			if single {
				fmt.Fprintf(o.stderr, "gen: wrote %s. This makes the machine's document:\n  %s -spec %s\n",
					args[0], self(), terminal.Word(args[0]))
				return nil
			}
			fmt.Fprintf(o.stderr, "gen: wrote %s: fill in your machines, and then run\n  %s\n", args[0], o.command("check"))
			return nil
		},
	}
	c.Flags().BoolVar(&single, "single", false, "a cluster of one machine, such as a VM on your own computer")
	c.Flags().StringVar(&profile, "profile", "", "the machines' system: a built-in profile (default: "+startingProfile()+")")
	return c
}

var (
	profileLine = regexp.MustCompile(`(?m)^  profile: (\S+) +`)
	versionLine = regexp.MustCompile(`(?m)^    version: \S+$`)
	cardLine    = regexp.MustCompile(`(?m)^    interface: \S+$`)
	// firewallLine waits for what the profile does with the system's firewall.
	firewallLine = regexp.MustCompile(`(?m)^  # system: .*\n`)
)

// startingProfile is that of the starting specs.
func startingProfile() string { return profileLine.FindStringSubmatch(startingSpec)[1] }

// withProfile sets the built-in profile of a starting spec, the newest version of Kubernetes that fits it, and the name
// of its network card.
func withProfile(text, name string) (string, error) {
	if profiles.IsPath(name) {
		return "", wrongUsage("%s is a file: name the built-in profile that it extends, and then write profile: %[1]s into the spec", name)
	}
	p, _, err := builtinProfile(name)
	if err != nil {
		return "", err
	}
	text = profileLine.ReplaceAllLiteralString(text, fmt.Sprintf("  profile: %-24s ", name))
	if p.NetworkCard.Set {
		text = cardLine.ReplaceAllLiteralString(text, "    interface: "+p.NetworkCard.V)
	}
	text = firewallLine.ReplaceAllLiteralString(text, firewallComment(p))
	return versionLine.ReplaceAllLiteralString(text, "    version: "+p.Newest().String()), nil
}

// firewallComment says that machines switch their firewall off, if they do, and what to write instead.
func firewallComment(p *profiles.Profile) string {
	if p.Defaults.Firewall.V != "disabled" || len(p.Firewall.Services.Items) == 0 {
		return ""
	}
	setting, meaning := "keep", "docs/networking.md lists the ports to open"
	if p.Firewall.Manager.Set {
		setting, meaning = "ports", "with it they open the cluster's ports"
	}
	return fmt.Sprintf("  # %-31s # without this line machines switch their firewall off; %s\n", "system: {firewall: "+setting+"}", meaning)
}

// askForProfile asks until it gets the name of a built-in profile, or nothing.
func (o *options) askForProfile(in *bufio.Scanner) string {
	for _, name := range profiles.Names(profiles.Builtin) {
		if p, _, err := builtinProfile(name); err == nil {
			fmt.Fprintf(o.stderr, "  %-24s %s\n", name, p.Description.V)
		}
	}
	for {
		fmt.Fprintf(o.stderr, "Which of these systems do the machines have? Type its name, or press Enter for %s: ", startingProfile())
		if !in.Scan() {
			return ""
		}
		name := strings.TrimSpace(in.Text())
		if _, _, err := profiles.Find(name); name == "" || err == nil {
			return name
		}
		fmt.Fprintf(o.stderr, "There is no profile %q; %s\n", name, profiles.Instead(name, profiles.AllNames()))
	}
}

// ownKeys returns the public SSH keys of whoever runs gen.
func ownKeys() []string {
	home, err := os.UserHomeDir()
	if err != nil {
		return nil
	}
	files, _ := filepath.Glob(filepath.Join(home, ".ssh", "*.pub")) // the pattern is well formed
	var keys []string
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		if key := strings.TrimSpace(string(data)); spec.IsSSHKey(key) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// askForKey asks until it gets a public key, or nothing.
func (o *options) askForKey(in *bufio.Scanner) []string {
	for {
		fmt.Fprint(o.stderr, "There is no public SSH key in ~/.ssh. Paste one, or press Enter to write the user yourself: ")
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
		fmt.Fprintln(o.stderr, "That is not a public key. ssh-keygen -t ed25519 makes one, and ~/.ssh/id_ed25519.pub holds it.")
	}
}

var (
	commentedUser = regexp.MustCompile(`(?m)^  # users:.*\n(  #   .*\n)+`)
	exampleKeys   = regexp.MustCompile(`sshAuthorizedKeys: .*`)
)

// withUser uncomments the user in a starting spec and adds the keys.
func withUser(text string, keys []string) string {
	return commentedUser.ReplaceAllStringFunc(text, func(block string) string {
		block = strings.ReplaceAll("\n"+block, "\n  # ", "\n  ")[1:]
		list := "sshAuthorizedKeys:"
		for _, key := range keys {
			list += "\n        - " + strconv.Quote(key)
		}
		return exampleKeys.ReplaceAllLiteralString(block, list)
	})
}

// writeNew writes a file that must not exist yet.
func writeNew(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists already: name another file, or remove it", name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("there is no folder %s: make it first", filepath.Dir(name))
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
