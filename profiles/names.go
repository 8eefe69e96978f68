package profiles

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
)

// IsPath reports whether a value of the spec's profile field is a file path rather than the name of a built-in
// profile.
func IsPath(profile string) bool {
	return strings.HasPrefix(profile, "./") || strings.HasPrefix(profile, "../") || strings.HasPrefix(profile, "/")
}

// LooksLikePath reports whether a profile name is probably a path that lacks the leading ./, or a URL. advice is the
// suggested fix.
func LooksLikePath(profile string) (advice string, looks bool) {
	if strings.Contains(profile, "://") {
		return "download the file, and use its path", true
	}
	return "use ./" + profile, strings.Contains(profile, "/") || strings.HasSuffix(profile, ".yaml")
}

// osNamePattern matches the OS name at the start of a profile's name.
var osNamePattern = regexp.MustCompile(`^[a-z]*`)

// nonAlphanumericPattern matches the characters that never appear in the OS part of a profile's name.
var nonAlphanumericPattern = regexp.MustCompile(`[^a-z0-9]`)

// UnknownNameAdvice returns the suggested fix for a profile name that is not built in.
func UnknownNameAdvice(name string, names []string) string {
	near := problem.Nearest(name, names)
	if near != "" && problem.Distance(name, near) <= 2 { // probably a typo
		return "did you mean " + near + "?"
	}
	const own = "for another OS create mine.yaml, with extends: %s and what differs, and select it with " +
		"profile: ./mine.yaml; see docs/reference/generated/profile.md"
	called := osNamePattern.FindString(strings.ToLower(name))
	related := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return called == "" || osNamePattern.FindString(n) != called })
	if len(related) == 0 && near != "" {
		related = []string{near}
	}
	if len(related) == 0 {
		return "gen profiles lists all names; " + fmt.Sprintf(own, "NAME")
	}
	letters := nonAlphanumericPattern.ReplaceAllString(strings.ToLower(name), "") // ubuntu-24.04 becomes ubuntu2404
	closer := slices.DeleteFunc(slices.Clone(related), func(n string) bool { return !strings.HasPrefix(n, letters) })
	if len(closer) > 0 {
		related = closer
	}
	last := len(related) - 1
	meant := strings.TrimPrefix(strings.Join(related[:last], ", ")+" or "+related[last], " or ")
	return "did you mean " + meant + "? Or " + fmt.Sprintf(own, related[0])
}

// descriptorPath matches the names under which a shell passes a pipe, as with <(…).
var descriptorPath = regexp.MustCompile(`^/dev/stdin$|^/(dev|proc/[^/]+)/fd/\d+$`)

// ResolveRelativePath resolves name relative to the directory of file, which is a spec or a profile. A pipe counts as
// a file in the working directory. An absolute name is returned unchanged.
func ResolveRelativePath(file, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	if descriptorPath.MatchString(file) {
		return filepath.Clean(name)
	}
	return filepath.Join(filepath.Dir(file), name)
}
