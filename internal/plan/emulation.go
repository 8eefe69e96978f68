package plan

import (
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// This file has the settings for machines with an emulated CPU, which is ten to thirty times slower than a real one.
// Kubernetes' timeouts would kill processes that are merely slow, and each restart would add load. Values in the spec
// override these settings.

// emulationKubeadmTimeouts replace kubeadm's default timeouts of one to five minutes.
var emulationKubeadmTimeouts = object{"controlPlaneComponentHealthCheck": "30m", "discovery": "30m", "etcdAPICall": "30m",
	"kubeletHealthCheck": "30m", "kubernetesAPICall": "30m", "tlsBootstrap": "30m"}

// emulationLeaderElectionFlags keep a leader from losing its lease while the API server is busy. The durations cannot
// be much longer, because a restarted component waits for its old lease to expire. The election stays enabled, because
// a control plane that is added later would otherwise run a second controller manager.
var emulationLeaderElectionFlags = map[string]string{"leader-elect-lease-duration": "3m", "leader-elect-renew-deadline": "150s",
	"leader-elect-retry-period": "15s"}

const (
	// emulationStaticPodPatch lets probes fail for 15 minutes, and trades memory for less garbage collection.
	emulationStaticPodPatch = `spec:
  containers:
    - name: NAME
      env: [{name: GOGC, value: "300"}THREADS]
      livenessProbe: {failureThreshold: 90}
      startupProbe: {failureThreshold: 180}
`
	// singleThreadEnv stops a Go program from running threads that only spin and wake each other. Only the API server
	// has enough work for several threads.
	singleThreadEnv = `, {name: GOMAXPROCS, value: "1"}`
	// emulationReadinessProbe replaces the default of one probe per second, which uses much of an emulated CPU's time.
	emulationReadinessProbe = "      readinessProbe: {periodSeconds: 10}\n"

	emulationSystemdConfig = "[Manager]\nDefaultTimeoutStartSec=20min\n"
	// emulationServiceDropIn reduces context switches, because QEMU has to look up all translated code again after
	// each switch. Go's timers cause most switches. Containers inherit the timer slack from the container runtime.
	emulationServiceDropIn = "[Service]\nTimerSlackNSec=20ms\nEnvironment=GOGC=300 GOMAXPROCS=1\n"
	emulationStepEnv       = "Environment=MUSTER_POLL=10 MUSTER_WAIT=1200\n"
)

// planEmulation adds the drop-ins and static pod patches for a machine with an emulated CPU.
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
			// kubeadm applies patches in alphabetical order, so the spec's NAME.yaml overrides this patch.
			m.addText(path.Join(dir, pod+"-0-muster-emulation.yaml"), patch, m.At)
		}
	}
}

func (m *machine) needsEmulationPatches() bool {
	return m.Emulated && m.IsControlPlane() && m.version.PatchesInConfig()
}

// withEmulationSettings adds the settings for an emulated CPU to a kubeadm configuration. The spec's patch is merged
// afterwards.
func (m *machine) withEmulationSettings(document object) object {
	if !m.Emulated {
		return document
	}
	var more object
	switch kind := document["kind"]; {
	case kind == "ClusterConfiguration" && m.version.TimeoutsInConfig():
		more = object{"encryptionAlgorithm": "ECDSA-P256"} // an RSA signature takes thirty times as long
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

// extendLeaderElectionLeases adds emulationLeaderElectionFlags to the flags of the scheduler or controller manager.
// The three durations depend on each other, so none is added if the spec sets any leader election flag.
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

// extendNodeMonitorGracePeriod keeps the controller manager from treating a busy emulated node as dead.
func (m *machine) extendNodeMonitorGracePeriod(args map[string]string) {
	if m.Emulated && args["node-monitor-grace-period"] == "" {
		args["node-monitor-grace-period"] = "5m"
	}
}
