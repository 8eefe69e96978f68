package kube

import (
	"slices"
	"strings"
)

// SupportsGenApply reports whether gen apply can change a cluster of this version. From 1.31 on, kubeadm has a single
// config format, which includes UpgradeConfiguration.
func (v Version) SupportsGenApply() bool { return v.atLeast(31) }

// UpgradePhaseArgs returns the arguments of kubeadm upgrade that run a single phase on a node and can be combined with
// --config. In 1.31 the phase subcommands lack --config, so the arguments skip all other phases instead. Source:
// cmd/kubeadm/app/cmd/upgrade/node.go of 1.31.0 and 1.31.4.
func (v Version) UpgradePhaseArgs(name string) []string {
	if v.atLeast(32) {
		return []string{"node", "phase", name}
	}
	all := []string{"preflight", "control-plane", "kubeconfig", "kubelet-config"}
	others := slices.DeleteFunc(all, func(phase string) bool { return phase == name })
	return []string{"node", "--skip-phases=" + strings.Join(others, ",")}
}

// HasAddonPhase reports whether kubeadm upgrade has a separate phase for CoreDNS and kube-proxy. In 1.31 the
// control-plane phase upgrades them.
func (v Version) HasAddonPhase() bool { return v.atLeast(32) }

// StaleKubeletFlags returns the flags that kubeadm set for an older kubelet, that this version's kubelet rejects, and
// that kubeadm may fail to remove. Only a full upgrade with kubeadm 1.35 removes --pod-infra-container-image. A worker
// that was powered off may skip that version, and a control plane that joined with an older kubelet gets no full
// upgrade. Source: cmd/kubeadm/app/cmd/phases/upgrade/postupgrade.go of 1.35.12 and 1.36.2.
func (v Version) StaleKubeletFlags(older Version) []string {
	if v.atLeast(35) && !older.atLeast(35) {
		return []string{"--pod-infra-container-image"}
	}
	return nil
}

// SupportsContainerd1 reports whether upstream supports this version with containerd 1.x, which lacks the CRI call
// RuntimeConfig. Support ends after 1.37. The 1.38 kubelet still starts with containerd 1.x and takes cgroupDriver
// from its config file, and kubeadm only warns. Source: getCgroupDriverFromCRI in cmd/kubelet/app, and
// ContainerRuntimeVersionCheck of kubeadm, in 1.38.0-rc.0.
func (v Version) SupportsContainerd1() bool { return !v.atLeast(38) }

// MinEtcdVersion returns the oldest minor version of etcd that accepts the flags that kubeadm sets. From 1.36 on,
// kubeadm sets --feature-gates regardless of the image tag. Source: getEtcdCommand in cmd/kubeadm/app/phases/etcd of
// 1.35.12 and 1.37.3.
func (v Version) MinEtcdVersion() string {
	if v.atLeast(36) {
		return "v3.6"
	}
	return "v3.4"
}

// MaxKubeletSkew is the number of minor versions by which a kubelet may be older than the API server.
const MaxKubeletSkew = 3

// EtcdUpgradePrerequisites maps a minor version of etcd to the release that all members must run before the upgrade to
// that version starts. kubeadm does not check this. Source: etcd's upgrade guides.
//
// etcd 3.5 has two member lists, and 3.6 reads the one that 3.5 did not use. They can differ after a member was added
// or removed, after --force-new-cluster, or after a restore with etcdctl 3.4. 3.5.26 and later repair the list.
var EtcdUpgradePrerequisites = map[string]string{"v3.6": "v3.5.32", "v3.7": "v3.6.11"}
