package project

import (
	"slices"

	"muster/internal/generate"
)

// SpecFiles returns the files of the spec, in merge order.
func (p *Project) SpecFiles() []string { return append(slices.Clone(p.Bases), p.Spec) }

// SpecLayers returns the reader that merges the spec files. It remembers the file and line of each value from its last
// read.
func (p *Project) SpecLayers() *generate.Layers {
	if p.layers == nil {
		p.layers = &generate.Layers{Stdin: p.Stdin, IsPrivate: p.isPrivateSpec}
	}
	p.layers.Paths = p.SpecFiles()
	return p.layers
}

// isSpecInOutputDir reports whether any spec file is inside the output directory.
func (p *Project) isSpecInOutputDir() bool {
	return slices.ContainsFunc(p.SpecFiles(), func(file string) bool {
		_, inside := generate.InFolder(file, p.Out)
		return inside
	})
}
