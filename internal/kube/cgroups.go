package kube

// RefusesCgroupV1 reports whether the kubelet does not start with version 1 of cgroups, unless its failCgroupV1 is false.
// Source: defaults.go of the kubelet's configuration in 1.35.
func (v Version) RefusesCgroupV1() bool { return v.atLeast(35) }
