// Package repository parses the files in which apt and yum define their sources, and the indexes of apt repositories,
// which Walker visits. It opens no file and no connection.
package repository

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// AptSource is one suite of a repository with binary packages.
type AptSource struct {
	// URL and Suite may contain apt's variables.
	URL, Suite string
	Components []string
	// SignedBy and Trusted are the values of the options signed-by and trusted.
	SignedBy, Trusted string
}

// ParseAptSources returns the enabled sources in a file of sources.list(5). The extension of name selects the format.
// Like apt, it ignores files with other extensions.
func ParseAptSources(name, text string) []AptSource {
	switch path.Ext(name) {
	case ".list":
		return parseAptLines(UncommentedLines(text))
	case ".sources":
		return parseAptStanzas(UncommentedLines(text))
	}
	return nil
}

// UncommentedLines returns the lines of one of apt's files, without comments and trailing spaces.
func UncommentedLines(text string) (lines []string) {
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		if strings.HasPrefix(line, "#") { // drop the whole line, because an empty line would end a deb822 stanza
			continue
		}
		line, _, _ = strings.Cut(line, "#")
		lines = append(lines, strings.TrimRight(line, " \t\r\n"))
	}
	return lines
}

// aptLinePattern matches: deb [OPTIONS] URL SUITE COMPONENT...
var aptLinePattern = regexp.MustCompile(`^\s*deb\s+(?:\[([^]]*)]\s*)?([^\s[]\S*)\s+(\S+)(.*)`)

func parseAptLines(lines []string) (all []AptSource) {
	for _, line := range lines {
		found := aptLinePattern.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		options := parseFields(strings.Fields(found[1]), "=")
		all = append(all, AptSource{URL: found[2], Suite: found[3], Components: strings.Fields(found[4]),
			SignedBy: options["signed-by"], Trusted: options["trusted"]})
	}
	return all
}

// parseAptStanzas parses the deb822 format.
func parseAptStanzas(lines []string) (all []AptSource) {
	for stanza := range strings.SplitSeq(strings.Join(lines, "\n"), "\n\n") {
		fields := parseFields(strings.Split(stanza, "\n"), ":")
		if isOff(fields["enabled"]) || !slices.Contains(strings.Fields(fields["types"]), "deb") {
			continue
		}
		for url := range strings.FieldsSeq(fields["uris"]) {
			for suite := range strings.FieldsSeq(fields["suites"]) {
				all = append(all, AptSource{URL: url, Suite: suite, Components: strings.Fields(fields["components"]),
					SignedBy: fields["signed-by"], Trusted: fields["trusted"]})
			}
		}
	}
	return all
}

// YumSource is a section of a .repo file.
type YumSource struct {
	Name string
	// Options has lowercase keys. Its values may contain yum's variables.
	Options map[string]string
}

// URLs returns the URLs in an option such as baseurl or gpgkey.
func (s YumSource) URLs(option string) []string {
	return strings.Fields(strings.ReplaceAll(s.Options[option], ",", " "))
}

// ParseYumSources returns the enabled sources in a .repo file.
func ParseYumSources(text string) (all []YumSource) {
	sections := strings.Split("\n"+text, "\n[")
	for _, section := range sections[1:] {
		name, body, _ := strings.Cut(section, "]")
		options := parseFields(strings.Split(body, "\n"), "=")
		if !isOff(options["enabled"]) {
			all = append(all, YumSource{name, options})
		}
	}
	return all
}

func isOff(value string) bool {
	return slices.Contains([]string{"no", "false", "off", "0"}, strings.ToLower(value))
}

// parseFields parses lines like KEY=VALUE into a map with lowercase keys. An indented line continues the previous
// value.
func parseFields(lines []string, separator string) map[string]string {
	fields := map[string]string{}
	key := ""
	for _, line := range lines {
		if strings.IndexAny(line, " \t") == 0 {
			fields[key] = strings.TrimSpace(fields[key] + " " + strings.TrimSpace(line))
			continue
		}
		name, value, _ := strings.Cut(line, separator)
		key = strings.ToLower(strings.TrimSpace(name))
		fields[key] = strings.TrimSpace(value)
	}
	return fields
}
