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

// WriteResult is what a write did. Finished and Secrets are also set if it failed later.
type WriteResult struct {
	RenderResult
	Files outdir.Result
	// Secrets is set if the secrets are new, or the spec asks for their fingerprint. Its Unignored is always set, and has
	// the output folder too.
	Secrets SecretsInfo
	// IsFirstWrite is true if the folder had no boot configs.
	IsFirstWrite bool
	// RemovedMachines are the nodes and pools whose boot configs Write has removed. Their credentials stay valid.
	RemovedMachines []diff.Machine
	// UnknownMachineDirs are folders in nodes/ and pools/ whose machine is not in the spec. A checkout in git can bring them
	// back.
	UnknownMachineDirs []string
	// Leftovers are what an earlier version of gen left when it was killed.
	Leftovers []string
}

// Write renders the spec into the output folder, and makes the secrets of a new cluster. It refuses a folder that holds
// the spec, or the boot configs of another cluster or of other secrets. It warns if the new boot configs threaten the
// cluster of the old ones. If it refuses, or ctx ends, the folder stays as it was.
func (p *Project) Write(ctx context.Context, problems *problem.List) (WriteResult, error) {
	var fresh *secrets.Bundle
	var left []diff.Machine
	w, err := p.prepareWrite(ctx, func(ctx context.Context) (*secrets.Bundle, error) {
		bundle, err := p.loadOptionalSecrets(ctx)
		if errors.Is(err, fs.ErrNotExist) {
			fresh, err = p.newSecrets() // stored only if the boot configs have no errors
			return fresh, err
		}
		return bundle, err
	}, nil, problems, func(result *generate.Result, manifest outdir.Manifest) error {
		p.warnOfBreakingChanges(result, manifest, problems)
		left = diff.RemovedMachines(p.Out, manifest, result.Machines, p.Hints)
		return nil
	})
	w.RemovedMachines = left
	if err != nil {
		return w, err
	}
	if fresh != nil {
		if w.Secrets, err = p.storeNewSecrets(fresh, w.Cluster); err != nil {
			return w, err
		}
	}
	edited := p.writeFingerprintToSpec(w.Cluster, &w.Secrets)
	if edited { // the manifest has digests of the spec, which Terraform and gen diff compare with the file
		again, err := p.prepareWrite(ctx, p.loadExistingSecrets, nil, &problem.List{},
			func(*generate.Result, outdir.Manifest) error { return nil })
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
	if len(w.Tree) > 0 {
		all := []credentialPath{{path: p.SecretsFile()}, {p.Out, w.Tree[0].Path}}
		w.Secrets.Unignored = missingIgnoreLines(ctx, w.IsFirstWrite, append(all, p.findSecretInputFiles(ctx, w.Result)...)...)
	}
	return w, nil
}

// WriteRestore is Write for a restore, and never makes secrets. With a mark, control planes wait for that backup.
// Without one it writes the ordinary boot configs, which ends the restore. check may be nil. Otherwise it can refuse
// the result.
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

// prepareWrite renders, and applies the guards of every write. look then sees the result and the manifest of the folder.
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

// writeOutput writes what prepare has accepted.
func (p *Project) writeOutput(ctx context.Context, w *WriteResult) (err error) {
	options := outdir.Options{Context: ctx, Origin: p.manifestOrigin(w.Result), Listing: w.Listing(), Progress: p.progressFunc("files")}
	options.Origin.Privacy = p.privacyForManifest(ctx, w.Result)
	w.Files, err = outdir.Write(p.Out, w.Tree, options)
	if err != nil {
		return err
	}
	w.IsFirstWrite = len(w.Files.Added) == len(w.Tree)
	w.UnknownMachineDirs = p.findUnknownMachineDirs(w.Result)
	w.Leftovers = outdir.Leftovers(p.Out)
	return nil
}

func (p *Project) findUnknownMachineDirs(r *generate.Result) (names []string) {
	known := map[string]bool{}
	for _, m := range r.Machines {
		known[m.Folder()] = true
	}
	for _, pool := range []bool{false, true} {
		parent := path.Dir(layout.MachineDir(pool, "any"))
		entries, _ := os.ReadDir(filepath.Join(p.Out, parent)) // it need not be there
		for _, e := range entries {
			if name := parent + "/" + e.Name(); e.IsDir() && !known[name] {
				names = append(names, filepath.Join(p.Out, name))
			}
		}
	}
	return names
}
