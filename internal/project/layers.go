package project

import (
	"slices"

	"muster/internal/generate"
)

// SpecFiles returns the files of the spec, in the order in which they are merged.
func (p *Project) SpecFiles() []string { return append(slices.Clone(p.Bases), p.Spec) }

// SpecLayers returns the reader of the spec, which knows the file and line of each value that it has read last.
func (p *Project) SpecLayers() *generate.Layers {
	if p.layers == nil {
		p.layers = &generate.Layers{Stdin: p.Stdin, IsPrivate: p.isPrivateSpec}
	}
	p.layers.Paths = p.SpecFiles()
	return p.layers
}

// isSpecInOutputDir reports whether a file of the spec is in the output folder.
func (p *Project) isSpecInOutputDir() bool {
	return slices.ContainsFunc(p.SpecFiles(), func(file string) bool {
		_, inside := generate.InFolder(file, p.Out)
		return inside
	})
}
