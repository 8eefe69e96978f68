package spec

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
)

const ociScheme = "oci://"

// ChartRef identifies a chart in an OCI registry or Helm repository, as helm pull expects it. It is the zero value for
// a chart archive in a file or at a URL.
type ChartRef struct {
	// Chart is oci://HOST/PATH, or the chart's name in the Helm repository whose URL is Repo.
	Chart, Repo, Version string
}

// NewChartRef returns the reference to a chart. If version is empty, it is taken from the tag in oci://HOST/PATH:TAG.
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

// Known reports whether the reference is set.
func (n ChartRef) Known() bool { return n.Chart != "" }

// DigestKey returns the chart's key in kubernetes.digests. The key includes the version, so each new version needs a
// new digest.
func (n ChartRef) DigestKey() string {
	if n.Repo == "" {
		return n.Chart + ":" + n.Version
	}
	return n.Repo + "/" + n.Chart + ":" + n.Version
}

// HelmFlags returns the flags that follow the chart's name on Helm's command line.
func (n ChartRef) HelmFlags() []string {
	if n.Repo == "" {
		return []string{"--version", n.Version}
	}
	return []string{"--repo", n.Repo, "--version", n.Version}
}

// OCIReference returns the chart's registry host, repository and tag. A + in the version becomes _, because tags
// cannot contain +.
func (n ChartRef) OCIReference() (host, repository, tag string) {
	host, repository, _ = strings.Cut(strings.TrimPrefix(n.Chart, ociScheme), "/")
	return host, repository, strings.ReplaceAll(n.Version, "+", "_")
}

// ChartSource is a registry, repository or mirror from which Helm can pull a chart.
type ChartSource struct {
	ChartRef
	// Server is the URL of the repository, or the scheme and host of the registry.
	Server string
	// Mirror is the mirror's URL as listed in spec.registries. It is empty for the chart's upstream source.
	Mirror string
	// Insecure disables TLS certificate verification, and allows plain HTTP for a registry.
	Insecure bool
}

// ChartSources returns the mirrors of a chart's registry in order, followed by the upstream source. Helm only requests
// paths under /v2/, so mirrors that serve other paths are skipped.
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

// exactVersionExpr matches an exact chart version, as opposed to a version range.
const exactVersionExpr = `v?[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?`

var (
	chartVersionPattern   = regexp.MustCompile(`^` + exactVersionExpr + `$`)
	chartDigestKeyPattern = regexp.MustCompile(`^(oci|(?i:https?))://\S+/\S+:` + exactVersionExpr + `$`)
	chartNamePattern      = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
)

// validate checks that the chart, repo and version fit together. The field patterns check repo and version
// individually.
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

// IsWellFormed reports whether the reference is valid enough to be requested from a server.
func (n ChartRef) IsWellFormed() bool {
	ofWhole, _ := n.validate()
	ofPlace, _ := validateChartLocation(n.Chart)
	if n.Repo != "" {
		ofPlace, _ = validateChartRepoURL(n.Repo)
	}
	return ofWhole == "" && ofPlace == "" && chartVersionPattern.MatchString(n.Version)
}
