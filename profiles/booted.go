package profiles

import "muster/internal/kube"

// bootTestedVersions are Kubernetes releases with which a test cluster has booted: the newest release first, then the
// newest for profiles with a lower maximum version. test/docs checks gen init's output against the end-to-end results.
var bootTestedVersions = []kube.Version{{Major: 1, Minor: 37, Patch: 3}, {Major: 1, Minor: 17, Patch: 5}}

// SuggestedKubernetesVersion returns the version for a new cluster: the newest of bootTestedVersions that the profile
// supports. If a custom profile supports none of them, it returns the profile's newest version.
func (p *Profile) SuggestedKubernetesVersion() kube.Version {
	newest := p.Newest()
	for _, version := range bootTestedVersions {
		if version.Minor >= kube.MinorOf(p.Kubernetes.Min.V) && version.Compare(newest) <= 0 {
			return version
		}
	}
	return newest
}
