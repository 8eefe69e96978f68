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
func (ws *workspace) tellSecrets(k project.SecretsInfo) {
	if k.Fingerprint == "" {
		return
	}
	lead, isDone := ws.leadToFingerprint(k)
	if isDone {
		ws.ui.done("%s\n%s", lead, fingerprintLine(k))
		return
	}
	ws.ui.warn("%s\n%s", lead, fingerprintLine(k))
}

// leadToFingerprint prints what has happened to the secrets, and returns the sentence that the fingerprint follows.
func (ws *workspace) leadToFingerprint(k project.SecretsInfo) (lead string, isDone bool) {
	if k.New {
		ws.tellNewSecrets(k)
	}
	if k.NotFilledIn != nil {
		ws.ui.warn("the fingerprint of %s cannot be filled in: %v", ws.secretsFile(), k.NotFilledIn)
	}
	if k.Earlier != "" {
		return fmt.Sprintf("other secrets were created for %s before, with the fingerprint %s. If the cluster uses those, pass them "+
			"with "+
			"-secrets, and uncomment secretsFingerprint in the spec. Only if it uses %s, add this line under spec:", ws.spec, k.Earlier,
			ws.secretsFile()), false
	}
	if k.FilledIn {
		return fmt.Sprintf("wrote the fingerprint of %s into %s. Commit this public line, so that nobody creates a second cluster by "+
			"accident:", ws.secretsFile(), ws.spec), true
	}
	return ws.commitFingerprint(), false
}

func (ws *workspace) tellNewSecrets(k project.SecretsInfo) {
	ws.ui.done("created %s for a NEW cluster. An existing cluster needs its own secrets", ws.secretsFile())
	if len(k.Similar) > 0 {
		ws.ui.warn("these secrets are for a NEW cluster: did you mean %s?", terminal.Escaped(strings.Join(k.Similar, " or ")))
	}
	ws.ui.warn("back up %s, and keep it out of version control: every credential is derived from it", ws.secretsFile())
}

func (ui *printer) tellExposure(e project.Exposure) {
	ui.tellUnignored(e.Unignored)
	var words []string
	for _, path := range e.Staged {
		words = append(words, shell.Word(path))
	}
	if len(words) > 0 {
		ui.warn("the cluster's credentials are staged for the next commit. If anyone else can read the repository, "+
			"unstage them, and list them in .gitignore:\n  git rm -r -q -f --cached %s", strings.Join(words, " "))
	}
}

func (ui *printer) tellUnignored(lines map[string][]string) {
	for _, file := range slices.Sorted(maps.Keys(lines)) {
		ui.warn("git would add the cluster's credentials to the repository. If anyone else can read it, add these "+
			"lines to %s:\n  %s", file, strings.Join(lines[file], "\n  "))
	}
}

func fingerprintLine(k project.SecretsInfo) string { return "  secretsFingerprint: " + k.Fingerprint }
