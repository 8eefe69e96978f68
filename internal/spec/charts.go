package spec

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
)

// HelmRelease is a chart that Helm installs or upgrades under a name.
type HelmRelease struct {
	At
	Name, Namespace string
	// Chart is a file next to the spec, or a URL with its SHA256, unless Named is known.
	Chart Value[string]
	Named ChartRef
	// VersionAt is where the spec chooses the version of a chart whose digest belongs in kubernetes.digests.
	VersionAt At
	SHA256    string
	Values    Free
}

// cniPlugin is a CNI plugin that comes as charts.
type cniPlugin struct {
	// knownVersions are the versions whose digests Muster has, the newest first.
	knownVersions []string
	// oldestMinor is the first minor version that a spec can name by its number. Older charts have other values.
	oldestMinor int
	// charts returns those of a version, in the order in which Helm installs them.
	charts func(version string) []HelmRelease
}

var (
	ciliumPlugin = cniPlugin{[]string{"1.20.2", "1.19.5"}, 14, ciliumCharts}
	calicoPlugin = cniPlugin{[]string{"v3.32.1"}, 26, calicoCharts}
)

const (
	ciliumURL       = "https://helm.cilium.io/"
	calicoURL       = "https://github.com/projectcalico/calico/releases/download/"
	calicoNamespace = "tigera-operator"
)

// chartDigests are those of the files that the projects publish.
var chartDigests = map[string]string{
	ciliumURL + "cilium-1.20.2.tgz":                            "b2afd87b7f75f875f92a14559f14f59b7babbb479d968e3fd625a20bf30ec20e",
	ciliumURL + "cilium-1.19.5.tgz":                            "56b60445a2c650b387ce2edb13cfd8d83219a9da693b0523915dba8be451a29e",
	calicoURL + "v3.32.1/crd.projectcalico.org.v1-v3.32.1.tgz": "0fa7fa4fc7df7942f6a2472d7ac52a26929b6864c9f3563034e2284c6fcce6f0",
	calicoURL + "v3.32.1/tigera-operator-v3.32.1.tgz":          "563f75f29bdbb13dde13a1d51244b96f42b4fe0eef5be763fb55fa9756f31c93",
}

// newUpstreamRelease returns a chart of a plugin's project. Its URL has no place in the spec.
func newUpstreamRelease(name, namespace, url string) HelmRelease {
	return HelmRelease{Name: name, Namespace: namespace, Chart: Value[string]{V: url, Set: true}, SHA256: chartDigests[url]}
}

func ciliumCharts(version string) []HelmRelease {
	return []HelmRelease{newUpstreamRelease("cilium", "kube-system", ciliumURL+"cilium-"+version+".tgz")}
}

// calicoCharts returns the operator's chart, and from 3.32 on the chart with the CRDs before it.
func calicoCharts(version string) []HelmRelease {
	url := func(chart string) string { return calicoURL + version + "/" + chart + "-" + version + ".tgz" }
	operator := newUpstreamRelease("calico", calicoNamespace, url("tigera-operator"))
	if _, minor := parseMajorMinor(version); minor < 32 {
		return []HelmRelease{operator}
	}
	return []HelmRelease{newUpstreamRelease("calico-crds", calicoNamespace, url("crd.projectcalico.org.v1")), operator}
}

// releaseVersionPattern matches the version of a release.
var releaseVersionPattern = regexp.MustCompile(`^[vV]?(\d{1,3})\.(\d{1,3})\.\d{1,3}(-[a-z]+\.\d{1,2})?$`)

// parseMajorMinor returns the major and the minor number of a version, or zeros for another text.
func parseMajorMinor(version string) (major, minor int) {
	if parts := releaseVersionPattern.FindStringSubmatch(version); parts != nil {
		major, _ = strconv.Atoi(parts[1]) // they are digits
		minor, _ = strconv.Atoi(parts[2])
	}
	return major, minor
}

// supportsVersion reports whether a spec can name a version by its number.
func (p cniPlugin) supportsVersion(version string) bool {
	major, minor := parseMajorMinor(version)
	knownMajor, _ := parseMajorMinor(p.knownVersions[0])
	return major == knownMajor && minor >= p.oldestMinor
}

// isKnownVersion reports whether the release is one that the rules about its values were made for.
func (c Calico) isKnownVersion() bool {
	return !c.Chart.Known() && (!c.Version.Set || slices.Contains(calicoPlugin.knownVersions, c.Version.V))
}

// DigestKey returns the chart's key in kubernetes.digests, or "" for a packed chart that the spec names.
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

// CNIReleases returns the releases of the CNI plugin, with the digests that kubernetes.digests has for them.
func (s Spec) CNIReleases() []HelmRelease { return s.withDigests(s.CNI.Releases()) }

// AllReleases returns those of the CNI plugin and of the add-ons.
func (s Spec) AllReleases() []HelmRelease { return append(s.CNIReleases(), s.AddonReleases()...) }

// unpinnedCNIChartURLs returns the URLs of the charts of the CNI plugin's version whose digests neither Muster nor the spec has.
func (s Spec) unpinnedCNIChartURLs() (urls []string) {
	for _, r := range s.CNIReleases() {
		if !r.Chart.Known() && r.SHA256 == "" {
			urls = append(urls, r.Chart.V)
		}
	}
	return urls
}

// Releases returns what Helm installs for the pod network. Flannel and manifests need no chart.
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

// releases returns the charts of a version, or of the newest one if none is chosen. A chart of the user's replaces
// all of them.
func (n NetworkChart) releases(at At, chosen Value[string], plugin cniPlugin) []HelmRelease {
	version := chosen.V
	if !plugin.supportsVersion(version) { // ruleNetworkChart refuses all but ""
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

// AddonReleases returns what Helm installs as add-ons.
func (s Spec) AddonReleases() (out []HelmRelease) {
	for _, c := range s.Charts.Items {
		out = append(out, HelmRelease{At: c.At, Name: c.Name.V, Namespace: cmp.Or(c.Namespace.V, "default"), Chart: c.Chart,
			Named: NewChartRef(c.Chart.V, c.Repo.V, c.Version.V), VersionAt: c.Version.At.Or(c.Chart.At),
			SHA256: c.SHA256.V, Values: c.Values})
	}
	return s.withDigests(out)
}

// HelmVersion is the release of Helm that control planes fetch.
const HelmVersion = "v4.3.1"

var helmDigests = map[string]string{
	"amd64": "0403a88ae20913d11b10a2467b50087721fea7581736da6b9d3992f5357fe54b",
	"arm64": "8cf8f66ecbc252ac8f7f06cca68aba88508ddfde3a6a34feb1678ad1694b4f88",
}

// DownloadSource returns the URL from which control planes of an architecture fetch Helm, and the digest of the archive.
func (h Helm) DownloadSource(architecture string) (url, sha256 string) {
	if h.URL.Set {
		return h.URL.V, h.SHA256.V
	}
	return "https://get.helm.sh/helm-" + HelmVersion + "-linux-" + architecture + ".tar.gz", helmDigests[architecture]
}
