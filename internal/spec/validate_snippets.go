package spec

import (
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
)

// snippetScopeRules are the scope rules that also apply to the files, units and commands of snippets. The other scope
// rules are specific to the spec's format.
var snippetScopeRules = []func(*validator, Scope){ruleNoKubeadmInCommands, ruleSudoersFile, ruleFilePlace, ruleFileFolder,
	ruleSystemdAcceptsUnits}

var snippetClusterRules = []func(*validator){ruleSnippetFormatMatchesProfile}

// MergeKey returns the snippet's path or text, so that a machine gets the snippets of all its scopes without
// duplicates.
func (s Snippet) MergeKey() string { return path.Clean(s.Source.V) + " " + s.Text.V.Reveal() }

// Snippets returns the machine's snippets in the given boot config format, and its snippets in the other format.
func (m Machine) Snippets(format string) (own, others []Snippet) {
	if format == "ignition" {
		return m.Butane.Items, m.CloudConfig.Items
	}
	return m.CloudConfig.Items, m.Butane.Items
}

// Rule: A snippet must be readable, and at least one machine in its scope must use the snippet's format, cloud-init or
// Ignition. A machine gets a warning if all of its snippets are in the other format.
func ruleSnippetFormatMatchesProfile(v *validator) {
	used := map[string]bool{}
	for _, t := range v.targets {
		if v.profile(t) == noProfile {
			return
		}
		own, _ := t.Snippets(v.profile(t).Format.V)
		for _, s := range own {
			used[s.Path] = true
			v.readLocalFile(s.Source, "snippet")
		}
	}
	for _, t := range v.targets {
		format, field := "cloud-init", "cloudConfig"
		if v.profile(t).Format.V == "ignition" {
			format, field = "Ignition", "butane"
		}
		own, others := t.Snippets(v.profile(t).Format.V)
		for _, s := range others {
			if !used[s.Path] {
				v.errorf(s.At, "add a snippet in that format under "+field, "no machine gets this: %s boots with %s", t.Name.V, format)
			} else if len(own) == 0 {
				v.warnf(s.At, "add one under "+field+" too, or move this to the machines that it is for",
					"%s does not get this, because it boots with %s", t.Name.V, format)
			}
		}
	}
}

// Rule: A snippet's inline contents must be under the key text, not in the place of a file name.
func ruleSnippetPathIsNotInlineText(v *validator, s stringValue) {
	if IsInSnippet(s.At) && s.form == "localFile" && strings.Contains(s.text, "\n") {
		v.errorf(s.At, `use "- text: |", and indent the lines below the word text`, "the name of a file is expected here")
	}
}

// snippetsMayContain reports whether any of the machine's snippets contains one of the words, or cannot be read.
func (v *validator) snippetsMayContain(t Target, words ...string) bool {
	own, _ := t.Snippets(v.profile(t).Format.V)
	return slices.ContainsFunc(own, func(s Snippet) bool {
		text := s.Text.V.Reveal() + string(decode.ToUTF8([]byte(v.fileContents(File{Source: s.Source}))))
		return text == "" || slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
	})
}

// ManagedPathAdvice returns advice for a user who tries to write a file that Muster or kubeadm manages. It returns ""
// for other files.
func ManagedPathAdvice(file string) (instead string) {
	for dir, instead := range ownedPaths {
		if inTree(file, dir) && !slices.Contains(systemFiles, dir) {
			return instead
		}
	}
	return ""
}
