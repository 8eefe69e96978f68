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

// replacement compares a machine's repositories with the package sources of its profile and its image.
type replacement struct {
	*validator
	Target
	profile *profiles.Profile
	// left are the profile's sources that no repository replaces. stay is true if the machine still uses them.
	left []profiles.Repository
	stay bool
	// others are the repositories that replace nothing.
	others []Repository
	// mirrored and unmirrored are the names of the system's sources that the spec has and lacks.
	mirrored, unmirrored []string
}

func (v *validator) replacement(t Target) *replacement {
	stay, own := t.Packages.Sources()
	r := &replacement{validator: v, Target: t, profile: v.profile(t), stay: stay}
	sources := r.profile.Packages.Repositories.Items
	for _, source := range sources {
		if !slices.ContainsFunc(own, func(o Repository) bool { return o.Replaces(source) }) {
			r.left = append(r.left, source)
		}
	}
	for _, o := range own {
		if !slices.ContainsFunc(sources, o.Replaces) && !r.profile.IsImageSource(o.Name.V) {
			r.others = append(r.others, o)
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

// checkNames reports a repository that looks like the mirror of a source that the machine keeps.
func (r *replacement) checkNames() {
	for _, own := range r.others {
		for _, source := range r.left {
			if r.stay && looksLikeMirror(own, source) {
				r.warnf(own.Name.At, "set name: "+source.Name.V, "%s does not replace the package source %s of profile %s, so machines "+
					"still use %s", own.Name.V, source.Name.V, r.profile.Name.V, HostOf(source.BaseURL.V))
			}
		}
	}
}

// checkDropped reports the profile's sources that source: repositories leaves out. A repository with another name may
// have their packages, and so may a file of the spec.
func (r *replacement) checkDropped() {
	if r.stay || r.hasSourceFile() {
		return
	}
	var names, packages []string
	for _, source := range r.left {
		isOfSystem := source.File.Set || r.profile.IsImageSource(source.Name.V)
		if !isOfSystem && !slices.ContainsFunc(r.others, func(own Repository) bool { return looksLikeMirror(own, source) }) {
			names = append(names, source.Name.V)
			packages = append(packages, source.Name.V+" ("+r.version.Fill(source.BaseURL.V)+")")
		}
	}
	if len(names) == 0 {
		return
	}
	instead := "add a repository with the name " + strings.Join(names, ", and one with the name ") + ", or remove source"
	const what = "no repository replaces %s of profile %s, so the first boot waits for packages for ever, unless %s has them"
	if len(r.others) > 0 {
		r.noticef(r.Packages.Source.At, instead, what, problem.Names(packages), r.profile.Name.V, "one of the others")
		return
	}
	r.warnf(r.Packages.Source.At, instead, what, problem.Names(packages), r.profile.Name.V, "the image")
}

// checkSystemMirror reports a mirror of the system that does not switch the image's sources off. Next to the profile's
// sources, one repository with such a name is a usual way to add components. Under airGapped another rule reports this.
func (r *replacement) checkSystemMirror() {
	if len(r.mirrored) == 0 || r.Spec.AirGapped.Known() {
		return
	}
	const what = "machines still use the package sources of their image, because %s"
	at := r.Packages.Repositories.At
	lacking := "the mirror of the OS lacks " + problem.Names(r.unmirrored)
	add := "add a repository with the name " + strings.Join(r.unmirrored, ", and one with the name ")
	switch usesProfile := r.stay && len(r.left) > 0; {
	case !usesProfile && len(r.unmirrored) > 0:
		r.warnf(at, add, what, lacking)
	case usesProfile && len(r.unmirrored) == 0:
		r.noticef(at, "to disable them, replace that source too", what, "the profile's source "+r.left[0].Name.V+" is in use")
	case usesProfile && len(r.mirrored) > 1:
		r.noticef(at, add+", and replace the profile's sources too", what, lacking)
	}
}

// hasSourceFile reports whether a file of the spec may be a package source.
func (t Target) hasSourceFile() bool {
	return slices.ContainsFunc(t.AllFiles(), func(f File) bool { return f.Inside("/etc/apt") || f.Inside("/etc/yum.repos.d") })
}

// looksLikeMirror reports whether a repository at another host has nearly the name of a source, or its URL in its path.
func looksLikeMirror(own Repository, source profiles.Repository) bool {
	if HostOf(own.BaseURL.V) == HostOf(source.BaseURL.V) {
		return false
	}
	name, wanted := essentialName(own.Name.V), essentialName(source.Name.V)
	if name == wanted || (len(wanted) > len("docker") && problem.Distance(name, wanted) == 1) { // short words differ by chance
		return true
	}
	_, address, _ := strings.Cut(source.BaseURL.V, "://")
	fixed, _, _ := strings.Cut(strings.ReplaceAll(address, "{", "$"), "$")
	return strings.Contains(own.BaseURL.V, "/"+fixed)
}

// essentialName returns the name of a source without its separators, and without the words that people add or leave
// out.
func essentialName(name string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune("-_.", r) })
	words = slices.DeleteFunc(words, func(word string) bool {
		return slices.Contains([]string{"ce", "internal", "local", "mirror", "repo", "site", "stable"}, word)
	})
	return strings.ReplaceAll(strings.Join(words, ""), "k8s", "kubernetes")
}
