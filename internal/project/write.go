package project

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/diff"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
)

// WriteResult describes the outcome of Write. RecoveredWrite and Secrets are set even if a later step fails.
type WriteResult struct {
	RenderResult
	Files outdir.Result
	// Secrets is set if the secrets are new, or if the spec has a placeholder for their fingerprint. Secrets.Unignored
	// is always set.
	Secrets SecretsInfo
	// IsFirstWrite is true if the output directory had no boot configs before.
	IsFirstWrite bool
	// RemovedMachines are the nodes and pools whose boot configs Write has removed. Their credentials stay valid.
	RemovedMachines []diff.Machine
	// UnknownMachineDirs are the directories in nodes/ and pools/ that match no machine in the spec. A git checkout
	// can bring back such directories.
	UnknownMachineDirs []string
}

// Write renders the spec into the output directory, and creates the secrets of a new cluster. It refuses a directory
// that contains the spec, or boot configs from another cluster or other secrets. It warns about changes that would
// harm a running cluster. If it refuses, or ctx is canceled, the directory is unchanged.
func (p *Project) Write(ctx context.Context, problems *problem.List) (WriteResult, error) {
	var fresh *secrets.Bundle
	var left []diff.Machine
	inspect := func(result *generate.Result, manifest outdir.Manifest) error {
		p.warnOfBreakingChanges(ctx, result, manifest, problems)
		left = diff.RemovedMachines(p.Out, manifest, result.Machines, p.Hints)
		return nil
	}
	w, err := p.prepareWrite(ctx, func(ctx context.Context) (*secrets.Bundle, error) {
		bundle, err := p.loadOptionalSecrets(ctx)
		if errors.Is(err, fs.ErrNotExist) {
			fresh, err = p.newSecrets() // stored only if the boot configs have no errors
			return fresh, err
		}
		return bundle, err
	}, nil, problems, inspect)
	w.RemovedMachines = left
	if err != nil {
		return w, err
	}
	if fresh != nil {
		w.Secrets, err = p.storeNewSecrets(ctx, fresh, w.Result)
	} else {
		err = p.keepSecretsOutOfGit(ctx, p.SecretsFile(), w.AcceptedTracked)
	}
	if err != nil {
		return w, err
	}
	edited := p.writeFingerprintToSpec(w.Cluster, &w.Secrets)
	// Render again, because the manifest records digests of the spec, which Terraform and gen diff compare with the
	// file. The new line also moves the problems.
	if edited {
		problems.Clear()
		again, err := p.prepareWrite(ctx, p.loadExistingSecrets, nil, problems, inspect)
		if errors.Is(err, ErrProblems) {
			return w, fmt.Errorf("%s was changed meanwhile: run this command again", p.Spec)
		}
		if err != nil {
			return w, err
		}
		w.Result = again.Result
	}
	if err := p.writeOutput(ctx, &w); err != nil {
		return w, err
	}
	w.Secrets.Unignored = missingIgnoreLines(ctx, p.findSecretInputFiles(ctx, w.Result))
	return w, nil
}

// WriteRestore is like Write, for a restore. It never creates secrets. If mark is set, the control planes wait for
// that backup. If mark is nil, it writes the normal boot configs, which ends the restore. The optional check can
// reject the result before it is written.
func (p *Project) WriteRestore(ctx context.Context, mark *backup.RestoreMarker, check func(*generate.Result) error,
	problems *problem.List) (WriteResult, error) {
	w, err := p.prepareWrite(ctx, p.loadExistingSecrets, mark, problems, func(result *generate.Result, _ outdir.Manifest) error {
		if check == nil {
			return nil
		}
		return check(result)
	})
	if err != nil {
		return w, err
	}
	err = p.writeOutput(ctx, &w)
	return w, err
}

// prepareWrite renders the spec and runs the checks that precede every write. It then calls inspect with the result
// and the output directory's current manifest.
func (p *Project) prepareWrite(ctx context.Context, bundle func(context.Context) (*secrets.Bundle, error), mark *backup.RestoreMarker,
	problems *problem.List, inspect func(*generate.Result, outdir.Manifest) error) (w WriteResult, err error) {
	if p.Out == "" {
		return w, UsageError("-out is empty: specify a directory")
	}
	if w.RecoveredWrite, err = p.finishInterruptedWrite(); err != nil {
		return w, err
	}
	options := generate.Options{Program: p.RendezvousBinary, Restore: mark}
	if w.Result, err = p.render(ctx, bundle, options, problems); err != nil || problems.Failed() {
		return w, p.failOnProblems(problems, err)
	}
	if w.SpecIn(p.Out) || p.isSpecInOutputDir() {
		return w, p.specInOutputError()
	}
	manifest, err := p.checkSameCluster(w.Result)
	if err != nil {
		return w, err
	}
	return w, p.failOnProblems(problems, inspect(w.Result, manifest))
}

// writeOutput writes the result of prepareWrite to the output directory.
func (p *Project) writeOutput(ctx context.Context, w *WriteResult) (err error) {
	options := outdir.Options{Context: ctx, Origin: p.manifestOrigin(w.Result), Listing: w.Listing(), Progress: p.progressFunc("files")}
	options.Origin.Privacy = p.privacyForManifest(ctx, w.Result)
	options.BeforeWrite = func() error { return p.keepOutputOutOfGit(ctx, w.Result) }
	w.Files, err = outdir.Write(p.Out, w.Tree, options)
	if err != nil {
		return err
	}
	w.IsFirstWrite = len(w.Files.Added) == len(w.Tree)
	w.UnknownMachineDirs = p.findUnknownMachineDirs(w.Result)
	return nil
}

func (p *Project) findUnknownMachineDirs(r *generate.Result) (names []string) {
	known := map[string]bool{}
	for _, m := range r.Machines {
		known[m.Folder()] = true
	}
	for _, pool := range []bool{false, true} {
		parent := path.Dir(layout.MachineDir(pool, "any"))
		entries, _ := os.ReadDir(filepath.Join(p.Out, parent)) // the directory may not exist
		for _, e := range entries {
			if name := parent + "/" + e.Name(); e.IsDir() && !known[name] {
				names = append(names, filepath.Join(p.Out, name))
			}
		}
	}
	return names
}
