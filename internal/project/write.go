package project

import (
	"context"
	"os"
	"path"
	"path/filepath"

	"muster/internal/backup"
	"muster/internal/generate"
	"muster/internal/layout"
	"muster/internal/outdir"
	"muster/internal/problem"
	"muster/internal/secrets"
)

// Written is what a write did. Finished and NewSecrets are also set if it failed later.
type Written struct {
	Rendered
	Files outdir.Result
	// NewSecrets is true if the secrets were made and stored, so this is a new cluster.
	NewSecrets bool
	// First is true if the folder had no boot configs.
	First bool
	// Strangers are folders in nodes/ and pools/ whose machine is not in the spec. A checkout in git can bring them back.
	Strangers []string
	// Leftovers are what an earlier version of gen left when it was killed.
	Leftovers []string
	// Unignored are the lines that keep the secrets and the output folder out of git, by the .gitignore that lacks them.
	Unignored map[string][]string
}

// Write renders the spec into the output folder, and makes the secrets of a new cluster. It refuses a folder that holds
// the spec, or the boot configs of another cluster or of other secrets. It warns if the new boot configs threaten the
// cluster of the old ones. If it refuses, or ctx ends, the folder stays as it was.
func (p *Project) Write(ctx context.Context, problems *problem.List) (Written, error) {
	var bundle *secrets.Bundle
	var fresh bool
	w, err := p.prepare(ctx, generate.Options{Secrets: func() (_ *secrets.Bundle, err error) {
		bundle, fresh, err = p.secretsToKeep()
		return bundle, err
	}}, problems, func(result *generate.Result, manifest outdir.Manifest) error {
		p.lookBack(result, manifest, problems)
		return nil
	})
	if err == nil && fresh {
		err = p.keep(bundle)
		w.NewSecrets = err == nil
	}
	if err == nil {
		err = p.store(ctx, &w)
	}
	if err == nil && len(w.Tree) > 0 {
		w.Unignored = p.unignored(ctx, w)
	}
	return w, err
}

// WriteRestore is Write for a restore, and never makes secrets. With a mark, control planes wait for that backup. Without
// one it writes the ordinary boot configs, which ends the restore. check may be nil. Otherwise it can refuse the result.
func (p *Project) WriteRestore(ctx context.Context, mark *backup.Mark, check func(*generate.Result) error,
	problems *problem.List) (Written, error) {
	w, err := p.prepare(ctx, generate.Options{Secrets: func() (*secrets.Bundle, error) { return p.Bundle(nil) }, Restore: mark},
		problems, func(result *generate.Result, _ outdir.Manifest) error {
			if check == nil {
				return nil
			}
			return check(result)
		})
	if err == nil {
		err = p.store(ctx, &w)
	}
	return w, err
}

// prepare renders, and applies the guards of every write. look then sees the result and the manifest of the folder.
func (p *Project) prepare(ctx context.Context, options generate.Options, problems *problem.List,
	look func(*generate.Result, outdir.Manifest) error) (w Written, err error) {
	if p.Out == "" {
		return w, UsageError("-out names no folder")
	}
	if w.Finished, err = p.finish(); err != nil {
		return w, err
	}
	options.Program = p.Program
	if w.Result, err = p.render(ctx, options, problems); err != nil || problems.Failed() {
		return w, p.verdict(problems, err)
	}
	if w.SpecIn(p.Out) {
		return w, p.holdsSpec()
	}
	manifest, err := p.sameCluster(w.Result)
	if err == nil {
		err = look(w.Result, manifest)
	}
	return w, p.verdict(problems, err)
}

// store writes what prepare has accepted.
func (p *Project) store(ctx context.Context, w *Written) (err error) {
	w.Files, err = outdir.Write(p.Out, w.Tree, outdir.Options{Context: ctx, Origin: p.origin(w.Result), Progress: p.stage("files")})
	if err != nil {
		return err
	}
	w.First, w.Strangers, w.Leftovers = len(w.Files.Added) == len(w.Tree), p.strangers(w.Result), outdir.Leftovers(p.Out)
	return nil
}

func (p *Project) strangers(r *generate.Result) (names []string) {
	known := map[string]bool{}
	for _, m := range r.Machines {
		known[m.Folder()] = true
	}
	for _, pool := range []bool{false, true} {
		parent := path.Dir(layout.Machine(pool, "any"))
		entries, _ := os.ReadDir(filepath.Join(p.Out, parent)) // it need not be there
		for _, e := range entries {
			if name := parent + "/" + e.Name(); e.IsDir() && !known[name] {
				names = append(names, filepath.Join(p.Out, name))
			}
		}
	}
	return names
}
