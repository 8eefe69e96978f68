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

// hintFormatter is the one place that formats the commands that messages suggest.
type hintFormatter struct {
	*clusterSelection
	proc *processEnv
	// flagsByCommand returns the flags of each command, by its name.
	flagsByCommand func() map[string]*pflag.FlagSet
}

func newHintFormatter(selected *clusterSelection, proc *processEnv) *hintFormatter {
	flagsOf := sync.OnceValue(func() map[string]*pflag.FlagSet {
		flags := map[string]*pflag.FlagSet{}
		for _, c := range newRoot(newServices(proc)).Commands() {
			flags[c.Name()] = c.Flags()
		}
		return flags
	})
	return &hintFormatter{selected, proc, flagsOf}
}

// format is the hint.Formatter for the packages in internal.
func (h *hintFormatter) format(words ...string) string {
	if words[0] == "serve" {
		return h.commandAsRoot(words...)
	}
	return h.command(words...)
}

// executableName is what to type to run this program again.
func executableName() string {
	if called := os.Args[0]; strings.ContainsRune(called, filepath.Separator) {
		return shell.QuoteIfNeeded(called)
	}
	return "gen"
}

// command is what to type for another command about the same cluster. The first word is the command's name.
func (h *hintFormatter) command(words ...string) string {
	return executableName() + h.formatArguments(words)
}

// commandAsRoot is command behind sudo, which knows neither the user's PATH nor their variables.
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
	return "sudo " + program + (&hintFormatter{&named, h.proc, h.flagsByCommand}).formatArguments(words)
}

// formatArguments quotes the words of a command, and adds those flags of this run that name the cluster and that it has too.
func (h *hintFormatter) formatArguments(words []string) string {
	var line strings.Builder
	for _, word := range words {
		line.WriteString(" " + shell.QuoteIfNeeded(word))
	}
	if flag := h.targetFlag(words); flag != "" {
		line.WriteString(" " + flag)
	}
	flags := h.flagsByCommand()[words[0]]
	if flags == nil || slices.Contains(words, "-cluster") { // gen down takes either -cluster or a spec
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
	out := flags.Lookup("out") // golden and image have other directories
	if out != nil && out.DefValue == defaultOutDir && h.out != "" && filepath.Clean(h.out) != h.proc.path(defaultOutDir) {
		add("out", shell.QuoteIfNeeded(h.out))
	}
	if len(h.via) > 0 {
		add("via", shell.QuoteIfNeeded(strings.Join(h.via, ",")))
	}
	return line.String()
}

// formatInputArgument names an input for another command. Only the user knows what has filled a pipe.
func formatInputArgument(file string) string {
	if isPipe(file) {
		return "<(COMMAND)"
	}
	return shell.QuoteIfNeeded(file)
}

func isPipe(file string) bool { return file == standardInput || project.IsFileDescriptorPath(file) }

// targetFlag returns the flag with which another command means the same cluster as this run, or "" if it needs none.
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
