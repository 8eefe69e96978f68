package mirror

import (
	"path"
	"regexp"
	"strings"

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
	switch isApt := strings.HasPrefix(f.Path, "/etc/apt/sources.list"); {
	case isApt && path.Ext(f.Path) == ".list":
		return parseAptLines(f)
	case isApt && path.Ext(f.Path) == ".sources":
		return parseAptStanzas(f)
	case strings.HasPrefix(f.Path, "/etc/yum.repos.d/"):
		return parseYumSections(f)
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

// aptLinePattern matches: deb [OPTIONS] URL SUITE COMPONENT...
var aptLinePattern = regexp.MustCompile(`^\s*deb\s+(?:\[([^]]*)]\s*)?(\S+)([^#]*)`)

func parseAptLines(f node.File) (all []PackageSource) {
	name := strings.TrimSuffix(path.Base(f.Path), ".list")
	for line := range strings.Lines(string(f.Contents)) {
		if found := aptLinePattern.FindStringSubmatch(line); found != nil {
			options := parseKeyValueLines(strings.Join(strings.Fields(found[1]), "\n"), "=")
			all = append(all, PackageSource{Name: name, URL: found[2], Suite: strings.Join(strings.Fields(found[3]), " "), File: f.Path,
				signedBy: options["signed-by"], trusted: options["trusted"]})
		}
	}
	return all
}

// parseAptStanzas parses the deb822 format of sources.list(5).
func parseAptStanzas(f node.File) (all []PackageSource) {
	name := strings.TrimSuffix(path.Base(f.Path), ".sources")
	for stanza := range strings.SplitSeq(string(f.Contents), "\n\n") {
		fields := parseKeyValueLines(stanza, ":")
		if fields["enabled"] == "no" {
			continue
		}
		for url := range strings.FieldsSeq(fields["uris"]) {
			for suite := range strings.FieldsSeq(fields["suites"]) {
				all = append(all, PackageSource{Name: name, URL: url, Suite: strings.TrimSpace(suite + " " + fields["components"]),
					File:     f.Path,
					signedBy: fields["signed-by"], trusted: fields["trusted"]})
			}
		}
	}
	return all
}

func parseYumSections(f node.File) (all []PackageSource) {
	for section := range strings.SplitSeq("\n"+string(f.Contents), "\n[") {
		name, _, _ := strings.Cut(section, "]")
		fields := parseKeyValueLines(section, "=")
		if fields["enabled"] == "0" {
			continue
		}
		for _, key := range []string{"baseurl", "mirrorlist", "metalink", "gpgkey"} {
			for url := range strings.FieldsSeq(strings.ReplaceAll(fields[key], ",", " ")) {
				all = append(all, PackageSource{Name: name, URL: url, IsIndirect: key != "baseurl", File: f.Path})
			}
		}
	}
	return all
}

// parseKeyValueLines parses lines like KEY=VALUE into a map with lowercase keys. An indented line continues the
// previous value.
func parseKeyValueLines(text, separator string) map[string]string {
	fields := map[string]string{}
	key := ""
	for line := range strings.Lines(text) {
		value := line
		if !strings.ContainsAny(line[:1], " \t") {
			key, value, _ = strings.Cut(line, separator)
			key = strings.ToLower(strings.TrimSpace(key))
		}
		fields[key] = strings.TrimSpace(fields[key] + " " + strings.TrimSpace(value))
	}
	return fields
}
