package project

import (
	"cmp"
	"path/filepath"

	"muster/internal/generate"
	"muster/internal/outdir"
)

// listedFiles returns the files of a merged spec for the manifest.
func (p *Project) listedFiles() (all []outdir.SpecFile) {
	for _, f := range p.Layers().MergedFiles() {
		listed := outdir.SpecFile{}
		if path := filepath.ToSlash(p.portablePath(f)); path != "" {
			listed = outdir.SpecFile{Path: &path, SHA256: &f.SHA256}
		}
		all = append(all, listed)
	}
	return all
}

// portablePath returns the way to a file from the last one's folder, which for a pipe is the current folder. It returns "" if that
// way would differ on another computer.
func (p *Project) portablePath(f generate.MergedFile) string {
	isRelative := !filepath.IsAbs(f.Name)
	switch {
	case isPiped(f.Name):
		return ""
	case isRelative && IsOpenFile(p.Spec):
		return filepath.Clean(f.Name)
	case isRelative && filepath.IsLocal(p.Spec):
		return f.Relative
	}
	last, errLast := filepath.Abs(p.Spec)
	file, errFile := filepath.Abs(f.Name)
	project := cmp.Or(repositoryAround(last), filepath.Dir(last))
	if errLast != nil || errFile != nil || !isBelow(file, project) {
		return ""
	}
	return f.Relative
}
