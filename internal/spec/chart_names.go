package spec

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
)

const ociScheme = "oci://"

// ChartRef is a chart as helm pull takes it. It is the zero value for a packed chart in a file or at a URL.
type ChartRef struct {
	// Chart is oci://HOST/PATH, or a name in the repository at the URL Repo.
	Chart, Repo, Version string
}

// NewChartRef also takes the version from the tag of oci://HOST/PATH:TAG.
func NewChartRef(chart, repo, version string) ChartRef {
	switch {
	case repo != "":
		return ChartRef{chart, strings.TrimRight(repo, "/"), version}
	case !strings.HasPrefix(chart, ociScheme):
		return ChartRef{}
	}
	chart = strings.TrimRight(chart, "/")
	if colon := strings.LastIndexByte(chart, ':'); colon > strings.LastIndexByte(chart, '/') {
		version = cmp.Or(version, strings.ReplaceAll(chart[colon+1:], "_", "+"))
		chart = chart[:colon]
	}
	return ChartRef{Chart: chart, Version: version}
}

// Known reports whether there is such a chart.
func (n ChartRef) Known() bool { return n.Chart != "" }

// DigestKey is the chart's key in kubernetes.digests. It has the version, so a new version lacks its digest.
func (n ChartRef) DigestKey() string {
	if n.Repo == "" {
		return n.Chart + ":" + n.Version
	}
	return n.Repo + "/" + n.Chart + ":" + n.Version
}

// HelmFlags are those that Helm needs after the chart.
func (n ChartRef) HelmFlags() []string {
	if n.Repo == "" {
		return []string{"--version", n.Version}
	}
	return []string{"--repo", n.Repo, "--version", n.Version}
}

// OCIReference returns the parts of a chart's name in a registry. A tag cannot have the + of a version.
func (n ChartRef) OCIReference() (host, repository, tag string) {
	host, repository, _ = strings.Cut(strings.TrimPrefix(n.Chart, ociScheme), "/")
	return host, repository, strings.ReplaceAll(n.Version, "+", "_")
}

// ChartSource is a place from which Helm can pull a chart.
type ChartSource struct {
	ChartRef
	// Server is the URL of the repository, or the scheme and host of the registry.
	Server string
	// Mirror is the entry of registries that leads here. It is empty for the chart's own place.
	Mirror string
	// Insecure skips the verification of the certificate. A registry may then also speak plain HTTP.
	Insecure bool
}

// ChartSources returns the mirrors of a chart's registry in their order, and last the chart's own place. Helm asks only
// below /v2/, so a mirror that serves nothing there is left out.
func (s Scope) ChartSources(chart ChartRef) (all []ChartSource) {
	var hubMirrors, insecure []string
	for _, lists := range []RegistryLists{s.Containerd.RegistryLists, s.Docker.RegistryLists, s.CRIO.RegistryLists} {
		hubMirrors = append(hubMirrors, decode.Strings(lists.RegistryMirrors)...)
		insecure = append(insecure, decode.Strings(lists.InsecureRegistries)...)
	}
	source := func(chart ChartRef, server, mirror string) ChartSource {
		_, settings, _ := s.FindRegistryByURL(server)
		return ChartSource{chart, server, mirror, settings.Insecure.V || slices.Contains(insecure, strings.TrimPrefix(server, "https://"))}
	}
	if chart.Repo != "" {
		return []ChartSource{source(chart, chart.Repo, "")}
	}
	host, repository, _ := chart.OCIReference()
	for _, text := range s.MirrorURLs(NormalizeRegistryName(host), hubMirrors) {
		mirror := ParseMirror(text)
		if project, found := mirror.ProjectPath(); found {
			copied := ChartRef{Chart: ociScheme + mirror.URL.Host + project + "/" + repository, Version: chart.Version}
			all = append(all, source(copied, mirror.URL.Scheme+"://"+mirror.URL.Host, text))
		}
	}
	if host == DockerHub {
		host = "registry-1.docker.io"
	}
	return append(all, source(chart, "https://"+host, ""))
}

// ChartMirrorURL returns the URL of the packed chart on the mirror if its repository is outside the site, or else "". A
// copy of the repository's index would still lead outside.
func (a AirGapped) ChartMirrorURL(chart ChartRef, named []Host) string {
	dir := a.MirrorURL(chart.Repo, named)
	if dir == chart.Repo {
		return ""
	}
	return dir + "/" + chart.Chart + "-" + chart.Version + ".tgz"
}

// exactVersionExpr matches what Helm takes for one version, and not for a range.
const exactVersionExpr = `v?[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?`

var (
	chartVersionPattern   = regexp.MustCompile(`^` + exactVersionExpr + `$`)
	chartDigestKeyPattern = regexp.MustCompile(`^(oci|(?i:https?))://\S+/\S+:` + exactVersionExpr + `$`)
	chartNamePattern      = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
)

// validate says what is wrong with the chart as a whole. The forms check repo and version.
func (n ChartRef) validate() (what, instead string) {
	switch {
	case n.Repo != "" && (isURL(n.Chart) || strings.HasPrefix(n.Chart, ".") || strings.HasSuffix(n.Chart, ".tgz")):
		return "with repo, chart is only the chart's name", "remove repo, or use only the name"
	case n.Repo != "" && !chartNamePattern.MatchString(n.Chart):
		return "this is not the name of a chart", "use only the name, without the alias from helm repo add and its slash"
	case n.Version == "":
		return "the chart needs its version", "add version, which helm show chart prints"
	}
	return "", ""
}

// IsWellFormed reports whether a server can be asked for the chart.
func (n ChartRef) IsWellFormed() bool {
	ofWhole, _ := n.validate()
	ofPlace, _ := validateChartLocation(n.Chart)
	if n.Repo != "" {
		ofPlace, _ = validateChartRepoURL(n.Repo)
	}
	return ofWhole == "" && ofPlace == "" && chartVersionPattern.MatchString(n.Version)
}
