package apply

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"muster/internal/base/code"
	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/probe"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/templates"
)

// machineWork is the work that a machine needs in addition to its differences from the spec. It is derived from the
// running versions and not from a record, because users may have upgraded the machine manually.
type machineWork struct {
	// etcdPatchImage is the image of an intermediate etcd patch release, to which etcd is upgraded before kubeadm
	// runs.
	etcdPatchImage string
	// runsKubeadm is true if kubeadm rewrites the static pods. runsFullUpgrade is true if kubeadm also rewrites
	// CoreDNS and kube-proxy.
	runsKubeadm, runsFullUpgrade bool
	// writesEtcd is true if kubeadm may rewrite etcd's static pod. It is false if etcd is unchanged, because kubeadm
	// might otherwise restart etcd needlessly.
	writesEtcd                       bool
	installsKubeadm, installsKubelet bool
	writesKubeletConfig              bool
	needsDrain, needsReboot          bool
	// crioPackages is set if the machine gets a different version of CRI-O.
	crioPackages []string
	// containerdPackages is set if the machine gets different containerd packages.
	containerdPackages []string
	getsOSUpdates      bool
	// pinsNodeName is true if the kubelet may still derive the Node's name from the hostname, so that the job has to
	// pin the name.
	pinsNodeName bool
	// switchesProxyMode is true if the machine's kube-proxy may be running in a different mode than the cluster has
	// after this run.
	switchesProxyMode bool
	// packageKeyExpiries is set if the machine gets renewed package signing keys. It has the new expiry time of each
	// key, or 0 for a key that is not renewed.
	packageKeyExpiries []string
	// staysUnfinished is true if an earlier run stopped at this machine, and this run changes only the machine's
	// users.
	staysUnfinished bool
	// mounts lists the mounts that the machine's job sets up.
	mounts []mountDecision
}

var controlPlaneComponents = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}

func (r *runRequest) isOutdatedControlPlane(m *comparedMachine) bool {
	return m.IsControlPlane &&
		slices.ContainsFunc(controlPlaneComponents,
			func(name string) bool { return session.ExtractVersion(m.Observed["image:"+name]) != r.version })
}

func (s *clusterState) needsBackup() bool {
	risksEtcd := func(m *comparedMachine) bool {
		return m.runsKubeadm || (m.IsControlPlane && (m.getsOSUpdates || m.needsReboot || m.stopsContainers()))
	}
	return s.Backup != nil && (len(s.addons) > 0 || slices.ContainsFunc(s.machines, risksEtcd))
}

func hasChangesInStage(stage change.Stage) func(*comparedMachine) bool {
	return func(m *comparedMachine) bool { return len(m.DifferencesIn(stage)) > 0 }
}

func (m *comparedMachine) hasJob() bool {
	return m.writesKubeletConfig || m.crioPackages != nil || m.getsOSUpdates || m.pinsNodeName || len(m.mounts) > 0 ||
		hasChangesInStage(change.StageMachine)(m)
}

func (m *comparedMachine) needsNodeUpdate() bool {
	return m.hasJob() || m.needsReboot || rolling.HasUnfinishedChange(m.Node)
}

func willBeDrained(m *comparedMachine) bool { return m.needsDrain }

// isDisruptive reports whether updating a machine drains it, reboots it, or restarts one of its services.
func (b *jobBuilder) isDisruptive(m *comparedMachine) bool {
	if m.needsDrain || m.needsReboot || m.writesKubeletConfig {
		return true
	}
	return slices.ContainsFunc(b.machineJob(m).Steps, func(s templates.JobStep) bool {
		onlyFetchesKeys := s == templates.StepPackages && len(m.addedPackages()) == 0
		return s.Impact != templates.ImpactNoRestart && !onlyFetchesKeys
	})
}

func (m *comparedMachine) getsNoExecuteTaint() bool {
	return slices.ContainsFunc(m.DifferencesIn(change.StageNode), func(d change.Difference) bool {
		return d.New != "" && strings.HasSuffix(d.Key, ":NoExecute")
	})
}

// planMachine determines the work that a machine needs, and adds it to the plan.
func (p *machinePlanner) planMachine(m *comparedMachine) {
	if m.IsControlPlane {
		p.plan.NotApplied.Add(code.ChangePostponed, m.Name, m.PostponeRequiredFiles(plan.ListRequiredPaths(p.kubeadm.next.Value))...)
		p.planControlPlane(m)
	}
	m.installsKubelet = m.Kubelet != p.version || m.lacksBinaryVersion("kubelet", p.version)
	m.writesKubeletConfig = m.installsKubelet || m.HasEffect(change.EffectKubeletConfig) || p.hasPendingWork(p.kubelet.kind, m)
	m.installsKubeadm = (m.runsKubeadm || m.writesKubeletConfig) && m.lacksBinaryVersion("kubeadm", p.version)
	if firewall := m.Firewall(); firewall.IsLost() && !firewall.LoadsTable() {
		p.plan.Warnings.Add(code.FirewallRulesMissing, m.Name, probe.FirewallMissingMessage+", and this run does not restore them")
	}
	p.planOSUpdates(m)
	rebootsFor := p.planReboot(m)
	p.planContainerd(m)
	p.planCRIO(m)
	if m.Kubelet.Minor != p.version.Minor || m.stopsPods() {
		p.planDrain(m)
	}
	p.planNodeName(m)
	note := p.noteFor(m)
	note(m.crioPackages != nil, "install "+strings.Join(m.crioPackages, ", ")+"; CRI-O restarts")
	note(m.installsKubelet, "kubelet "+p.version.String())
	note(!m.installsKubelet && p.hasPendingWork(p.kubelet.kind, m), "the kubelet restarts with the cluster's new configuration")
	p.planMounts(m)
	p.plan.Changes.Add(m.Name, m.PlanLines()...)
	p.describeRenewal(m)
	note(m.RestartsKubeletForHugePages(), "the kubelet restarts, so that it offers the huge pages")
	p.describeMaintenance(m, rebootsFor)
	p.planKubeProxy(m)
	p.planBootAnnotation(m)
	p.checkRuntimeRestart(m)
}

// noteFor returns a function that adds a change of the machine to the plan, if the change is needed.
func (p *machinePlanner) noteFor(m *comparedMachine) func(needed bool, text string) {
	return func(needed bool, text string) {
		if needed {
			p.plan.Changes.Add(m.Name, text)
		}
	}
}

func (p *machinePlanner) planDrain(m *comparedMachine) {
	if p.NoDrain {
		return
	}
	m.needsDrain = p.checkDrainTargets(m)
	if m.needsDrain {
		p.plan.Changes.Add(m.Name, "drain")
	} else {
		p.plan.Warnings.Add(code.DrainImpossible, m.Name,
			"it is not drained, because no other machine would take its pods; their containers may restart")
	}
}

func (p *machinePlanner) planNodeName(m *comparedMachine) {
	m.pinsNodeName = m.OnDisk[templates.NodeNameDropIn] == ""
	p.noteFor(m)(m.pinsNodeName, "pin the node's name, so that it survives a change of the hostname")
}

// describeRenewal says what a new timer for certificate renewal does. It first fires seconds after it is started.
func (p *machinePlanner) describeRenewal(m *comparedMachine) {
	if !m.StartsRenewal() {
		return
	}
	p.plan.Changes.Add(m.Name, "renew certificates automatically from now on, unless you set kubernetes.renewCertificates: false")
	if expiry, isDue := m.RenewalDue(time.Now()); isDue {
		p.plan.Changes.Add(m.Name, "renew the certificates during this run, because they expire on "+expiry.UTC().Format(time.DateOnly)+
			"; etcd and the control plane restart")
	}
}

// describeMaintenance adds the machine's OS updates, its reboot, and the work that an earlier run has left to the plan.
func (p *machinePlanner) describeMaintenance(m *comparedMachine, rebootsFor string) {
	if m.getsOSUpdates {
		p.plan.Changes.Add(m.Name, m.updates.planLines()...)
	}
	note := p.noteFor(m)
	note(m.needsReboot, "reboot, for "+rebootsFor)
	note(!m.needsReboot && m.getsOSUpdates && p.Reboot, "reboot, if the updates need that")
	if p.isOtherRunActive {
		note(rolling.HasUnfinishedChange(m.Node), "the run in progress has not finished this machine yet")
		return
	}
	note(rolling.HasUnfinishedChange(m.Node), "check it first, because an earlier run has stopped here")
	note(rolling.IsCordonedByGen(m.Node), "uncordon, which an earlier run did not do")
}

func (p *machinePlanner) planControlPlane(m *comparedMachine) {
	patches := func(target string) bool {
		return m.ChangesKey("patches") ||
			slices.ContainsFunc(m.DifferencesIn(change.StageControlPlane),
				func(d change.Difference) bool { return strings.Contains(d.Key, "/"+target) })
	}
	m.runsFullUpgrade = p.isOutdatedControlPlane(m) || p.hasPendingWork(change.WorkImages, m) || m.HasEffect(change.EffectHTTPProxy) ||
		patches("corednsdeployment") ||
		patches("kubeproxydaemonset")
	m.writesEtcd = p.isOutdatedControlPlane(m) || p.hasPendingWork(change.WorkImages, m) || p.hasPendingWork(change.WorkEtcd, m) ||
		patches("etcd")
	m.runsKubeadm = m.runsFullUpgrade || p.hasPendingWork(p.kubeadm.kind, m) || m.HasEffect(change.EffectControlPlane)
	if !m.runsKubeadm {
		return
	}
	p.planEtcdUpgrade(m)
	if p.hasPendingWork(change.WorkCertificate, m) {
		p.plan.Changes.Add(m.Name, "a new certificate for the API server")
	}
	if p.isOutdatedControlPlane(m) {
		p.plan.Changes.Add(m.Name, "control plane "+p.version.String())
	} else {
		p.plan.Changes.Add(m.Name, "kubeadm writes the static pods, and those that change restart")
	}
}

// etcdVersion returns the version in an etcd image reference, as vMAJOR.MINOR.PATCH.
func etcdVersion(image string) string {
	image, _, _ = strings.Cut(image, "@")
	version, _, _ := strings.Cut(image[strings.LastIndex(image, ":")+1:], "-")
	return "v" + strings.TrimPrefix(version, "v")
}

func (p *machinePlanner) planEtcdUpgrade(m *comparedMachine) {
	images := p.version.ImagesFor(p.kubeadm.next.Value).ControlPlane
	runs, gets := m.Observed.TrimmedValue("image:etcd"), images[len(images)-1]
	if runs == "" || !m.writesEtcd {
		return
	}
	has, wants := etcdVersion(runs), etcdVersion(gets)
	patch := kube.EtcdUpgradePrerequisites[semver.MajorMinor(wants)]
	changesEtcd := slices.ContainsFunc(p.kubeadm.next.Changed, func(key string) bool { return strings.HasPrefix(key, "etcd.") })
	switch {
	case semver.Compare(has, wants) > 0 && changesEtcd:
		p.plan.Refusals.Addf(code.EtcdVersionUnsupported, m.Name,
			"etcd is %s, and kubeadm does not change an etcd that is newer than its own %s: set "+
				"etcd.local.imageTag under patches.ClusterConfiguration to the running tag", has, wants)
	case semver.Compare(has, wants) >= 0 || semver.MajorMinor(has) == semver.MajorMinor(wants) || patch == "":
	case semver.MajorMinor(has) != semver.MajorMinor(patch):
		p.plan.Refusals.Addf(code.EtcdVersionUnsupported, m.Name,
			"etcd skips no minor version, so it cannot go from %s to %s: go to %s first", has, wants, patch)
	case semver.Compare(has, patch) >= 0:
	case decode.Inside(p.kubeadm.next.Value, "etcd", "local", "imageTag") != nil:
		p.plan.Refusals.Addf(code.EtcdVersionUnsupported, m.Name, "etcd needs %s or later before %s: apply that imageTag first", patch,
			wants)
	default:
		m.etcdPatchImage = gets[:strings.LastIndex(gets, ":")+1] + patch[1:] + "-0"
		p.plan.Changes.Addf(m.Name, "etcd %s -> %s, before %s", has[1:], patch[1:], wants[1:])
	}
}

// checkDrainTargets reports whether any other node could run a machine's pods. If all such nodes are cordoned or
// unhealthy, it also adds a refusal to the plan.
func (d *planDraft) checkDrainTargets(m *comparedMachine) bool {
	others := rolling.AlternativeNodes(d.allNodes, m.Node, m.pods)
	visited := session.NodesOf(d.machines)
	if slices.ContainsFunc(others, func(n *session.Node) bool { return rolling.CanAcceptPods(n, visited) }) {
		return true
	}
	// A machine that gen has already cordoned must still get the update that may fix it.
	if len(others) > 0 && !rolling.IsCordonedByGen(m.Node) {
		advice := "uncordon or fix"
		if slices.ContainsFunc(others, func(n *session.Node) bool { return rolling.BrokenReason(n) != "" }) {
			advice = "fix"
		}
		d.plan.Refusals.Addf(code.DrainImpossible, m.Name,
			"its pods could only move to nodes that are cordoned or unhealthy: %s %s, or add "+
				"-no-drain, which stops pods regardless of their disruption budgets", advice, session.JoinNames(others))
	}
	return len(others) > 0
}

// mayBreakPodNetwork reports whether updating a machine changes anything that the traffic of its pods may depend on.
func (m *comparedMachine) mayBreakPodNetwork() bool {
	return m.restartsRuntime() || m.getsOSUpdates || m.needsReboot ||
		slices.ContainsFunc(m.DifferencesIn(change.StageMachine), func(d change.Difference) bool {
			return d.Effect != change.EffectFiles && slices.Contains(d.Steps, templates.StepConfirm)
		})
}
