package profiles

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
)

// Check reports mistakes in the profile that would break every machine. The rules' comments are published in
// internal/spec/RULES.md.
func (p *Profile) Check(problems *problem.List) {
	for _, rule := range []func(*Profile, *problem.List){ruleKubernetesVersionRangeValid, ruleIgnitionNeedsButaneVariant, ruleAbsolutePaths,
		rulePackageVersionSyntaxValid,
		ruleNoUnknownPlaceholders, ruleBinariesNeedURLAndDigest,
		ruleNoWritesToReadOnlyPaths} {
		rule(p, problems)
	}
}

// CheckAll is like Check, but also reports mistakes that affect only some specs. It is meant for authors of profiles.
func (p *Profile) CheckAll(problems *problem.List) {
	p.Check(problems)
	for _, rule := range []func(*Profile, *problem.List){ruleDefaultVersionSupported, ruleContainerdConfigVersionSupported,
		ruleProfileInstallsKubernetes,
		ruleDockerNeedsCRIDockerd,
		ruleIPForwardingEnabled, ruleArchitectureNamesValid, ruleTimeServiceNeedsKindAndConfig, ruleHoldAndExcludeMatchPackageManager} {
		rule(p, problems)
	}
}

// minorVersionPattern extracts MAJOR.MINOR from variants such as v1.34, 1.34.2 and 1.34.x.
var minorVersionPattern = regexp.MustCompile(`^v?(1\.[0-9]+)(\.[0-9x]+)?$`)

// Rule: kubernetes.min and kubernetes.max must be minor versions, and min must not be newer than max.
func ruleKubernetesVersionRangeValid(p *Profile, problems *problem.List) {
	oldest, newest := p.Kubernetes.Min, p.Kubernetes.Max
	readable := true
	for _, v := range []text{oldest, newest} {
		if !v.Set || kube.MinorOf(v.V) > 0 {
			continue
		}
		readable = false
		instead := fmt.Sprintf(`use MAJOR.MINOR, "1.%d" to "1.%d"`, kube.OldestMinor, kube.NewestMinor)
		if m := minorVersionPattern.FindStringSubmatch(v.V); m != nil && kube.MinorOf(m[1]) > 0 {
			instead = fmt.Sprintf("use %q", m[1])
		}
		problems.Errorf(v.At, instead, "%q is not a minor version that this gen supports", v.V)
	}
	if readable && newest.Set && kube.MinorOf(oldest.V) > kube.MinorOf(newest.V) {
		problems.Errorf(oldest.At, "exchange min and max", "the oldest version, %s, is newer than the newest, %s", oldest.V, newest.V)
	}
}

// Rule: A profile with format: ignition must set butane, which selects the Butane variant and version.
func ruleIgnitionNeedsButaneVariant(p *Profile, problems *problem.List) {
	if p.Format.V == "ignition" && !p.Butane.Known() && !p.Extends.Known() { // a merged profile has no extends key
		problems.Errorf(problem.At{Path: "butane", Line: p.Line, Column: p.Column},
			"use, for example, butane: {variant: flatcar, version: 1.1.0}", "is missing")
	}
}

// SchemaPatterns holds the regular expressions for the pattern tags that only profiles use, for the JSON Schema.
// Package spec defines all other patterns.
var SchemaPatterns = map[string]string{"programFolder": binaryDirPattern.String(), "digest": sha256Pattern.String(),
	"minorVersion": `^1\.[0-9]{1,2}$`}

// binaryDirPattern matches an absolute path that needs no quoting in a unit or a script.
var binaryDirPattern = regexp.MustCompile(`^(/[A-Za-z0-9._-]+)+$`)

// Rule: Paths must be absolute. The directories paths.scripts and paths.bin may contain only letters, digits and the
// characters . _ - /.
func ruleAbsolutePaths(p *Profile, problems *problem.List) {
	for _, v := range []text{p.Paths.Scripts, p.Paths.Bin} {
		if v.Set && !binaryDirPattern.MatchString(v.V) {
			problems.Errorf(v.At, "use an absolute path of letters, digits, and . _ - /", "%q is not a directory for binaries", v.V)
		}
	}
	all := append([]text{p.Paths.KubeletEnvironment, p.Paths.IPVSModules, p.Paths.CNIBin, p.Time.Config}, p.Paths.ReadOnly.Items...)
	for _, other := range p.Time.Others.Entries {
		all = append(all, other.Value.Config)
	}
	for _, b := range p.allBinaries() {
		all = append(all, b.Path)
	}
	for _, v := range all {
		if v.Set && !strings.HasPrefix(v.V, "/") {
			problems.Errorf(v.At, "use the full path, which starts with /", "%q is not an absolute path", v.V)
		}
	}
}

// Rule: The files and directories that Muster writes should not be inside a directory listed in paths.readOnly (a
// warning).
func ruleNoWritesToReadOnlyPaths(p *Profile, problems *problem.List) {
	written := []text{p.Paths.Scripts, p.Paths.Bin, p.Paths.KubeletEnvironment, p.Paths.IPVSModules, p.Paths.CNIBin, p.Time.Config}
	for _, b := range p.allBinaries() {
		written = append(written, b.Path)
	}
	for _, f := range p.Files.Items {
		written = append(written, f.Path)
	}
	for _, v := range written {
		for _, dir := range p.Paths.ReadOnly.Items {
			if v.Set && dir.Set && strings.HasPrefix(v.V+"/", dir.V+"/") {
				problems.Warnf(v.At, "use a path below /opt or /etc", "nothing can be written to %s, because %s is read-only", v.V,
					dir.V)
				break
			}
		}
	}
}

// allBinaries returns the binaries that the profile downloads, across all Kubernetes versions.
func (p *Profile) allBinaries() []Binary {
	all := slices.Clone(p.Programs.Items)
	for _, version := range p.Binaries.Entries {
		all = append(all, version.Value.Items...)
	}
	return all
}

// Rule: A package's version must use the syntax of the package manager: kubeadm={version}-* for apt, and
// kubeadm-{version}-* for yum.
func rulePackageVersionSyntaxValid(p *Profile, problems *problem.List) {
	written, right := "-{version}-*", "={version}-*"
	if p.Packages.Manager.V == "yum" {
		written, right = "=", "-"
	}
	for _, name := range slices.Concat(p.Packages.Base.Items, p.Packages.Runtime.Items, p.Packages.Kubernetes.Items) {
		if p.Packages.Manager.Set && strings.Contains(name.V, written) {
			problems.Errorf(name.At, "use "+strings.Replace(name.V, written, right, 1), "%s does not read a version like this",
				p.Packages.Manager.V)
		}
	}
}

var placeholderPattern = regexp.MustCompile(`\{[^{}]*\}`)

// Rule: Package names and URLs may contain only the placeholders {version} and {minor}.
func ruleNoUnknownPlaceholders(p *Profile, problems *problem.List) {
	all := slices.Concat(p.Packages.Base.Items, p.Packages.Runtime.Items, p.Packages.Kubernetes.Items)
	for _, r := range p.Packages.Repositories.Items {
		all = append(all, r.BaseURL)
		for _, key := range r.GPGKeys.Items {
			all = append(all, key.URL)
		}
	}
	for _, b := range p.allBinaries() {
		for _, source := range b.Sources.Entries {
			all = append(all, source.Value.URL)
		}
	}
	for _, v := range all {
		for _, found := range placeholderPattern.FindAllString(v.V, -1) {
			if found != "{version}" && found != "{minor}" {
				problems.Errorf(v.At, "use {version} for MAJOR.MINOR.PATCH, or {minor} for MAJOR.MINOR", "%s stands for nothing here",
					found)
				break
			}
		}
	}
}

var (
	httpURLPattern = regexp.MustCompile(`(?i)^https?://[^\s/]+/\S+$`)
	sha256Pattern  = regexp.MustCompile(`^[0-9A-Fa-f]{64}$`)
)

// Rule: A downloaded binary needs an http or https URL. It also needs a SHA-256 digest, unless the digest is built
// into Muster or the URL contains a placeholder.
func ruleBinariesNeedURLAndDigest(p *Profile, problems *problem.List) {
	for _, b := range p.allBinaries() {
		for _, source := range b.Sources.Entries {
			if url := source.Value.URL; url.Set && !httpURLPattern.MatchString(url.V) {
				problems.Errorf(url.At, "use a URL such as https://dl.k8s.io/release/v1.34.4/bin/linux/amd64/kubeadm",
					"this is not an http or https URL of a file")
			}
			if sum := source.Value.SHA256; sum.Set && !sha256Pattern.MatchString(sum.V) {
				problems.Errorf(sum.At, "use the 64 hexadecimal digits that sha256sum prints for the file",
					"%d characters are not a SHA-256", len(sum.V))
			}
			url := source.Value.URL
			known := b.resolveDownload(source.Value, kube.Version{}).OrFromReleaseArchive().Digest != ""
			if url.Set && !source.Value.SHA256.Known() && !known && !placeholderPattern.MatchString(url.V) {
				problems.Errorf(problem.At{Path: source.Value.Path + ".sha256", Line: source.Value.Line, Column: source.Value.Column},
					"use the 64 hexadecimal digits that sha256sum prints for the file",
					"is missing, and Muster does not know the digest of %s", url.V)
			}
		}
	}
}

// Rule: kubernetes.default must be a version that the profile supports.
func ruleDefaultVersionSupported(p *Profile, problems *problem.List) {
	versions := p.Kubernetes
	version, err := kube.Parse(versions.Default.V)
	for _, e := range p.Binaries.Entries {
		if _, err := kube.Parse(e.Key); err != nil && e.Key != anyVersionKey {
			problems.Errorf(e.At, "", "%v", err)
			return
		}
	}
	pinned := p.PinnedVersions()
	switch oldest, newest := kube.MinorOf(versions.Min.V), kube.MinorOf(versions.Max.V); {
	case !versions.Default.Set:
	case err != nil:
		problems.Errorf(versions.Default.At, "", "%v", err)
	case oldest > 0 && newest >= oldest && !version.Between(oldest, newest):
		problems.Errorf(versions.Default.At, "use a version from min to max, or change these", "%s is not within %s to %s",
			versions.Default.V,
			versions.Min.V, versions.Max.V)
	case len(pinned) > 0 && !slices.Contains(pinned, versions.Default.V):
		problems.Errorf(versions.Default.At, "use one of "+strings.Join(pinned, ", ")+", or add its binaries",
			"there are no binaries of %s", versions.Default.V)
	}
}

// Rule: containerd.configVersion must be 2 or 3.
func ruleContainerdConfigVersionSupported(p *Profile, problems *problem.List) {
	if v := p.Containerd.ConfigVersion; v.Set && v.V != 2 && v.V != 3 {
		problems.Errorf(v.At, "use 2 for containerd 1.x and 2.0, or 3 for 2.1 and later",
			"Muster does not support version %d of containerd's configuration", v.V)
	}
}

// Rule: A profile should install Kubernetes. Otherwise the profile works only with images that have Kubernetes
// preinstalled (a warning).
func ruleProfileInstallsKubernetes(p *Profile, problems *problem.List) {
	names, binaries := p.Packages.Kubernetes, p.Binaries
	unread := (names.Known() && !names.Set) || (binaries.Known() && !binaries.Set)
	if p.Extends.Known() || unread || p.InstallsKubernetes() {
		return
	}
	at := problem.At{Path: "packages.kubernetes", Line: p.Line, Column: p.Column}
	if p.Packages.Known() {
		at.Line, at.Column = p.Packages.Line, p.Packages.Column
	}
	problems.Warnf(at, "set packages.kubernetes or binaries; without them it fits only images that have Kubernetes, "+
		"and specs with packages: {preinstalled: true}", "nothing installs kubeadm, kubelet and kubectl")
}

// Rule: A Docker profile should install cri-dockerd, unless the profile supports only Kubernetes versions before 1.24
// (a warning).
func ruleDockerNeedsCRIDockerd(p *Profile, problems *problem.List) {
	newest := kube.Version{Major: 1, Minor: kube.MinorOf(p.Kubernetes.Max.V)}
	if p.Runtime.Name.V != "docker" || newest.HasDockershim() || p.Extends.Known() ||
		slices.ContainsFunc(p.Brings(), func(name string) bool { return strings.Contains(name, "cri-docker") }) {
		return
	}
	problems.Warnf(p.Runtime.At, "list its package under packages.runtime and its unit under units, or extend debian12-docker",
		"the kubelet reaches Docker only through cri-dockerd from Kubernetes 1.24 on, and nothing installs that")
}

// Rule: sysctl must set net.ipv4.ip_forward to "1", because kubeadm rejects a machine that has IP forwarding disabled.
func ruleIPForwardingEnabled(p *Profile, problems *problem.List) {
	const key = "net.ipv4.ip_forward"
	if value, there := p.Sysctl.Get(key); p.Sysctl.Set && ((!there && !p.Extends.Known()) || value.V == "0") {
		at := value.At
		if !at.Known() {
			at = p.Sysctl.At
		}
		problems.Errorf(at, `set `+key+`: "1"`, "kubeadm refuses a machine that forwards no packets")
	}
}

// architectureAliases maps common architecture names to Muster's names. Muster's names map to "".
var architectureAliases = map[string]string{"amd64": "", "arm64": "", "x86_64": "amd64", "x86-64": "amd64", "aarch64": "arm64",
	"armv8": "arm64"}

// Rule: An architecture must be amd64 or arm64. Aliases such as x86_64 are not accepted.
func ruleArchitectureNamesValid(p *Profile, problems *problem.List) {
	check := func(at problem.At, name string) {
		switch canonical, known := architectureAliases[name]; {
		case !known:
			problems.Errorf(at, "use amd64 or arm64", "%q is not an architecture that Muster supports", name)
		case canonical != "":
			problems.Errorf(at, "use "+canonical, "%s has another name here", name)
		}
	}
	for _, v := range p.Packages.Architectures.Items {
		if v.Set {
			check(v.At, v.V)
		}
	}
	for _, b := range p.allBinaries() {
		for _, source := range b.Sources.Entries {
			check(source.At, source.Key)
		}
	}
}

// Rule: A time service must set both kind and config, or neither.
func ruleTimeServiceNeedsKindAndConfig(p *Profile, problems *problem.List) {
	services := []TimeService{p.Time.TimeService}
	for _, other := range p.Time.Others.Entries {
		services = append(services, other.Value)
	}
	missing := func(s TimeService, key, example string) {
		problems.Errorf(problem.At{Path: s.Path + "." + key, Line: s.Line, Column: s.Column}, "use, for example, "+key+": "+example+
			", or remove both", "kind and config set the time servers together, and one is missing")
	}
	for _, s := range services {
		switch {
		case s.Kind.Set && !s.Config.Known():
			missing(s, "config", "/etc/chrony.conf")
		case s.Config.Set && !s.Kind.Known():
			missing(s, "kind", "chrony")
		}
	}
}

// Rule: packages.hold is allowed only with apt, and a repository's exclude only with yum.
func ruleHoldAndExcludeMatchPackageManager(p *Profile, problems *problem.List) {
	switch hold := p.Packages.Hold; p.Packages.Manager.V {
	case "yum":
		if len(hold.Items) > 0 {
			problems.Errorf(hold.At, "set exclude: ["+strings.Join(decode.Strings(hold), ", ")+"] in the repository that has them",
				"yum does not read hold")
		}
	case "apt":
		for _, r := range p.Packages.Repositories.Items {
			if len(r.Exclude.Items) > 0 {
				problems.Errorf(r.Exclude.At, "set packages.hold: ["+strings.Join(decode.Strings(r.Exclude), ", ")+"]",
					"apt does not read exclude")
			}
		}
	}
}
