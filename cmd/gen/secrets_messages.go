package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/project"
)

func (ws *workspace) fingerprintCommitAdvice(k project.SecretsInfo) string {
	where := "under spec"
	if len(ws.bases) > 0 {
		where += " in " + cmp.Or(k.SpecFile, ws.spec)
	}
	return "Add this public line " + where + " and commit it, so that nobody creates a second cluster by accident:"
}

// reportSecrets prints whether a render has created the secrets, or recorded their fingerprint in the spec. It prints
// nothing if the secrets need no attention.
func (ws *workspace) reportSecrets(k project.SecretsInfo) {
	if k.Fingerprint == "" {
		return
	}
	lead, isDone := ws.reportSecretsChanges(k)
	if isDone {
		ws.ui.successf("%s\n%s", lead, fingerprintLine(k))
		return
	}
	ws.ui.warnf("%s\n%s", lead, fingerprintLine(k))
}

// reportSecretsChanges reports new secrets, and a failure to record their fingerprint. It returns the sentence that
// introduces the fingerprint line. isDone is true if the fingerprint was written to the spec.
func (ws *workspace) reportSecretsChanges(k project.SecretsInfo) (lead string, isDone bool) {
	if k.New {
		ws.reportNewSecrets(k)
	}
	if k.FillInError != nil {
		ws.ui.warnf("the fingerprint of %s cannot be filled in: %v", ws.secretsDisplayName(), k.FillInError)
	}
	if k.FilledIn {
		return fmt.Sprintf("wrote the fingerprint of %s into %s. Commit this public line, so that nobody creates a second cluster by "+
			"accident:", ws.secretsDisplayName(), k.SpecFile), true
	}
	return ws.fingerprintCommitAdvice(k), false
}

func (ws *workspace) reportNewSecrets(k project.SecretsInfo) {
	ws.ui.successf("created %s for a NEW cluster. An existing cluster needs its own secrets", ws.secretsDisplayName())
	if len(k.SimilarFiles) > 0 {
		ws.ui.warnf("these secrets are for a NEW cluster: did you mean %s?", terminal.Escaped(strings.Join(k.SimilarFiles, " or ")))
	}
	ws.ui.warnf("back up %s: every credential is derived from it", ws.secretsDisplayName())
}

// reportIgnoreEdit only warns about a failure, because the command has done its work.
func (ui *printer) reportIgnoreEdit(e project.IgnoreEdit) {
	switch {
	case e.Err != nil:
		ui.warnf("%v. To keep the cluster's credentials out of git, add these lines to %s:\n  %s", e.Err, e.File,
			strings.Join(e.Lines, "\n  "))
	case len(e.Lines) > 0:
		ui.successf("added %s to %s, to keep the cluster's credentials out of git", problem.Names(e.Lines), e.File)
	}
}

func (ui *printer) warnUnignoredCredentials(lines map[string][]string) {
	for _, file := range slices.Sorted(maps.Keys(lines)) {
		ui.warnf("git would add the cluster's credentials to the repository. If anyone else can read it, add these "+
			"lines to %s:\n  %s", file, strings.Join(lines[file], "\n  "))
	}
}

func fingerprintLine(k project.SecretsInfo) string { return "  secretsFingerprint: " + k.Fingerprint }
