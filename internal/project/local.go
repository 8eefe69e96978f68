package project

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// LocalOptions describes how the boot configs for gen up differ from the boot configs of the real machines.
type LocalOptions struct {
	// Edit changes the validated spec.
	Edit func(*spec.Cluster, *problem.List)
	// Emulated reports whether the machines need the settings for emulated CPUs. It is called after Edit.
	Emulated func(*spec.Cluster) bool
	// Secrets derives the virtual machines' secrets from the project's secrets. It is called after Edit.
	Secrets func(*secrets.Bundle) (*secrets.Bundle, error)
	// Restore is set if the control planes wait for a backup.
	Restore *backup.RestoreMarker
	// NewCluster allows RenderLocal to create the project's secrets if they do not exist.
	NewCluster bool
	// PlanOnly is passed on to generate.Options.
	PlanOnly bool
}

// RenderLocal renders the boot configs for gen up in memory, and never changes the output directory. The returned
// SecretsInfo is set if the project's secrets were just created, or if the spec has a placeholder for their
// fingerprint.
func (p *Project) RenderLocal(ctx context.Context, local LocalOptions, problems *problem.List) (*generate.Result, SecretsInfo, error) {
	var fresh *secrets.Bundle
	bundle := func(ctx context.Context) (*secrets.Bundle, error) {
		load := p.loadExistingSecrets
		if local.NewCluster {
			load = p.loadOptionalSecrets
		}
		own, err := load(ctx)
		if local.NewCluster && errors.Is(err, fs.ErrNotExist) {
			fresh, err = p.newSecrets() // stored only if the boot configs have no errors
			own = fresh
		}
		if err != nil {
			return nil, err
		}
		return local.Secrets(own)
	}
	options := generate.Options{Program: p.RendezvousBinary, Restore: local.Restore, Edit: local.Edit, Emulated: local.Emulated,
		PlanOnly: local.PlanOnly}
	result, err := p.render(ctx, bundle, options, problems)
	p.hidePrivateValues(result)
	err = p.failOnProblems(problems, err)
	if err != nil || !local.NewCluster {
		return result, SecretsInfo{}, err
	}
	var info SecretsInfo
	if fresh != nil {
		info, err = p.storeNewSecrets(ctx, fresh, result)
		if err != nil {
			return result, SecretsInfo{}, err
		}
		info.Unignored = missingIgnoreLines(ctx, p.findSecretInputFiles(ctx, result))
	}
	p.writeFingerprintToSpec(result.Cluster, &info)
	return result, info, nil
}

// StoreLocal writes the result of RenderLocal into a state directory of gen up.
func (p *Project) StoreLocal(ctx context.Context, result *generate.Result, dir string) error {
	if _, err := outdir.Finish(dir); err != nil {
		return err
	}
	options := outdir.Options{Context: ctx, Origin: p.manifestOrigin(result), Listing: result.Listing(), Progress: p.progressFunc("files")}
	_, err := outdir.Write(dir, result.Tree, options)
	return err
}

// RealClusterAddresses returns the IP addresses of the real cluster, as recorded in the output directory's manifest.
// The spec may lack some of them, because gen up may use a reduced copy.
func (p *Project) RealClusterAddresses(cluster string) (all []netip.Addr, err error) {
	manifest, err := outdir.Read(p.Out)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // gen up works without an output directory
		return nil, err
	}
	if manifest.Cluster == nil || manifest.Cluster.Name != cluster {
		return nil, nil
	}
	texts := []*string{manifest.Cluster.VirtualIP}
	for _, m := range manifest.Machines {
		texts = append(texts, m.Address)
	}
	for _, text := range texts {
		if text == nil {
			continue
		}
		if address, err := netip.ParseAddr(*text); err == nil {
			all = append(all, address)
		}
	}
	return all, nil
}
