package spec

import (
	"slices"

	"muster/internal/shell"
)

var commandScopeRules = []func(*validator, Scope){ruleCommandKubeadm}

// Rule: No command runs kubeadm init, join or reset, because muster does (a warning).
func ruleCommandKubeadm(v *validator, s Scope) {
	for _, command := range slices.Concat(s.Commands.Before.Items, s.Commands.After.Items) {
		for _, call := range shell.Calls(command.V) {
			words := call.Words()
			if call.Name == "kubeadm" && len(words) > 0 && slices.Contains([]string{"init", "join", "reset"}, words[0]) &&
				!slices.Contains(words, "phase") {
				v.warnf(command.At, "leave it out; settings of kubeadm belong under spec.kubernetes",
					"muster runs kubeadm itself, and kubeadm %s disturbs it", words[0])
			}
		}
	}
}
