package project

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"muster/internal/outdir"
)

// DefaultOutDir is the output folder of the first cluster.
const DefaultOutDir = "out"

// ChooseOutDir returns the output folder if people name none. That is DefaultOutDir unless another cluster has it, because scripts
// deliver DefaultOutDir. twin is a second folder with boot configs of this cluster.
func (p *Project) ChooseOutDir() (dir, otherDir string) {
	out := filepath.Join(p.Dir, DefaultOutDir)
	own := filepath.Join(p.Dir, p.clusterSpecificOutDir())
	if own == out || p.checkInputNames() != nil {
		return out, ""
	}
	usual := p.findOutputOwner(out)
	inOwn := p.findOutputOwner(own)
	switch {
	case usual == ownerOtherCluster:
		return own, ""
	case usual == ownerNone && inOwn == ownerSameName && p.lacksSecrets(): // whose guards refuse new secrets
		return own, ""
	case inOwn != ownerThisCluster:
		return out, ""
	case usual != ownerNone && usual != ownerThisCluster:
		return own, ""
	case hasRestoreMarker(own) && !hasRestoreMarker(out): // other boot configs would make an empty cluster
		return own, ""
	}
	return out, own
}

// LatestOutDir returns the folder that has the cluster's last boot configs: Out, or Twin while Out has none.
func (p *Project) LatestOutDir() string {
	if p.OtherOut == "" {
		return p.Out
	}
	if _, err := outdir.Read(p.Out); errors.Is(err, fs.ErrNotExist) {
		return p.OtherOut
	}
	return p.Out
}

// clusterSpecificOutDir is named after the last file, as the secrets are, so a cluster that is renamed meets its old boot configs.
func (p *Project) clusterSpecificOutDir() string {
	if isPiped(p.Spec) {
		return DefaultOutDir
	}
	name := strings.TrimSuffix(filepath.Base(p.defaultSecretsFile()), ".secrets")
	if name != "cluster" {
		return DefaultOutDir + "-" + name
	}
	dir, err := filepath.Abs(filepath.Dir(p.Spec))
	here, errHere := filepath.Abs(p.Dir)
	if err != nil || errHere != nil || dir == here {
		return DefaultOutDir
	}
	return DefaultOutDir + "-" + filepath.Base(dir)
}

// outputOwner says whose boot configs a folder has.
type outputOwner int

const (
	ownerNone outputOwner = iota
	// ownerThisCluster has the same secrets, under whatever name.
	ownerThisCluster
	// ownerOtherCluster has other secrets and another name.
	ownerOtherCluster
	// ownerSameName has other secrets, or the secrets are not at hand.
	ownerSameName
	// ownerUnknown is left to the guards of the folder, for example because its manifest is damaged.
	ownerUnknown
)

func (p *Project) findOutputOwner(dir string) outputOwner {
	manifest, err := outdir.Read(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return ownerNone
	}
	name, ca := readClusterName(dir, manifest), findCADigest(manifest)
	if err != nil || name == "" || ca == "" {
		return ownerUnknown
	}
	if bundle, err := p.loadSecrets(context.Background()); err == nil {
		authority, err := bundle.Authority(name)
		if err == nil && ca == fmt.Sprintf("%x", sha256.Sum256(authority.Certificate())) {
			return ownerThisCluster
		}
	}
	switch p.SpecLayers().Name() {
	case "":
		return ownerUnknown
	case name:
		return ownerSameName
	}
	return ownerOtherCluster
}
