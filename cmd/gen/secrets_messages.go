package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/project"
)

func (ws *workspace) commitFingerprint() string {
	where := "under spec"
	if len(ws.bases) > 0 {
		where += " in " + ws.spec
	}
	return "Add this public line " + where + " and commit it, so that nobody creates a second cluster by accident:"
}

// tellSecrets says what a command that renders has done about the secrets, if anything.
func (ws *workspace) tellSecrets(k project.Kept) {
	if k.Fingerprint == "" {
		return
	}
	ws.leadToFingerprint(k)
	fmt.Fprintln(ws.ui.stderr, fingerprintLine(k))
}

// leadToFingerprint ends with the sentence that the fingerprint follows.
func (ws *workspace) leadToFingerprint(k project.Kept) {
	if k.New {
		ws.tellNewSecrets(k)
	}
	if k.NotFilledIn != nil {
		ws.ui.say(fmt.Sprintf("the fingerprint of %s cannot be filled in: %v", ws.secretsFile(), k.NotFilledIn))
	}
	if k.Earlier != "" {
		ws.ui.say(fmt.Sprintf("other secrets were created for %s before, with the fingerprint %s. If the cluster uses those, pass them "+
			"with "+
			"-secrets, and uncomment secretsFingerprint in the spec. Only if it uses %s, add this line under spec:", ws.spec, k.Earlier,
			ws.secretsFile()))
		return
	}
	if k.FilledIn {
		ws.ui.say(fmt.Sprintf("wrote the fingerprint of %s into %s. Commit this public line, so that nobody creates a second cluster by "+
			"accident:", ws.secretsFile(), ws.spec))
		return
	}
	ws.ui.say(ws.commitFingerprint())
}

func (ws *workspace) tellNewSecrets(k project.Kept) {
	fmt.Fprintf(ws.ui.stderr, "gen: created %s: keep it as long as the cluster, show it to nobody, and keep it out of version "+
		"control; every credential comes from it\n", ws.secretsFile())
	meant := "its own secrets"
	if len(k.Similar) > 0 {
		meant += " (did you mean " + terminal.Escaped(strings.Join(k.Similar, " or ")) + "?)"
	}
	fmt.Fprintf(ws.ui.stderr, "gen: these secrets are of a NEW cluster. An existing cluster needs %s\n", meant)
}

func (ui *printer) tellExposure(e project.Exposure) {
	ui.tellUnignored(e.Unignored)
	var words []string
	for _, path := range e.Staged {
		words = append(words, shell.Word(path))
	}
	if len(words) > 0 {
		fmt.Fprintf(ui.stderr, "gen: the cluster's credentials are staged for the next commit. If anyone else can read the repository, "+
			"unstage them, and list them in .gitignore:\n  git rm -r -q -f --cached %s\n", strings.Join(words, " "))
	}
}

func (ui *printer) tellUnignored(lines map[string][]string) {
	for _, file := range slices.Sorted(maps.Keys(lines)) {
		fmt.Fprintf(ui.stderr, "gen: git would add the cluster's credentials to the repository. If anyone else can read it, add these "+
			"lines to %s:\n  %s\n", file, strings.Join(lines[file], "\n  "))
	}
}

func fingerprintLine(k project.Kept) string { return "  secretsFingerprint: " + k.Fingerprint }
