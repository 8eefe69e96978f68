package project

import (
	"cmp"
	"os"
	"path/filepath"

	"muster/internal/generate"
	"muster/internal/outdir"
)

// specFilesForManifest returns the files of a merged spec for the manifest.
func (p *Project) specFilesForManifest() (all []outdir.SpecFile) {
	for _, f := range p.SpecLayers().MergedFiles() {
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
	case isRelative && IsFileDescriptorPath(p.Spec):
		return filepath.Clean(f.Name)
	case isRelative && filepath.IsLocal(p.Spec):
		return f.Relative
	}
	last, errLast := filepath.Abs(p.Spec)
	file, errFile := filepath.Abs(f.Name)
	project := cmp.Or(findRepositoryRoot(last), filepath.Dir(last))
	if errLast != nil || errFile != nil || !isInsideDir(file, project) {
		return ""
	}
	return f.Relative
}

// SpecFilesFromManifest returns the files of the merged spec from which an output folder above a path was rendered, if they are
// next to that folder. Otherwise it returns nothing.
func SpecFilesFromManifest(path string) (files []string) {
	dir, manifest, found := findEnclosingOutputDir(path)
	if !found || manifest.Origin == nil {
		return nil
	}
	for _, f := range manifest.Origin.SpecFiles {
		if f.Path == nil {
			return nil
		}
		file := filepath.Join(dir, "..", filepath.FromSlash(*f.Path))
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			return nil
		}
		files = append(files, file)
	}
	return files
}

// findEnclosingOutputDir returns the output folder that has a boot config or a machine's directory.
func findEnclosingOutputDir(path string) (dir string, manifest outdir.Manifest, found bool) {
	const deepest = 4 // pxe/nodes/NAME/FILE
	for range deepest {
		path = filepath.Join(path, "..")
		if manifest, err := outdir.Read(path); err == nil {
			return path, manifest, true
		}
	}
	return "", outdir.Manifest{}, false
}
