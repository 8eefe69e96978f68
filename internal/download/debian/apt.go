package debian

import (
	"cmp"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// AptConfigDir is the host's apt configuration directory.
const AptConfigDir = "/etc/apt"

// AptTemplatePath is the file that describes Debian's archive for add-apt-repository. Ubuntu also ships it, in the
// package python-apt-common.
const AptTemplatePath = "/usr/share/python-apt/templates/Debian.info"

// readTemplateMirror returns the first URL of Debian's main archive in an add-apt-repository template, if there is
// one.
func readTemplateMirror(file string) ([]string, error) {
	lines, err := readUncommentedLines(file)
	for _, line := range lines {
		mirror, found := strings.CutPrefix(strings.TrimRight(line, "/"), "BaseURI: ")
		if found && mirrorRank(mirror) == 0 {
			return []string{mirror}, nil
		}
	}
	return nil, err
}

// aptSource is an entry of sources.list(5).
type aptSource struct{ uris, suites, components []string }

// findAptMirrors returns the URLs in the host's apt sources that look like Debian mirrors, most likely first. Only a
// valid signature proves that a URL is a Debian mirror. The error lists the files that could not be read.
func findAptMirrors(dir string) (mirrors []string, errRead error) {
	if dir == "" {
		return nil, nil
	}
	files := []string{filepath.Join(dir, "sources.list")}
	parts := filepath.Join(dir, "sources.list.d")
	entries, err := os.ReadDir(parts)
	if !errors.Is(err, fs.ErrNotExist) {
		errRead = err
	}
	for _, entry := range entries {
		files = append(files, filepath.Join(parts, entry.Name()))
	}
	for _, file := range files {
		sources, err := readAptSources(file)
		errRead = errors.Join(errRead, err)
		for _, s := range sources {
			found, err := s.candidateMirrors()
			errRead = errors.Join(errRead, err)
			for _, mirror := range found {
				if !slices.Contains(mirrors, mirror) {
					mirrors = append(mirrors, mirror)
				}
			}
		}
	}
	// Prefer URLs with the path /debian: Debian's mirrors use it, while most third-party archives have a longer path.
	slices.SortStableFunc(mirrors, func(a, b string) int { return cmp.Compare(mirrorRank(a), mirrorRank(b)) })
	return mirrors, errRead
}

func mirrorRank(mirror string) int {
	u, err := url.Parse(mirror)
	if err == nil && u.Path == "/debian" {
		return 0
	}
	return 1
}

// readUncommentedLines returns the lines of a file with comments removed. A missing file has no lines.
func readUncommentedLines(file string) (lines []string, err error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(strings.TrimPrefix(string(data), "\ufeff")) {
		if strings.HasPrefix(line, "#") { // drop the whole line, because an empty line would end a deb822 stanza
			continue
		}
		line, _, _ = strings.Cut(line, "#")
		lines = append(lines, strings.TrimRight(line, " \t\r\n"))
	}
	return lines, err
}

func readAptSources(file string) ([]aptSource, error) {
	ending := filepath.Ext(file)
	if ending != ".list" && ending != ".sources" {
		return nil, nil
	}
	lines, err := readUncommentedLines(file)
	if ending == ".list" {
		return parseOneLineSources(lines), err
	}
	return parseDeb822Sources(lines), err
}

// parseOneLineSources parses lines of the form: deb [OPTIONS] URI SUITE COMPONENT...
func parseOneLineSources(lines []string) (sources []aptSource) {
	for _, line := range lines {
		words := strings.Fields(line)
		if len(words) < 4 || words[0] != "deb" {
			continue
		}
		words = words[1:]
		if strings.HasPrefix(words[0], "[") {
			_, rest, _ := strings.Cut(line, "]")
			words = strings.Fields(rest)
		}
		if len(words) >= 3 {
			sources = append(sources, aptSource{words[:1], words[1:2], words[2:]})
		}
	}
	return sources
}

func parseDeb822Sources(lines []string) (sources []aptSource) {
	fields, key := map[string][]string{}, ""
	for _, line := range append(lines, "") {
		switch {
		case line == "":
			enabled := strings.ToLower(strings.Join(fields["enabled"], " "))
			if slices.Contains(fields["types"], "deb") && !slices.Contains([]string{"no", "false", "off", "0"}, enabled) {
				sources = append(sources, aptSource{fields["uris"], fields["suites"], fields["components"]})
			}
			fields = map[string][]string{}
		case line[0] == ' ', line[0] == '\t':
			fields[key] = append(fields[key], strings.Fields(line)...)
		default:
			name, value, _ := strings.Cut(line, ":")
			key = strings.ToLower(name)
			fields[key] = strings.Fields(value)
		}
	}
	return sources
}

var codenames = []string{"buster", "bullseye", "bookworm", suite, "forky", "duke", "sid"}

// candidateMirrors returns the source's URLs that may be Debian mirrors. The suite name "stable" is no evidence,
// because many third-party archives use it too.
func (s aptSource) candidateMirrors() (mirrors []string, errRead error) {
	if !slices.Contains(s.components, "main") {
		return nil, nil
	}
	hasCodename := slices.ContainsFunc(s.suites, func(name string) bool { return slices.Contains(codenames, name) })
	for _, uri := range s.uris {
		urls, err := expandMirrorList(uri)
		errRead = errors.Join(errRead, err)
		for _, mirror := range urls {
			mirror = strings.TrimRight(mirror, "/")
			isHTTP := strings.HasPrefix(mirror, "http://") || strings.HasPrefix(mirror, "https://")
			if isHTTP && (hasCodename || strings.HasSuffix(mirror, "/debian")) {
				mirrors = append(mirrors, mirror)
			}
		}
	}
	return mirrors, errRead
}

// expandMirrorList returns the URIs in the apt-transport-mirror(1) list that uri refers to, or else uri itself.
func expandMirrorList(uri string) (uris []string, err error) {
	file, isList := strings.CutPrefix(uri, "mirror+file:")
	if !isList {
		return []string{uri}, nil
	}
	lines, err := readUncommentedLines(filepath.Clean(file))
	for _, line := range lines {
		words := strings.Fields(line)
		if len(words) > 0 {
			uris = append(uris, words[0])
		}
	}
	return uris, err
}
