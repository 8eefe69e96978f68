package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"muster/internal/base/shell"
	"muster/internal/project"
	"muster/internal/provision/vm/local"
)

// hintFormatter formats every command line that a message suggests. It adds the flags that select the current cluster.
type hintFormatter struct {
	*clusterSelection
	proc *processEnv
	// flagsByCommand returns the flags of each command, keyed by command name.
	flagsByCommand func() map[string]*pflag.FlagSet
	// serveIsChainLoaded is true if the spec has pxe.serveURL, so that gen serve needs no root.
	serveIsChainLoaded bool
}

func newHintFormatter(selected *clusterSelection, proc *processEnv) *hintFormatter {
	flagsOf := sync.OnceValue(func() map[string]*pflag.FlagSet {
		flags := map[string]*pflag.FlagSet{}
		for _, c := range newRoot(newServices(proc)).Commands() {
			flags[c.Name()] = c.Flags()
		}
		return flags
	})
	return &hintFormatter{clusterSelection: selected, proc: proc, flagsByCommand: flagsOf}
}

// format implements hint.Formatter for the packages in internal.
func (h *hintFormatter) format(words ...string) string {
	if words[0] == "serve" && !h.serveIsChainLoaded {
		return h.commandAsRoot(words...)
	}
	return h.command(words...)
}

// executableName returns the name for gen in suggested commands: its path if the user ran it by path, and otherwise
// "gen".
func executableName() string {
	if called := os.Args[0]; strings.ContainsRune(called, filepath.Separator) {
		return shell.QuoteIfNeeded(called)
	}
	return "gen"
}

// command returns the command line of another gen command for the same cluster. The first word is the name of the
// subcommand.
func (h *hintFormatter) command(words ...string) string {
	return executableName() + h.formatArguments(words)
}

// commandAsRoot is like command, but adds sudo. Because sudo drops the user's PATH and environment variables, the
// command line spells out the paths of gen, the spec and the secrets file.
func (h *hintFormatter) commandAsRoot(words ...string) string {
	named := *h.clusterSelection
	named.specFlagSet = h.specFlagSet || h.proc.getenv(specEnvVar) != ""
	if h.secrets == "" {
		named.secrets = h.proc.getenv(project.SecretsEnvVar)
	}
	program := executableName()
	if path, err := os.Executable(); err == nil && program == "gen" && filepath.Dir(path) != "/usr/bin" {
		program = shell.QuoteIfNeeded(path)
	}
	explicit := *h
	explicit.clusterSelection = &named
	return "sudo " + program + explicit.formatArguments(words)
}

// formatArguments quotes the words of a command for the shell. It appends the current run's flags that select the
// cluster, if the command accepts them.
func (h *hintFormatter) formatArguments(words []string) string {
	var line strings.Builder
	for _, word := range words {
		line.WriteString(" " + shell.QuoteIfNeeded(word))
	}
	if flag := h.targetFlag(words); flag != "" {
		line.WriteString(" " + flag)
	}
	flags := h.flagsByCommand()[words[0]]
	if flags == nil || slices.Contains(words, "-cluster") { // gen down takes either -cluster or -spec, not both
		return line.String()
	}
	add := func(flag, value string) {
		if flags.Lookup(flag) != nil && !slices.Contains(words, "-"+flag) {
			line.WriteString(" -" + flag + " " + value)
		}
	}
	if h.specFlagSet {
		for _, file := range h.specFiles() {
			add("spec", formatInputArgument(file))
		}
	}
	if h.secrets != "" && !h.target.readOnly {
		add("secrets", formatInputArgument(h.secrets))
	}
	out := flags.Lookup("out") // the -out of gen golden and gen image is a different directory
	if out != nil && out.DefValue == defaultOutDir && h.hasOtherOutDir() {
		add("out", shell.QuoteIfNeeded(h.out))
	}
	if len(h.via) > 0 {
		add("via", shell.QuoteIfNeeded(strings.Join(h.via, ",")))
	}
	return line.String()
}

// hasOtherOutDir reports whether -out names another directory than the one that is named after the spec.
func (h *hintFormatter) hasOtherOutDir() bool {
	named := (&project.Project{Dir: h.proc.dir, Spec: h.spec}).DirNamedAfterSpec(defaultOutDir)
	return h.outFlagSet && h.out != "" && filepath.Clean(h.out) != named
}

// formatInputArgument quotes the name of an input file for a suggested command. A pipe becomes the placeholder
// <(COMMAND), because gen does not know which command wrote to it.
func formatInputArgument(file string) string {
	if isPipe(file) {
		return "<(COMMAND)"
	}
	return shell.QuoteIfNeeded(file)
}

func isPipe(file string) bool { return file == standardInput || project.IsFileDescriptorPath(file) }

// targetFlag returns the flag, -local or -real, that makes a suggested command target the same cluster as this run. It
// returns "" if no flag is needed.
func (h *hintFormatter) targetFlag(words []string) string {
	t := h.target
	switch {
	case len(words) == 0 || !slices.Contains(commandsWithTargetFlags, words[0]) || slices.Contains(words, "-real") || len(h.via) > 0:
		return ""
	case t.chosen == local.Virtual:
		return "-local"
	case t.real || local.HasMachines(t.cluster):
		return "-real"
	}
	return ""
}
