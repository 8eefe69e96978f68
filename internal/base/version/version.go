// Package version identifies the Muster release that a binary was built from. The result is the same for a clone and a
// source archive, and for go build and make. Start reading at Current.
//
// The release comes from the first available source:
//
//   - a linker flag that make sets
//   - archived.txt, which git archive fills in
//   - Go's build info
//
// The build info alone is not enough. Go records no commit in a git worktree, and refuses to read a clone that another
// user owns.
package version

import (
	_ "embed"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// gitArchiveLine is filled in by git archive with the commit, its date, and the output of git describe. In a clone it
// still contains git's placeholders.
//
//go:embed archived.txt
var gitArchiveLine string

// stamped has the same format as gitArchiveLine, and make sets it through the linker (mk/version.sh). It is needed
// because Go records no commit in a git worktree, and refuses to read a clone that another user owns.
var stamped string

// Release identifies a version of Muster's source, and the Go that built it.
type Release struct {
	// Version is the tag, or a Go pseudo-version for an untagged commit. It ends in +dirty if there were uncommitted
	// changes.
	Version string `json:"version"`
	Commit  string `json:"commit,omitempty"`
	// Date is the commit date, in UTC.
	Date string `json:"date,omitempty"`
	// Go is the version of Go that built the binary. Another one builds another rendezvous, and may compress differently.
	Go string `json:"go,omitempty"`
}

// Current returns the release that the running binary was built from.
func Current() Release {
	r := currentSource()
	r.Go = runtime.Version()
	return r
}

func currentSource() Release {
	for _, line := range []string{stamped, gitArchiveLine} {
		if r, ok := parseVersionLine(line); ok {
			return r
		}
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Release{Version: unknownVersion}
	}
	return releaseFromBuildInfo(info)
}

const unknownVersion = "(unknown)"

func (r Release) String() string {
	if r.Commit == "" {
		return r.Version
	}
	return r.Version + ", commit " + r.Commit + " of " + r.Date
}

// IsOlderThan reports whether r is older than other. It returns false if either version is unknown.
func (r Release) IsOlderThan(other Release) bool {
	return semver.IsValid(r.Version) && semver.IsValid(other.Version) && semver.Compare(r.Version, other.Version) < 0
}

// describeSuffixPattern matches the suffix that git describe appends to a tag for a later commit, such as -3-g1a2b3c4.
var describeSuffixPattern = regexp.MustCompile(`-[0-9]+-g[0-9a-f]+$`)

const dirtySuffix = "+dirty"

// parseVersionLine parses a line of the form "COMMIT DATE [TAG] [+dirty]".
func parseVersionLine(line string) (Release, bool) {
	words := strings.Fields(line)
	if len(words) < 2 || len(words[0]) != 40 {
		return Release{}, false
	}
	date, err := time.Parse(time.RFC3339, words[1])
	if err != nil {
		return Release{}, false
	}
	date = date.UTC()
	r := Release{Commit: words[0], Date: date.Format(time.RFC3339)}
	words, changed := words[2:], ""
	if n := len(words); n > 0 && words[n-1] == dirtySuffix {
		words, changed = words[:n-1], dirtySuffix
	}
	tag := strings.Join(words, "")
	r.Version = tag
	if !semver.IsValid(tag) || describeSuffixPattern.MatchString(tag) {
		r.Version = module.PseudoVersion("", describeSuffixPattern.ReplaceAllString(tag, ""), date, r.Commit[:12])
	}
	r.Version += changed
	return r, true
}

// releaseFromBuildInfo returns the release that the Go toolchain recorded in the binary.
func releaseFromBuildInfo(info *debug.BuildInfo) Release {
	r := Release{Version: info.Main.Version}
	if r.Version == "" || r.Version == "(devel)" {
		r.Version = unknownVersion
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			r.Commit = s.Value
		case "vcs.time":
			r.Date = s.Value
		}
	}
	return r
}
