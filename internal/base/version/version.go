// Package version tells which release of Muster a program is. The answer is the same for every way to build it: from a
// clone, from a source archive, by Go alone or by make.
//
// It has three sources, because Go alone records nothing in a git worktree, and refuses to look into a clone of
// another user: Go's record, archived.txt, which git archive fills in, and what make gives the linker.
package version

import (
	_ "embed"
	"regexp"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// gitArchiveLine is a line that git archive fills in: the commit, its date, and the tag that git describe finds. In a clone
// it still holds git's placeholders.
//
//go:embed archived.txt
var gitArchiveLine string

// stamped is the same line for a program that make builds (mk/version.sh). Go itself knows no commit in a git
// worktree, and refuses to look for one in a clone of another user.
var stamped string

// Release is one state of Muster's source.
type Release struct {
	// Version is that of the tag, or one that Go makes up for a commit without a tag. It ends in +dirty if files were
	// changed since.
	Version string `json:"version"`
	Commit  string `json:"commit,omitempty"`
	// Date is the commit's, in UTC.
	Date string `json:"date,omitempty"`
}

// Current is the release that the running program was built from.
func Current() Release {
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

// IsOlderThan reports whether r is known to be an older release than the other one.
func (r Release) IsOlderThan(other Release) bool {
	return semver.IsValid(r.Version) && semver.IsValid(other.Version) && semver.Compare(r.Version, other.Version) < 0
}

// describeSuffixPattern is what git describe adds to the tag for a later commit.
var describeSuffixPattern = regexp.MustCompile(`-[0-9]+-g[0-9a-f]+$`)

const dirtySuffix = "+dirty"

// parseVersionLine reads a line of a commit, its date, the tag if there is one, and +dirty if files were changed.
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

// releaseFromBuildInfo takes what Go wrote into the program.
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
