package profiles

import "muster/internal/kube"

// booted are releases of Kubernetes with which a test cluster has booted: the newest, and then the newest for profiles
// that end earlier. test/docs compares what gen init writes with the results of the end-to-end cases.
var booted = []kube.Version{{Major: 1, Minor: 37, Patch: 3}, {Major: 1, Minor: 17, Patch: 4}}

// Suggested is the version of Kubernetes for a new cluster: the newest one that the profile fits and that has booted.
// A user's profile that fits none of these gets its newest version.
func (p *Profile) Suggested() kube.Version {
	newest := p.Newest()
	for _, version := range booted {
		if version.Minor >= kube.MinorOf(p.Kubernetes.Min.V) && version.Compare(newest) <= 0 {
			return version
		}
	}
	return newest
}

// Recommended is the profile that the manual and the menu of gen init recommend for new clusters.
const Recommended = "debian13-containerd2"

// Tier says how well a built-in profile is tested. test/docs compares the tiers with docs/support.md.
type Tier int

// The tiers of the support matrix.
const (
	Tested Tier = iota + 1
	PartlyTested
	NotTested
)

func (t Tier) String() string {
	return [...]string{Tested: "tested", PartlyTested: "partly tested", NotTested: "not tested"}[t]
}

// TierOf returns the tier of a built-in profile.
func TierOf(name string) Tier {
	switch name {
	case "debian12-containerd", "debian13-containerd", "debian13-containerd2":
		return Tested
	case "centos7-docker", "debian12-crio", "debian12-docker", "el9-containerd", "fcos-containerd", "flatcar-containerd",
		"ubuntu2404-containerd", "ubuntu2604-containerd":
		return PartlyTested
	}
	return NotTested
}
