package spec

import (
	"slices"

	"muster/internal/base/shell"
	"muster/internal/decode"
)

var commandScopeRules = []func(*validator, Scope){ruleNoKubeadmInCommands}

// Rule: Commands should not run kubeadm init, join or reset, because Muster runs kubeadm itself (a warning).
func ruleNoKubeadmInCommands(v *validator, s Scope) {
	for _, command := range s.Commands.All() {
		for _, words := range shell.FindCalls(command.V, "kubeadm") {
			if len(words) > 0 && slices.Contains([]string{"init", "join", "reset"}, words[0]) && !slices.Contains(words, "phase") {
				report := v.warnf
				if words[0] == "reset" { // Snippets run before kubeadm, so there is nothing to reset yet.
					report = v.downgradeInSnippets(v.warnf)
				}
				report(command.At, "remove it; kubeadm's settings belong under spec.kubernetes",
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
