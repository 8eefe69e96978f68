package kube

// RefusesCgroupV1 reports whether the kubelet refuses to start on cgroup v1 unless failCgroupV1 is false. Source:
// defaults.go of the kubelet's configuration in 1.35.
func (v Version) RefusesCgroupV1() bool { return v.atLeast(35) }
