package profiles

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
)

// IsPath reports whether a value of profile is the path of a file, and not the name of a built-in profile.
func IsPath(profile string) bool {
	return strings.HasPrefix(profile, "./") || strings.HasPrefix(profile, "../") || strings.HasPrefix(profile, "/")
}

// LooksLikePath reports whether somebody meant a path, but did not write ./ before it. The advice is what to write.
func LooksLikePath(profile string) (advice string, looks bool) {
	if strings.Contains(profile, "://") {
		return "download the file, and use its path", true
	}
	return "use ./" + profile, strings.Contains(profile, "/") || strings.HasSuffix(profile, ".yaml")
}

// osNamePattern finds the name of the operating system at the start of a profile's name.
var osNamePattern = regexp.MustCompile(`^[a-z]*`)

// nonAlphanumericPattern finds characters that a profile's name does not have in its part for the operating system.
var nonAlphanumericPattern = regexp.MustCompile(`[^a-z0-9]`)

// UnknownNameAdvice returns the advice for a name that no built-in profile has.
func UnknownNameAdvice(name string, names []string) string {
	near := problem.Nearest(name, names)
	if near != "" && problem.Distance(name, near) <= 2 { // a typing error
		return "did you mean " + near + "?"
	}
	const own = "for another OS create mine.yaml, with extends: %s and what differs, and select it with " +
		"profile: ./mine.yaml; see docs/profile.md"
	called := osNamePattern.FindString(strings.ToLower(name))
	related := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return called == "" || osNamePattern.FindString(n) != called })
	if len(related) == 0 && near != "" {
		related = []string{near}
	}
	if len(related) == 0 {
		return "gen profiles lists all names; " + fmt.Sprintf(own, "NAME")
	}
	letters := nonAlphanumericPattern.ReplaceAllString(strings.ToLower(name), "") // ubuntu-24.04 is ubuntu2404
	closer := slices.DeleteFunc(slices.Clone(related), func(n string) bool { return !strings.HasPrefix(n, letters) })
	if len(closer) > 0 {
		related = closer
	}
	last := len(related) - 1
	meant := strings.TrimPrefix(strings.Join(related[:last], ", ")+" or "+related[last], " or ")
	return "did you mean " + meant + "? Or " + fmt.Sprintf(own, related[0])
}

// ResolveRelativePath returns the path of a file that a spec or profile names, as seen from the current folder.
func ResolveRelativePath(file, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(file), name)
}
