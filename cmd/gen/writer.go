package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/outdir/layout"
	"muster/internal/project"
	"muster/internal/provision/vm/local"
	"muster/internal/rendezvous/backup"
)

// outputWriter writes the output directory for gen render, gen serve and gen restore, and reports the changes.
type outputWriter struct {
	ui    *printer
	hints *hintFormatter
	files *workspace
}

// write renders the spec into the output directory, and prints a summary of the changes.
func (wr *outputWriter) write(ctx context.Context) (result *generate.Result, w project.WriteResult, err error) {
	result, err = wr.files.readSpecAndReportProblems(func(problems *problem.List) (_ *generate.Result, err error) {
		w, err = wr.files.project().Write(ctx, problems)
		return wr.files.reportRecoveredWrite(w.RenderResult), err
	})
	wr.files.reportSecrets(w.Secrets)
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("interrupted, %s is as it was: %w", wr.files.out, err)
	}
	if err != nil {
		return nil, w, err
	}
	if w.IsFirstWrite && wr.files.project().UsesSecretsEnvVar() {
		wr.ui.infof("the credentials in %s come from %s, which %s names", wr.files.out, wr.files.secretsDisplayName(),
			project.SecretsEnvVar)
	}
	wr.reportOutputDirWarnings(w)
	written := w.Files
	if len(written.Added)+len(written.Changed)+len(written.Removed)+len(written.Modes) == 0 {
		wr.ui.successf("%s is up to date: %s", wr.files.out, summarizeNodesAndPools(result))
		wr.reportUploads(result, wr.files.out)
		return result, w, nil
	}
	modes := ""
	if n := len(written.Modes); n > 0 {
		modes = fmt.Sprintf(", %d with other permissions", n)
	}
	wr.ui.successf("wrote %s: %s; %s added, %d changed, %d removed%s", wr.files.out, summarizeNodesAndPools(result),
		pluralize(len(written.Added), "file"), len(written.Changed), len(written.Removed), modes)
	for _, m := range w.RemovedMachines {
		wr.ui.warnf("%s is %s", terminal.Escaped(m.Folder), terminal.Escaped(m.Meaning))
	}
	wr.reportUploads(result, wr.files.out)
	return result, w, nil
}

// reportUploads lists the files that the user must upload to the server from which machines download them. Every run
// prints the list, because gen cannot know which files the server already has.
func (wr *outputWriter) reportUploads(r *generate.Result, dir string) {
	var files []string
	for _, u := range r.Uploads() {
		if layout.IsFetchedByDigest(u.Path) {
			files = append(files, filepath.Join(dir, u.Path)+" to "+u.URL)
			continue
		}
		// Uploading the binary of a different release would block the real control planes.
		if wr.files.target.chosen == local.Virtual && !layout.HasDigestInName(u.Path) {
			wr.ui.warnf("the virtual control planes download the rendezvous binary from %s, like the real ones. If "+
				"that "+
				"binary is from another release of gen, do not replace it: use a copy of the spec without delivery: url and platform",
				u.URL)
			continue
		}
		wr.ui.warnf("control planes fetch the rendezvous binary from %s: upload it from %s", u.URL,
			filepath.Join(dir, layout.ServedDir))
	}
	if len(files) > 0 {
		wr.ui.warnf("%s. Before machines boot, copy these files to your server. Keep the old files there, because "+
			"older boot configs need them:\n  %s", r.ScriptFetchReason(), strings.Join(files, "\n  "))
	}
}

// reportOutputDirWarnings warns about manual edits, unknown directories, leftover files and exposed credentials that a
// write has found.
func (wr *outputWriter) reportOutputDirWarnings(w project.WriteResult) {
	for _, name := range w.Files.EditedByHand {
		if layout.IsSeedOrInstallScript(name) { // git may ignore these files, so they may be left over from another branch
			continue
		}
		became := "replaced; make the change in the spec instead (files, units, patches)"
		if slices.Contains(w.Files.Removed, name) {
			became = "removed, because the spec no longer generates it"
		}
		wr.ui.warnf("%s had been edited manually and was %s", filepath.Join(wr.files.out, name), became)
	}
	for _, name := range w.UnknownMachineDirs {
		wr.ui.warnf("the spec has no machine for %s, which may contain credentials: delete it, unless you keep your "+
			"own "+
			"files there", name)
	}
	if w.Files.Open {
		wr.ui.warnf("other users could read the boot configs in %s, which hold secrets: now only you can",
			wr.files.out)
	}
	wr.ui.warnUnignoredCredentials(w.Secrets.Unignored)
}

// writeRestore writes the boot configs that start a restore. If mark is nil, it writes the normal boot configs, which
// ends the restore.
func (wr *outputWriter) writeRestore(ctx context.Context, mark *backup.RestoreMarker, check func(*generate.Result) error) (*generate.Result,
	error) {
	result, err := wr.files.readSpecAndReportProblems(func(problems *problem.List) (*generate.Result, error) {
		w, err := wr.files.project().WriteRestore(ctx, mark, check, problems)
		return wr.files.reportRecoveredWrite(w.RenderResult), err
	})
	if err == nil { // the files to upload change, because restoring control planes run a different script
		wr.reportUploads(result, wr.files.out)
	}
	return result, err
}
