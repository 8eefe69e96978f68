package spec

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/kube"
	"muster/profiles"
)

// The rules in this file check the Kubernetes version, and the binaries that machines download for it.
var (
	versionTargetRules  = []func(*validator, Target){ruleProfileSupportsKubernetesVersion, ruleBinaryDigestsKnown}
	versionClusterRules = []func(*validator){ruleKubernetesVersionValid, ruleNoUnusedDigests, ruleKubernetesMinorVersionKnown,
		ruleKubernetesVersionNotEndOfLife}
)

// Rule: kubernetes.version must be a well-formed version that this release of Muster accepts.
func ruleKubernetesVersionValid(v *validator) {
	version := v.Spec.Kubernetes.Version
	read, err := kube.Parse(version.V)
	if err == nil || !version.Set {
		return
	}
	what, instead, _ := strings.Cut(err.Error(), ": ")
	if profile := v.facts.Profiles[v.foundingProfile()].Profile; profile != nil {
		spelled, pinned := kube.Spelled(version.V), profile.PinnedVersions()
		if tested := profile.SuggestedKubernetesVersion(); strings.TrimLeft(version.V, "vV") == tested.MinorNumber() {
			spelled = tested.String() // suggest the tested patch, because the newest may be untested
		}
		meant, unspelled := kube.Parse(spelled)
		switch {
		case read != kube.Version{}: // the version is well-formed but unknown
			instead = supportedVersionAdvice(profile)
		case unspelled == nil && profile.SupportsVersion(meant) && (len(pinned) == 0 || slices.Contains(pinned, spelled)):
			instead = "use " + spelled
		default:
			instead = "use vMAJOR.MINOR.PATCH, such as " + profile.Kubernetes.Default.V
		}
	}
	v.errorf(version.At, instead, "%s", what)
}

// Rule: Each machine's profile must support the cluster's Kubernetes version.
func ruleProfileSupportsKubernetesVersion(v *validator, t Target) {
	profile := v.profile(t)
	if profile == noProfile || !v.versionKnown || profile.SupportsVersion(v.version) {
		return
	}
	at := v.Spec.Kubernetes.Version.At
	if founding := v.facts.Profiles[v.foundingProfile()].Profile; founding != nil && founding.SupportsVersion(v.version) {
		at = t.Profile.At // the version fits the founder's profile, so blame this profile
	}
	instead := supportedVersionAdvice(profile)
	if !v.version.Known() {
		instead += fmt.Sprintf("; to try this one, create a profile {extends: %s, name: mine, description: my own, kubernetes: {max: "+
			"%q}}", t.Profile.V, v.version.MinorNumber())
	}
	v.errorf(at, instead, "the profile %s does not fit %s", t.Profile.V, v.version)
}

// supportedVersionAdvice returns advice that names the Kubernetes versions that a profile supports.
func supportedVersionAdvice(p *profiles.Profile) string {
	if pinned := formatNewestPinnedVersions(p); pinned != "" {
		return "use " + pinned + ", or another profile"
	}
	return fmt.Sprintf("use a version from v%s to v%s, or another profile", p.Kubernetes.Min.V, p.Kubernetes.Max.V)
}

// formatNewestPinnedVersions lists, for each minor version, the newest patch whose digests are known. It returns ""
// for a profile that installs Kubernetes from packages.
func formatNewestPinnedVersions(p *profiles.Profile) string {
	newest := map[int]kube.Version{}
	for _, text := range p.PinnedVersions() {
		if version, err := kube.Parse(text); err == nil && version.Compare(newest[version.Minor]) > 0 {
			newest[version.Minor] = version
		}
	}
	var all []string
	for _, minor := range slices.Sorted(maps.Keys(newest)) {
		all = append(all, newest[minor].String())
	}
	return strings.Join(all, " or ")
}

// Rule: The Kubernetes minor version should be known to this release of Muster. A newer version is treated like the
// newest known version (a warning).
func ruleKubernetesMinorVersionKnown(v *validator) {
	if v.versionKnown && !v.version.Known() {
		v.warnf(v.Spec.Kubernetes.Version.At, "use a newer gen, or read what changed in "+v.version.MinorNumber(),
			"this gen does not know Kubernetes %s, and treats it like 1.%d", v.version.MinorNumber(), kube.NewestMinor)
	}
}

// Rule: The digest of each binary that a machine downloads must be built into Muster or listed in kubernetes.digests.
func ruleBinaryDigestsKnown(v *validator, t Target) {
	profile, at := v.profile(t), v.Spec.Kubernetes.Version.At
	if !v.versionKnown || !profile.SupportsVersion(v.version) || t.Packages.Preinstalled.V || v.answered(at) {
		return
	}
	programs, complete := profile.BinaryDownloads(v.version, t.Architecture.V)
	var missing, ways []string
	for _, program := range programs {
		if _, given := v.Spec.Kubernetes.Digests.Get(program.URL); !given && program.URL != "" &&
			program.OrFromReleaseArchive().Digest == "" {
			missing = append(missing, program.URL)
		}
	}
	if complete && len(missing) == 0 {
		return
	}
	if pinned := formatNewestPinnedVersions(profile); pinned != "" {
		ways = append(ways, "use "+pinned)
	}
	if complete {
		slices.Sort(missing)
		ways = append(ways, "add those of "+strings.Join(missing, " and ")+" to kubernetes.digests, as "+
			v.problems.Hints.Command("pin")+" prints them")
	}
	v.errorf(at, strings.Join(ways, ", or "), "the profile %s has no digests of the binaries of %s", t.Profile.V, v.version)
}

// Rule: kubernetes.digests must list only binaries and charts that some machine downloads. Charts from an OCI registry
// or a Helm repository are exempt, because a later spec file may override the chart's version.
func ruleNoUnusedDigests(v *validator) {
	for _, e := range v.Spec.Kubernetes.Digests.Entries {
		if chartDigestKeyPattern.MatchString(e.Key) {
			continue
		}
		fetches := func(t Target) bool {
			programs, _ := v.profile(t).BinaryDownloads(v.version, t.Architecture.V)
			fetched := slices.ContainsFunc(programs, func(p profiles.BinaryDownload) bool { return p.URL == e.Key })
			return (fetched || v.downloadsKeepalivedFrom(t, e.Key)) && !t.Packages.Preinstalled.V
		}
		isChart := func(r HelmRelease) bool { return r.Chart.V == e.Key && !r.Chart.Known() }
		if v.versionKnown && !slices.ContainsFunc(v.Spec.CNI.Releases(), isChart) && !slices.ContainsFunc(v.targets, fetches) {
			v.errorf(e.At, "remove it, or correct the URL", "no machine fetches this binary for %s", v.version)
		}
	}
}

// Rule: The Kubernetes version should not be past its end of life, unless a machine's profile is meant only for old
// versions (a notice).
func ruleKubernetesVersionNotEndOfLife(v *validator) {
	if v.facts.Now.IsZero() || !v.versionKnown || v.version.IsSupported(v.facts.Now) || v.problems.Failed() {
		return
	}
	used := map[*profiles.Profile]bool{}
	for _, t := range v.targets {
		used[v.profile(t)] = true
	}
	var all []kube.Version
	for profile := range used {
		version := profile.SuggestedKubernetesVersion()
		if !version.IsSupported(v.facts.Now) {
			version = profile.Newest()
		}
		all = append(all, version)
	}
	if len(all) == 0 {
		return
	}
	const supportedMinors = 3
	var instead string
	switch newest := slices.MinFunc(all, kube.Version.Compare); {
	case newest.IsSupported(v.facts.Now):
		instead = "use " + newest.String() + " for a new cluster; to upgrade a running one, see docs/operate/upgrade.md"
	case newest.Minor > kube.NewestMinor-supportedMinors: // The version was supported when this gen was released.
		instead = "update gen: with this one, the spec's profiles support no version that still gets them"
	default:
		return
	}
	v.noticef(v.Spec.Kubernetes.Version.At, instead, "Kubernetes %s has had no security fixes since %s", v.version.MinorNumber(),
		v.version.EndOfLifeDate())
}
