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

// slowTimeouts replace kubeadm's limits of one to five minutes.
var slowTimeouts = object{"controlPlaneComponentHealthCheck": "30m", "discovery": "30m", "etcdAPICall": "30m",
	"kubeletHealthCheck": "30m", "kubernetesAPICall": "30m", "tlsBootstrap": "30m"}

// slowLeases keep a leader from giving up while the API server is busy. After a restart it waits for its old lease, so
// they cannot be much longer.
var slowLeases = map[string]string{"leader-elect-lease-duration": "3m", "leader-elect-renew-deadline": "150s",
	"leader-elect-retry-period": "15s"}

const (
	// slowPod lets a probe fail for 15 minutes, and spends memory in place of time for collecting garbage.
	slowPod = `spec:
  containers:
    - name: NAME
      env: [{name: GOGC, value: "300"}THREADS]
      livenessProbe: {failureThreshold: 90}
      startupProbe: {failureThreshold: 180}
`
	// oneThread spares a Go program the threads that spin and wake each other. Only the API server has work for more.
	oneThread = `, {name: GOMAXPROCS, value: "1"}`
	// slowReadiness replaces one probe a second, which costs an emulated CPU a good part of that second.
	slowReadiness = "      readinessProbe: {periodSeconds: 10}\n"

	slowSystemd = "[Manager]\nDefaultTimeoutStartSec=20min\n"
	// slowServices makes processes switch less often, because QEMU then has to look up all translated code again. Go's
	// timers cause most switches. Containers inherit the slack from their runtime.
	slowServices = "[Service]\nTimerSlackNSec=20ms\nEnvironment=GOGC=300 GOMAXPROCS=1\n"
	slowSteps    = "Environment=MUSTER_POLL=10 MUSTER_WAIT=1200\n"
)

// planEmulation writes the files of an emulated machine.
func (m *machine) planEmulation() {
	if !m.Emulated {
		return
	}
	m.addText("/etc/systemd/system.conf.d/10-muster-emulation.conf", slowSystemd, m.At)
	addTo := func(unit, contents string) {
		m.addUnit(node.Unit{Name: unit, DropIns: []node.DropIn{{Name: "10-muster-emulation.conf", Contents: contents}}})
	}
	addTo("muster-bootstrap.service", slowServices+slowSteps)
	addTo("muster-verify.service", slowServices+slowSteps)
	addTo("kubelet.service", slowServices)
	addTo(m.runtime.Service, slowServices)
	if m.IsControlPlane() {
		addTo("muster-rendezvous.service", slowServices)
	}
	if !m.patchesForEmulation() {
		return
	}
	for _, folder := range slices.Compact([]string{m.patchFolder("InitConfiguration"), m.patchFolder("JoinConfiguration")}) {
		for _, pod := range staticPods {
			threads := oneThread
			if pod == "kube-apiserver" {
				threads = ""
			}
			patch := strings.NewReplacer("NAME", pod, "THREADS", threads).Replace(slowPod)
			if pod == "kube-apiserver" || (pod == "etcd" && m.version.ProbesEtcdReadiness()) {
				patch += slowReadiness
			}
			// kubeadm applies patches in the order of their names, so NAME.yaml of the spec comes after this one.
			m.addText(path.Join(folder, pod+"-0-muster-emulation.yaml"), patch, m.At)
		}
	}
}

func (m *machine) patchesForEmulation() bool {
	return m.Emulated && m.IsControlPlane() && m.version.PatchesInConfig()
}

// withEmulation adds to a document of kubeadm, before the spec's patch is merged over it.
func (m *machine) withEmulation(document object) object {
	if !m.Emulated {
		return document
	}
	var more object
	switch kind := document["kind"]; {
	case kind == "ClusterConfiguration" && m.version.TimeoutsInConfig():
		more = object{"encryptionAlgorithm": "ECDSA-P256"} // a signature by RSA costs thirty of these
	case kind == "ClusterConfiguration":
		more = object{"apiServer": object{"timeoutForControlPlane": slowTimeouts["controlPlaneComponentHealthCheck"]}}
	case (kind == "InitConfiguration" || kind == "JoinConfiguration") && m.version.TimeoutsInConfig():
		more = object{"timeouts": slowTimeouts}
	case kind == "KubeletConfiguration" && m.version.KubeletGivesUpOnAPI():
		more = object{"featureGates": object{"CSIMigration": false}}
	default:
		return document
	}
	return decode.Patch(document, more).(object)
}

// lengthenLeases adds to the flags of the scheduler or the controller manager. The three times depend on each other, so
// a spec that has any flag about the election gets none of them.
func (m *machine) lengthenLeases(args map[string]string) {
	if !m.Emulated {
		return
	}
	for name := range args {
		if strings.HasPrefix(name, "leader-elect") {
			return
		}
	}
	maps.Copy(args, slowLeases)
}

// lengthenGracePeriod keeps the controller manager from taking a busy node for a dead one.
func (m *machine) lengthenGracePeriod(args map[string]string) {
	if m.Emulated && args["node-monitor-grace-period"] == "" {
		args["node-monitor-grace-period"] = "5m"
	}
}
