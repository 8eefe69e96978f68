//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"muster/internal/kube"
)

// newHighlyAvailable returns a cluster with a VIP, and with settings that kubeadm forgets in an upgrade.
func newHighlyAvailable(t testing.TB, nodes ...string) *managed {
	t.Helper()
	serveSiteProxy(t)
	a := newManaged(t, fmt.Sprintf(`kubernetes: {virtualIP: %s, kubelet: {maxPods: 200}}
system: {proxy: {http: "http://%[2]s", https: "http://%[2]s", "no": [10.77.0.0/24]}}
controlPlane: {kubernetes: {kubelet: {config: {containerLogMaxFiles: 11}}}}
worker: {kubernetes: {kubelet: {config: {containerLogMaxFiles: 21}}}}`, virtualIP, proxyAddress), nodes...)
	a.gen()
	return a
}

func (a *managed) addsControlPlane() {
	containers := a.unchanged(listContainers)
	a.says(a.startApply("-yes").endWithoutFailure(), "cp3")
	containers()
	for _, name := range a.planes() {
		// At this signal keepalived writes the settings that it runs with.
		a.says(a.root(name, `pid=$(pgrep -ox keepalived); kill -USR1 "$pid"; sleep 3; cat "/proc/$pid/root/tmp/keepalived.data"`),
			regexp.QuoteMeta(nodeAddress("cp3")))
	}
	a.boot("cp3")
	a.ready(a.on()...)
	a.settled(a.planes())
	a.healthy()
	a.agrees()
}

func (a *managed) refusesTogether() {
	defer a.saveSpec()()
	untouched := a.unchanged(listFiles + "systemctl show -p InvocationID kubelet containerd")
	from, err := kube.Parse(a.upgrade.from)
	must(a.t, err)
	minor := func(offset int) string { return fmt.Sprintf(`1\.%d`, from.Minor+offset) }
	a.setVersion(kube.NewestPatch(from.Minor - 1).String())
	a.says(a.apply(3, "-yes"), "refused: .*"+minor(-1))

	a.setVersion(fmt.Sprintf("v1.%d.0", from.Minor+2))
	a.change("kubernetes: {networking: {podSubnet: 10.200.0.0/16}}")
	reasons := []string{minor(1), "podSubnet"}
	if !cgroupV2 {
		a.change("", "kubernetes.patches.KubeletConfiguration.failCgroupV1")
		reasons = append(reasons, "cgroup")
	}
	down := "cp3"
	if a.settled(a.planes()).name == down {
		down = "cp2"
	}
	a.root(down, "mv /etc/kubernetes/manifests/etcd.yaml /root/")
	a.wait(soon, "etcd ends on "+down, func() string { return a.root(down, "pgrep -lx etcd || true") })
	gen := a.startApply("-yes")
	<-gen.ended
	a.root(down, "mv /root/etcd.yaml /etc/kubernetes/manifests/")
	for _, reason := range reasons {
		a.says(gen.end(3), "refused: .*"+reason)
	}
	// A kubelet uses its machine's own API server, so the node becomes NotReady without its etcd member.
	a.says(gen.end(3), down+" +refused: all control planes have to take part .* not Ready")
	a.runs(a.upgrade.from)
	a.lacks(a.kubeadmConfig(), `10\.200\.|v`+minor(2))
	a.nothingLeft()
	untouched()
}

func (a *managed) upgradesWithoutOutage() {
	a.keptSettings()
	a.setVersion(a.upgrade.to)
	a.watchService()
	a.watchOrder()
	cordons := a.watchCordons()
	a.apply(0, "-yes")
	cordons(a.on()...)
	a.runs(a.upgrade.to)
	a.keptSettings()
	a.hasBackup()
	a.agrees()
}

// keptSettings asks the running programs for the settings of newHighlyAvailable.
func (a *managed) keptSettings() {
	a.t.Helper()
	for _, name := range a.on() {
		config := a.kubeletConfig(name)
		a.says(config, `"maxPods":200,`)
		if !isPlane(name) {
			a.says(config, `"containerLogMaxFiles":21,`)
			continue
		}
		a.says(config, `"containerLogMaxFiles":11,`)
		a.says(a.root(name, "cat /proc/$(pgrep -ox kube-apiserver)/environ"), "(?i)https_proxy=http://"+proxyAddress)
		a.says(a.root(name, "pgrep -ax etcd"), "--heartbeat-interval=300")
		a.says(a.root(name, "curl -fsS 127.0.0.1:2381/metrics | grep ^etcd_server_is_learner"), " 0$")
	}
}

// BenchmarkApply upgrades two equal clusters: one by hand, without any time for typing, and one with gen apply.
func BenchmarkApply(b *testing.B) {
	measure := func(b *testing.B, upgrade func(*managed)) time.Duration {
		a := newHighlyAvailable(b, "cp2", "cp3", "w1", "w2")
		a.up("cp1", "cp2", "cp3", "w1", "w2")
		a.setVersion(newerVersion)
		b.ResetTimer()
		upgrade(a)
		b.StopTimer()
		a.runs(newerVersion)
		a.keptSettings()
		b.ReportMetric(b.Elapsed().Seconds(), "s")
		return b.Elapsed()
	}
	var byHand time.Duration
	b.Run("hand", func(b *testing.B) { byHand = measure(b, (*managed).upgradeByHand) })
	b.Run("gen", func(b *testing.B) {
		took := measure(b, func(a *managed) { a.startApply("-yes").end(0) })
		if byHand > 0 {
			b.ReportMetric(took.Seconds()/byHand.Seconds(), "times-by-hand")
		}
	})
}

// BenchmarkApplyWorkers times the workers' part of an upgrade in two equal clusters: with one at a time, and with two. No
// request may fail. The metric cores says how busy the host was meanwhile.
func BenchmarkApplyWorkers(b *testing.B) {
	measure := func(b *testing.B, limit string) time.Duration {
		workers := []string{"w1", "w2", "w3", "w4"}
		a := newManaged(b, "{}", workers...)
		a.gen()
		a.up(append([]string{"cp1"}, workers...)...)
		a.setVersion(newerVersion)
		a.watchService()
		gen := a.startApply("-yes", "-max-unavailable", limit)
		gen.reach("cp1: uncordon|1 of 5 machines")
		begin, busy := time.Now(), busySeconds(b)
		gen.end(0)
		took := time.Since(begin)
		b.ReportMetric((busySeconds(b)-busy)/took.Seconds(), "cores")
		a.runs(newerVersion)
		b.ReportMetric(took.Seconds(), "s")
		b.ReportMetric(0, "ns/op")
		return took
	}
	var single time.Duration
	b.Run("one", func(b *testing.B) { single = measure(b, "1") })
	b.Run("two", func(b *testing.B) {
		took := measure(b, "2")
		if single > 0 {
			b.ReportMetric(took.Seconds()/single.Seconds(), "times-as-long")
		}
	})
}

// busySeconds returns the processor time that the host has used since its start.
func busySeconds(t testing.TB) float64 {
	var user, nice, system float64
	_, err := fmt.Sscanf(read(t, "/proc/stat"), "cpu %f %f %f", &user, &nice, &system)
	must(t, err)
	return (user + nice + system) / 100
}
