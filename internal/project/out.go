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

// UsualOut is the output folder of the first cluster.
const UsualOut = "out"

// ChooseOut returns the output folder if people name none. That is UsualOut unless another cluster has it, because scripts
// deliver UsualOut. twin is a second folder with boot configs of this cluster.
func (p *Project) ChooseOut() (folder, twin string) {
	out := filepath.Join(p.Dir, UsualOut)
	own := filepath.Join(p.Dir, p.ownOut())
	if own == out || p.checkNames() != nil {
		return out, ""
	}
	usual := p.holderOf(out)
	inOwn := p.holderOf(own)
	switch {
	case usual == anotherCluster:
		return own, ""
	case usual == nobody && inOwn == sameName && p.lacksSecrets(): // whose guards refuse new secrets
		return own, ""
	case inOwn != thisCluster:
		return out, ""
	case usual != nobody && usual != thisCluster:
		return own, ""
	case hasMark(own) && !hasMark(out): // other boot configs would make an empty cluster
		return own, ""
	}
	return out, own
}

// LastOut returns the folder that has the cluster's last boot configs: Out, or Twin while Out has none.
func (p *Project) LastOut() string {
	if p.OtherOut == "" {
		return p.Out
	}
	if _, err := outdir.Read(p.Out); errors.Is(err, fs.ErrNotExist) {
		return p.OtherOut
	}
	return p.Out
}

// ownOut is named after the last file, as the secrets are, so a cluster that is renamed meets its old boot configs.
func (p *Project) ownOut() string {
	if isPiped(p.Spec) {
		return UsualOut
	}
	name := strings.TrimSuffix(filepath.Base(p.usualSecrets()), ".secrets")
	if name != "cluster" {
		return UsualOut + "-" + name
	}
	folder, err := filepath.Abs(filepath.Dir(p.Spec))
	here, errHere := filepath.Abs(p.Dir)
	if err != nil || errHere != nil || folder == here {
		return UsualOut
	}
	return UsualOut + "-" + filepath.Base(folder)
}

// holder says whose boot configs a folder has.
type holder int

const (
	nobody holder = iota
	// thisCluster has the same secrets, under whatever name.
	thisCluster
	// anotherCluster has other secrets and another name.
	anotherCluster
	// sameName has other secrets, or the secrets are not at hand.
	sameName
	// unclear is left to the guards of the folder, for example because its manifest is damaged.
	unclear
)

func (p *Project) holderOf(folder string) holder {
	manifest, err := outdir.Read(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nobody
	}
	name, ca := clusterIn(folder, manifest), authorityIn(manifest)
	if err != nil || name == "" || ca == "" {
		return unclear
	}
	if bundle, err := p.load(context.Background()); err == nil {
		authority, err := bundle.Authority(name)
		if err == nil && ca == fmt.Sprintf("%x", sha256.Sum256(authority.Certificate())) {
			return thisCluster
		}
	}
	switch p.Layers().Name() {
	case "":
		return unclear
	case name:
		return sameName
	}
	return anotherCluster
}
