package mirror

import (
	"path"
	"strings"

	"muster/internal/download/repository"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// PackageSource is an apt or yum repository that one of a machine's files defines.
type PackageSource struct {
	// Name is the section name for yum, and the file's base name for apt.
	Name string
	// URL may contain package manager variables. Suite is an apt source's suite, followed by its components.
	URL, Suite string
	// IsIndirect is true if URL points to a mirror list or a signing key rather than to packages.
	IsIndirect bool
	// File is the path of the file that defines the source.
	File string
	// signedBy and trusted are apt's options signed-by and trusted.
	signedBy, trusted string
}

// PackageSources returns the apt and yum sources in the machine's planned files. The OS image's sources are not
// included.
func PackageSources(m plan.Machine) (all []PackageSource) {
	for _, f := range m.AllFiles() {
		if !spec.IsInSnippet(f.At) || !m.DisablesOtherPackageSources() {
			all = append(all, ParsePackageSources(f)...)
		}
	}
	return all
}

// ParsePackageSources returns the apt or yum sources that a file defines.
func ParsePackageSources(f node.File) []PackageSource {
	switch {
	case strings.HasPrefix(f.Path, "/etc/apt/sources.list"):
		return aptSources(f)
	case strings.HasPrefix(f.Path, "/etc/yum.repos.d/"):
		return yumSources(f)
	}
	return nil
}

// ConflictsWith reports whether apt would reject the two sources, because they define the same repository with
// different options. apt reads files in alphabetical order, and only the first may omit signed-by. Source: the
// behaviour of apt 2.6.
func (s PackageSource) ConflictsWith(other PackageSource) bool {
	if s.File == other.File || s.aptRepositoryID() != other.aptRepositoryID() {
		return false
	}
	first := s
	if other.File < s.File {
		first = other
	}
	return s.trusted != other.trusted || (s.signedBy != other.signedBy && first.signedBy != "")
}

// aptRepositoryID returns the URL without its scheme, and the suite. apt identifies a repository by this pair.
func (s PackageSource) aptRepositoryID() [2]string {
	_, location, _ := strings.Cut(s.URL, ":")
	suite, _, _ := strings.Cut(s.Suite, " ")
	return [2]string{strings.TrimRight(location, "/"), suite}
}

// UsesOSImageSources reports whether the machine installs packages while its OS image's package sources are enabled.
func UsesOSImageSources(m plan.Machine) bool {
	return m.Profile.Packages.Manager.Set && !m.Target.Packages.Preinstalled.V && !m.DisablesOtherPackageSources()
}

func aptSources(f node.File) (all []PackageSource) {
	name := strings.TrimSuffix(path.Base(f.Path), path.Ext(f.Path))
	for _, s := range repository.ParseAptSources(f.Path, string(f.Contents)) {
		suite := strings.Join(append([]string{s.Suite}, s.Components...), " ")
		all = append(all, PackageSource{Name: name, URL: s.URL, Suite: suite, File: f.Path, signedBy: s.SignedBy, trusted: s.Trusted})
	}
	return all
}

func yumSources(f node.File) (all []PackageSource) {
	for _, s := range repository.ParseYumSources(string(f.Contents)) {
		for _, option := range []string{"baseurl", "mirrorlist", "metalink", "gpgkey"} {
			for _, url := range s.URLs(option) {
				all = append(all, PackageSource{Name: s.Name, URL: url, IsIndirect: option != "baseurl", File: f.Path})
			}
		}
	}
	return all
}
