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

	"muster/internal/download/repository"
)

// AptConfigDir is the host's apt configuration directory.
const AptConfigDir = "/etc/apt"

// AptTemplatePath is the file that describes Debian's archive for add-apt-repository. Ubuntu also ships it, in the
// package python-apt-common.
const AptTemplatePath = "/usr/share/python-apt/templates/Debian.info"

// readTemplateMirror returns the first URL of Debian's main archive in an add-apt-repository template, if there is
// one.
func readTemplateMirror(file string) ([]string, error) {
	text, err := readOptionalFile(file)
	for _, line := range repository.UncommentedLines(text) {
		mirror, found := strings.CutPrefix(strings.TrimRight(line, "/"), "BaseURI: ")
		if found && mirrorRank(mirror) == 0 {
			return []string{mirror}, nil
		}
	}
	return nil, err
}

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
		if extension := filepath.Ext(entry.Name()); extension == ".list" || extension == ".sources" {
			files = append(files, filepath.Join(parts, entry.Name()))
		}
	}
	for _, file := range files {
		text, err := readOptionalFile(file)
		errRead = errors.Join(errRead, err)
		for _, s := range repository.ParseAptSources(file, text) {
			found, err := mirrorsOfSource(s)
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

// readOptionalFile returns no text for a missing file.
func readOptionalFile(file string) (string, error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(data), err
}

var codenames = []string{"buster", "bullseye", "bookworm", suite, "forky", "duke", "sid"}

// mirrorsOfSource returns the source's URLs that may be Debian mirrors. The suite name "stable" is no evidence,
// because many third-party archives use it too.
func mirrorsOfSource(s repository.AptSource) (mirrors []string, err error) {
	if !slices.Contains(s.Components, "main") {
		return nil, nil
	}
	urls, err := expandMirrorList(s.URL)
	for _, mirror := range urls {
		mirror = strings.TrimRight(mirror, "/")
		isHTTP := strings.HasPrefix(mirror, "http://") || strings.HasPrefix(mirror, "https://")
		if isHTTP && (slices.Contains(codenames, s.Suite) || strings.HasSuffix(mirror, "/debian")) {
			mirrors = append(mirrors, mirror)
		}
	}
	return mirrors, err
}

// expandMirrorList returns the URIs in the apt-transport-mirror(1) list that uri refers to, or else uri itself.
func expandMirrorList(uri string) (uris []string, err error) {
	file, isList := strings.CutPrefix(uri, "mirror+file:")
	if !isList {
		return []string{uri}, nil
	}
	text, err := readOptionalFile(filepath.Clean(file))
	for _, line := range repository.UncommentedLines(text) {
		words := strings.Fields(line)
		if len(words) > 0 {
			uris = append(uris, words[0])
		}
	}
	return uris, err
}
