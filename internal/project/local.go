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

// LocalOptions says how the boot configs of gen up differ from those of the real machines.
type LocalOptions struct {
	// Edit changes the validated spec.
	Edit func(*spec.Cluster, *problem.List)
	// Emulated says whether the machines get the settings for emulated CPUs. It is called after Edit.
	Emulated func(*spec.Cluster) bool
	// Secrets gets the project's secrets, and returns those of the virtual machines. It is called after Edit.
	Secrets func(*secrets.Bundle) (*secrets.Bundle, error)
	// Restore is set if the control planes wait for a backup.
	Restore *backup.RestoreMarker
	// NewCluster allows to make the project's secrets if there are none.
	NewCluster bool
	// PlanOnly is that of generate.Options.
	PlanOnly bool
}

// RenderLocal renders the boot configs of gen up in memory. It never changes the output folder. Kept is set if it has
// made the project's secrets, or the spec asks for their fingerprint.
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
		info, err = p.storeNewSecrets(fresh, result.Cluster)
		if err != nil {
			return result, SecretsInfo{}, err
		}
		info.Unignored = missingIgnoreLines(ctx, true,
			append([]credentialPath{{path: p.SecretsFile()}}, p.findSecretInputFiles(ctx, result)...)...)
	}
	p.writeFingerprintToSpec(result.Cluster, &info)
	return result, info, nil
}

// StoreLocal writes the result of RenderLocal into a folder that belongs to gen up.
func (p *Project) StoreLocal(ctx context.Context, result *generate.Result, dir string) error {
	if _, err := outdir.Finish(dir); err != nil {
		return err
	}
	options := outdir.Options{Context: ctx, Origin: p.manifestOrigin(result), Listing: result.Listing(), Progress: p.progressFunc("files")}
	_, err := outdir.Write(dir, result.Tree, options)
	return err
}

// RealClusterAddresses returns the IP addresses that the output folder gives to the machines of a cluster. A smaller copy of
// the spec does not have them all.
func (p *Project) RealClusterAddresses(cluster string) (all []netip.Addr, err error) {
	manifest, err := outdir.Read(p.Out)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // gen up needs no output folder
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
