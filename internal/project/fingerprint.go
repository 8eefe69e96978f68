package project

import (
	"errors"
	"os"
	"path/filepath"

	"muster/internal/spec"
	"muster/internal/spec/starter"
)

// fillIn writes the fingerprint of the secrets that were read or made into a spec that asks for it, as those of gen init do, and
// notes the outcome in k. It does so only for the secrets next to the spec, because scripts use one spec with several others.
func (p *Project) fillIn(cluster *spec.Cluster, k *Kept) {
	if cluster.Spec.SecretsFingerprint.Set || filepath.Clean(p.SecretsFile()) != filepath.Clean(p.usualSecrets()) {
		return
	}
	if info, err := os.Stat(p.Spec); err != nil || !info.Mode().IsRegular() || isPiped(p.Spec) {
		return
	}
	text, err := os.ReadFile(p.Spec)
	if err != nil { // it has gone since it was read, so it asks for nothing
		return
	}
	fingerprint := p.loaded.bundle.Fingerprint()
	line, offset := starter.FillIn(text, fingerprint)
	if line == nil {
		return
	}
	k.Fingerprint = fingerprint
	k.NotFilledIn = overwrite(p.Spec, line, offset)
	k.FilledIn = k.NotFilledIn == nil
}

// overwrite changes some bytes of a file in place. The file keeps its owner, mode and links, and a full disk cannot cut it short.
func overwrite(file string, data []byte, offset int) error {
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, int64(offset))
	return errors.Join(err, f.Sync(), f.Close())
}
