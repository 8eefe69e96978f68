package spec

import (
	"cmp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/profiles"
)

// Replaces reports whether the repository overrides a package source of the profile, by having the same name or file
// name.
func (r Repository) Replaces(source profiles.Repository) bool {
	return r.Name.V == source.Name.V || r.Name.V == cmp.Or(source.File.V, source.Name.V)
}

// packageSourceChecker compares a machine's repositories with the package sources of its profile and OS image.
type packageSourceChecker struct {
	*validator
	Target
	profile *profiles.Profile
	// unreplaced lists the profile's sources that no repository replaces. keepsProfileSources is true if the machine
	// still uses them.
	unreplaced          []profiles.Repository
	keepsProfileSources bool
	// additional lists the spec's repositories that replace no source.
	additional []Repository
	// mirrored lists the OS image's sources that the spec replaces, and unmirrored lists the rest.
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

// checkMisnamedMirrors warns about a repository that looks like a mirror of a profile's source, but has another name
// and so does not replace it.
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

// checkDroppedSources reports the profile's sources that "source: repositories" drops without a replacement. This is
// not an error, because a repository with another name, or one defined in a file, may provide the packages.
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

// checkOSMirror reports a mirror of the OS repositories that does not disable the image's package sources. A single
// such repository next to the profile's sources is allowed, because it is a common way to add components. With
// airGapped, another rule reports the problem.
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

// hasPackageSourceFile reports whether one of the machine's files may define an apt or yum repository.
func (t Target) hasPackageSourceFile() bool {
	return slices.ContainsFunc(t.AllFiles(), func(f File) bool { return f.Inside("/etc/apt") || f.Inside("/etc/yum.repos.d") })
}

// looksLikeMirror reports whether a repository on another host has almost the same name as a source, or has the
// source's URL in its path.
func looksLikeMirror(own Repository, source profiles.Repository) bool {
	if ExtractHost(own.BaseURL.V) == ExtractHost(source.BaseURL.V) {
		return false
	}
	name, wanted := normalizeSourceName(own.Name.V), normalizeSourceName(source.Name.V)
	// Short names can be one character apart by chance.
	if name == wanted || (len(wanted) > len("docker") && problem.Distance(name, wanted) == 1) {
		return true
	}
	_, address, _ := strings.Cut(source.BaseURL.V, "://")
	fixed, _, _ := strings.Cut(strings.ReplaceAll(address, "{", "$"), "$")
	return strings.Contains(own.BaseURL.V, "/"+fixed)
}

// normalizeSourceName strips separators and filler words, such as "mirror" and "stable", from the name of a package
// source.
func normalizeSourceName(name string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune("-_.", r) })
	words = slices.DeleteFunc(words, func(word string) bool {
		return slices.Contains([]string{"ce", "internal", "local", "mirror", "repo", "site", "stable"}, word)
	})
	return strings.ReplaceAll(strings.Join(words, ""), "k8s", "kubernetes")
}
