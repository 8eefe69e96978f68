package project

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/inspect/golden"
	"muster/internal/outdir"
)

// The default directories of cluster.yaml. Those of NAME.yaml end in -NAME.
const (
	DefaultOutDir    = "out"
	DefaultGoldenDir = "golden"
)

// ownership tells whether a directory has the boot configs or golden files of the project's cluster.
type ownership int

const (
	ownedByNobody ownership = iota
	ownedByOther
	// ownedPerhaps means that only the name or only the secrets match, or that the directory is unreadable.
	ownedPerhaps
	ownedByCluster
)

// DirNamedAfterSpec returns a directory such as out-staging for staging.yaml or staging/cluster.yaml. base is
// DefaultOutDir or DefaultGoldenDir.
func (p *Project) DirNamedAfterSpec(base string) string {
	plain := filepath.Join(p.Dir, base)
	if isPiped(p.Spec) {
		return plain
	}
	name := strings.TrimSuffix(filepath.Base(p.defaultSecretsFile()), secretsSuffix)
	if name != "cluster" {
		return plain + "-" + name
	}
	dir, err := filepath.Abs(filepath.Dir(p.Spec))
	here, errHere := filepath.Abs(p.Dir)
	if err != nil || errHere != nil || dir == here {
		return plain
	}
	return plain + "-" + filepath.Base(dir)
}

// chooseDir returns the directory that is named after the spec, unless the cluster already has another default
// directory, as after a rename of the spec.
func (p *Project) chooseDir(base string, ownerOf func(dir string) ownership) string {
	plain := filepath.Join(p.Dir, base)
	named := p.DirNamedAfterSpec(base)
	if named == plain || p.checkInputNames() != nil {
		return plain
	}
	ofPlain := ownerOf(plain)
	switch {
	case ofPlain == ownedByCluster:
		return plain
	case ownerOf(named) != ownedByNobody:
		return named
	case ofPlain == ownedPerhaps && !p.hasOtherDefaultSpec(): // the directory's guards explain the mismatch
		return plain
	}
	others, _ := filepath.Glob(globEscaper.Replace(plain) + "-*") // cannot fail: the pattern is valid
	if i := slices.IndexFunc(others, func(dir string) bool { return ownerOf(dir) == ownedByCluster }); i >= 0 {
		return others[i]
	}
	return named
}

// hasOtherDefaultSpec reports whether there is a cluster.yaml that is not a part of this spec.
func (p *Project) hasOtherDefaultSpec() bool {
	file := filepath.Join(p.Dir, DefaultSpec)
	_, err := os.Stat(file)
	return err == nil && !slices.Contains(resolveSpecPaths(p.SpecFiles()), resolveSpecPaths([]string{file})[0])
}

// ChooseGoldenDir returns the directory of the golden files for a run without -out.
func (p *Project) ChooseGoldenDir() string {
	return p.chooseDir(DefaultGoldenDir, func(dir string) ownership {
		stored, found := golden.ReadClusterID(dir)
		switch {
		case !found:
			return ownedByNobody
		case stored.Name != p.SpecLayers().ClusterName():
			return ownedByOther
		case stored.Fingerprint != p.SpecLayers().SecretsFingerprint():
			return ownedPerhaps
		}
		return ownedByCluster
	})
}

// ChooseOutDir returns the output directory for a run without -out. unused is a second directory with boot configs of
// this cluster, or "".
func (p *Project) ChooseOutDir() (dir, unused string) {
	dir = p.chooseDir(DefaultOutDir, p.ownerOfOutput)
	named := p.DirNamedAfterSpec(DefaultOutDir)
	switch {
	case dir == named || p.ownerOfOutput(named) != ownedByCluster:
		return dir, ""
	case hasRestoreMarker(named): // normal boot configs in another directory would create an empty cluster
		return named, dir
	}
	return dir, named
}

// UseRenderedOutDir sets Out to the default output directory, and reports whether that has this cluster's normal boot
// configs. Those of an unfinished restore must stay.
func (p *Project) UseRenderedOutDir() bool {
	p.Out, _ = p.ChooseOutDir()
	return p.ownerOfOutput(p.Out) == ownedByCluster && !hasRestoreMarker(p.Out)
}

func (p *Project) ownerOfOutput(dir string) ownership {
	if _, err := os.Lstat(filepath.Join(dir, outdir.ManifestName)); errors.Is(err, fs.ErrNotExist) {
		return ownedByNobody
	}
	manifest, err := outdir.Read(dir)
	name := readClusterName(dir, manifest)
	if err != nil || name == "" {
		return ownedPerhaps
	}
	bundle, err := p.loadSecrets(context.Background())
	hasSameSecrets := err == nil && wasRenderedWith(bundle, name, manifest)
	hasSameName := name == p.SpecLayers().ClusterName()
	switch {
	case hasSameSecrets && hasSameName:
		return ownedByCluster
	case hasSameSecrets || hasSameName:
		return ownedPerhaps
	}
	return ownedByOther
}
