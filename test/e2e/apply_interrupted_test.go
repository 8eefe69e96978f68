//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"strings"
)

const (
	applyState  = "var/lib/muster/apply/state"
	apiManifest = "etc/kubernetes/manifests/kube-apiserver.yaml"
)

func (m *machine) fileHas(name, words string) bool {
	text, err := os.ReadFile(m.path(name))
	return err == nil && strings.Contains(string(text), words)
}

// survivesPowerCuts cuts one upgrade again and again, each time later. A container keeps what it has not synced, so
// this shows a wrong order of steps, but no missing sync.
func (a *managed) survivesPowerCuts() {
	m := a.machine("cp1")
	a.setVersion(newerVersion)
	a.watchOrder()
	cordons := a.watchCordons()
	for i, cut := range []struct {
		moment  string
		reached func() bool
		lost    string
	}{
		{moment: "etcd gets its patch", reached: func() bool { return m.fileHas("etc/kubernetes/manifests/etcd.yaml", "etcd:3.5.32") }},
		{moment: "dpkg unpacks kubeadm", reached: func() bool { return m.has("usr/bin/kubeadm.dpkg-new") }},
		// The time between the two renames is too short to hit, so the second one is taken back.
		{moment: "kubeadm swaps a manifest", reached: func() bool { return m.fileHas(apiManifest, newerVersion) }, lost: apiManifest},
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
		a.healthy()
		if i > 0 {
			a.expireLease()
		}
	}
	a.apply(0, "-yes")
	cordons()
	a.runs(newerVersion)
	a.agrees()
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

// expireLease spares the minute that the next run would wait. After the first power cut, it does wait.
func (a *managed) expireLease() {
	a.t.Helper()
	if a.query("-n", "kube-system", "get", "lease", applyLease, "--ignore-not-found") != "" {
		a.query("-n", "kube-system", "patch", "lease", applyLease, "-p", `{"spec":{"renewTime":"2020-01-01T00:00:00.000000Z"}}`)
	}
}
