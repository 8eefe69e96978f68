package plan

import (
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// An emulated CPU takes ten to thirty times as long as a real one. Kubernetes' time limits then stop programs that are
// only slow, and each restart adds to the load. This file has what such machines get. The spec's own values win.

// emulationKubeadmTimeouts replace kubeadm's limits of one to five minutes.
var emulationKubeadmTimeouts = object{"controlPlaneComponentHealthCheck": "30m", "discovery": "30m", "etcdAPICall": "30m",
	"kubeletHealthCheck": "30m", "kubernetesAPICall": "30m", "tlsBootstrap": "30m"}

// emulationLeaderElectionFlags keep a leader from giving up while the API server is busy. After a restart it waits for its old lease, so
// they cannot be much longer.
var emulationLeaderElectionFlags = map[string]string{"leader-elect-lease-duration": "3m", "leader-elect-renew-deadline": "150s",
	"leader-elect-retry-period": "15s"}

const (
	// emulationStaticPodPatch lets a probe fail for 15 minutes, and spends memory in place of time for collecting garbage.
	emulationStaticPodPatch = `spec:
  containers:
    - name: NAME
      env: [{name: GOGC, value: "300"}THREADS]
      livenessProbe: {failureThreshold: 90}
      startupProbe: {failureThreshold: 180}
`
	// singleThreadEnv spares a Go program the threads that spin and wake each other. Only the API server has work for more.
	singleThreadEnv = `, {name: GOMAXPROCS, value: "1"}`
	// emulationReadinessProbe replaces one probe a second, which costs an emulated CPU a good part of that second.
	emulationReadinessProbe = "      readinessProbe: {periodSeconds: 10}\n"

	emulationSystemdConfig = "[Manager]\nDefaultTimeoutStartSec=20min\n"
	// emulationServiceDropIn makes processes switch less often, because QEMU then has to look up all translated code again. Go's
	// timers cause most switches. Containers inherit the slack from their runtime.
	emulationServiceDropIn = "[Service]\nTimerSlackNSec=20ms\nEnvironment=GOGC=300 GOMAXPROCS=1\n"
	emulationStepEnv       = "Environment=MUSTER_POLL=10 MUSTER_WAIT=1200\n"
)

// planEmulation writes the files of an emulated machine.
func (m *machine) planEmulation() {
	if !m.Emulated {
		return
	}
	m.addText("/etc/systemd/system.conf.d/10-muster-emulation.conf", emulationSystemdConfig, m.At)
	addTo := func(unit, contents string) {
		m.addUnit(node.Unit{Name: unit, DropIns: []node.DropIn{{Name: "10-muster-emulation.conf", Contents: contents}}})
	}
	addTo("muster-bootstrap.service", emulationServiceDropIn+emulationStepEnv)
	addTo("muster-verify.service", emulationServiceDropIn+emulationStepEnv)
	addTo("kubelet.service", emulationServiceDropIn)
	addTo(m.runtime.Service, emulationServiceDropIn)
	if m.IsControlPlane() {
		addTo("muster-rendezvous.service", emulationServiceDropIn)
	}
	if !m.needsEmulationPatches() {
		return
	}
	for _, dir := range slices.Compact([]string{m.kubeadmPatchDir("InitConfiguration"), m.kubeadmPatchDir("JoinConfiguration")}) {
		for _, pod := range staticPods {
			threads := singleThreadEnv
			if pod == "kube-apiserver" {
				threads = ""
			}
			patch := strings.NewReplacer("NAME", pod, "THREADS", threads).Replace(emulationStaticPodPatch)
			if pod == "kube-apiserver" || (pod == "etcd" && m.version.ProbesEtcdReadiness()) {
				patch += emulationReadinessProbe
			}
			// kubeadm applies patches in the order of their names, so NAME.yaml of the spec comes after this one.
			m.addText(path.Join(dir, pod+"-0-muster-emulation.yaml"), patch, m.At)
		}
	}
}

func (m *machine) needsEmulationPatches() bool {
	return m.Emulated && m.IsControlPlane() && m.version.PatchesInConfig()
}

// withEmulationSettings adds to a document of kubeadm, before the spec's patch is merged over it.
func (m *machine) withEmulationSettings(document object) object {
	if !m.Emulated {
		return document
	}
	var more object
	switch kind := document["kind"]; {
	case kind == "ClusterConfiguration" && m.version.TimeoutsInConfig():
		more = object{"encryptionAlgorithm": "ECDSA-P256"} // a signature by RSA costs thirty of these
	case kind == "ClusterConfiguration":
		more = object{"apiServer": object{"timeoutForControlPlane": emulationKubeadmTimeouts["controlPlaneComponentHealthCheck"]}}
	case (kind == "InitConfiguration" || kind == "JoinConfiguration") && m.version.TimeoutsInConfig():
		more = object{"timeouts": emulationKubeadmTimeouts}
	case kind == "KubeletConfiguration" && m.version.KubeletGivesUpOnAPI():
		more = object{"featureGates": object{"CSIMigration": false}}
	default:
		return document
	}
	return decode.Patch(document, more).(object)
}

// extendLeaderElectionLeases adds to the flags of the scheduler or the controller manager. The three times depend on each other, so
// a spec that has any flag about the election gets none of them.
func (m *machine) extendLeaderElectionLeases(args map[string]string) {
	if !m.Emulated {
		return
	}
	for name := range args {
		if strings.HasPrefix(name, "leader-elect") {
			return
		}
	}
	maps.Copy(args, emulationLeaderElectionFlags)
}

// extendNodeMonitorGracePeriod keeps the controller manager from taking a busy node for a dead one.
func (m *machine) extendNodeMonitorGracePeriod(args map[string]string) {
	if m.Emulated && args["node-monitor-grace-period"] == "" {
		args["node-monitor-grace-period"] = "5m"
	}
}
