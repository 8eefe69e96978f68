package spec

import (
	"cmp"
	"slices"
)

// Release is a chart that Helm installs or upgrades under a name.
type Release struct {
	At
	Name, Namespace string
	// Chart is a file next to the spec, or a URL with its SHA256.
	Chart  Value[string]
	SHA256 string
	Values Free
}

// networkRelease is one version of a pod network. Helm installs its charts in this order.
type networkRelease struct {
	version string
	charts  []Release
}

// The versions whose charts muster knows, the newest first. The digests are those of the files that the projects
// publish.
var (
	cilium = []networkRelease{
		{"1.20.2", ciliumChart("1.20.2", "b2afd87b7f75f875f92a14559f14f59b7babbb479d968e3fd625a20bf30ec20e")},
		{"1.19.5", ciliumChart("1.19.5", "56b60445a2c650b387ce2edb13cfd8d83219a9da693b0523915dba8be451a29e")},
	}
	// From 3.32 on a chart of its own defines Calico's resources.
	calico = []networkRelease{{"v3.32.1", []Release{
		{Name: "calico-crds", Namespace: calicoNamespace, Chart: knownChart(calicoURL + "v3.32.1/crd.projectcalico.org.v1-v3.32.1.tgz"),
			SHA256: "0fa7fa4fc7df7942f6a2472d7ac52a26929b6864c9f3563034e2284c6fcce6f0"},
		{Name: "calico", Namespace: calicoNamespace, Chart: knownChart(calicoURL + "v3.32.1/tigera-operator-v3.32.1.tgz"),
			SHA256: "563f75f29bdbb13dde13a1d51244b96f42b4fe0eef5be763fb55fa9756f31c93"},
	}}}
)

const (
	calicoURL       = "https://github.com/projectcalico/calico/releases/download/"
	calicoNamespace = "tigera-operator"
)

// knownChart returns the URL of a chart that muster knows. It has no place in the spec.
func knownChart(url string) Value[string] { return Value[string]{V: url, Set: true} }

func ciliumChart(version, digest string) []Release {
	return []Release{{Name: "cilium", Namespace: "kube-system",
		Chart: knownChart("https://helm.cilium.io/cilium-" + version + ".tgz"), SHA256: digest}}
}

// Releases returns what Helm installs for the pod network. Flannel and manifests need no chart.
func (c CNI) Releases() []Release {
	switch {
	case c.Cilium.Known():
		return c.Cilium.releases(c.Cilium.At, c.Cilium.Version.V, cilium)
	case c.Calico.Known():
		chart := NetworkChart{Chart: c.Calico.Chart, SHA256: c.Calico.SHA256, Values: c.Calico.Values}
		releases := chart.releases(c.Calico.At, c.Calico.Version.V, calico)
		if crds := c.Calico.CRDs; crds.Chart.Known() {
			releases = []Release{
				{At: crds.At, Name: "calico-crds", Namespace: calicoNamespace, Chart: crds.Chart, SHA256: crds.SHA256.V},
				releases[len(releases)-1],
			}
		}
		return releases
	}
	return nil
}

// releases returns the charts of a version, or of the newest one if none is chosen. A chart of the user's replaces
// all of them.
func (n NetworkChart) releases(at At, version string, known []networkRelease) []Release {
	chosen := slices.IndexFunc(known, func(r networkRelease) bool { return r.version == version })
	charts := slices.Clone(known[max(chosen, 0)].charts)
	if n.Chart.Set {
		charts = charts[len(charts)-1:]
		charts[0].Chart, charts[0].SHA256 = n.Chart, n.SHA256.V
	}
	for i := range charts {
		charts[i].At = at
	}
	charts[len(charts)-1].Values = n.Values
	return charts
}

// Releases returns what Helm installs as add-ons.
func (s Spec) Releases() (out []Release) {
	for _, c := range s.Charts.Items {
		out = append(out, Release{c.At, c.Name.V, cmp.Or(c.Namespace.V, "default"), c.Chart, c.SHA256.V, c.Values})
	}
	return out
}

// HelmVersion is the release of Helm that control planes fetch.
const HelmVersion = "v4.3.1"

var helmDigests = map[string]string{
	"amd64": "0403a88ae20913d11b10a2467b50087721fea7581736da6b9d3992f5357fe54b",
	"arm64": "8cf8f66ecbc252ac8f7f06cca68aba88508ddfde3a6a34feb1678ad1694b4f88",
}

// Source returns the URL from which control planes of an architecture fetch Helm, and the digest of the archive.
func (h Helm) Source(architecture string) (url, sha256 string) {
	if h.URL.Set {
		return h.URL.V, h.SHA256.V
	}
	return "https://get.helm.sh/helm-" + HelmVersion + "-linux-" + architecture + ".tar.gz", helmDigests[architecture]
}
