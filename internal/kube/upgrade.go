package kube

// Applies reports whether gen apply can change a cluster of this version. From 1.31 on, kubeadm has one format of
// configuration, with UpgradeConfiguration.
func (v Version) Applies() bool { return v.atLeast(31) }

// NeedsContainerd2 reports whether the kubelet no longer supports containerd 1.x, as Kubernetes has announced.
func (v Version) NeedsContainerd2() bool { return v.atLeast(38) }

// KubeletSkew is the number of minor versions by which a kubelet may be older than the API server.
const KubeletSkew = 3

// EtcdBefore has, for a minor version of etcd, the release that all members need before the first one gets it.
// kubeadm does not check that. Source: etcd's upgrade guides.
var EtcdBefore = map[string]string{"v3.6": "v3.5.32", "v3.7": "v3.6.11"}
