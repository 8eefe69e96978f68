package apply

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/operate/apply/change"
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
	// keyEnds is set if the machine gets extended copies of package keys. It has the new end of each key, or 0.
	keyEnds []string
}

var components = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}

func (r *run) isBehind(m *machine) bool {
	return m.isPlane && isCompared(m) &&
		slices.ContainsFunc(components, func(name string) bool { return versionIn(m.Observed["image:"+name]) != r.version })
}

func (r *run) takesBackup() bool {
	return r.Backup != nil && (len(r.addons) > 0 || slices.ContainsFunc(r.machines, func(m *machine) bool { return m.runsKubeadm }))
}

func hasStage(stage change.Stage) func(*machine) bool {
	return func(m *machine) bool { return len(m.At(stage)) > 0 }
}

func (m *machine) hasJob() bool {
	return m.kubeletConfig || m.crioPackages != nil || m.patches || m.pinsName || hasStage(change.OnMachine)(m)
}

func (m *machine) isVisited() bool { return m.hasJob() || m.reboots || m.isUnfinished() }

// isDisturbed reports whether a machine's visit drains it, or restarts something on it.
func (r *run) isDisturbed(m *machine) bool {
	if m.drains || m.reboots || m.kubeletConfig {
		return true
	}
	return slices.ContainsFunc(r.machineJob(m).steps, func(s templates.JobStep) bool {
		onlyFetchesKeys := s == templates.StepPackages && len(m.addedPackages()) == 0
		return s.Impact != templates.Quiet && !onlyFetchesKeys
	})
}

func (m *machine) getsEvictingTaint() bool {
	return slices.ContainsFunc(m.At(change.OnNode), func(d change.Difference) bool {
		return d.Is != "" && strings.HasSuffix(d.Key, ":NoExecute")
	})
}

// decide finds a machine's work, and writes it into the plan.
func (r *run) decide(m *machine) {
	if m.isPlane {
		r.plan.NotApplied.add(m.name, m.HoldBack(plan.NeedsOf(r.kubeadm.next.Value))...)
		r.decideControlPlane(m)
	}
	m.newKubelet = m.kubelet != r.version || m.lacks("kubelet", r.version)
	m.kubeletConfig = m.newKubelet || m.Needs(change.KubeletConfig) || r.awaits(r.kubelet.kind, m)
	m.newKubeadm = (m.runsKubeadm || m.kubeletConfig) && m.lacks("kubeadm", r.version)
	m.pinsName = m.OnDisk[templates.NameDropIn] == ""
	r.decideUpdates(m)
	rebootsFor := r.decideReboot(m)
	r.decideContainerd(m)
	r.decideCRIO(m)
	if (m.kubelet.Minor != r.version.Minor || m.reboots || m.patches || m.endsContainers()) && !r.NoDrain {
		m.drains = r.mayDrain(m)
		if !m.drains {
			r.plan.Warnings.add(m.name, "it is not drained, because no other machine would take its pods; their containers may restart")
		}
	}
	note := func(needed bool, text string) {
		if needed {
			r.plan.Changes.add(m.name, text)
		}
	}
	note(m.drains, "drain")
	note(m.pinsName, "pin the node's name, so that it survives a change of the hostname")
	note(m.crioPackages != nil, "install "+strings.Join(m.crioPackages, ", ")+"; CRI-O restarts")
	note(m.newKubelet, "kubelet "+r.version.String())
	note(!m.newKubelet && r.awaits(r.kubelet.kind, m), "the kubelet restarts with the cluster's new configuration")
	r.plan.Changes.add(m.name, m.Lines()...)
	if m.patches {
		r.plan.Changes.add(m.name, m.updates.lines()...)
	}
	note(m.reboots, "reboot, for "+rebootsFor)
	note(!m.reboots && m.patches && r.Reboot, "reboot, if the updates need that")
	note(m.isUnfinished(), "check it first, because an earlier run has stopped here")
	note(m.isCordoned(), "uncordon, which an earlier run has left undone")
	note(r.awaits(r.proxy.kind, m), "kube-proxy restarts")
	r.decideBootDigest(m)
	r.checkRuntimeRestart(m)
}

func (r *run) decideControlPlane(m *machine) {
	patches := func(target string) bool {
		return m.Changes("patches") ||
			slices.ContainsFunc(m.At(change.OnControlPlane), func(d change.Difference) bool { return strings.Contains(d.Key, "/"+target) })
	}
	m.wholeUpgrade = r.isBehind(m) || r.awaits(newImages, m) || m.Needs(change.Proxy) || patches("corednsdeployment") ||
		patches("kubeproxydaemonset")
	m.writesEtcd = r.isBehind(m) || r.awaits(newImages, m) || r.awaits(newEtcd, m) || patches("etcd")
	m.runsKubeadm = m.wholeUpgrade || r.awaits(r.kubeadm.kind, m) || m.Needs(change.ControlPlane)
	if !m.runsKubeadm {
		return
	}
	r.decideEtcd(m)
	if r.awaits(newCertificate, m) {
		r.plan.Changes.add(m.name, "a new certificate for the API server")
	}
	if r.isBehind(m) {
		r.plan.Changes.add(m.name, "control plane "+r.version.String())
	} else {
		r.plan.Changes.add(m.name, "kubeadm writes the static pods, and those that change restart")
	}
}

// etcdVersion returns vMAJOR.MINOR.PATCH of an image of etcd.
func etcdVersion(image string) string {
	image, _, _ = strings.Cut(image, "@")
	version, _, _ := strings.Cut(image[strings.LastIndex(image, ":")+1:], "-")
	return "v" + strings.TrimPrefix(version, "v")
}

func (r *run) decideEtcd(m *machine) {
	images := r.version.ImagesFor(r.kubeadm.next.Value).ControlPlane
	runs, gets := m.Observed.Word("image:etcd"), images[len(images)-1]
	if runs == "" || !m.writesEtcd {
		return
	}
	has, wants := etcdVersion(runs), etcdVersion(gets)
	patch := kube.EtcdBefore[semver.MajorMinor(wants)]
	changesEtcd := slices.ContainsFunc(r.kubeadm.next.Changed, func(key string) bool { return strings.HasPrefix(key, "etcd.") })
	switch {
	case semver.Compare(has, wants) > 0 && changesEtcd:
		r.plan.Refusals.addf(m.name, "etcd is %s, and kubeadm changes no etcd that is newer than its own %s: write the tag that runs "+
			"as etcd.local.imageTag under patches.ClusterConfiguration", has, wants)
	case semver.Compare(has, wants) >= 0 || semver.MajorMinor(has) == semver.MajorMinor(wants) || patch == "":
	case semver.MajorMinor(has) != semver.MajorMinor(patch):
		r.plan.Refusals.addf(m.name, "etcd skips no minor version, so it cannot go from %s to %s: go to %s first", has, wants, patch)
	case semver.Compare(has, patch) >= 0:
	case decode.Inside(r.kubeadm.next.Value, "etcd", "local", "imageTag") != nil:
		r.plan.Refusals.addf(m.name, "etcd needs %s or later before %s: apply that imageTag first", patch, wants)
	default:
		m.etcdPatch = gets[:strings.LastIndex(gets, ":")+1] + patch[1:] + "-0"
		r.plan.Changes.addf(m.name, "etcd %s -> %s, before %s", has[1:], patch[1:], wants[1:])
	}
}
