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

// Copy is something that a mirror needs.
type Copy struct {
	// From is where its publisher has it, and To where machines ask for it. From is empty if the spec has the only name
	// that gen knows for it: it is on no mirror, or gen does not know its publisher.
	From, To string
	// Suite is that of a source for apt, with its components.
	Suite string
	// Repo and Version are those of a chart.
	Repo, Version string
}

// copies has nothing twice.
type copies map[Copy]bool

func (c copies) add(from, to, suite string) {
	if from == to {
		from = ""
	}
	c[Copy{From: from, To: to, Suite: suite}] = true
}

func (c copies) sorted() []Copy {
	return slices.SortedFunc(maps.Keys(c), func(a, b Copy) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), cmp.Compare(a.Suite, b.Suite),
			cmp.Compare(a.Version, b.Version))
	})
}

// ImageCopies returns the container images of some machines. all are the machines of the whole cluster.
func ImageCopies(cluster *spec.Cluster, machines, all []plan.Machine) []Copy {
	controlPlane := all[slices.IndexFunc(all, func(m plan.Machine) bool { return m.Target.IsControlPlane() })] // a spec has one
	everywhere, ofControlPlanes := SharedImages(controlPlane)
	originals := originalImages(cluster, controlPlane)
	found := copies{}
	for _, m := range machines {
		for _, image := range ImagesOf(m, everywhere, ofControlPlanes) {
			found.add(fullName(cmp.Or(originals[image.Name], image.Name)), pulledAs(m, image.Name), "")
		}
	}
	return found.sorted()
}

// originalImages returns the publishers' names of the images that a spec can rename, by the names in the cluster.
func originalImages(cluster *spec.Cluster, controlPlane plan.Machine) map[string]string {
	configuration := clusterConfiguration(controlPlane)
	own := controlPlane.Version.ImagesFor(configuration)
	usual := controlPlane.Version.ImagesFor(withoutKey(configuration, "imageRepository"))
	published := slices.Concat(usual.ControlPlane, usual.Everywhere)
	originals := plan.FlannelOriginals(cluster.Spec.CNI.Flannel)
	for i, name := range slices.Concat(own.ControlPlane, own.Everywhere) {
		originals[name] = published[i]
	}
	return originals
}

// withoutKey returns a copy of a mapping without a key, at any depth.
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

// fullName returns the name of an image with its registry, and with a tag or a digest but not both.
func fullName(image string) string {
	name, err := reference.ParseDockerRef(image)
	if err != nil {
		return image
	}
	return name.String()
}

// RegistryOf returns the registry in the name of an image. It returns "" for a text that is no such name.
func RegistryOf(image string) string {
	name, err := reference.ParseDockerRef(image)
	if err != nil {
		return ""
	}
	return spec.NormalizeRegistryName(reference.Domain(name))
}

// pulledAs returns the name of an image at the first place where a machine asks for it.
func pulledAs(m plan.Machine, image string) string {
	registry := RegistryOf(image)
	mirrors := OfRegistry(m, registry)
	if registry == "" || len(mirrors) == 0 {
		return fullName(image)
	}
	first := spec.ParseMirror(mirrors[0])
	project, found := first.ProjectPath()
	if !found { // no name of an image leads to this path
		return fullName(image)
	}
	_, rest, _ := strings.Cut(fullName(image), "/")
	return first.URL.Host + project + "/" + rest
}

// ChartCopies returns the charts that some machines have from registries and repositories.
func ChartCopies(machines []plan.Machine) []Copy {
	found := copies{}
	for _, m := range machines {
		for _, a := range m.Addons {
			switch chart := a.Chart; {
			case !chart.Known():
			case a.URL != "":
				found[Copy{From: chart.Chart, To: a.URL, Repo: chart.Repo, Version: chart.Version}] = true
			case a.Sources[0].Mirror != "":
				found[Copy{From: chart.Chart, To: a.Sources[0].Chart, Version: chart.Version}] = true
			default:
				found.add("", chart.DigestKey(), "")
			}
		}
	}
	return found.sorted()
}

// SourceCopies returns the package sources of some machines, with their architectures in place of the variables.
func SourceCopies(cluster *spec.Cluster, machines []plan.Machine) []Copy {
	found := copies{}
	for _, m := range machines {
		architecture := m.Target.Architecture.V
		rpm := RPMArchitectures[architecture]
		fill := strings.NewReplacer("$(ARCH)", architecture, "$basearch", rpm, "${basearch}", rpm).Replace
		for _, s := range Sources(m) {
			if s.IsIndirect || !isWeb(s.URL) {
				continue
			}
			from, _ := cluster.Spec.AirGapped.UpstreamURL(s.URL)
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

// RPMArchitectures has rpm's names of the architectures.
var RPMArchitectures = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

func isWeb(url string) bool {
	return strings.HasPrefix(url, "https://") || strings.HasPrefix(url, "http://")
}

// FileCopies returns the files of some machines. Several copies of a key may have one destination, which needs them
// all.
func FileCopies(cluster *spec.Cluster, machines []plan.Machine) []Copy {
	found := copies{}
	for _, m := range machines {
		settings := m.Variables()
		originals := originalFiles(m, settings)
		urls := slices.DeleteFunc(Files(m), func(url string) bool { // ChartCopies has these
			return slices.ContainsFunc(m.Addons, func(a plan.Addon) bool { return a.Chart.Known() && a.URL == url })
		})
		for _, url := range settings["KEY_URLS"] {
			urls = append(urls, copiesOfKey(url, m.Version)...)
		}
		for _, url := range urls {
			from := originals[url]
			if original, known := cluster.Spec.AirGapped.UpstreamURL(url); known {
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

// originalFiles returns the publishers' URLs of the files that gen recognizes by a digest or a fingerprint, by the
// URLs on the machine.
func originalFiles(m plan.Machine, settings map[string][]string) map[string][]string {
	originals := map[string][]string{}
	if url, digest := (spec.Helm{}).DownloadSource(m.Target.Architecture.V); slices.Contains(settings["HELM_SHA256"], digest) {
		originals[settings["HELM_URL"][0]] = []string{url}
	}
	published := map[string]string{}
	for _, r := range m.Profile.Packages.Repositories.Items {
		for _, key := range r.GPGKeys.Items {
			published[key.Fingerprint.V] = m.Version.Fill(key.URL.V)
		}
	}
	for i, url := range settings["KEY_URLS"] {
		original := published[settings["KEY_FINGERPRINTS"][i]]
		if !isWeb(original) {
			continue
		}
		ofMinors := copiesOfKey(url, m.Version)
		if len(ofMinors) == 0 {
			originals[url] = append(copiesOfKey(original, m.Version), original)
			continue
		}
		for _, own := range append(ofMinors, url) {
			originals[own] = []string{withMinorOf(original, own)}
		}
	}
	return originals
}
