package repository

import (
	"bufio"
	"bytes"
	"io"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// File is a file that an apt index lists. A digest is empty if the index does not have it.
type File struct {
	SHA256, SHA512 string
	Size           int64
}

// Digest returns the strongest digest, which apt uses.
func (f File) Digest() string {
	if f.SHA512 != "" {
		return f.SHA512
	}
	return f.SHA256
}

// Algorithm returns the name of Digest's algorithm, as in the paths below by-hash.
func (f File) Algorithm() string {
	if f.SHA512 != "" {
		return "SHA512"
	}
	return "SHA256"
}

// Release is a Release file, or the signed text of an InRelease file.
type Release struct {
	Codename string
	// Lists has the package lists that apt uses, by their paths relative to the Release file.
	Lists map[string]File
	// ByHash is true if the lists are also available under their digests.
	ByHash bool
	// ValidUntil is zero if the file never expires.
	ValidUntil time.Time
}

// ParseRelease skips the lines that it does not understand.
func ParseRelease(text []byte) Release {
	release := Release{Lists: map[string]File{}}
	var field string
	skipsAll := false
	for line := range strings.Lines(string(text)) {
		if line[0] == ' ' {
			release.addList(field, strings.Fields(line))
			continue
		}
		var value string
		field, value, _ = strings.Cut(strings.TrimSpace(line), ":")
		value = strings.TrimSpace(value)
		switch field {
		case "Codename":
			release.Codename = value
		case "No-Support-for-Architecture-all":
			skipsAll = skipsAll || strings.Contains(value, "Packages")
		case "Architectures":
			skipsAll = skipsAll || !slices.Contains(strings.Fields(value), "all")
		case "Acquire-By-Hash":
			release.ByHash = value == "yes"
		case "Valid-Until":
			// apt accepts only UTC, in several spellings. If the date cannot be parsed, the Release file never
			// expires.
			date := strings.TrimRight(strings.TrimSuffix(value, "+0000"), " UTCGMZ")
			release.ValidUntil, _ = time.Parse("Mon, _2 Jan 2006 15:04:05", date)
		}
	}
	if skipsAll { // as apt does, because each architecture's list has these packages too
		maps.DeleteFunc(release.Lists, func(name string, _ File) bool { return strings.Contains(name, "/binary-all/") })
	}
	return release
}

// addList records the words DIGEST SIZE PATH of a line that continues a field.
func (r Release) addList(field string, words []string) {
	if len(words) != 3 {
		return
	}
	list := r.Lists[words[2]]
	switch field {
	case "SHA256":
		list.SHA256 = words[0]
	case "SHA512":
		list.SHA512 = words[0]
	default:
		return
	}
	list.Size, _ = strconv.ParseInt(words[1], 10, 64) // a bad size is harmless, because the digest is verified
	r.Lists[words[2]] = list
}

// Deb is an entry of an apt package list.
type Deb struct {
	File
	Name, Version, Architecture, Priority string
	// Path is relative to the repository's URL.
	Path string
	// Relations are the values of Depends, Pre-Depends and Recommends.
	Relations []string
	// Provides has names without versions.
	Provides []string
}

// maxLineLength limits the memory for a list that has no line breaks.
const maxLineLength = 4 << 20

// Debs returns the entries of an uncompressed package list. An error is the last element.
func Debs(list io.Reader) iter.Seq2[Deb, error] {
	return func(yield func(Deb, error) bool) {
		lines := bufio.NewScanner(list)
		lines.Buffer(nil, maxLineLength)
		var deb Deb
		for lines.Scan() {
			if line := lines.Bytes(); len(line) > 0 {
				deb.setField(line)
				continue
			}
			if deb.Name != "" && !yield(deb, nil) {
				return
			}
			deb = Deb{}
		}
		if deb.Name != "" || lines.Err() != nil {
			yield(deb, lines.Err())
		}
	}
}

func (d *Deb) setField(line []byte) {
	field, value, _ := bytes.Cut(line, []byte(":"))
	value = bytes.TrimSpace(value)
	switch string(field) {
	case "Package":
		d.Name = string(value)
	case "Version":
		d.Version = string(value)
	case "Architecture":
		d.Architecture = string(value)
	case "Priority":
		d.Priority = string(value)
	case "Filename":
		d.Path = string(value)
	case "SHA256":
		d.SHA256 = string(value)
	case "SHA512":
		d.SHA512 = string(value)
	case "Size":
		d.Size, _ = strconv.ParseInt(string(value), 10, 64) // only progress bars use it
	case "Depends", "Pre-Depends", "Recommends":
		d.Relations = append(d.Relations, string(value))
	case "Provides":
		for provided := range strings.SplitSeq(string(value), ",") {
			name, _, _ := strings.Cut(strings.TrimSpace(provided), " ")
			d.Provides = append(d.Provides, name)
		}
	}
}
