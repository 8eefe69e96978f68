package profiles

import "muster/internal/kube"

// bootTestedVersions are releases of Kubernetes with which a test cluster has booted: the newest, and then the newest for profiles
// that end earlier. test/docs compares what gen init writes with the results of the end-to-end cases.
var bootTestedVersions = []kube.Version{{Major: 1, Minor: 37, Patch: 3}, {Major: 1, Minor: 17, Patch: 4}}

// SuggestedKubernetesVersion is the version of Kubernetes for a new cluster: the newest one that the profile fits and that has booted.
// A user's profile that fits none of these gets its newest version.
func (p *Profile) SuggestedKubernetesVersion() kube.Version {
	newest := p.Newest()
	for _, version := range bootTestedVersions {
		if version.Minor >= kube.MinorOf(p.Kubernetes.Min.V) && version.Compare(newest) <= 0 {
			return version
		}
	}
	return newest
}
