package spec

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
)

// AllRegistries is the name in registries whose mirrors are for each registry that has none of its own.
const AllRegistries = "*"

var (
	// nexusPathPattern matches the path that Nexus shows for a repository, also below the usual context paths. Source: "Docker
	// Registry" in Sonatype's manual.
	nexusPathPattern = regexp.MustCompile(`^((?:/nexus[0-9]*)?/repository/([^/]+))(?:/v2)?$`)
	// artifactoryPathPattern matches the paths that Artifactory has for a repository: that of its API, of its files and of
	// its pages.
	artifactoryPathPattern = regexp.MustCompile(
		`^/(?:artifactory(?:/api/(?:docker|oci))?|ui/native|ui/repos/tree/General)/([^/]+)(?:/v2)?$`)
	// harborPagePattern matches the path of a project's page in Harbor, which has the project's number and not its name.
	harborPagePattern = regexp.MustCompile(`^/harbor/projects/[0-9]+(/|$)`)
)

// Mirror is a mirror of a registry. The registry API begins with /v2, and products differ in where the repository's
// name goes.
type Mirror struct {
	// URL is where the names of images are appended, or the host alone.
	URL *url.URL
	// Repository is the name of a repository of Nexus or Artifactory, whose URL ends with /v2. Both also serve it at
	// /v2/NAME: Artifactory by default, and Nexus from 3.83 on with path-based routing.
	Repository string
}

// defaultPortSuffixes has, for each scheme, the end of a host that says nothing new.
var defaultPortSuffixes = map[string]string{"https": ":443", "http": ":80"}

// ParseMirror reads the URL of a mirror. A path is that of a repository of Nexus or Artifactory, or else that of a
// project, which comes after /v2. Any other URL that has /v2 in its path is asked exactly there.
func ParseMirror(text string) Mirror {
	u, err := url.Parse(text)
	if err != nil {
		return Mirror{URL: &url.URL{}} // the rules refuse it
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

// ProjectPath returns what comes between the host and the name of an image, for runtimes that ask only below /v2/. It is
// empty, or begins with a slash. found is false if the mirror serves nothing there.
func (m Mirror) ProjectPath() (project string, found bool) {
	if m.Repository != "" {
		return "/" + m.Repository, true
	}
	project = strings.TrimPrefix(m.URL.Path, "/v2")
	return project, !slices.Contains(strings.Split(project, "/"), "v2")
}

// MirrorURLs returns the URLs of the mirrors that are asked before a registry, in their order. ofHub are a runtime's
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
