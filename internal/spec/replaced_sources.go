package spec

import (
	"cmp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/profiles"
)

// Replaces reports whether the repository has the name, or the file's name, of a source of the profile.
func (r Repository) Replaces(source profiles.Repository) bool {
	return r.Name.V == source.Name.V || r.Name.V == cmp.Or(source.File.V, source.Name.V)
}

// packageSourceChecker compares a machine's repositories with the package sources of its profile and its image.
type packageSourceChecker struct {
	*validator
	Target
	profile *profiles.Profile
	// unreplaced are the profile's sources that no repository replaces. stay is true if the machine still uses them.
	unreplaced          []profiles.Repository
	keepsProfileSources bool
	// additional are the repositories that replace nothing.
	additional []Repository
	// mirrored and unmirrored are the names of the system's sources that the spec has and lacks.
	mirrored, unmirrored []string
}

func (v *validator) newPackageSourceChecker(t Target) *packageSourceChecker {
	stay, own := t.Packages.Sources()
	r := &packageSourceChecker{validator: v, Target: t, profile: v.profile(t), keepsProfileSources: stay}
	sources := r.profile.Packages.Repositories.Items
	for _, source := range sources {
		if !slices.ContainsFunc(own, func(o Repository) bool { return o.Replaces(source) }) {
			r.unreplaced = append(r.unreplaced, source)
		}
	}
	for _, o := range own {
		if !slices.ContainsFunc(sources, o.Replaces) && !r.profile.IsImageSource(o.Name.V) {
			r.additional = append(r.additional, o)
		}
	}
	for _, name := range decode.Strings(r.profile.Packages.ImageSources) {
		if slices.ContainsFunc(own, func(o Repository) bool { return strings.EqualFold(o.Name.V, name) }) {
			r.mirrored = append(r.mirrored, name)
		} else {
			r.unmirrored = append(r.unmirrored, name)
		}
	}
	return r
}

// checkMisnamedMirrors reports a repository that looks like the mirror of a source that the machine keeps.
func (r *packageSourceChecker) checkMisnamedMirrors() {
	for _, own := range r.additional {
		for _, source := range r.unreplaced {
			if r.keepsProfileSources && looksLikeMirror(own, source) {
				r.warnf(own.Name.At, "set name: "+source.Name.V, "%s does not replace the package source %s of profile %s, so machines "+
					"still use %s", own.Name.V, source.Name.V, r.profile.Name.V, ExtractHost(source.BaseURL.V))
			}
		}
	}
}

// checkDroppedSources reports the profile's sources that source: repositories leaves out. A repository with another name may
// have their packages, and so may a file of the spec.
func (r *packageSourceChecker) checkDroppedSources() {
	if r.keepsProfileSources || r.hasPackageSourceFile() {
		return
	}
	var names, packages []string
	for _, source := range r.unreplaced {
		isOfSystem := source.File.Set || r.profile.IsImageSource(source.Name.V)
		if !isOfSystem && !slices.ContainsFunc(r.additional, func(own Repository) bool { return looksLikeMirror(own, source) }) {
			names = append(names, source.Name.V)
			packages = append(packages, source.Name.V+" ("+r.version.Fill(source.BaseURL.V)+")")
		}
	}
	if len(names) == 0 {
		return
	}
	instead := "add a repository with the name " + strings.Join(names, ", and one with the name ") + ", or remove source"
	const what = "no repository replaces %s of profile %s, so the first boot waits for packages for ever, unless %s has them"
	if len(r.additional) > 0 {
		r.noticef(r.Packages.Source.At, instead, what, problem.Names(packages), r.profile.Name.V, "one of the others")
		return
	}
	r.warnf(r.Packages.Source.At, instead, what, problem.Names(packages), r.profile.Name.V, "the image")
}

// checkOSMirror reports a mirror of the system that does not switch the image's sources off. Next to the profile's
// sources, one repository with such a name is a usual way to add components. Under airGapped another rule reports this.
func (r *packageSourceChecker) checkOSMirror() {
	if len(r.mirrored) == 0 || r.Spec.AirGapped.Known() {
		return
	}
	const what = "machines still use the package sources of their image, because %s"
	at := r.Packages.Repositories.At
	lacking := "the mirror of the OS lacks " + problem.Names(r.unmirrored)
	add := "add a repository with the name " + strings.Join(r.unmirrored, ", and one with the name ")
	switch usesProfile := r.keepsProfileSources && len(r.unreplaced) > 0; {
	case !usesProfile && len(r.unmirrored) > 0:
		r.warnf(at, add, what, lacking)
	case usesProfile && len(r.unmirrored) == 0:
		r.noticef(at, "to disable them, replace that source too", what, "the profile's source "+r.unreplaced[0].Name.V+" is in use")
	case usesProfile && len(r.mirrored) > 1:
		r.noticef(at, add+", and replace the profile's sources too", what, lacking)
	}
}

// hasPackageSourceFile reports whether a file of the spec may be a package source.
func (t Target) hasPackageSourceFile() bool {
	return slices.ContainsFunc(t.AllFiles(), func(f File) bool { return f.Inside("/etc/apt") || f.Inside("/etc/yum.repos.d") })
}

// looksLikeMirror reports whether a repository at another host has nearly the name of a source, or its URL in its path.
func looksLikeMirror(own Repository, source profiles.Repository) bool {
	if ExtractHost(own.BaseURL.V) == ExtractHost(source.BaseURL.V) {
		return false
	}
	name, wanted := normalizeSourceName(own.Name.V), normalizeSourceName(source.Name.V)
	if name == wanted || (len(wanted) > len("docker") && problem.Distance(name, wanted) == 1) { // short words differ by chance
		return true
	}
	_, address, _ := strings.Cut(source.BaseURL.V, "://")
	fixed, _, _ := strings.Cut(strings.ReplaceAll(address, "{", "$"), "$")
	return strings.Contains(own.BaseURL.V, "/"+fixed)
}

// normalizeSourceName returns the name of a source without its separators, and without the words that people add or leave
// out.
func normalizeSourceName(name string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune("-_.", r) })
	words = slices.DeleteFunc(words, func(word string) bool {
		return slices.Contains([]string{"ce", "internal", "local", "mirror", "repo", "site", "stable"}, word)
	})
	return strings.ReplaceAll(strings.Join(words, ""), "k8s", "kubernetes")
}
