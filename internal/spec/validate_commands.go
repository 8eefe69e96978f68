package spec

import (
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/decode"
)

var (
	commandScopeRules  = []func(*validator, Scope){ruleNoKubeadmInCommands}
	commandTargetRules = []func(*validator, Target){ruleCommandsShareNoShellState}
)

// Rule: An entry of commands must not leave a directory, variable or shell option to a later entry, because each entry
// runs in a new shell. Lists from cloud-init's runcmd, which is one script, would otherwise run in /.
func ruleCommandsShareNoShellState(v *validator, t Target) {
	lists := [][]Value[string]{t.Commands.BeforeMounts.Items, t.Commands.Before.Items, t.Commands.After.Items}
	for n, list := range lists {
		for i := range list {
			v.checkShellState(list, i, slices.Concat(lists[n+1:]...))
		}
	}
}

// checkShellState checks one entry of a list against the later ones, and against the entries of the later lists.
func (v *validator) checkShellState(list []Value[string], index int, laterLists []Value[string]) {
	const lost = "%s does not apply to %s, because each entry runs in a new shell, in /"
	entry, rest := list[index], list[index+1:]
	for _, change := range shell.FindStateChanges(entry.V) {
		isNamed := func(later Value[string]) bool { return change.IsNamedIn(later.V) }
		isAffected := func(later Value[string]) bool { return change.Unused || isNamed(later) || change.MayAffect(later.V) }
		if slices.ContainsFunc(rest, isAffected) {
			fix := "join the entries in one | block, as in " + outlineScript(list)
			if !change.Unused {
				fix += ", or put this entry in ( ) if the others do not need it"
			}
			v.programErrorf(entry.At, fix, lost, change.Name, "the next entries")
			return
		}
		if i := slices.IndexFunc(laterLists, func(later Value[string]) bool { return change.Unused || isNamed(later) }); i >= 0 {
			v.programErrorf(entry.At, "move or copy it into each entry that needs it", lost, change.Name, laterLists[i].Path)
			return
		}
	}
}

// outlineScript shows a list as one script that stops at its first failure, as the list does. It starts at the first
// entry that changes the shell's state. It has only the names of programs, because the rest may contain a password.
func outlineScript(list []Value[string]) string {
	first := slices.IndexFunc(list, func(entry Value[string]) bool { return len(shell.FindStateChanges(entry.V)) > 0 })
	lines := []string{"set -e"}
	for _, entry := range list[first:] {
		for _, name := range shell.Outline(entry.V) {
			lines = append(lines, strings.TrimSpace(name+" ..."))
		}
	}
	return `"` + strings.Join(lines, "; ") + `"`
}

// Rule: Commands should not run kubeadm init, join or reset, because Muster runs kubeadm itself (a warning).
func ruleNoKubeadmInCommands(v *validator, s Scope) {
	for _, command := range s.Commands.All() {
		for _, words := range shell.FindCalls(command.V, "kubeadm") {
			if len(words) > 0 && slices.Contains([]string{"init", "join", "reset"}, words[0]) && !slices.Contains(words, "phase") {
				v.warnf(command.At, "remove it; kubeadm's settings belong under spec.kubernetes",
					"Muster runs kubeadm itself, and kubeadm %s interferes with that", words[0])
			}
		}
	}
}

// All returns the commands in the order in which they run.
func (c Commands) All() []Value[string] { return slices.Concat(c.BeforeKubeadm(), c.After.Items) }

// BeforeKubeadm returns the commands that run before kubeadm.
func (c Commands) BeforeKubeadm() []Value[string] {
	return slices.Concat(c.BeforeMounts.Items, c.Before.Items)
}

// Texts returns all commands as strings, in the order in which they run.
func (c Commands) Texts() []string { return decode.Strings(List[Value[string]]{Items: c.All()}) }
