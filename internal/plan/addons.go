package plan

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/base/yamltext"
	"muster/internal/node"
	"muster/internal/spec"
)

// Addon is a manifest that kubectl applies or, if Namespace is set, a chart that Helm installs.
type Addon struct {
	Name, Namespace string
	// File is the add-on's path on control planes. If URL is set, the machine downloads the file from URL and verifies
	// it against SHA256.
	File, URL, SHA256 string
	// Values is the path of the chart's Helm values file, or empty.
	Values string
	// Chart is set for a chart from a registry or repository. Helm tries Sources in order, unless URL points to a copy
	// of the chart.
	Chart   spec.ChartRef
	Sources []spec.ChartSource
	// DefaultNamespace is the namespace for manifest objects that do not set one.
	DefaultNamespace string
}

// HelmArguments returns the shell-quoted Helm arguments that select the add-on's chart.
func (a Addon) HelmArguments() string {
	words := append([]string{a.Chart.Chart}, a.Chart.HelmFlags()...)
	for i, word := range words {
		words[i] = shell.QuoteIfNeeded(word)
	}
	return strings.Join(words, " ")
}

func (a Addon) chartKey() string {
	if !a.Chart.Known() {
		return ""
	}
	return a.Chart.DigestKey()
}

// planAddons adds the CNI plugin's charts and the spec's add-ons to control planes. The machine that ran kubeadm init
// installs them.
func (m *machine) planAddons() {
	m.markCNIInterfacesUnmanaged()
	if !m.IsControlPlane() {
		return
	}
	s := m.Cluster.Spec
	var all []Addon
	network := s.CNIReleases()
	for i, release := range network {
		if !release.Chart.Known() {
			release.Chart.V = m.urlMirror().BuiltinURL(release.Chart.V)
		}
		if i == len(network)-1 { // the earlier charts only install CRDs
			release.Values = spec.Free{At: release.At, V: m.chart.merged(), Set: true}
		}
		all = append(all, m.addChartAddon(len(all), release))
	}
	ofNetwork := len(network)
	for _, manifest := range s.Manifests.Items {
		a := m.addManifestAddon(len(all), manifest)
		a.DefaultNamespace = manifest.Namespace.V
		all = append(all, a)
	}
	for _, release := range s.AddonReleases() {
		all = append(all, m.addChartAddon(len(all), release))
	}
	if ofNetwork > 0 {
		file := m.addPrivilegedNamespaces(releaseNamespaces(network)...)
		all, ofNetwork = append([]Addon{{Name: path.Base(file), File: file}}, all...), ofNetwork+1
	}
	m.addons = append(m.addons, all...)
	if len(all) == 0 {
		return
	}
	m.setAddonVariables(all)
	m.planChartPulls(all)
	m.conf.set("ADDONS_OF_NETWORK", fmt.Sprint(ofNetwork))
	if len(network)+len(s.Charts.Items) > 0 {
		url, sha256 := s.Helm.DownloadSource(m.Architecture.V)
		if !s.Helm.URL.Set {
			url = m.urlMirror().BuiltinURL(url)
		}
		m.conf.set("HELM_URL", m.urlMirror().SpecURL(url))
		m.conf.set("HELM_SHA256", sha256)
	}
}

func (m *machine) setAddonVariables(all []Addon) {
	column := func(of func(Addon) string) (values []string) {
		for _, a := range all {
			values = append(values, of(a))
		}
		return values
	}
	setIfUsed := func(name string, values []string) {
		if slices.Max(values) != "" {
			m.conf.setList(name, values)
		}
	}
	m.conf.setList("ADDON_NAMES", column(func(a Addon) string { return a.Name }))
	m.conf.setList("ADDON_NAMESPACES", column(func(a Addon) string { return a.Namespace }))
	m.conf.setList("ADDON_FILES", column(func(a Addon) string { return a.File }))
	m.conf.setList("ADDON_URLS", column(func(a Addon) string { return a.URL }))
	m.conf.setList("ADDON_SHA256", column(func(a Addon) string { return a.SHA256 }))
	m.conf.setList("ADDON_VALUES", column(func(a Addon) string { return a.Values }))
	setIfUsed("ADDON_CHARTS", column(Addon.chartKey))
	setIfUsed("ADDON_DEFAULT_NAMESPACES", column(func(a Addon) string { return a.DefaultNamespace }))
}

// releaseNamespaces returns the namespaces of the Helm releases, plus kube-system for kube-proxy.
func releaseNamespaces(releases []spec.HelmRelease) []string {
	names := []string{"kube-system"}
	for _, r := range releases {
		if !slices.Contains(names, r.Namespace) {
			names = append(names, r.Namespace)
		}
	}
	return names
}

// markCNIInterfacesUnmanaged stops networkd and NetworkManager from managing the interfaces and routing rules of
// Cilium and Calico. It writes the files for both services. For flannel, the profiles provide such files.
func (m *machine) markCNIInterfacesUnmanaged() {
	var name string
	var interfaces []string
	switch cni := m.Cluster.Spec.CNI; {
	case cni.Cilium.Known():
		name, interfaces = "cilium", []string{"cilium_*", "lxc*"}
	case cni.Calico.Known():
		name, interfaces = "calico", []string{"cali*", "vxlan.calico"}
		if m.Cluster.DualStack() {
			interfaces = append(interfaces, "vxlan-v6.calico")
		}
	default:
		return
	}
	at := m.Cluster.Spec.CNI.At
	m.addText("/etc/systemd/network/05-muster-"+name+".network",
		"[Match]\nName="+strings.Join(interfaces, " ")+"\n\n[Link]\nUnmanaged=yes\n", at)
	m.addText("/etc/systemd/networkd.conf.d/muster-"+name+".conf", "[Network]\nManageForeignRoutingPolicyRules=no\n", at)
	// NetworkManager reads its files in alphabetical order. The zz- prefix prevents a profile's file from replacing
	// this list.
	m.addText("/etc/NetworkManager/conf.d/zz-muster-"+name+".conf",
		"[keyfile]\nunmanaged-devices+=interface-name:"+strings.Join(interfaces, ";interface-name:")+"\n", at)
}

// addonsDir is the subdirectory for the add-ons' manifests and charts.
const addonsDir = "addons"

func (m *machine) addManifestAddon(i int, manifest spec.Manifest) Addon {
	file := fmt.Sprintf("%02d.yaml", i)
	if manifest.URL.Set {
		return Addon{Name: manifest.URL.V, File: path.Join(manifests, addonsDir, file), URL: m.urlMirror().SpecURL(manifest.URL.V),
			SHA256: manifest.SHA256.V}
	}
	return Addon{Name: path.Base(manifest.File.V), File: m.copyAddonFile(file, manifest.File)}
}

func (m *machine) addChartAddon(i int, release spec.HelmRelease) Addon {
	a := Addon{Name: release.Name, Namespace: release.Namespace}
	file := fmt.Sprintf("%02d.tgz", i)
	a.File = path.Join(manifests, addonsDir, file)
	switch {
	case release.Named.Known():
		a.Chart = release.Named
		a.SHA256 = release.SHA256
		a.URL = m.urlMirror().ChartURL(a.Chart)
		if a.URL == "" {
			a.Sources = m.chartSources(a.Chart)
		}
	case strings.Contains(release.Chart.V, "://"):
		a.URL = m.urlMirror().SpecURL(release.Chart.V)
		a.SHA256 = release.SHA256
	default:
		a.File = m.copyAddonFile(file, release.Chart)
	}
	if !release.Values.Set {
		return a
	}
	text, err := yamltext.MarshalQuoted(release.Values.V)
	if err != nil {
		m.problems.Errorf(release.Values.At, "", "the values cannot be written: %v", err)
	}
	a.Values = m.addManifest(node.File{Path: path.Join(addonsDir, fmt.Sprintf("%02d.values.yaml", i)), Mode: 0o600,
		Contents: text, At: release.At})
	return a
}

// copyAddonFile copies a file from next to the spec to the machine, and returns its path on the machine. Only root can
// read the copy, because it may contain secrets.
func (m *machine) copyAddonFile(name string, source spec.Value[string]) string {
	data, err := m.ReadFile(source.V)
	if err != nil {
		m.problems.Errorf(source.At, "name a file next to the spec", "%s cannot be read: %v", source.V, err)
	}
	return m.addManifest(node.File{Path: path.Join(addonsDir, name), Mode: 0o600, Contents: data, Source: source.V, At: source.At})
}
