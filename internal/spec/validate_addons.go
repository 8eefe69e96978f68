package spec

import (
	"cmp"
	"regexp"
	"strings"

	"muster/internal/base/problem"
)

var addonClusterRules = []func(*validator){ruleChartNamesValid, ruleChartVersionMatchesSource, ruleRemoteChartsPinned, ruleCNIChartPinned,
	ruleCalicoNeedsCRDChart, ruleDisabledKubeProxyNeedsReplacement}

// maxReleaseNameLength is Helm's limit for the length of a release name.
const maxReleaseNameLength = 53

// Rule: A chart's name must be unique in its namespace, and have at most 53 characters.
func ruleChartNamesValid(v *validator) {
	first := map[[2]string]bool{}
	for _, network := range v.Spec.CNI.Releases() {
		first[[2]string{network.Namespace, network.Name}] = true
	}
	for _, c := range v.Spec.Charts.Items {
		id := [2]string{cmp.Or(c.Namespace.V, "default"), c.Name.V}
		switch {
		case !c.Name.Set:
		case len(c.Name.V) > maxReleaseNameLength:
			v.errorf(c.Name.At, "shorten it", "Helm allows names of up to %d characters, and this one has %d", maxReleaseNameLength,
				len(c.Name.V))
		case first[id]:
			v.errorf(c.Name.At, "give each chart a unique name", "another chart has this name already")
		}
		first[id] = true
	}
}

// Rule: Only a chart from an OCI registry or a Helm repository may set version. If the chart's reference has a tag,
// the tag must equal version. The OCI reference of a CNI plugin's chart must have a tag.
func ruleChartVersionMatchesSource(v *validator) {
	for _, c := range v.Spec.Charts.Items {
		tagged := NewChartRef(c.Chart.V, "", "")
		switch {
		case !c.Version.Set || c.Repo.Known() || !c.Chart.Set:
		case !tagged.Known() && (isURL(c.Chart.V) || strings.HasSuffix(c.Chart.V, "gz")):
			v.errorf(c.Version.At, "remove it", "a packaged chart contains its version")
		case !tagged.Known():
			v.errorf(c.Chart.At, "set repo to the URL for helm repo add, and chart to only the name; or use oci://HOST/PATH",
				"the chart's location is missing")
		case tagged.Version != "" && tagged.Version != c.Version.V:
			v.errorf(c.Chart.At, "remove the tag", "the tag and version differ")
		}
	}
	for _, r := range v.Spec.CNI.Releases() {
		if r.Named.Known() && r.Named.Version == "" {
			v.errorf(r.Chart.At, "use "+r.Named.Chart+":VERSION", "the chart needs its version")
		}
	}
}

// Rule: A chart from an OCI registry or a Helm repository needs a version, and the digest of that version in
// kubernetes.digests.
func ruleRemoteChartsPinned(v *validator) {
	for _, r := range v.Spec.AllReleases() {
		if !r.Named.Known() || v.failed[r.Chart.Path] || v.failed[r.VersionAt.Path] {
			continue
		}
		if what, instead := r.Named.validate(); what != "" {
			v.errorf(r.Chart.At, instead, "%s", what)
		} else if sha256, written := v.places[below(r.At, "sha256").Path]; written {
			v.errorf(sha256, "remove it, and run "+v.problems.Hints.Command("pin", "-write"),
				"the digest of a chart with a version belongs in kubernetes.digests")
		} else if r.SHA256 == "" && r.Named.IsWellFormed() {
			v.errorf(r.VersionAt, "run "+v.problems.Hints.Command("pin", "-write"), "the spec needs the digest of %s", r.Named.DigestKey())
		}
	}
}

// Rule: The version of Cilium or Calico must be a supported release. The digests of its charts must be built into
// Muster or listed in kubernetes.digests.
func ruleCNIChartPinned(v *validator) {
	check := func(version Value[string], plugin cniPlugin) {
		known := strings.Join(plugin.knownVersions, " or ")
		switch missing := v.Spec.unpinnedCNIChartURLs(); {
		case !version.Set:
		case !plugin.supportsVersion(version.V):
			v.errorf(version.At, "use "+known+", or chart and sha256", "Muster does not know the chart of %.40q", version.V)
		case len(missing) > 0:
			v.errorf(version.At, "run "+v.problems.Hints.Command("pin", "-write")+", or set "+known,
				"the spec needs the digest of %s", strings.Join(missing, " and of "))
		}
	}
	check(v.Spec.CNI.Cilium.Version, ciliumPlugin)
	check(v.Spec.CNI.Calico.Version, calicoPlugin)
}

// chartVersionSuffixPattern captures the version in a chart's tag, or in an archive name from helm package.
var chartVersionSuffixPattern = regexp.MustCompile(`[-:]v?(\d+)\.(\d+)\.\d+([^/]*\.tgz)?$`)

// Rule: If the Calico chart is version 3.32 or later, crds should name the separate chart with Calico's CRDs. This is
// a warning, because the version is inferred from the chart's file name or tag.
func ruleCalicoNeedsCRDChart(v *validator) {
	calico := v.Spec.CNI.Calico
	version := chartVersionSuffixPattern.FindStringSubmatch(calico.Chart.V)
	if version != nil && version[1] >= "3" && !calico.Before(32) && !calico.CRDs.Known() {
		v.warnf(calico.Chart.At, "add crds, with the chart crd.projectcalico.org.v1 of the same release",
			"this chart does not include Calico's CRDs: since 3.32 they are in a separate chart")
	}
}

// Rule: If kube-proxy is disabled, the CNI plugin has to replace it, which flannel cannot do (a warning).
func ruleDisabledKubeProxyNeedsReplacement(v *validator) {
	mode := v.Spec.Kubernetes.Proxy.Mode
	if mode.V == "none" && v.Spec.CNI.UsesFlannel() {
		v.warnf(mode.At, problem.MarkNewClusterOnly("choose cilium or calico under cni, or remove the mode"),
			"flannel does not do the work of kube-proxy, so nothing could reach a service")
	}
}
