package project

import (
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/spec"
)

// PrivateAddonSource returns a private file that has Helm values or a manifest of the spec's add-ons, or "". Such a file
// probably has production's credentials.
func (p *Project) PrivateAddonSource(r *generate.Result) string {
	var files []string
	for _, manifest := range r.Cluster.Spec.Manifests.Items {
		if manifest.File.Set {
			files = append(files, spec.Beside(p.Spec, manifest.File.V))
		}
	}
	for _, chart := range r.Cluster.Spec.Charts.Items {
		for _, name := range decode.Strings(chart.ValuesFiles) {
			files = append(files, spec.Beside(p.Spec, name))
		}
	}
	isPrivate := func(file string) bool { return p.privacyClassifier().reasonIfMaybePrivate(file) != "" }
	if i := slices.IndexFunc(files, isPrivate); i >= 0 {
		return files[i]
	}
	for _, file := range p.SpecLayers().FilesWithChartValues() {
		if p.isPrivateSpec(file) {
			return file
		}
	}
	return ""
}

// PrivateSource returns the private file that a part of the spec comes from, or "". That is the spec file that has the
// position, or else the local file that the part refers to in source, which may be empty.
func (p *Project) PrivateSource(r *generate.Result, at decode.At, source string) string {
	if file := p.SpecLayers().Origin(at).File; p.isPrivateSpec(file) {
		return file
	}
	if source == "" || strings.Contains(source, "://") {
		return ""
	}
	file := spec.Beside(p.Spec, source)
	if slices.Contains(r.SecretFiles(p.Spec), file) || p.privacyClassifier().reasonIfMaybePrivate(file) != "" {
		return file
	}
	return ""
}
