package download

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/urltext"
	"muster/internal/decode"
)

// Source is a file whose publisher may replace it.
type Source struct {
	// URL may have * in its last name, for a version that the list of checksums fills in.
	URL string
	// Checksums is the URL of a list of checksums: the output of sha256sum or sha512sum, with or without --tag, or
	// the stream metadata of Fedora CoreOS, which has the whole URL too.
	Checksums string
	// SHA256 takes the place of that list.
	SHA256 string
}

// FetchSource returns the path of what a source has today, and the file's own name.
func (c *Cache) FetchSource(ctx context.Context, s Source) (path, name string, err error) {
	found := checksumEntry{url: s.URL, digest: s.SHA256}
	if s.SHA256 == "" {
		list, err := c.FetchIndex(ctx, s.Checksums)
		if err != nil {
			return "", "", err
		}
		if found, err = s.findChecksumEntry(list); err != nil {
			return "", "", err
		}
	}
	path, err = c.FetchByDigest(ctx, found.url, found.digest)
	return path, URLBaseName(found.url), err
}

// checksumEntry is one file of a list. Only stream metadata has its URL.
type checksumEntry struct{ name, url, digest string }

func (s Source) findChecksumEntry(list []byte) (checksumEntry, error) {
	pattern := URLBaseName(s.URL)
	wild := strings.Contains(pattern, "*")
	all := parseChecksumList(list)
	found := map[string]checksumEntry{}
	for name, l := range all {
		matches, _ := path.Match(strings.NewReplacer(`[`, `\[`, `?`, `\?`, `\`, `\\`).Replace(pattern), name) // that is well formed
		// The list of a single file may call "latest" by its version.
		if matches || (!wild && len(all) == 1 && strings.HasPrefix(s.Checksums, s.URL+".")) {
			found[name] = l
		}
	}
	names := slices.Sorted(maps.Keys(found))
	switch {
	case len(names) == 0:
		return checksumEntry{}, fmt.Errorf("%s has no SHA-256 or SHA-512 digest of %s", urltext.Hide(s.Checksums), pattern)
	case len(names) > 1:
		return checksumEntry{}, fmt.Errorf("%s has several files like %s: %q and %q", urltext.Hide(s.Checksums), pattern, names[0],
			names[1])
	}
	l := found[names[0]]
	switch {
	case l.url != "":
	case wild:
		l.url = s.URL[:strings.LastIndexByte(s.URL, '/')+1] + l.name
	default:
		l.url = s.URL
	}
	return l, nil
}

var (
	checksumLinePattern       = regexp.MustCompile(`^([0-9a-fA-F]+)\s+\*?(\S.*)$`)
	taggedChecksumLinePattern = regexp.MustCompile(`^SHA2?-?(?:256|512) ?\((.+)\) ?= ?([0-9a-fA-F]+)$`)
)

// parseChecksumList returns the files of a list by their last names. It passes over other digests, comments and signatures.
func parseChecksumList(list []byte) map[string]checksumEntry {
	all := map[string]checksumEntry{}
	add := func(l checksumEntry) {
		if newHashForDigest(l.digest) != nil {
			all[l.name] = l
		}
	}
	list = decode.ToUTF8(list)
	var stream any
	if json.Unmarshal(list, &stream) == nil {
		walkStreamArtifacts(stream, add)
		return all
	}
	for line := range strings.Lines(strings.TrimPrefix(string(list), "\ufeff")) {
		line = strings.TrimSpace(line)
		if m := checksumLinePattern.FindStringSubmatch(line); m != nil {
			add(checksumEntry{name: path.Base(m[2]), digest: m[1]})
		} else if m := taggedChecksumLinePattern.FindStringSubmatch(line); m != nil {
			add(checksumEntry{name: path.Base(m[1]), digest: m[2]})
		}
	}
	return all
}

func walkStreamArtifacts(value any, add func(checksumEntry)) {
	object, _ := value.(map[string]any)
	location, _ := object["location"].(string)
	digest, _ := object["sha256"].(string)
	if location != "" {
		add(checksumEntry{name: URLBaseName(location), url: location, digest: digest})
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		walkStreamArtifacts(object[key], add)
	}
}
