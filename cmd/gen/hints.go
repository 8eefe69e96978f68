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

// hinter is the one place that formats the commands that messages suggest.
type hinter struct {
	*selection
	proc *process
	// flagsOf returns the flags of each command, by its name.
	flagsOf func() map[string]*pflag.FlagSet
}

func newHinter(selected *selection, proc *process) *hinter {
	flagsOf := sync.OnceValue(func() map[string]*pflag.FlagSet {
		flags := map[string]*pflag.FlagSet{}
		for _, c := range newRoot(newServices(proc)).Commands() {
			flags[c.Name()] = c.Flags()
		}
		return flags
	})
	return &hinter{selected, proc, flagsOf}
}

// format is the hint.Formatter for the packages in internal.
func (h *hinter) format(words ...string) string {
	if words[0] == "serve" {
		return h.commandAsRoot(words...)
	}
	return h.command(words...)
}

// self is what to type to run this program again.
func self() string {
	if called := os.Args[0]; strings.ContainsRune(called, filepath.Separator) {
		return shell.Word(called)
	}
	return "gen"
}

// command is what to type for another command about the same cluster. The first word is the command's name.
func (h *hinter) command(words ...string) string { return self() + h.argumentsOf(words) }

// commandAsRoot is command behind sudo, which knows neither the user's PATH nor their variables.
func (h *hinter) commandAsRoot(words ...string) string {
	named := *h.selection
	named.specNamed = h.specNamed || h.proc.getenv(specVariable) != ""
	if h.secrets == "" {
		named.secrets = h.proc.getenv(project.SecretsVariable)
	}
	program := self()
	if path, err := os.Executable(); err == nil && program == "gen" && filepath.Dir(path) != "/usr/bin" {
		program = shell.Word(path)
	}
	return "sudo " + program + (&hinter{&named, h.proc, h.flagsOf}).argumentsOf(words)
}

// argumentsOf quotes the words of a command, and adds those flags of this run that name the cluster and that it has too.
func (h *hinter) argumentsOf(words []string) string {
	var line strings.Builder
	for _, word := range words {
		line.WriteString(" " + shell.Word(word))
	}
	if flag := h.targetFlag(words); flag != "" {
		line.WriteString(" " + flag)
	}
	flags := h.flagsOf()[words[0]]
	if flags == nil || slices.Contains(words, "-cluster") { // gen down takes either -cluster or a spec
		return line.String()
	}
	add := func(flag, value string) {
		if flags.Lookup(flag) != nil && !slices.Contains(words, "-"+flag) {
			line.WriteString(" -" + flag + " " + value)
		}
	}
	if h.specNamed {
		for _, file := range h.specFiles() {
			add("spec", inputWord(file))
		}
	}
	if h.secrets != "" && !h.target.readOnly {
		add("secrets", inputWord(h.secrets))
	}
	out := flags.Lookup("out") // golden and image have other directories
	if out != nil && out.DefValue == usualOut && h.out != "" && filepath.Clean(h.out) != h.proc.path(usualOut) {
		add("out", shell.Word(h.out))
	}
	if len(h.via) > 0 {
		add("via", shell.Word(strings.Join(h.via, ",")))
	}
	return line.String()
}

// inputWord names an input for another command. Only the user knows what has filled a pipe.
func inputWord(file string) string {
	if isPipe(file) {
		return "<(COMMAND)"
	}
	return shell.Word(file)
}

func isPipe(file string) bool { return file == standardInput || project.IsFileDescriptorPath(file) }

// targetFlag returns the flag with which another command means the same cluster as this run, or "" if it needs none.
func (h *hinter) targetFlag(words []string) string {
	t := h.target
	switch {
	case len(words) == 0 || !slices.Contains(connecting, words[0]) || slices.Contains(words, "-real") || len(h.via) > 0:
		return ""
	case t.chosen == local.Virtual:
		return "-local"
	case t.real || local.HasMachines(t.cluster):
		return "-real"
	}
	return ""
}
