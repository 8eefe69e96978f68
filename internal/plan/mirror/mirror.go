// Package mirror lists what the machines of a cluster fetch at their first boot, so that a mirror for sites without the
// internet can be filled from it. It reads what the machines read: their settings, kubeadm's configuration and the
// manifests.
//
// A list that is made from the spec would have to repeat every decision of the plan, and would forget the next one.
// So whatever a step fetches has to be named in node.conf.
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

// DownloadList is what machines fetch. Each list is sorted, and has nothing twice.
type DownloadList struct {
	// Images are the names of container images, as the machines ask for them.
	Images []string
	// Packages are what the machines give to apt or yum, which installs their dependencies too.
	Packages []string
	// URLs are the addresses of files: keys of package sources, programs, archives of images, charts and manifests.
	URLs []string
	// NamedCharts are the arguments of helm pull for each chart from a registry or repository.
	NamedCharts []string
	// KeyCopies are further addresses at which machines look for the keys in URLs. They need not exist.
	KeyCopies []string
	// Sources are the addresses of the package sources that muster writes.
	Sources []string
	// UsesImageSources is true if a machine also uses the package sources of its image.
	UsesImageSources bool
	// Charts are those whose images are not in Images, because Helm makes their manifests on the machine.
	Charts []plan.Addon
	// Manifests are the addresses of those whose images are not in Images, because the machine fetches the manifest.
	Manifests []string
}

// ListDownloads returns what some machines of a cluster fetch. all are the machines of the whole cluster.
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
			keyCopies.add(keyURLsPerMinorVersion(url, version)...)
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
	for _, m := range all { // what the cluster runs can be on every machine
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
			switch text := fileContents(m, a.File); {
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

// FileURLs returns the URLs of the files that a machine fetches, without those that gen itself writes.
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

// generatedFileURLVariables has the settings with addresses of what gen itself writes.
var generatedFileURLVariables = map[string]bool{"RENDEZVOUS_URL": true, "FILES_URL": true}

// stringSet has words that are not empty, and addresses that are on no image.
type stringSet map[string]bool

func (s stringSet) add(words ...string) {
	for _, word := range words {
		if word != "" && !strings.HasPrefix(word, "file://") {
			s[word] = true
		}
	}
}

func (s stringSet) sorted() []string { return slices.Sorted(maps.Keys(s)) }

// profilePackages returns the packages that a machine installs, without the spec's own.
func profilePackages(m plan.Machine, settings map[string][]string) []string {
	var all []string
	for _, list := range []string{"PACKAGES_BASE", "PACKAGES_RUNTIME", "PACKAGES_KUBERNETES", "KERNEL_MODULES"} {
		all = append(all, settings[list]...)
	}
	if m.Profile.Packages.Manager.V == "apt" && len(settings["KEY_FILES"]) > 0 { // what fetches and checks the keys
		all = append(all, "ca-certificates", "curl", "gpg")
	}
	return all
}

// fileContents returns a file of a machine, or nil.
func fileContents(m plan.Machine, path string) []byte {
	i := slices.IndexFunc(m.Config.Files, func(f node.File) bool { return f.Path == path })
	if i < 0 {
		return nil
	}
	return m.Config.Files[i].Contents
}

// clusterConfiguration returns what a control plane would give to kubeadm init.
func clusterConfiguration(m plan.Machine) map[string]any {
	for _, object := range decode.Objects(fileContents(m, plan.InitFile)) {
		if object["kind"] == "ClusterConfiguration" {
			return object
		}
	}
	return nil
}

// containerImageNames returns the images of a manifest's containers.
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
						all = append(all, image)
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
