package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/project"
	"muster/internal/provision/vm/local"
)

// hinter formats the commands that messages suggest.
type hinter struct {
	*selection
	proc *process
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
	return "sudo " + program + (&hinter{&named, h.proc}).argumentsOf(words)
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
	other, _, _ := newRoot(newServices(h.proc)).Find(words[:1]) // a word that is no command gives the root
	add := func(flag, value string) {
		if other.Flags().Lookup(flag) != nil && !slices.Contains(words, "-"+flag) {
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
	out := other.Flags().Lookup("out") // golden and image have other directories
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

func isPipe(file string) bool { return file == standardInput || project.IsOpenFile(file) }

// advised matches a command that the rendezvous tells operators to type. The rendezvous does not know the name of
// their spec.
var advised = regexp.MustCompile("`gen ((?:reopen|revoke|remove|remove -off|apply -patch -reboot) [^ `]+|apply|status -check -pods)`")

// advisedLine matches a command that an error of gen apply prints on a line of its own.
var advisedLine = regexp.MustCompile(`(?m)^( +)gen (apply|apply -keep \S+|status -check|check -online)$`)

// fitting adds this spec's file to the commands in a text of the rendezvous, because cluster.yaml may be another
// cluster.
func (h *hinter) fitting(text string) string {
	text = advisedLine.ReplaceAllStringFunc(text, func(found string) string {
		parts := advisedLine.FindStringSubmatch(found)
		return parts[1] + h.command(strings.Fields(parts[2])...)
	})
	return advised.ReplaceAllStringFunc(text, func(found string) string {
		words := advised.FindStringSubmatch(found)
		return "`" + h.command(strings.Fields(words[1])...) + "`"
	})
}

// unquoted matches the commands that advice about a spec or a change tells people to run.
var unquoted = regexp.MustCompile(`\bgen (?:remove|revoke) (?:nodes|pools)/[\w.-]*\w|\brun gen pin\b`)

// fittingAdvice is fitting for advice about a spec or a change.
func (h *hinter) fittingAdvice(text string) string {
	return unquoted.ReplaceAllStringFunc(text, func(found string) string {
		before, words, _ := strings.Cut(found, "gen ")
		return before + h.command(strings.Fields(words)...)
	})
}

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
