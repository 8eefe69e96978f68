package spec

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
)

const ociScheme = "oci://"

// NamedChart is a chart as helm pull takes it. It is the zero value for a packed chart in a file or at a URL.
type NamedChart struct {
	// Chart is oci://HOST/PATH, or a name in the repository at the URL Repo.
	Chart, Repo, Version string
}

// NameChart also takes the version from the tag of oci://HOST/PATH:TAG.
func NameChart(chart, repo, version string) NamedChart {
	switch {
	case repo != "":
		return NamedChart{chart, strings.TrimRight(repo, "/"), version}
	case !strings.HasPrefix(chart, ociScheme):
		return NamedChart{}
	}
	chart = strings.TrimRight(chart, "/")
	if colon := strings.LastIndexByte(chart, ':'); colon > strings.LastIndexByte(chart, '/') {
		version = cmp.Or(version, strings.ReplaceAll(chart[colon+1:], "_", "+"))
		chart = chart[:colon]
	}
	return NamedChart{Chart: chart, Version: version}
}

// Known reports whether there is such a chart.
func (n NamedChart) Known() bool { return n.Chart != "" }

// Key is the chart's key in kubernetes.digests. It has the version, so a new version lacks its digest.
func (n NamedChart) Key() string {
	if n.Repo == "" {
		return n.Chart + ":" + n.Version
	}
	return n.Repo + "/" + n.Chart + ":" + n.Version
}

// Flags are those that Helm needs after the chart.
func (n NamedChart) Flags() []string {
	if n.Repo == "" {
		return []string{"--version", n.Version}
	}
	return []string{"--repo", n.Repo, "--version", n.Version}
}

// Image returns the parts of a chart's name in a registry. A tag cannot have the + of a version.
func (n NamedChart) Image() (host, repository, tag string) {
	host, repository, _ = strings.Cut(strings.TrimPrefix(n.Chart, ociScheme), "/")
	return host, repository, strings.ReplaceAll(n.Version, "+", "_")
}

// ChartSource is a place from which Helm can pull a chart.
type ChartSource struct {
	NamedChart
	// Server is the URL of the repository, or the scheme and host of the registry.
	Server string
	// Mirror is the entry of registries that leads here. It is empty for the chart's own place.
	Mirror string
	// Insecure skips the verification of the certificate. A registry may then also speak plain HTTP.
	Insecure bool
}

// ChartSources returns the mirrors of a chart's registry in their order, and last the chart's own place. Helm asks only
// below /v2/, so a mirror that serves nothing there is left out.
func (s Scope) ChartSources(chart NamedChart) (all []ChartSource) {
	var hubMirrors, insecure []string
	for _, lists := range []RegistryLists{s.Containerd.RegistryLists, s.Docker.RegistryLists, s.CRIO.RegistryLists} {
		hubMirrors = append(hubMirrors, decode.Strings(lists.RegistryMirrors)...)
		insecure = append(insecure, decode.Strings(lists.InsecureRegistries)...)
	}
	source := func(chart NamedChart, server, mirror string) ChartSource {
		_, settings, _ := s.RegistryAt(server)
		return ChartSource{chart, server, mirror, settings.Insecure.V || slices.Contains(insecure, strings.TrimPrefix(server, "https://"))}
	}
	if chart.Repo != "" {
		return []ChartSource{source(chart, chart.Repo, "")}
	}
	host, repository, _ := chart.Image()
	for _, text := range s.MirrorsOf(RegistryName(host), hubMirrors) {
		mirror := ParseMirror(text)
		if project, found := mirror.Project(); found {
			copied := NamedChart{Chart: ociScheme + mirror.URL.Host + project + "/" + repository, Version: chart.Version}
			all = append(all, source(copied, mirror.URL.Scheme+"://"+mirror.URL.Host, text))
		}
	}
	if host == DockerHub {
		host = "registry-1.docker.io"
	}
	return append(all, source(chart, "https://"+host, ""))
}

// ChartOnMirror returns the URL of the packed chart on the mirror if its repository is outside the site, or else "". A
// copy of the repository's index would still lead outside.
func (a AirGapped) ChartOnMirror(chart NamedChart, named []Host) string {
	folder := a.OnMirror(chart.Repo, named)
	if folder == chart.Repo {
		return ""
	}
	return folder + "/" + chart.Chart + "-" + chart.Version + ".tgz"
}

// oneVersion matches what Helm takes for one version, and not for a range.
const oneVersion = `v?[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?`

var (
	chartVersion = regexp.MustCompile(`^` + oneVersion + `$`)
	chartKey     = regexp.MustCompile(`^(oci|(?i:https?))://\S+/\S+:` + oneVersion + `$`)
	nameInRepo   = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
)

// mistake says what is wrong with the chart as a whole. The forms check repo and version.
func (n NamedChart) mistake() (what, instead string) {
	switch {
	case n.Repo != "" && (isURL(n.Chart) || strings.HasPrefix(n.Chart, ".") || strings.HasSuffix(n.Chart, ".tgz")):
		return "with repo, chart is only the chart's name", "remove repo, or use only the name"
	case n.Repo != "" && !nameInRepo.MatchString(n.Chart):
		return "this is not the name of a chart", "use only the name, without the alias from helm repo add and its slash"
	case n.Version == "":
		return "the chart needs its version", "add version, which helm show chart prints"
	}
	return "", ""
}

// IsWellFormed reports whether a server can be asked for the chart.
func (n NamedChart) IsWellFormed() bool {
	ofWhole, _ := n.mistake()
	ofPlace, _ := chartMistake(n.Chart)
	if n.Repo != "" {
		ofPlace, _ = chartRepoMistake(n.Repo)
	}
	return ofWhole == "" && ofPlace == "" && chartVersion.MatchString(n.Version)
}
