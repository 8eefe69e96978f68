// Package mirror lists everything that a cluster's machines download at their first boot, so that users can fill a
// mirror for an air-gapped site. Start reading at ListDownloads.
//
// The package reads the same inputs as the machines: node.conf, kubeadm's configuration and the manifests. Deriving
// the list from the spec would duplicate every decision of package plan, and miss new ones. Everything that a step
// downloads must therefore be named in node.conf.
package mirror

import (
	"maps"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/node"
	"muster/internal/plan"
)

// DownloadList lists everything that machines download. Each field is sorted and has no duplicates.
type DownloadList struct {
	// Images are the container image names that the machines pull.
	Images []string
	// Packages are the names that the machines pass to apt or yum. Dependencies are not listed.
	Packages []string
	// URLs are the files to download: package signing keys, binaries, image archives, charts and manifests.
	URLs []string
	// NamedCharts are the arguments of helm pull for each chart from a registry or repository.
	NamedCharts []string
	// KeyCopies are additional URLs at which machines look for the signing keys in URLs. These need not exist.
	KeyCopies []string
	// Sources are the URLs of the package sources that Muster configures.
	Sources []string
	// UsesImageSources is true if a machine also uses the package sources of its OS image.
	UsesImageSources bool
	// Charts are the charts whose images are missing from Images, because Helm renders them on the machine.
	Charts []plan.Addon
	// Manifests are the URLs of manifests whose images are missing from Images, because only the machine downloads
	// them.
	Manifests []string
}

// ListDownloads returns everything that the given machines download. all lists every machine in the cluster.
func ListDownloads(version kube.Version, machines, all []plan.Machine) DownloadList {
	images := stringSet{}
	packages := stringSet{}
	urls := stringSet{}
	namedCharts := stringSet{}
	keyCopies := stringSet{}
	sources := stringSet{}
	manifests := stringSet{}
	charts := map[string]plan.Addon{}
	usesImageSources := false
	for _, m := range machines {
		settings := m.Variables()
		packages.add(profilePackages(m, settings)...)
		packages.add(slices.DeleteFunc(decode.Strings(m.Target.Packages.Extra), isURL)...)
		urls.add(FileURLs(m)...)
		for _, a := range m.Addons {
			if a.Chart.Known() {
				namedCharts.add(a.HelmArguments())
			}
		}
		for _, url := range settings["KEY_URLS"] {
			keyCopies.add(KeyCopyURLs(url, version)...)
		}
		for _, source := range PackageSources(m) {
			if !source.IsIndirect {
				sources.add(source.URL)
			}
		}
		usesImageSources = usesImageSources || UsesOSImageSources(m)
		for _, image := range StaticPodImages(m) {
			images.add(image.Name)
		}
	}
	runsControlPlane := slices.ContainsFunc(machines, func(m plan.Machine) bool { return m.Target.IsControlPlane() })
	for _, m := range all { // cluster workloads can be scheduled on any machine
		if !m.Target.IsControlPlane() {
			continue
		}
		settings := m.Variables()
		images.add(settings["NGINX_IMAGE"]...)
		of := version.ImagesFor(clusterConfiguration(m))
		images.add(of.Everywhere...)
		if runsControlPlane {
			images.add(of.ControlPlane...)
		}
		for _, a := range m.Addons {
			switch text := FileContents(m, a.File); {
			case a.Namespace != "":
				charts[a.Name] = a
			case text == nil:
				manifests.add(a.URL)
			default:
				images.add(containerImageNames(text)...)
			}
		}
	}
	maps.DeleteFunc(keyCopies, func(url string, _ bool) bool { return urls[url] })
	return DownloadList{Images: images.sorted(), Packages: packages.sorted(), URLs: urls.sorted(), KeyCopies: keyCopies.sorted(),
		Sources: sources.sorted(), UsesImageSources: usesImageSources, Manifests: manifests.sorted(), NamedCharts: namedCharts.sorted(),
		Charts: slices.SortedFunc(maps.Values(charts), func(a, b plan.Addon) int { return strings.Compare(a.Name, b.Name) })}
}

// FileURLs returns the URLs of the files that a machine downloads, except the files that gen generates.
func FileURLs(m plan.Machine) []string {
	urls := stringSet{}
	for name, values := range m.Variables() {
		if !generatedFileURLVariables[name] && (strings.HasSuffix(name, "_URL") || strings.HasSuffix(name, "_URLS")) {
			urls.add(values...)
		}
	}
	for _, name := range decode.Strings(m.Target.Packages.Extra) {
		if isURL(name) {
			urls.add(name)
		}
	}
	return urls.sorted()
}

func isURL(text string) bool { return strings.Contains(text, "://") }

// generatedFileURLVariables are the node.conf variables whose URLs point to files that gen generates.
var generatedFileURLVariables = map[string]bool{"RENDEZVOUS_URL": true, "FILES_URL": true}

// stringSet is a set of strings whose add method ignores empty strings and file:// URLs.
type stringSet map[string]bool

func (s stringSet) add(words ...string) {
	for _, word := range words {
		if word != "" && !strings.HasPrefix(word, "file://") {
			s[word] = true
		}
	}
}

func (s stringSet) sorted() []string { return slices.Sorted(maps.Keys(s)) }

// profilePackages returns the packages that a machine installs, except the spec's packages.extra.
func profilePackages(m plan.Machine, settings map[string][]string) []string {
	var all []string
	for _, list := range []string{"PACKAGES_BASE", "PACKAGES_RUNTIME", "PACKAGES_KUBERNETES", "KERNEL_MODULES"} {
		all = append(all, settings[list]...)
	}
	// The first boot needs these packages to download and verify the signing keys.
	if m.Profile.Packages.Manager.V == "apt" && len(settings["KEY_FILES"]) > 0 {
		all = append(all, "ca-certificates", "curl", "gpg")
	}
	return all
}

// FileContents returns the contents of a planned file, or nil.
func FileContents(m plan.Machine, path string) []byte {
	i := slices.IndexFunc(m.Config.Files, func(f node.File) bool { return f.Path == path })
	if i < 0 {
		return nil
	}
	return m.Config.Files[i].Contents
}

// clusterConfiguration returns the ClusterConfiguration that a control plane would pass to kubeadm init.
func clusterConfiguration(m plan.Machine) map[string]any {
	for _, object := range decode.Objects(FileContents(m, plan.InitFile)) {
		if object["kind"] == "ClusterConfiguration" {
			return object
		}
	}
	return nil
}

// injectedImage is the placeholder that Istio's webhook replaces.
const injectedImage = "auto"

// containerImageNames returns the images of all containers and init containers in a manifest.
func containerImageNames(manifest []byte) (all []string) {
	var walk func(value any)
	walk = func(value any) {
		switch value := value.(type) {
		case []any:
			for _, item := range value {
				walk(item)
			}
		case map[string]any:
			for key, below := range value {
				containers, _ := below.([]any)
				if key == "containers" || key == "initContainers" {
					for _, c := range containers {
						container, _ := c.(map[string]any)
						image, _ := container["image"].(string)
						if image != injectedImage {
							all = append(all, image)
						}
					}
				}
				walk(below)
			}
		}
	}
	for _, object := range decode.Objects(manifest) {
		walk(object)
	}
	return all
}
