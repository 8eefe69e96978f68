// Package kube owns what each Kubernetes version needs. Every difference between versions is a named question here, so
// that no other package compares versions; the answers come from the sources of the releases named beside them.
//
// Facts are text files that tests make from Kubernetes' sources, because the types themselves would bring its modules
// into gen. fields.txt comes from three releases, which have every key of the versions between them. pairs.txt has
// the settings that need or exclude each other, and limits.txt single ones, so that a new release changes a line and
// no function. README.md says how to add a version.
package kube

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// Version is a release of Kubernetes.
type Version struct {
	Major, Minor, Patch int
	// Candidate is what follows the patch of a release that is not out yet, such as -rc.0.
	Candidate string
}

// The minor versions that muster knows: before 1.15 kubeadm has another configuration, and what comes after 1.38 has
// not been looked at.
const (
	OldestMinor = 15
	NewestMinor = 38
	// latestMinor is the last one that a profile of the user's own may have. muster treats it like NewestMinor.
	latestMinor = NewestMinor + 6
	// firstWithCandidates is the oldest one whose candidates a spec may name. It stays, so that such specs keep working.
	firstWithCandidates = 38
)

// versionPattern takes no leading zeros: v1.34.04 is not a release, and would be written as another text than the
// spec's.
var versionPattern = regexp.MustCompile(`^v(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})(-(?:alpha|beta|rc)\.\d{1,2})?$`)

// Parse reads vMAJOR.MINOR.PATCH. The error says what to write instead.
func Parse(text string) (Version, error) {
	m := versionPattern.FindStringSubmatch(text)
	if m == nil || (m[4] != "" && len(m[2]) <= 2 && m[2] < strconv.Itoa(firstWithCandidates)) {
		return Version{}, fmt.Errorf("%q is not a version: use vMAJOR.MINOR.PATCH, such as v1.34.4", text)
	}
	var v Version
	for i, part := range []*int{&v.Major, &v.Minor, &v.Patch} {
		*part, _ = strconv.Atoi(m[i+1]) // three digits at most
	}
	v.Candidate = m[4]
	if v.Major != 1 || v.Minor < OldestMinor || v.Minor > latestMinor {
		return v, fmt.Errorf("%s is not supported: this gen supports v1.%d to v1.%d", text, OldestMinor, NewestMinor)
	}
	return v, nil
}

// Known reports whether the minor version was out when muster was made. Each question about a later one gets the answer for
// NewestMinor.
func (v Version) Known() bool { return v.Minor <= NewestMinor }

// Spelled is a version as Parse reads it, where a text only lacks the v, has it as a capital, or is a minor version, whose newest patch it
// then is; else the text itself.
func Spelled(text string) string {
	number := strings.TrimLeft(text, "vV")
	if minor := MinorOf(number); minor > 0 {
		return NewestPatch(minor).String()
	}
	if _, err := Parse("v" + number); err != nil {
		return text
	}
	return "v" + number
}

// String is the version with its v, as kubeadm's configuration has it.
func (v Version) String() string { return "v" + v.Number() }

// Number is the version without the v, as packages have it.
func (v Version) Number() string {
	return fmt.Sprintf("%d.%d.%d%s", v.Major, v.Minor, v.Patch, v.Candidate)
}

// MinorNumber is MAJOR.MINOR.
func (v Version) MinorNumber() string { return fmt.Sprintf("%d.%d", v.Major, v.Minor) }

// Fill puts the version into the places of a text that wait for it: {version} is MAJOR.MINOR.PATCH, and {minor} is MAJOR.MINOR.
// ${version} and ${minor} are variables of dnf, and stay.
func (v Version) Fill(text string) string {
	return strings.NewReplacer("${", "${", "{version}", v.Number(), "{minor}", v.MinorNumber()).Replace(text)
}

// Compare orders versions by their age.
func (v Version) Compare(other Version) int { return semver.Compare(v.String(), other.String()) }

func (v Version) atLeast(minor int) bool { return v.Minor >= minor }

// Between reports whether something that holds from a minor version to another one, both included, holds for this one. What holds
// for NewestMinor also holds for those after it.
func (v Version) Between(first, last int) bool {
	return v.Minor >= first && min(v.Minor, NewestMinor) <= last
}

// Fits reports whether the minor version itself is in a range that includes both its ends.
func (v Version) Fits(first, last int) bool { return v.Minor >= first && v.Minor <= last }

// ConfigAPI is the newest kubeadm configuration API that the version reads and that this muster writes: v1beta2 from
// 1.15, v1beta3 from 1.22, v1beta4 from 1.31 (1.37 refuses v1beta3).
func (v Version) ConfigAPI() string {
	switch {
	case v.atLeast(31):
		return "kubeadm.k8s.io/v1beta4"
	case v.atLeast(22):
		return "kubeadm.k8s.io/v1beta3"
	default:
		return "kubeadm.k8s.io/v1beta2"
	}
}

// AdmissionAPI returns the apiVersion of AdmissionConfiguration.
func (v Version) AdmissionAPI() string {
	if v.atLeast(17) {
		return "apiserver.config.k8s.io/v1"
	}
	return "apiserver.k8s.io/v1alpha1"
}

// PodSecurityAPI returns the apiVersion of PodSecurityConfiguration, or "" before that admission plugin is on by default.
func (v Version) PodSecurityAPI() string {
	switch {
	case v.atLeast(25):
		return "pod-security.admission.config.k8s.io/v1"
	case v.atLeast(23):
		return "pod-security.admission.config.k8s.io/v1beta1"
	default:
		return ""
	}
}

// ArgsAreLists reports whether extraArgs are lists of name and value (v1beta4) instead of maps.
func (v Version) ArgsAreLists() bool { return v.atLeast(31) }

// DryRunInConfig reports whether InitConfiguration and JoinConfiguration have dryRun; before that it is a flag.
func (v Version) DryRunInConfig() bool { return v.atLeast(31) }

// TimeoutsInConfig reports whether kubeadm's configuration has timeouts and encryptionAlgorithm, as v1beta4 has.
func (v Version) TimeoutsInConfig() bool { return v.atLeast(31) }

// KubeletGivesUpOnAPI reports whether the gate CSIMigration makes the kubelet exit after two minutes without an API server.
func (v Version) KubeletGivesUpOnAPI() bool { return v.Minor == 17 }

// ProbesEtcdReadiness reports whether etcd's static pod has a readinessProbe (app/phases/etcd/local.go).
func (v Version) ProbesEtcdReadiness() bool { return v.atLeast(31) }

// PatchesInConfig reports whether kubeadm's configuration names a folder with patches of the static pods (v1beta3).
func (v Version) PatchesInConfig() bool { return v.atLeast(22) }

// PatchesKubelet reports whether kubeadm's patch files may change the kubelet's configuration (1.25).
func (v Version) PatchesKubelet() bool { return v.atLeast(25) }

// HasSeccompDefault reports whether the kubelet takes seccompDefault without a feature gate (1.25).
func (v Version) HasSeccompDefault() bool { return v.atLeast(25) }

// HasLogQuery reports whether the kubelet's log query is beta or stable (1.30). It is alpha from 1.27 on, so every
// kubelet that may join such a cluster knows its settings.
func (v Version) HasLogQuery() bool { return v.atLeast(30) }

// NeedsLogQueryGate reports whether the cluster's kubelets need the feature gate NodeLogQuery for the log query. The
// gate is locked on from 1.36, but a kubelet may be three minor versions older than its cluster. 1.39 removes the gate.
// Source: pkg/features/kube_features.go of Kubernetes 1.37.
func (v Version) NeedsLogQueryGate() bool { return v.HasLogQuery() && !v.atLeast(39) }

// SkipsPhasesInConfig reports whether kubeadm's configuration names phases to skip; a flag does before 1.22.
func (v Version) SkipsPhasesInConfig() bool { return v.atLeast(22) }

// ProxyInConfig reports whether ClusterConfiguration switches kube-proxy off (v1beta4).
func (v Version) ProxyInConfig() bool { return v.atLeast(31) }

// ImagePullPolicyInConfig reports whether nodeRegistration has imagePullPolicy (v1beta3).
func (v Version) ImagePullPolicyInConfig() bool { return v.atLeast(22) }

// HasPriorityAndFairness reports whether the API server by default keeps one busy client from starving the others.
func (v Version) HasPriorityAndFairness() bool { return v.atLeast(20) }

// JoinRefusesStaticPods reports whether kubeadm join ends where a manifest lies in /etc/kubernetes/manifests; kubeadm
// init never did (kubernetes pull request 104942).
func (v Version) JoinRefusesStaticPods() bool { return !v.atLeast(23) }

// ReadsHealthzPort reports whether kubeadm asks for the kubelet's health where its configuration says (1.30). Earlier versions ask at
// localhost:10248, and none reads the kubelet's flags.
func (v Version) ReadsHealthzPort() bool { return v.atLeast(30) }

// ProbesSecurePort reports whether kubeadm's pods of the controller manager and the scheduler are probed at their secure ports (1.16).
func (v Version) ProbesSecurePort() bool { return v.atLeast(16) }

// DockershimSocket is where a kubelet with dockershim listens itself, since it needs no other program to talk to Docker.
const DockershimSocket = "/var/run/dockershim.sock"

// CRISocket is how kubeadm names a runtime's socket, which may be given as a path or a URL: from 1.24 on as a URL.
func (v Version) CRISocket(path string) string {
	path = strings.TrimPrefix(path, "unix://")
	if v.atLeast(24) {
		return "unix://" + path
	}
	return path
}

// movedRegistry are the first releases of older minor versions whose kubeadm takes images from registry.k8s.io: the
// change of 1.25 came to those that were still supported (kubernetes pull requests 113388, 113393 and 113395).
var movedRegistry = map[int]int{22: 17, 23: 15, 24: 9}

// DefaultImageRepository is where kubeadm of the version takes images from.
func (v Version) DefaultImageRepository() string {
	patch, moved := movedRegistry[v.Minor]
	if v.atLeast(25) || (moved && v.Patch >= patch) {
		return "registry.k8s.io"
	}
	return "k8s.gcr.io"
}

// pauseVersions are the pause images by the minor version that brought them (PauseVersion of kubeadm's constants).
var pauseVersions = []struct {
	minor int
	tag   string
}{{36, "3.10.2"}, {34, "3.10.1"}, {31, "3.10"}, {26, "3.9"}, {25, "3.8"}, {24, "3.7"}, {23, "3.6"}, {22, "3.5"}, {21, "3.4.1"},
	{18, "3.2"}}

// PauseImage is the sandbox image from a repository; the runtime has to name the same one as kubeadm.
func (v Version) PauseImage(repository string) string {
	for _, pause := range pauseVersions {
		if v.atLeast(pause.minor) {
			return repository + "/pause:" + pause.tag
		}
	}
	return repository + "/pause:3.1"
}

// KubeletFlagSetsCgroupDriver reports whether the kubelet's --cgroup-driver is the usual way: from 1.24 on the flag is
// only left over, and KubeletConfiguration alone sets the driver.
func (v Version) KubeletFlagSetsCgroupDriver() bool { return !v.atLeast(24) }

// NodeMaskFlag is kube-controller-manager's flag for the size of each node's part of an IPv4 pod network. Up to 1.22 it refuses
// the one for IPv4 alone without dual-stack; from 1.21 on kubeadm reads no other, so that those two versions agree on none.
func (v Version) NodeMaskFlag() string {
	if v.atLeast(23) {
		return "node-cidr-mask-size-ipv4"
	}
	return "node-cidr-mask-size"
}

// AnonymousConditions reports whether an AuthenticationConfiguration may say which paths of the API server are answered
// without credentials, without a feature gate (1.32).
func (v Version) AnonymousConditions() bool { return v.atLeast(32) }

// NamesComponents reports whether the feature-gates of a control plane's programs may say whose they are: kube:A=true (1.31). The
// kubelet's may not.
func (v Version) NamesComponents() bool { return v.atLeast(31) }

// ForbidsCriticalPods reports whether only the namespace kube-system may have pods with a system's priority (up to 1.16).
func (v Version) ForbidsCriticalPods() bool { return !v.atLeast(17) }

// ResetsProbesAtKubeletRestart reports whether a restarted kubelet marks running containers as unready until their next
// probe (up to 1.34). Source: ChangeContainerStatusOnKubeletRestart in pkg/features of Kubernetes 1.35.
func (v Version) ResetsProbesAtKubeletRestart() bool { return !v.atLeast(35) }

// IPVSDeprecated reports whether kube-proxy warns of ipvs mode (1.35).
func (v Version) IPVSDeprecated() bool { return v.atLeast(35) }

// IPVSNeedsGate reports whether kube-proxy exits in ipvs mode without the gate KubeProxyIPVS (planned for 1.40, KEP-5495).
func (v Version) IPVSNeedsGate() bool { return v.atLeast(40) }

// TooOldForNFTables reports whether a kernel's release is known to be before 5.13, which kube-proxy's nftables mode demands.
func TooOldForNFTables(kernel string) bool {
	var major, minor int
	_, err := fmt.Sscanf(kernel, "%d.%d", &major, &minor)
	return err == nil && (major < 5 || (major == 5 && minor < 13))
}

// HasDockershim reports whether the kubelet talks to Docker without a program between them (up to 1.23).
func (v Version) HasDockershim() bool { return !v.atLeast(24) }

// AppliesServerSide reports whether the API server applies manifests, of any size: kubectl's own apply keeps a copy of
// each object in an annotation, for which large CRDs have no room. It is stable from 1.22; before 1.20 it refuses ports
// without a protocol.
func (v Version) AppliesServerSide() bool { return v.atLeast(22) }

// AdminWaits reports whether admin.conf has no rights before kubeadm init has ended: only super-admin.conf has them then (1.29).
func (v Version) AdminWaits() bool { return v.atLeast(29) }

// featureGates are kubeadm's own feature gates in the form of pluginsText: with the first minor version that takes them, and the first
// that no longer does (cmd/kubeadm/app/features of the releases from 1.15 to 1.38). CoreDNS, which 1.15 to 1.17
// name, is deprecated there, and up to 1.27 kubeadm refuses a deprecated gate.
var featureGates = parseGateChanges(`ControlPlaneKubeletLocalMode 31:on 36:gone
EtcdLearnerMode 27:on 33:gone
IPv6DualStack 16:on 24:gone
NodeLocalCRISocket 32:on 37:gone
PublicKeysECDSA 18:on 37:gone
RootlessControlPlane 22:on
UnversionedKubeletConfigMap 23:on 26:gone
UpgradeAddonsBeforeControlPlane 28:on 31:gone
WaitForAllControlPlaneComponents 30:on 35:gone`)

// FeatureGates are the feature gates that kubeadm takes, sorted.
func (v Version) FeatureGates() []string { return v.knownNames(featureGates) }

// MinorOf is the minor of a version written as MAJOR.MINOR; 0 for anything else.
func MinorOf(text string) int {
	v, err := Parse("v" + text + ".0")
	if err != nil {
		return 0
	}
	return v.Minor
}
