package mirror

import (
	"path"
	"regexp"
	"strings"

	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// PackageSource is a package source in one of a machine's files.
type PackageSource struct {
	// Name is that of its section for yum, and that of its file for apt.
	Name string
	// URL may have variables of the package manager. Suite is for apt, and has the components after the suite.
	URL, Suite string
	// IsIndirect is true if the URL leads to a list of servers or to a key, and not to packages.
	IsIndirect bool
	// File is the path of the file.
	File string
	// signedBy and trusted are options of apt.
	signedBy, trusted string
}

// PackageSources returns the package sources in the machine's files for apt and yum. An image has others of its own.
func PackageSources(m plan.Machine) (all []PackageSource) {
	for _, f := range m.AllFiles() {
		if !spec.IsInSnippet(f.At) || !m.DisablesOtherPackageSources() {
			all = append(all, ParsePackageSources(f)...)
		}
	}
	return all
}

// ParsePackageSources returns the package sources in a file.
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

// ConflictsWith reports whether apt rejects two files for having one repository with different options. apt reads files in
// the order of their names, and only the first may lack signed-by. Source: the behaviour of apt 2.6.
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

// aptRepositoryID returns what identifies a repository for apt.
func (s PackageSource) aptRepositoryID() [2]string {
	_, location, _ := strings.Cut(s.URL, ":")
	suite, _, _ := strings.Cut(s.Suite, " ")
	return [2]string{strings.TrimRight(location, "/"), suite}
}

// UsesOSImageSources reports whether a machine that installs packages also uses the package sources of its image.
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

// parseAptStanzas reads the deb822 form of sources.list(5).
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

// parseKeyValueLines returns the values of lines like KEY=VALUE, by their keys in lower case. An indented line continues a value.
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
