package kube

import (
	"slices"
	"strings"
)

// SupportsGenApply reports whether gen apply can change a cluster of this version. From 1.31 on, kubeadm has one format of
// configuration, with UpgradeConfiguration.
func (v Version) SupportsGenApply() bool { return v.atLeast(31) }

// UpgradePhaseArgs returns the arguments of kubeadm upgrade that run one phase on a node, and go with --config. In 1.31 a
// phase lacks that flag, so all others are skipped. Source: cmd/kubeadm/app/cmd/upgrade/node.go of 1.31.0 and 1.31.4.
func (v Version) UpgradePhaseArgs(name string) []string {
	if v.atLeast(32) {
		return []string{"node", "phase", name}
	}
	all := []string{"preflight", "control-plane", "kubeconfig", "kubelet-config"}
	others := slices.DeleteFunc(all, func(phase string) bool { return phase == name })
	return []string{"node", "--skip-phases=" + strings.Join(others, ",")}
}

// HasAddonPhase reports whether kubeadm upgrade writes CoreDNS and kube-proxy in a phase of their own. In 1.31 the
// phase control-plane writes them.
func (v Version) HasAddonPhase() bool { return v.atLeast(32) }

// StaleKubeletFlags returns the flags that kubeadm has given an older kubelet, that this version refuses, and that its
// kubeadm may leave in place. Only a whole upgrade with that of 1.35 removes the one below. A worker that was off may
// miss that version, and a control plane that has joined with an older kubelet gets no whole upgrade. Source:
// cmd/kubeadm/app/cmd/phases/upgrade/postupgrade.go of 1.35.12 and 1.36.2.
func (v Version) StaleKubeletFlags(older Version) []string {
	if v.atLeast(35) && !older.atLeast(35) {
		return []string{"--pod-infra-container-image"}
	}
	return nil
}

// SupportsContainerd1 reports whether the project supports containerd 1.x, whose CRI lacks the call RuntimeConfig (up to 1.37).
// The kubelet of 1.38 still starts with it and takes cgroupDriver from its own configuration, and kubeadm only warns. Source:
// getCgroupDriverFromCRI in cmd/kubelet/app, and ContainerRuntimeVersionCheck of kubeadm, in 1.38.0-rc.0.
func (v Version) SupportsContainerd1() bool { return !v.atLeast(38) }

// MinEtcdVersion returns the oldest minor version of etcd that has the flags which kubeadm writes. From 1.36 on these
// include --feature-gates, whatever the image's tag is. Source: getEtcdCommand in cmd/kubeadm/app/phases/etcd of
// 1.35.12 and 1.37.3.
func (v Version) MinEtcdVersion() string {
	if v.atLeast(36) {
		return "v3.6"
	}
	return "v3.4"
}

// MaxKubeletSkew is the number of minor versions by which a kubelet may be older than the API server.
const MaxKubeletSkew = 3

// EtcdUpgradePrerequisites has, for a minor version of etcd, the release that all members need before the first one gets it.
// kubeadm does not check that. Source: etcd's upgrade guides.
var EtcdUpgradePrerequisites = map[string]string{"v3.6": "v3.5.32", "v3.7": "v3.6.11"}
