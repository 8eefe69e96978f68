package spec

import (
	"cmp"
	"time"

	"muster/profiles"
)

// Facts is what defaults and rules need to know and do not find in the spec. The caller fills it in, so this package
// reads no files.
type Facts struct {
	// Builtin are the names of the built-in profiles, and other names by which they are found.
	Builtin []string
	// Profiles are the profiles that could be read, by the text that the spec has for them. A name that is not here
	// is an unknown profile. A path that is not here could not be read, which is reported already.
	Profiles map[string]ProfileFacts
	// ReadFile reads a file that the spec names, by its path from the spec. Without it the rules do not look at these
	// files.
	ReadFile func(name string) ([]byte, error)
	// Snippets has the content of the snippets of each node and pool, by its path in the spec.
	Snippets map[string]SnippetContent
	// Now is the current time. Without it, as for Muster's own examples, no rule says that a version is out of support,
	// or that a value is the manual's.
	Now time.Time
}

// ProfileFacts is a profile for the rules, which read the profile itself.
type ProfileFacts struct {
	Profile *profiles.Profile
	// Socket is where the kubelet finds the container runtime. Package plan knows the default of each runtime.
	Socket string
	// DefaultVersion is the Kubernetes version if the spec sets none.
	DefaultVersion string
}

// FactsOf returns the facts of a profile whose container runtime has a socket.
func FactsOf(p *profiles.Profile, socket string) ProfileFacts {
	return ProfileFacts{Profile: p, Socket: socket, DefaultVersion: p.Kubernetes.Default.V}
}

// noProfile stands for a profile that is unknown, or could not be read.
var noProfile = &profiles.Profile{}

// profile returns the profile of a machine, or noProfile.
func (v *validator) profile(t Target) *profiles.Profile {
	return cmp.Or(v.facts.Profiles[t.Profile.V].Profile, noProfile)
}

// Beside returns the path of a file that the spec names, as seen from the current folder.
func Beside(spec, name string) string { return profiles.ResolveRelativePath(spec, name) }
