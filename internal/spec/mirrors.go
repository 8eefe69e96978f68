package spec

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
)

// AllRegistries is the wildcard key in spec.registries. Its mirrors apply to every registry without mirrors of its
// own.
const AllRegistries = "*"

var (
	// nexusPathPattern matches the URL path of a Nexus repository, with or without one of the common context paths.
	// Source: "Docker Registry" in Sonatype's manual.
	nexusPathPattern = regexp.MustCompile(`^((?:/nexus[0-9]*)?/repository/([^/]+))(?:/v2)?$`)
	// artifactoryPathPattern matches the URL paths of an Artifactory repository: its API, its files and its web pages.
	artifactoryPathPattern = regexp.MustCompile(
		`^/(?:artifactory(?:/api/(?:docker|oci))?|ui/native|ui/repos/tree/General)/([^/]+)(?:/v2)?$`)
	// harborPagePattern matches the URL path of a project's web page in Harbor, which contains the project's number
	// instead of its name.
	harborPagePattern = regexp.MustCompile(`^/harbor/projects/[0-9]+(/|$)`)
)

// Mirror is the parsed URL of a registry mirror. Registry products differ in whether the repository name comes before
// or after the API prefix /v2.
type Mirror struct {
	// URL is the base URL to which image names are appended. It may consist of only the host.
	URL *url.URL
	// Repository is the name of a Nexus or Artifactory repository, in which case URL ends with /v2. The repository is
	// also served at /v2/NAME: by default in Artifactory, and with path-based routing in Nexus 3.83 and later.
	Repository string
}

// defaultPortSuffixes maps each URL scheme to the port suffix that can be omitted from a host.
var defaultPortSuffixes = map[string]string{"https": ":443", "http": ":80"}

// ParseMirror parses the URL of a registry mirror. It recognizes the repository paths of Nexus and Artifactory. Any
// other path is taken as a project name and placed after /v2, unless the path already contains /v2.
func ParseMirror(text string) Mirror {
	u, err := url.Parse(text)
	if err != nil {
		return Mirror{URL: &url.URL{}} // a rule reports invalid URLs
	}
	u.Host = strings.TrimSuffix(strings.ToLower(u.Host), defaultPortSuffixes[u.Scheme])
	u.Path, u.RawPath = strings.TrimRight(u.Path, "/"), ""
	exact := slices.Contains(strings.Split(u.Path, "/"), "v2")
	mirror := Mirror{URL: u}
	if found := nexusPathPattern.FindStringSubmatch(u.Path); found != nil && found[2] != "v2" {
		u.Path, mirror.Repository = found[1]+"/v2", found[2]
	} else if found := artifactoryPathPattern.FindStringSubmatch(u.Path); found != nil && found[1] != "v2" {
		mirror.Repository = found[1]
		if !exact {
			u.Path = "/artifactory/api/docker/" + found[1] + "/v2"
		}
	} else if u.Path != "" && !exact {
		u.Path = "/v2" + u.Path
	}
	return mirror
}

// ProjectPath returns the path between the host and the image name, for runtimes that only request paths under /v2/.
// The path is empty or begins with a slash. found is false if the mirror is not served under /v2/.
func (m Mirror) ProjectPath() (project string, found bool) {
	if m.Repository != "" {
		return "/" + m.Repository, true
	}
	project = strings.TrimPrefix(m.URL.Path, "/v2")
	return project, !slices.Contains(strings.Split(project, "/"), "v2")
}

// MirrorURLs returns the mirrors that are tried before a registry, in order. dockerHubMirrors holds the runtime's
// registryMirrors.
func (s Scope) MirrorURLs(registry string, dockerHubMirrors []string) []string {
	var own, forAll []string
	if registry == DockerHub {
		own = slices.Clone(dockerHubMirrors)
	}
	hasOwn := len(own) > 0
	for _, e := range s.Registries.Entries {
		switch NormalizeRegistryName(e.Key) {
		case registry:
			own = append(own, decode.Strings(e.Value.Mirrors)...)
			hasOwn = hasOwn || e.Value.Mirrors.Set
		case AllRegistries:
			forAll = decode.Strings(e.Value.Mirrors)
		}
	}
	isMirror := func(address string) bool { name, _, _ := s.FindRegistryByURL(address); return name == registry }
	if hasOwn || slices.ContainsFunc(forAll, isMirror) {
		return own
	}
	return forAll
}
