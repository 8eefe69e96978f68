package main

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"muster/internal/base/problem"
)

// normalise turns -spec into --spec, because pflag reads a single dash as several one-letter flags. A word behind a
// flag that takes a value is that value, and stays as it is. It also returns the command, as far as it has come.
func normalise(root *cobra.Command, args []string) ([]string, *cobra.Command, error) {
	known, command := flagsOf(root), root
	out := make([]string, 0, len(args))
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return append(out, args[i:]...), command, nil
		}
		if !strings.HasPrefix(arg, "-") || arg == "-" || arg == "-h" {
			out = append(out, arg)
			if i := slices.IndexFunc(command.Commands(), func(c *cobra.Command) bool { return c.Name() == arg }); i >= 0 {
				command = command.Commands()[i]
			}
			continue
		}
		name, _, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		flag, ok := known[name]
		if !ok {
			return nil, command, unknownFlag(arg, name, command)
		}
		if own := command.Flags().Lookup(name); own != nil {
			flag = own
		}
		out = append(out, "--"+strings.TrimLeft(arg, "-"))
		if takesValue := flag.NoOptDefVal == ""; takesValue && !hasValue && i+1 < len(args) {
			i++
			out = append(out, args[i])
		}
	}
	return out, command, nil
}

// otherFlags are what people type for a flag that has another name here.
var otherFlags = map[string]string{
	"o": "out", "output": "out", "outdir": "out",
	"f": "spec", "file": "spec", "filename": "spec", "c": "spec", "config": "spec", "s": "spec",
	"v": "version", "architecture": "arch", "lines": "n", "tail": "n",
}

// wrongFlag says in gen's own words what is wrong with a flag, because cobra writes flags with two dashes.
func wrongFlag(c *cobra.Command, err error) error {
	var missing *pflag.ValueRequiredError
	var invalid *pflag.InvalidValueError
	var foreign *pflag.NotExistError
	switch {
	case errors.As(err, &foreign): // normalise knows it from another command
		return wrongUsage("%s has no flag -%s", c.CommandPath(), foreign.GetSpecifiedName())
	case errors.As(err, &missing):
		return wrongUsage("-%s needs a value behind it", missing.GetFlag().Name)
	case errors.As(err, &invalid) && invalid.GetFlag().Value.Type() == "bool":
		return wrongUsage("-%s is true or false, not %q", invalid.GetFlag().Name, invalid.GetValue())
	default:
		return wrongUsage("%v", err)
	}
}

func unknownFlag(arg, name string, command *cobra.Command) error {
	typed, _, _ := strings.Cut(arg, "=")
	known := flagsOf(command)
	if name == "format" && known["json"] != nil {
		return wrongUsage("unknown flag %s: %s", typed, adviceInsteadOfFormat(command))
	}
	var names []string
	for n := range known {
		names = append(names, n)
	}
	for other := range otherFlags {
		names = append(names, other)
	}
	names = slices.DeleteFunc(names, func(n string) bool { return len(n) == 1 }) // a single letter is near every other one
	slices.Sort(names)
	near := problem.Nearest(name, names)
	if near = cmp.Or(otherFlags[name], otherFlags[near], near); known[near] != nil {
		return wrongUsage("unknown flag %s, did you mean -%s?", typed, near)
	}
	return wrongUsage("unknown flag %s", typed)
}

// adviceInsteadOfFormat names the ways to select the output of a command that has -json.
func adviceInsteadOfFormat(command *cobra.Command) string {
	switch command.Name() {
	case "backup":
		return "use -json for the result as JSON, or -key alone for the plain key"
	case "check":
		return "use -json"
	}
	return "use -json for the result as JSON, or " + executableName() + " check -json for the spec's problems"
}

// flagsOf lists the flags of a command and of all below it by name.
func flagsOf(c *cobra.Command) map[string]*pflag.Flag {
	known := map[string]*pflag.Flag{}
	add := func(f *pflag.Flag) { known[f.Name] = f }
	c.Flags().VisitAll(add)
	c.Root().PersistentFlags().VisitAll(add)
	c.PersistentFlags().VisitAll(add)
	for _, sub := range c.Commands() {
		for name, f := range flagsOf(sub) {
			known[name] = f
		}
	}
	return known
}
