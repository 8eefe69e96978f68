package mirror

import (
	"path"
	"regexp"
	"strings"

	"muster/internal/node"
	"muster/internal/plan"
)

// Source is a package source in one of a machine's files.
type Source struct {
	// Name is that of its section for yum, and that of its file for apt.
	Name string
	// URL may have variables of the package manager. Suite is for apt, and has the components after the suite.
	URL, Suite string
	// IsIndirect is true if the URL leads to a list of servers or to a key, and not to packages.
	IsIndirect bool
	// File is the path of the file.
	File string
}

// Sources returns the package sources in the machine's files for apt and yum. An image has others of its own.
func Sources(m plan.Machine) (all []Source) {
	for _, f := range m.Config.Files {
		switch isApt := strings.HasPrefix(f.Path, "/etc/apt/sources.list"); {
		case isApt && path.Ext(f.Path) == ".list":
			all = append(all, aptLines(f)...)
		case isApt && path.Ext(f.Path) == ".sources":
			all = append(all, aptStanzas(f)...)
		case strings.HasPrefix(f.Path, "/etc/yum.repos.d/"):
			all = append(all, yumSections(f)...)
		}
	}
	return all
}

// KeepsImageSources reports whether a machine that installs packages also uses the package sources of its image.
func KeepsImageSources(m plan.Machine) bool {
	return m.Profile.Packages.Manager.Set && !m.Target.Packages.Preinstalled.V && len(m.Variables()["SOURCES_OFF"]) == 0
}

// aptLine matches: deb [OPTIONS] URL SUITE COMPONENT...
var aptLine = regexp.MustCompile(`^\s*deb\s+(?:\[[^]]*]\s*)?(\S+)([^#]*)`)

func aptLines(f node.File) (all []Source) {
	name := strings.TrimSuffix(path.Base(f.Path), ".list")
	for line := range strings.Lines(string(f.Contents)) {
		if found := aptLine.FindStringSubmatch(line); found != nil {
			all = append(all, Source{Name: name, URL: found[1], Suite: strings.Join(strings.Fields(found[2]), " "), File: f.Path})
		}
	}
	return all
}

// aptStanzas reads the deb822 form of sources.list(5).
func aptStanzas(f node.File) (all []Source) {
	name := strings.TrimSuffix(path.Base(f.Path), ".sources")
	for stanza := range strings.SplitSeq(string(f.Contents), "\n\n") {
		fields := fieldsOf(stanza, ":")
		if fields["enabled"] == "no" {
			continue
		}
		for url := range strings.FieldsSeq(fields["uris"]) {
			for suite := range strings.FieldsSeq(fields["suites"]) {
				all = append(all, Source{Name: name, URL: url, Suite: strings.TrimSpace(suite + " " + fields["components"]), File: f.Path})
			}
		}
	}
	return all
}

func yumSections(f node.File) (all []Source) {
	for section := range strings.SplitSeq("\n"+string(f.Contents), "\n[") {
		name, _, _ := strings.Cut(section, "]")
		fields := fieldsOf(section, "=")
		if fields["enabled"] == "0" {
			continue
		}
		for _, key := range []string{"baseurl", "mirrorlist", "metalink", "gpgkey"} {
			for url := range strings.FieldsSeq(strings.ReplaceAll(fields[key], ",", " ")) {
				all = append(all, Source{Name: name, URL: url, IsIndirect: key != "baseurl", File: f.Path})
			}
		}
	}
	return all
}

// fieldsOf returns the values of lines like KEY=VALUE, by their keys in lower case. An indented line continues a value.
func fieldsOf(text, separator string) map[string]string {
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
