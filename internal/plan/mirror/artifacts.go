package mirror

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"muster/internal/plan"
	"muster/internal/spec"
)

// Artifact is a container image, chart, package source or file that must be copied to a mirror.
type Artifact struct {
	// From is the upstream location, and To is the location that machines download from. From is empty if the artifact
	// is not mirrored, or if gen does not know its upstream.
	From, To string
	// Suite is an apt source's suite, followed by its components.
	Suite string
	// Repo and Version are set only for charts.
	Repo, Version string
}

type artifactSet map[Artifact]bool

func (c artifactSet) add(from, to, suite string) {
	if from == to {
		from = ""
	}
	c[Artifact{From: from, To: to, Suite: suite}] = true
}

func (c artifactSet) sorted() []Artifact {
	return slices.SortedFunc(maps.Keys(c), func(a, b Artifact) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), cmp.Compare(a.Suite, b.Suite),
			cmp.Compare(a.Version, b.Version))
	})
}

// ImageArtifacts returns the container images that the given machines pull. all lists every machine in the cluster.
func ImageArtifacts(cluster *spec.Cluster, machines, all []plan.Machine) []Artifact {
	// A valid spec has a control plane.
	controlPlane := all[slices.IndexFunc(all, func(m plan.Machine) bool { return m.Target.IsControlPlane() })]
	allNodeImages, controlPlaneImages := ClusterImages(controlPlane)
	originals := upstreamImageNames(cluster, controlPlane)
	found := artifactSet{}
	for _, m := range machines {
		for _, image := range MachineImages(m, allNodeImages, controlPlaneImages) {
			found.add(normalizeImageName(cmp.Or(originals[image.Name], image.Name)), mirroredImageName(m, image.Name), "")
		}
	}
	return found.sorted()
}

// upstreamImageNames maps the names of the images that a spec can override to their upstream names.
func upstreamImageNames(cluster *spec.Cluster, controlPlane plan.Machine) map[string]string {
	configuration := clusterConfiguration(controlPlane)
	own := controlPlane.Version.ImagesFor(configuration)
	defaults := controlPlane.Version.ImagesFor(withoutKey(configuration, "imageRepository"))
	upstream := slices.Concat(defaults.ControlPlane, defaults.Everywhere)
	originals := plan.FlannelOriginals(cluster.Spec.CNI.Flannel)
	for i, name := range slices.Concat(own.ControlPlane, own.Everywhere) {
		originals[name] = upstream[i]
	}
	return originals
}

// withoutKey returns a copy of a map with the key removed at every depth.
func withoutKey(mapping map[string]any, unwanted string) map[string]any {
	kept := maps.Clone(mapping)
	delete(kept, unwanted)
	for key, value := range kept {
		if inner, is := value.(map[string]any); is {
			kept[key] = withoutKey(inner, unwanted)
		}
	}
	return kept
}

// normalizeImageName returns an image's fully qualified name, with a tag or a digest but not both.
func normalizeImageName(image string) string {
	name, err := reference.ParseDockerRef(image)
	if err != nil {
		return image
	}
	return name.String()
}

// ImageRegistry returns the registry part of an image name, or "" if the name is invalid.
func ImageRegistry(image string) string {
	name, err := reference.ParseDockerRef(image)
	if err != nil {
		return ""
	}
	return spec.NormalizeRegistryName(reference.Domain(name))
}

// mirroredImageName returns an image's name on the first mirror that the machine tries, or its normalized name if
// there is no mirror.
func mirroredImageName(m plan.Machine, image string) string {
	registry := ImageRegistry(image)
	mirrors := RegistryMirrorURLs(m, registry)
	if registry == "" || len(mirrors) == 0 {
		return normalizeImageName(image)
	}
	first := spec.ParseMirror(mirrors[0])
	project, found := first.ProjectPath()
	if !found { // the mirror's path cannot be expressed in an image name
		return normalizeImageName(image)
	}
	_, rest, _ := strings.Cut(normalizeImageName(image), "/")
	return first.URL.Host + project + "/" + rest
}

// ChartArtifacts returns the charts that the given machines get from registries and repositories.
func ChartArtifacts(machines []plan.Machine) []Artifact {
	found := artifactSet{}
	for _, m := range machines {
		for _, a := range m.Addons {
			switch chart := a.Chart; {
			case !chart.Known():
			case a.URL != "":
				found[Artifact{From: chart.Chart, To: a.URL, Repo: chart.Repo, Version: chart.Version}] = true
			case a.Sources[0].Mirror != "":
				found[Artifact{From: chart.Chart, To: a.Sources[0].Chart, Version: chart.Version}] = true
			default:
				found.add("", chart.DigestKey(), "")
			}
		}
	}
	return found.sorted()
}

// PackageSourceArtifacts returns the package sources of the given machines, with architecture variables such as
// $basearch expanded.
func PackageSourceArtifacts(cluster *spec.Cluster, machines []plan.Machine) []Artifact {
	found := artifactSet{}
	for _, m := range machines {
		architecture := m.Target.Architecture.V
		rpm := RPMArchitectures[architecture]
		fill := strings.NewReplacer("$(ARCH)", architecture, "$basearch", rpm, "${basearch}", rpm).Replace
		for _, s := range PackageSources(m) {
			if s.IsIndirect || !isHTTPURL(s.URL) {
				continue
			}
			from, _ := cluster.Spec.URLMirror(nil).UpstreamURL(s.URL)
			for _, r := range m.Profile.Packages.Repositories.Items {
				if from == "" && r.Name.V == s.Name {
					from = m.Version.Fill(r.BaseURL.V)
				}
			}
			found.add(fill(from), fill(s.URL), fill(s.Suite))
		}
	}
	return found.sorted()
}

// RPMArchitectures maps Go's architecture names to rpm's.
var RPMArchitectures = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

func isHTTPURL(url string) bool {
	return strings.HasPrefix(url, "https://") || strings.HasPrefix(url, "http://")
}

// FileArtifacts returns the files that the given machines download. Several upstream versions of a signing key may
// share one destination, which must then contain all of them.
func FileArtifacts(cluster *spec.Cluster, machines []plan.Machine) []Artifact {
	found := artifactSet{}
	for _, m := range machines {
		settings := m.Variables()
		originals := upstreamFileURLs(m, settings)
		urls := slices.DeleteFunc(FileURLs(m), func(url string) bool { // ChartArtifacts lists the charts
			return slices.ContainsFunc(m.Addons, func(a plan.Addon) bool { return a.Chart.Known() && a.URL == url })
		})
		for _, url := range settings["KEY_URLS"] {
			urls = append(urls, KeyCopyURLs(url, m.Version)...)
		}
		for _, url := range urls {
			from := originals[url]
			if original, known := cluster.Spec.URLMirror(nil).UpstreamURL(url); known {
				from = []string{original}
			}
			if len(from) == 0 {
				found.add("", url, "")
			}
			for _, original := range from {
				found.add(original, url, "")
			}
		}
	}
	return found.sorted()
}

// upstreamFileURLs maps the machine's download URLs to upstream URLs, for the files that gen recognizes by digest or
// key fingerprint.
func upstreamFileURLs(m plan.Machine, settings map[string][]string) map[string][]string {
	originals := map[string][]string{}
	if url, digest := (spec.Helm{}).DownloadSource(m.Target.Architecture.V); slices.Contains(settings["HELM_SHA256"], digest) {
		originals[settings["HELM_URL"][0]] = []string{url}
	}
	upstream := map[string]string{}
	for _, r := range m.Profile.Packages.Repositories.Items {
		for _, key := range r.GPGKeys.Items {
			upstream[key.Fingerprint.V] = m.Version.Fill(key.URL.V)
		}
	}
	for i, url := range settings["KEY_URLS"] {
		original := upstream[settings["KEY_FINGERPRINTS"][i]]
		if !isHTTPURL(original) {
			continue
		}
		ofMinors := KeyCopyURLs(url, m.Version)
		if len(ofMinors) == 0 {
			originals[url] = append(KeyCopyURLs(original, m.Version), original)
			continue
		}
		for _, own := range append(ofMinors, url) {
			originals[own] = []string{replaceMinorVersion(original, own)}
		}
	}
	return originals
}
