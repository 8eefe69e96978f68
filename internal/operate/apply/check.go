package apply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/plan"
)

const apiDowntimeWarning = "with fewer than three control planes the API is away while its parts restart; that alone stops no pod"

// planChecker adds refusals and warnings to a plan. It uses only the state that the run has already read.
type planChecker struct{ *planDraft }

func (c *planChecker) checkVersions() {
	var running []kube.Version
	for _, m := range c.comparedControlPlanes() {
		image := m.Observed["image:kube-apiserver"]
		version := session.ExtractVersion(image)
		if version.Major == 0 {
			c.plan.Refusals.Addf(code.VersionUnknown, m.Name, "its API server's image %q names no version: look at %s", image,
				change.APIServerManifest)
			return
		}
		running = append(running, version)
	}
	oldest, newest := slices.MinFunc(running, kube.Version.Compare), slices.MaxFunc(running, kube.Version.Compare)
	c.plan.ClusterVersion = oldest.String()
	switch refusals := plan.VersionChangeRefusals(oldest, newest, c.version); {
	case !oldest.SupportsGenApply():
		c.plan.Refusals.Add(code.VersionUnsupported, "", `gen apply needs API servers of 1.31 or later: see docs/reference/by-hand.md`)
	case len(refusals) > 0:
		c.plan.Refusals.Add(code.VersionUnsupported, "", plan.BreakingMessages(refusals)...)
	case slices.ContainsFunc(c.comparedControlPlanes(), c.isOutdatedControlPlane) && !c.hasAllControlPlanes():
		c.plan.Refusals.Addf(code.NeedsAllControlPlanes, "", "the control plane gets %s before any other part, and %s", c.version,
			needsAllControlPlanesHint)
	}
	for _, m := range c.allNodes {
		if oldest.Minor < c.version.Minor && m.Kubelet.Minor > 0 && m.Kubelet.Minor+kube.MaxKubeletSkew < c.version.Minor {
			c.plan.Refusals.Addf(code.KubeletTooOld, m.Name, "its kubelet %s is too old for %s: apply %s to it first, or remove it",
				m.Kubelet, c.version,
				oldest)
		}
	}
}

// checkGenVersion prevents an older gen from downgrading the files that a newer gen has installed. Boot configs do not
// contain gen's version, so the check also uses the version of the rendezvous binary.
func (c *planChecker) checkGenVersion() {
	own, newest := c.Release.Version, c.record.Gen
	for _, m := range c.comparedControlPlanes() {
		has, _, _ := strings.Cut(strings.TrimPrefix(m.Observed.TrimmedValue("rendezvous"), "rendezvous "), ",")
		if semver.Compare(has, newest) > 0 {
			newest = has
		}
	}
	if !semver.IsValid(own) {
		if newest != "" && slices.ContainsFunc(c.machines, hasChangesInStage(change.StageRendezvous)) {
			c.plan.Warnings.Addf(code.GenOutdated, "", "this gen was built without a version, so it may be older than the cluster's %s",
				newest)
		}
		return
	}
	c.record.Gen = own
	if semver.Compare(own, newest) < 0 && len(c.plan.Changes) > 0 && !slices.Contains(c.Overwrite, "gen") {
		c.plan.Refusals.Addf(code.GenOutdated, "",
			"the cluster has the scripts and the rendezvous of gen %s, and this is the older gen %s: use the newer "+
				"one, or add -overwrite gen to downgrade them", newest, own)
	}
}

// nextKubeletConfig returns the KubeletConfiguration that a machine will have after the run.
func (c *clusterWideState) nextKubeletConfig(m *comparedMachine) decode.Free {
	return decode.Free{V: decode.Patch(c.kubelet.next.Value, m.Plan.Target.Kubernetes.Kubelet.ConfigFields())}
}

// checkKubeletConfig checks for settings that would prevent the kubelet from restarting.
func (c *planChecker) checkKubeletConfig(m *comparedMachine) {
	if !m.writesKubeletConfig {
		return
	}
	next := c.nextKubeletConfig(m)
	has := decode.Free{V: change.FindYAMLDocument([]byte(m.Observed[change.KubeletConfigFile]), c.kubelet.kind)}
	for _, key := range []string{"cpuManagerPolicy", "memoryManagerPolicy"} {
		if m.Desired["patches"] == "" && !strings.EqualFold(cmp.Or(has.Text(key), "none"), cmp.Or(next.Text(key), "none")) {
			c.plan.Refusals.Addf(code.ComponentSettingRejected, m.Name,
				"the kubelet does not start with another %s: replace the machine, or name only the others", key)
		}
	}
	c.checkReservedMemory(m, has, next)
	c.warnAboutEvictionThresholds(m, has)
	if !m.installsKubelet {
		return
	}
	if c.version.RefusesCgroupV1() && m.Observed.TrimmedValue("cgroups") != "cgroup2fs" && decode.Inside(next.V, "failCgroupV1") != false {
		c.plan.Refusals.Addf(code.ComponentSettingRejected, m.Name,
			"the kubelet %s needs cgroup v2, and the machine has cgroup v1: replace it, or set failCgroupV1: false "+
				"in kubelet.config and ignore the preflight check SystemVerification", c.version)
	}
	if runtime := m.Object.Status.NodeInfo.ContainerRuntimeVersion; !c.version.SupportsContainerd1() &&
		strings.HasPrefix(runtime, "containerd://1.") && m.containerdPackages == nil {
		c.plan.Warnings.Addf(code.RuntimeVersionUnsupported, m.Name,
			`Kubernetes %s no longer supports %s: see docs/operate/upgrade.md, "Upgrade to containerd 2"`,
			c.version.MinorNumber(), runtime)
	}
}

// warnAboutEvictionThresholds warns about new or changed hard eviction thresholds. A newer gen may add a threshold
// even if the spec is unchanged.
func (c *planChecker) warnAboutEvictionThresholds(m *comparedMachine, has decode.Free) {
	for _, d := range pick.Where(m.Plan.Documents, func(d plan.ComponentConfig) bool { return d.Path == change.KubeletConfigFile }) {
		thresholds, _ := decode.Inside(d.Value, "evictionHard").(object)
		for _, signal := range slices.Sorted(maps.Keys(thresholds)) {
			if has.Text("evictionHard", signal) != thresholds[signal] {
				c.plan.Warnings.Addf(code.PodsEvicted, m.Name, "with the spec's evictionHard, pods are evicted if %s is below %v", signal,
					thresholds[signal])
			}
		}
	}
}

// checkPinnedEtcd refuses a pinned etcd image tag that is too old for the flags that the new kubeadm passes to etcd.
func (c *planChecker) checkPinnedEtcd() {
	tag := decode.Free{V: c.kubeadm.next.Value}.Text("etcd", "local", "imageTag")
	has, oldest := etcdVersion(tag), c.version.MinEtcdVersion()
	writesEtcd := slices.ContainsFunc(c.machines, func(m *comparedMachine) bool { return m.writesEtcd })
	if writesEtcd && semver.IsValid(has) && semver.Compare(has, oldest) < 0 {
		c.plan.Refusals.Addf(code.EtcdVersionUnsupported, "",
			"etcd %s does not start with the flags of kubeadm %s: first apply the old version of Kubernetes "+
				"without etcd.local.imageTag, or with a tag of %s", tag, c.version.MinorNumber(), oldest[1:])
	}
}

// checkEditedKubeadmFiles refuses the run if kubeadm would overwrite manual edits of the static pod manifests or of
// the kubelet's configuration.
func (c *planChecker) checkEditedKubeadmFiles(m *comparedMachine) {
	const encryption = "encryption-provider-config"
	manifest := m.Observed[change.APIServerManifest]
	if m.runsKubeadm && strings.Contains(manifest, "--"+encryption) && !c.isAPIServerFlagPlanned(m, encryption) {
		c.plan.Refusals.Addf(code.DriftConflict, m.Name,
			"only its static pod has --%s, without which no Secret can be read: add the flag and its volume to "+
				"the ConfigMap kubeadm-config", encryption)
	}
	for _, file := range pick.Without(strings.Fields(m.Observed["edited"]), c.Overwrite) {
		rewritten := m.runsKubeadm && (m.writesEtcd || !strings.HasSuffix(file, "/etcd.yaml"))
		if file == change.KubeletConfigFile {
			rewritten = m.writesKubeletConfig || m.runsFullUpgrade
		}
		if rewritten {
			c.plan.Refusals.Addf(code.DriftConflict, m.Name,
				"%s was written manually or by another program, as in a manual upgrade, and kubeadm regenerates "+
					"it: copy any edits into the spec, and add -overwrite %[1]s", file)
		}
	}
}

// isAPIServerFlagPlanned reports whether the next ClusterConfiguration, or a patch file for the API server, contains a
// flag.
func (c *clusterWideState) isAPIServerFlagPlanned(m *comparedMachine, flag string) bool {
	for file, f := range m.Files {
		if strings.Contains(file, "/kube-apiserver") && strings.Contains(string(f.Contents), flag) {
			return true
		}
	}
	return strings.Contains(fmt.Sprint(c.kubeadm.next.Value), flag)
}
