package apply

import (
	"slices"
	"strings"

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

// work is what a machine needs besides its differences. It follows from the versions that run, and not from a record,
// because people may have upgraded by hand.
type work struct {
	// etcdPatch is the image that etcd gets before kubeadm runs.
	etcdPatch string
	// runsKubeadm is true if kubeadm writes the static pods, and wholeUpgrade if it writes CoreDNS and kube-proxy too.
	runsKubeadm, wholeUpgrade bool
	// writesEtcd is false if nothing of etcd changes, because kubeadm may restart it all the same.
	writesEtcd             bool
	newKubeadm, newKubelet bool
	kubeletConfig          bool
	drains, reboots        bool
	// crioPackages are set if the machine gets another CRI-O.
	crioPackages []string
	// newContainerd has packages if the machine gets another containerd.
	newContainerd []string
	// patches is true if it gets the system's updates.
	patches bool
	// pinsName is true if its kubelet may still take the node's name from the hostname.
	pinsName bool
	// movesProxy is true if its kube-proxy may run in another mode than the cluster's next one.
	movesProxy bool
	// keyEnds is set if the machine gets extended copies of package keys. It has the new end of each key, or 0.
	keyEnds []string
	// staysUnfinished is true if an earlier run has stopped at it, and this run only changes its users.
	staysUnfinished bool
	// mounts are those that its job sets up.
	mounts []mountDecision
}

var components = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}

func (r *request) isBehind(m *machine) bool {
	return m.IsControlPlane &&
		slices.ContainsFunc(components, func(name string) bool { return session.ExtractVersion(m.Observed["image:"+name]) != r.version })
}

func (s *clusterState) takesBackup() bool {
	risksEtcd := func(m *machine) bool {
		return m.runsKubeadm || (m.IsControlPlane && (m.patches || m.reboots || m.endsContainers()))
	}
	return s.Backup != nil && (len(s.addons) > 0 || slices.ContainsFunc(s.machines, risksEtcd))
}

func hasStage(stage change.Stage) func(*machine) bool {
	return func(m *machine) bool { return len(m.At(stage)) > 0 }
}

func (m *machine) hasJob() bool {
	return m.kubeletConfig || m.crioPackages != nil || m.patches || m.pinsName || len(m.mounts) > 0 || hasStage(change.OnMachine)(m)
}

func (m *machine) isVisited() bool {
	return m.hasJob() || m.reboots || rolling.HasUnfinishedChange(m.Node)
}

func isDrained(m *machine) bool { return m.drains }

// isDisturbed reports whether a machine's visit drains it, or restarts something on it.
func (b *jobBuilder) isDisturbed(m *machine) bool {
	if m.drains || m.reboots || m.kubeletConfig {
		return true
	}
	return slices.ContainsFunc(b.machineJob(m).Steps, func(s templates.JobStep) bool {
		onlyFetchesKeys := s == templates.StepPackages && len(m.addedPackages()) == 0
		return s.Impact != templates.ImpactNoRestart && !onlyFetchesKeys
	})
}

func (m *machine) getsEvictingTaint() bool {
	return slices.ContainsFunc(m.At(change.OnNode), func(d change.Difference) bool {
		return d.Is != "" && strings.HasSuffix(d.Key, ":NoExecute")
	})
}

// decide finds a machine's work, and writes it into the plan.
func (p *machinePlanner) decide(m *machine) {
	if m.IsControlPlane {
		p.plan.NotApplied.Add(code.ChangePostponed, m.Name, m.HoldBack(plan.ListRequiredPaths(p.kubeadm.next.Value))...)
		p.decideControlPlane(m)
	}
	m.newKubelet = m.Kubelet != p.version || m.lacks("kubelet", p.version)
	m.kubeletConfig = m.newKubelet || m.Needs(change.KubeletConfig) || p.awaits(p.kubelet.kind, m)
	m.newKubeadm = (m.runsKubeadm || m.kubeletConfig) && m.lacks("kubeadm", p.version)
	m.pinsName = m.OnDisk[templates.NodeNameDropIn] == ""
	if m.Observed.Word("firewall") == "lost" {
		p.plan.Warnings.Add(code.FirewallRulesMissing, m.Name, probe.FirewallMissingMessage)
	}
	p.decideUpdates(m)
	rebootsFor := p.decideReboot(m)
	p.decideContainerd(m)
	p.decideCRIO(m)
	if (m.Kubelet.Minor != p.version.Minor || m.reboots || m.patches || m.endsContainers()) && !p.NoDrain {
		m.drains = p.mayDrain(m)
		if !m.drains {
			p.plan.Warnings.Add(code.DrainImpossible, m.Name,
				"it is not drained, because no other machine would take its pods; their containers may restart")
		}
	}
	note := func(needed bool, text string) {
		if needed {
			p.plan.Changes.Add(m.Name, text)
		}
	}
	note(m.drains, "drain")
	note(m.pinsName, "pin the node's name, so that it survives a change of the hostname")
	note(m.crioPackages != nil, "install "+strings.Join(m.crioPackages, ", ")+"; CRI-O restarts")
	note(m.newKubelet, "kubelet "+p.version.String())
	note(!m.newKubelet && p.awaits(p.kubelet.kind, m), "the kubelet restarts with the cluster's new configuration")
	p.decideMounts(m)
	p.plan.Changes.Add(m.Name, m.Lines()...)
	note(m.RecountsHugePages(), "the kubelet restarts, so that it offers the huge pages")
	if m.patches {
		p.plan.Changes.Add(m.Name, m.updates.lines()...)
	}
	note(m.reboots, "reboot, for "+rebootsFor)
	note(!m.reboots && m.patches && p.Reboot, "reboot, if the updates need that")
	note(rolling.HasUnfinishedChange(m.Node), "check it first, because an earlier run has stopped here")
	note(rolling.IsCordonedByGen(m.Node), "uncordon, which an earlier run did not do")
	p.decideProxy(m)
	p.decideBootDigest(m)
	p.checkRuntimeRestart(m)
}

func (p *machinePlanner) decideControlPlane(m *machine) {
	patches := func(target string) bool {
		return m.Changes("patches") ||
			slices.ContainsFunc(m.At(change.OnControlPlane), func(d change.Difference) bool { return strings.Contains(d.Key, "/"+target) })
	}
	m.wholeUpgrade = p.isBehind(m) || p.awaits(change.NewImages, m) || m.Needs(change.Proxy) || patches("corednsdeployment") ||
		patches("kubeproxydaemonset")
	m.writesEtcd = p.isBehind(m) || p.awaits(change.NewImages, m) || p.awaits(change.NewEtcd, m) || patches("etcd")
	m.runsKubeadm = m.wholeUpgrade || p.awaits(p.kubeadm.kind, m) || m.Needs(change.ControlPlane)
	if !m.runsKubeadm {
		return
	}
	p.decideEtcd(m)
	if p.awaits(change.NewCertificate, m) {
		p.plan.Changes.Add(m.Name, "a new certificate for the API server")
	}
	if p.isBehind(m) {
		p.plan.Changes.Add(m.Name, "control plane "+p.version.String())
	} else {
		p.plan.Changes.Add(m.Name, "kubeadm writes the static pods, and those that change restart")
	}
}

// etcdVersion returns vMAJOR.MINOR.PATCH of an image of etcd.
func etcdVersion(image string) string {
	image, _, _ = strings.Cut(image, "@")
	version, _, _ := strings.Cut(image[strings.LastIndex(image, ":")+1:], "-")
	return "v" + strings.TrimPrefix(version, "v")
}

func (p *machinePlanner) decideEtcd(m *machine) {
	images := p.version.ImagesFor(p.kubeadm.next.Value).ControlPlane
	runs, gets := m.Observed.Word("image:etcd"), images[len(images)-1]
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
		m.etcdPatch = gets[:strings.LastIndex(gets, ":")+1] + patch[1:] + "-0"
		p.plan.Changes.Addf(m.Name, "etcd %s -> %s, before %s", has[1:], patch[1:], wants[1:])
	}
}

// mayDrain is false if no other machine takes a machine's pods. It refuses the run if one would, but is out of service.
func (d *draft) mayDrain(m *machine) bool {
	others := rolling.AlternativeNodes(d.all, m.Node, m.pods)
	visited := session.NodesOf(d.machines)
	if slices.ContainsFunc(others, func(n *session.Node) bool { return rolling.CanAcceptPods(n, visited) }) {
		return true
	}
	if len(others) > 0 && !rolling.IsCordonedByGen(m.Node) { // a drained one has to get the update that mends it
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

// mayCutPods reports whether a machine's visit changes something that its pods' traffic can depend on.
func (m *machine) mayCutPods() bool {
	return m.restartsRuntime() || m.patches || m.reboots || slices.ContainsFunc(m.At(change.OnMachine), func(d change.Difference) bool {
		return d.Effect != change.Files && slices.Contains(d.Steps, templates.StepConfirm)
	})
}
