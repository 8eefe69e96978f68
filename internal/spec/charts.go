package spec

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
)

// HelmRelease is a chart that Helm installs or upgrades under a release name.
type HelmRelease struct {
	At
	Name, Namespace string
	// Chart is the local path or URL of the chart archive. If Named is set, Named identifies the chart instead.
	Chart Value[string]
	Named ChartRef
	// VersionAt is the position of the chart's version in the spec, for charts whose digest belongs in
	// kubernetes.digests.
	VersionAt At
	SHA256    string
	Values    Free
}

// cniPlugin describes a CNI plugin that is installed with Helm charts.
type cniPlugin struct {
	// knownVersions lists the versions whose digests are built into Muster, newest first.
	knownVersions []string
	// oldestMinor is the oldest minor version that a spec can select by number. Older charts use different values.
	oldestMinor int
	// charts returns the charts of a version, in installation order.
	charts func(version string) []HelmRelease
}

var (
	ciliumPlugin = cniPlugin{[]string{"1.20.2", "1.19.5"}, 14, ciliumReleases}
	calicoPlugin = cniPlugin{[]string{"v3.32.1"}, 26, calicoReleases}
)

const (
	ciliumURL       = "https://helm.cilium.io/"
	calicoURL       = "https://github.com/projectcalico/calico/releases/download/"
	calicoNamespace = "tigera-operator"
)

// chartDigests maps the URLs of upstream chart archives to their SHA-256 digests.
var chartDigests = map[string]string{
	ciliumURL + "cilium-1.20.2.tgz":                            "b2afd87b7f75f875f92a14559f14f59b7babbb479d968e3fd625a20bf30ec20e",
	ciliumURL + "cilium-1.19.5.tgz":                            "56b60445a2c650b387ce2edb13cfd8d83219a9da693b0523915dba8be451a29e",
	calicoURL + "v3.32.1/crd.projectcalico.org.v1-v3.32.1.tgz": "0fa7fa4fc7df7942f6a2472d7ac52a26929b6864c9f3563034e2284c6fcce6f0",
	calicoURL + "v3.32.1/tigera-operator-v3.32.1.tgz":          "563f75f29bdbb13dde13a1d51244b96f42b4fe0eef5be763fb55fa9756f31c93",
}

// newUpstreamRelease returns the release for a CNI plugin's upstream chart. The chart's URL has no position, because
// it does not come from the spec.
func newUpstreamRelease(name, namespace, url string) HelmRelease {
	return HelmRelease{Name: name, Namespace: namespace, Chart: Value[string]{V: url, Set: true}, SHA256: chartDigests[url]}
}

func ciliumReleases(version string) []HelmRelease {
	return []HelmRelease{newUpstreamRelease("cilium", "kube-system", ciliumURL+"cilium-"+version+".tgz")}
}

// calicoReleases returns the chart of the Tigera operator. From Calico 3.32 on, the separate CRD chart comes first.
func calicoReleases(version string) []HelmRelease {
	url := func(chart string) string { return calicoURL + version + "/" + chart + "-" + version + ".tgz" }
	operator := newUpstreamRelease("calico", calicoNamespace, url("tigera-operator"))
	if _, minor := parseMajorMinor(version); minor < 32 {
		return []HelmRelease{operator}
	}
	return []HelmRelease{newUpstreamRelease("calico-crds", calicoNamespace, url("crd.projectcalico.org.v1")), operator}
}

// releaseVersionPattern matches a version such as v1.2.3 or 1.2.3-rc.1.
var releaseVersionPattern = regexp.MustCompile(`^[vV]?(\d{1,3})\.(\d{1,3})\.\d{1,3}(-[a-z]+\.\d{1,2})?$`)

// parseMajorMinor returns the major and minor number of a version, or zeros if the version is invalid.
func parseMajorMinor(version string) (major, minor int) {
	if parts := releaseVersionPattern.FindStringSubmatch(version); parts != nil {
		major, _ = strconv.Atoi(parts[1]) // the pattern matches only digits
		minor, _ = strconv.Atoi(parts[2])
	}
	return major, minor
}

// supportsVersion reports whether a spec can select this version of the plugin by number.
func (p cniPlugin) supportsVersion(version string) bool {
	major, minor := parseMajorMinor(version)
	knownMajor, _ := parseMajorMinor(p.knownVersions[0])
	return major == knownMajor && minor >= p.oldestMinor
}

// isKnownVersion reports whether the spec uses a Calico release that the rules for Calico's values were written for.
func (c Calico) isKnownVersion() bool {
	return !c.Chart.Known() && (!c.Version.Set || slices.Contains(calicoPlugin.knownVersions, c.Version.V))
}

// DigestKey returns the chart's key in kubernetes.digests. It returns "" for a chart archive whose path or URL is in
// the spec.
func (r HelmRelease) DigestKey() string {
	switch {
	case r.Named.Known():
		return r.Named.DigestKey()
	case r.Chart.Known():
		return ""
	}
	return r.Chart.V
}

func (s Spec) withDigests(releases []HelmRelease) []HelmRelease {
	for i, r := range releases {
		if given, has := s.Kubernetes.Digests.Get(r.DigestKey()); has {
			releases[i].SHA256 = given.V
		}
	}
	return releases
}

// CNIReleases returns the Helm releases of the CNI plugin, with their digests from kubernetes.digests.
func (s Spec) CNIReleases() []HelmRelease { return s.withDigests(s.CNI.Releases()) }

// AllReleases returns the Helm releases of the CNI plugin and the add-ons.
func (s Spec) AllReleases() []HelmRelease { return append(s.CNIReleases(), s.AddonReleases()...) }

// unpinnedCNIChartURLs returns the URLs of the CNI plugin's charts whose digests are neither built in nor in the spec.
func (s Spec) unpinnedCNIChartURLs() (urls []string) {
	for _, r := range s.CNIReleases() {
		if !r.Chart.Known() && r.SHA256 == "" {
			urls = append(urls, r.Chart.V)
		}
	}
	return urls
}

// Releases returns the Helm releases of the CNI plugin. It returns nil for flannel and for plain manifests.
func (c CNI) Releases() []HelmRelease {
	switch {
	case c.Cilium.Known():
		return c.Cilium.releases(c.Cilium.At, c.Cilium.Version, ciliumPlugin)
	case c.Calico.Known():
		chart := NetworkChart{Chart: c.Calico.Chart, SHA256: c.Calico.SHA256, Values: c.Calico.Values}
		releases := chart.releases(c.Calico.At, c.Calico.Version, calicoPlugin)
		if crds := c.Calico.CRDs; crds.Chart.Known() {
			releases = []HelmRelease{
				{At: crds.At, Name: "calico-crds", Namespace: calicoNamespace, Chart: crds.Chart, SHA256: crds.SHA256.V,
					Named: NewChartRef(crds.Chart.V, "", ""), VersionAt: crds.Chart.At},
				releases[len(releases)-1],
			}
		}
		return releases
	}
	return nil
}

// releases returns the Helm releases for the chosen version of a CNI plugin, or for the newest known version by
// default. A chart that the user provides replaces all upstream charts.
func (n NetworkChart) releases(at At, chosen Value[string], plugin cniPlugin) []HelmRelease {
	version := chosen.V
	if !plugin.supportsVersion(version) { // The version is unset, or ruleCNIChartPinned rejects it.
		version = plugin.knownVersions[0]
	}
	charts := plugin.charts(version)
	if n.Chart.Set {
		charts = charts[len(charts)-1:]
		charts[0].Chart, charts[0].SHA256 = n.Chart, n.SHA256.V
		charts[0].Named = NewChartRef(n.Chart.V, "", "")
	}
	for i := range charts {
		charts[i].At = at
		charts[i].VersionAt = n.Chart.At.Or(chosen.At)
	}
	charts[len(charts)-1].Values = n.Values
	return charts
}

// AddonReleases returns the Helm releases for spec.charts.
func (s Spec) AddonReleases() (out []HelmRelease) {
	for _, c := range s.Charts.Items {
		out = append(out, HelmRelease{At: c.At, Name: c.Name.V, Namespace: cmp.Or(c.Namespace.V, "default"), Chart: c.Chart,
			Named: NewChartRef(c.Chart.V, c.Repo.V, c.Version.V), VersionAt: c.Version.At.Or(c.Chart.At),
			SHA256: c.SHA256.V, Values: c.Values})
	}
	return s.withDigests(out)
}

// HelmVersion is the version of Helm that control planes download.
const HelmVersion = "v4.3.1"

var helmDigests = map[string]string{
	"amd64": "0403a88ae20913d11b10a2467b50087721fea7581736da6b9d3992f5357fe54b",
	"arm64": "8cf8f66ecbc252ac8f7f06cca68aba88508ddfde3a6a34feb1678ad1694b4f88",
}

// DownloadSource returns the URL and digest of the Helm archive for an architecture.
func (h Helm) DownloadSource(architecture string) (url, sha256 string) {
	if h.URL.Set {
		return h.URL.V, h.SHA256.V
	}
	return "https://get.helm.sh/helm-" + HelmVersion + "-linux-" + architecture + ".tar.gz", helmDigests[architecture]
}
