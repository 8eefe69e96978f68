//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
)

const (
	applyState  = "var/lib/muster/apply/state"
	apiManifest = "etc/kubernetes/manifests/kube-apiserver.yaml"
)

func (m *machine) fileHas(name, words string) bool {
	text, err := os.ReadFile(m.path(name))
	return err == nil && strings.Contains(string(text), words)
}

// dataPath is path for the folders of containerd and the kubelet, which the machine mounts below /var/lib.
func (m *machine) dataPath(name string) string { return filepath.Join(m.disk, name) }

func (m *machine) hasData(name string) bool {
	_, err := os.Stat(m.dataPath(name))
	return err == nil
}

// survivesPowerCuts cuts one upgrade again and again, each time later. A container keeps what it has not synced, so
// the test does that damage itself. TestJobIsCutAfterEachStep in templates has the steps that no upgrade needs.
func (a *managed) survivesPowerCuts() {
	m := a.machine("cp1")
	a.setVersion(newerVersion)
	a.watchOrder()
	cordons := a.watchCordons()
	a.cutsPull()
	for _, cut := range []struct {
		moment  string
		reached func() bool
		lost    string
	}{
		{moment: "etcd gets its patch", reached: func() bool { return m.fileHas("etc/kubernetes/manifests/etcd.yaml", "etcd:3.5.32") }},
		{moment: "dpkg unpacks kubeadm", reached: func() bool { return m.has("usr/bin/kubeadm.dpkg-new") }},
		// The time between the two renames is too short to hit, so the second one is taken back.
		{moment: "kubeadm swaps a manifest", reached: func() bool { return m.fileHas(apiManifest, newerVersion) }, lost: apiManifest},
		{moment: "kubeadm has changed ConfigMaps and Node", reached: func() bool { return m.hasData("kubelet/instance-config.yaml") }},
		{moment: "dpkg unpacks the kubelet", reached: func() bool { return m.has("usr/bin/kubelet.dpkg-new") }},
		{moment: "the steps are done", reached: func() bool { return m.fileHas(applyState, "running health") }},
	} {
		gen := a.startApply("-yes")
		gen.until(cut.moment, cut.reached)
		m.cut(a.t)
		gen.kill()
		a.t.Logf("the power is cut: %s", cut.moment)
		if cut.lost != "" {
			must(a.t, os.Remove(m.path(cut.lost)))
		}
		m.boot(a.t)
		a.undoesAlone()
		a.says(a.root("cp1", "kubelet --version"), olderVersion)
		a.expireLease()
	}
	a.interruptsJob()
	a.apply(0, "-yes")
	cordons()
	a.runs(newerVersion)
	a.agrees()
}

func (a *managed) undoesAlone() {
	a.t.Helper()
	m := a.machine("cp1")
	a.wait(patience, "the machine ends its job", func() string { return unless(!m.fileHas(applyState, "running"), "it has not") })
	a.says(trimmed(a.t, m.path(applyState)), "^undone")
	a.healthy()
}

// cutsPull cuts the power after the pull of kube-proxy and within that of the scheduler. gen lives on.
func (a *managed) cutsPull() {
	m := a.machine("cp1")
	const listProxies = "cd /var/lib; find containerd -type f -name kube-proxy"
	older := a.root("cp1", listProxies)
	leases := a.unchanged(`ctr -n k8s.io leases ls | grep gc.expire || true`)
	var asked atomic.Bool
	ended := a.t.Context().Done()
	gen := a.startApply("-yes")
	gen.reach("==> download") // the plan asks for the scheduler's manifest too
	found := a.site.lose("kube-scheduler/manifests/"+newerVersion, func(http.ResponseWriter, *http.Request) {
		asked.Store(true)
		<-ended
	})
	defer found()
	gen.until("the scheduler is pulled", asked.Load)
	pulled := strings.TrimSpace(strings.Replace(a.root("cp1", listProxies), older, "", 1))
	m.cut(a.t)
	must(a.t, os.Truncate(m.dataPath(pulled), 0))
	m.boot(a.t)
	a.says(gen.end(3), "the job was interrupted")
	a.undoesAlone()
	leases()
	if m.hasData(pulled) {
		a.t.Errorf("the empty %s is still there", pulled)
	}
}

// interruptsJob presses Ctrl+C while the control plane gets its kubelet.
func (a *managed) interruptsJob() {
	gen := a.startApply("-yes")
	gen.reach("==> machines.*step kubelet\n")
	must(a.t, gen.gen.Process.Signal(os.Interrupt))
	a.says(a.root("cp1", "! systemctl stop muster-apply"), "refused")
	a.says(gen.end(3), "To resume, run the same command again")
	a.says(a.query("-n", "kube-system", "get", "lease", applyLease, "--ignore-not-found"), "gen-apply")
	a.expireLease()
}

// survivesKills ends gen in each phase of one upgrade. Each next run is on another computer.
func (a *managed) survivesKills() {
	a.root("cp1", `kubectl -n kube-system get configmap kubeadm-config -o yaml |
sed 's/^    scheduler:.*/    scheduler: {extraArgs: [{name: kube-api-burst, value: "123"}]}/' | kubectl replace -f -`)
	a.says(fmt.Sprint(parse(a.t, a.kubeadmConfig())["scheduler"]), "kube-api-burst")
	a.setVersion(newerVersion)
	a.change("{controlPlane: {labels: {upgraded: surely}}, worker: {labels: {upgraded: surely}}}")
	a.watchOrder()
	cordons := a.watchCordons()
	for _, kill := range []struct {
		moment string
		signal os.Signal
	}{
		{"==> look", os.Kill},
		{"==> download.*: step", os.Kill},
		{"==> backup", os.Interrupt},
		{"==> etcd.*: step", os.Kill},
		{"==> control planes.*: step control-plane", os.Kill},
		{"==> machines.*cp1: drain.*cp1: step", os.Kill},
		{"w1: uncordon", os.Kill},
		{"==> clean up", os.Kill},
	} {
		a.otherComputer("cluster.yaml", "cluster.secrets", passwordFile)
		gen := a.startApply("-yes")
		gen.reach(kill.moment)
		must(a.t, gen.gen.Process.Signal(kill.signal))
		<-gen.ended
		if kill.signal == os.Interrupt {
			a.nothingLeft()
		}
		a.expireLease()
	}
	a.apply(0, "-yes")
	cordons("cp1", "w1")
	a.runs(newerVersion)
	a.says(a.ofAllNodes("{.metadata.labels.upgraded}"), "^surely$")
	a.says(a.root("cp1", "pgrep -ax kube-scheduler"), "--kube-api-burst=123")
	a.agrees()
}

// expireLease spares the minute that the next run would wait. In BadFlag it does wait.
func (a *managed) expireLease() {
	a.t.Helper()
	if a.query("-n", "kube-system", "get", "lease", applyLease, "--ignore-not-found") != "" {
		a.query("-n", "kube-system", "patch", "lease", applyLease, "-p", `{"spec":{"renewTime":"2020-01-01T00:00:00.000000Z"}}`)
	}
}
