package advice

import (
	"regexp"
	"slices"

	"muster/internal/plan"
	"muster/internal/spec"
	"muster/profiles"
)

// containerdVersionRules compare the versions of containerd and Kubernetes.
var containerdVersionRules = []func(*checker, plan.Machine){ruleContainerdVersionSupported}

// containerd1PackagePattern matches an apt or yum package name that pins containerd to version 1.x.
var containerd1PackagePattern = regexp.MustCompile(`^(moby-containerd|containerd|containerd\.io)[=-]([0-9]+:)?1\.`)

// Rule: From Kubernetes 1.38 on, machines should run containerd 2. The kubelet still starts with containerd 1.x, but
// that combination is unsupported (a warning).
func ruleContainerdVersionSupported(c *checker, m plan.Machine) {
	if m.Version.SupportsContainerd1() || m.Runtime.Name != "containerd" {
		return
	}
	const what = "Kubernetes %s no longer supports containerd 1.x, which %s has"
	extra := m.Target.Packages.Extra
	isOld := func(name spec.Value[string]) bool { return containerd1PackagePattern.MatchString(name.V) }
	if i := slices.IndexFunc(extra.Items, isOld); i >= 0 {
		c.warn(extra.Items[i].At, "use a version 2.x of containerd.io", what, m.Version.MinorNumber(), "this package")
		return
	}
	if !m.Profile.HasContainerd1() || m.Profile.RuntimeVersionWith(extra) == "" {
		return
	}
	profile, newer := m.Target.Profile, m.Profile.Containerd.NewerProfile
	instead := "set profile: " + newer.V
	switch {
	case !newer.Set:
		instead = "install containerd 2 with the profile's packages.runtime, and set its runtimeVersion"
	case profiles.IsPath(profile.V):
		instead = "set extends: " + newer.V + " in the profile"
	}
	c.warn(profile.At, instead, what, m.Version.MinorNumber(), "the profile "+profile.V)
}
