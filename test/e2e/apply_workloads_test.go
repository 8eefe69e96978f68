//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// In an untidy cluster, a CNI change that cuts pods off fails and is rolled back, and a replacement that cannot pull its image
// stops two runs. So does one that is never created, and a worker that dies after its update. A DaemonSet that waits for a
// stateful pod stops none. Drains keep a service whose new pods crash, a pod's local data, all but one pod of a StatefulSet,
// and work that finishes. A Service keeps answering during a rollout, after the loss of a replica, and if its pods tolerate the
// cordon or mount the time zone. The plan names a Service whose only pod stops. A DaemonSet's Service fails no request during
// reboots. A broken pod and a busy cluster stop no run. gen status finds dropped large packets, a lost firewall and a dead
// APIService.
func TestApply_Workloads(t *testing.T) {
	a := newManaged(t, takesPods+"\npackages: {extra: [site-base]}\nsystem: {firewall: ports, firewallPorts: [8472/udp]}", "w1")
	w := &withWorkloads{managed: a, source: a.newUpdateSource()}
	w.publish("1", "")
	shown, err := a.genCommand("show", "cp1").Output()
	must(t, err)
	manifest := regexp.MustCompile(`(?s)\nfile \S+/flannel.yaml .*?(\n.*?\n)\S`).FindSubmatch(shown)[1]
	w.flannel = strings.ReplaceAll(string(manifest), "\n  ", "\n")
	w.writeCNI(w.flannel)
	a.change("cni: {manifests: [./cni.yaml]}", "cni")
	a.gen()
	a.up("cp1", "w1")
	a.query("apply", "-f", "machines/apply/untidy.yaml")
	a.part("CNI", w.rollsBackCNI)
	a.part("NoPull", w.stopsAtUnreadyReplacement)
	a.part("NoReplacement", w.stopsWithoutReplacement)
	a.part("WorkerDies", w.stopsWhenFinishedWorkerDies)
	a.part("Agent", w.rebootsNodeOfServer)
	a.part("LateCrash", w.keepsLastWorkingPod)
	a.part("HostPath", w.keepsPodWithItsData)
	a.part("StatefulSet", w.evictsOneOfStatefulSet)
	a.part("FinishingWork", w.waitsForFinishingWork)
	a.part("Rollout", w.keepsServiceDuringRollout)
	a.part("LostReplica", w.waitsForLostReplica)
	a.part("Tolerant", w.stopsAtPodsThatReturn)
	a.part("OnlyEndpoint", w.namesServicesAndMovesTimeZone)
	a.part("DaemonSet", w.failsNoRequestToDaemonSet)
	a.part("BrokenPod", w.passesBrokenPod)
	a.part("Busy", w.patchesBusyCluster)
	a.part("LargePackets", w.findsDroppedPackets)
	a.part("APIService", w.findsDeadAPIService)
}

type withWorkloads struct {
	*managed
	source  *updateSource
	flannel string
	updates int // the number of calls of publishNext
}

func (w *withWorkloads) publish(version, postinst string) {
	w.source.publish("site-base", version, "", map[string]string{"DEBIAN/postinst": "#!/bin/sh\n" + postinst + "\n"})
}

func (w *withWorkloads) writeCNI(manifest string) {
	must(w.t, os.WriteFile(filepath.Join(w.computer, "cni.yaml"), []byte(manifest), 0o644))
}

// commandAfter returns the arguments of the command that a message prints on the line after a phrase.
func (w *withWorkloads) commandAfter(said, phrase string) []string {
	w.t.Helper()
	found := regexp.MustCompile(phrase + `.*\n +\S+ (.*)`).FindStringSubmatch(said)
	if found == nil {
		w.t.Fatalf("no command follows %q in:\n%s", phrase, said)
	}
	return strings.Fields(found[1])
}

// rollsBackCNI points flannel at a NIC that does not connect the nodes. Its pods stay Ready.
func (w *withWorkloads) rollsBackCNI() {
	for i, name := range w.on() {
		w.root(name, fmt.Sprintf("ip link show mgmt0 || ip link add mgmt0 up type bridge; ip addr replace 192.0.2.%d/24 dev mgmt0", i+1))
	}
	w.writeCNI(strings.ReplaceAll(w.flannel, "--iface=$(HOST_IP)", "--iface=mgmt0"))
	const broken = "the CNI change broke the pod network on cp1, w1"
	w.says(w.apply(3, "-yes", "-timeout", "90s"), "(?s)warning: the CNI change reaches all nodes.*"+broken)
	said := w.apply(3, "-yes", "-timeout", "45s")
	w.says(said, broken)
	w.writeCNI(w.flannel)
	w.says(w.command(0, append(w.commandAfter(said, "to roll back"), "-yes")...), `(.*: passed on 2 of 2 nodes\n){5}`)
	w.judge()
}

func (w *withWorkloads) stopsAtUnreadyReplacement() {
	w.query("apply", "-f", "machines/apply/shop.yaml")
	shop := []string{"get", "deployment", "shop", "-o", "jsonpath={.status.readyReplicas}"}
	w.await(soon, "^2$", shop...)
	w.publish("2", "echo 127.0.0.1 registry-1.docker.io >>/etc/hosts")
	for _, timeout := range []string{"90s", "45s"} {
		said := w.apply(3, "-yes", "-patch", "-timeout", timeout)
		w.says(said, "Deployment default/shop has 1 of 2 pods Ready.* is on w1, .*ImagePull")
		w.says(w.query(w.commandAfter(said, "and is not Ready")...), "Failed to pull image")
		w.says(w.query(shop...), "^1$")
		w.says(w.root("cp1", "dpkg-query -W site-base"), "1$")
	}
	w.lacks(w.query("get", "nodes"), "SchedulingDisabled")
	w.says(w.verdict(), "cp1: a run has stopped")
	w.publish("3", "sed -i /registry-1/d /etc/hosts")
	w.apply(0, "-yes", "-patch", "w1")
	w.await(soon, "^2$", shop...)
	w.hasProblems()
	w.query("delete", "-f", "machines/apply/shop.yaml")
}

func (w *withWorkloads) stopsWithoutReplacement() {
	w.query("apply", "-f", "machines/apply/invoices.yaml")
	invoices := []string{"-n", "billing", "get", "deployment", "invoices", "-o", "jsonpath={.status.readyReplicas}"}
	w.await(soon, "^2$", invoices...)
	w.query("label", "namespace", "billing", "pod-security.kubernetes.io/enforce=restricted")
	w.publish("4", "")
	for range 2 {
		w.says(w.apply(3, "-yes", "-patch", "-timeout", "45s"), "Deployment billing/invoices has 1 of 2 pods Ready.*PodSecurity")
		w.says(w.query(invoices...), "^1$")
		w.everywhere("dpkg-query -W site-base", "[^4]$")
	}
	w.query("-n", "billing", "delete", "pods", "--all")
	w.await(soon, "^$", invoices...)
	w.says(w.verdict(), "note: cluster: the Deployment billing/invoices has 0 of 2 pods Ready")
	w.query("-n", "billing", "scale", "deployment", "invoices", "--replicas=0")
	w.apply(0, "-yes")
	w.hasProblems()
	w.query("delete", "-f", "machines/apply/invoices.yaml")
}

// stopsWhenFinishedWorkerDies cuts the power while -between holds the run, so the Node is still Ready at the next check.
func (w *withWorkloads) stopsWhenFinishedWorkerDies() {
	w.publish("5", "")
	const between = `[ "$MUSTER_NEXT_NODES" = w1 ] || [ -e is-cut ]`
	gen := w.startCommand(w.genCommand("apply", "-yes", "-patch", "-timeout", "90s", "-between", between), w.t.Output())
	gen.reach("w1: uncordon.*-between, before cp1")
	w.machine("w1").cut(w.t)
	must(w.t, os.WriteFile(filepath.Join(w.computer, "is-cut"), nil, 0o600))
	w.says(gen.end(3), "later runs stop at w1")
	w.says(w.command(3, "apply", "-yes", "-patch"), "w1 +refused: an earlier run has stopped")
	w.says(w.root("cp1", "dpkg-query -W site-base"), "[^5]$")
	w.boot("w1")
	w.ready(w.on()...)
	w.apply(0, "-yes", "-patch")
	w.hasProblems()
}

func (w *withWorkloads) rebootsNodeOfServer() {
	w.query("apply", "-f", "machines/apply/agent-and-server.yaml")
	w.query("rollout", "status", "daemonset/agent")
	w.root("w1", "touch /run/reboot-required")
	w.says(w.apply(0, "-yes", "-reboot", "w1"), "(?s)w1: reboot.*w1: uncordon.*w1: done")
	w.says(w.query("get", "pods", "-l", "app in (agent, server)", "--no-headers"), `^(\S+ +1/1 .*\n?){3}$`)
	w.query("delete", "-f", "machines/apply/agent-and-server.yaml")
}

func (w *withWorkloads) findsDroppedPackets() {
	const drop = " PREROUTING -p udp --dport 8472 -m length --length 1500:65535 -j DROP"
	w.root("w1", "nft delete table inet muster; iptables -t raw -I"+drop)
	said := w.verdict("-pods")
	w.says(said, `cp1: large packets to pods on w1 are dropped \(pod MTU 1450\)`)
	w.says(said, "w1: its firewall rules were removed.* run .*gen apply")
	w.root("w1", "iptables -t raw -D"+drop)
	w.apply(0, "-yes")
	w.root("w1", "nft list table inet muster")
	said = w.verdict("-pods")
	w.says(said, "^(note: .*\n)*note: cluster: not tested: IPv6.*\n$")
	w.lacks(said, "large packets")
}

func (w *withWorkloads) findsDeadAPIService() {
	w.query("apply", "-f", "machines/apply/dead-apiservice.yaml")
	w.hasProblems(": the APIService v1beta1.metrics.k8s.io is unavailable")
	w.followAdvice(regexp.MustCompile(".*APIService.*").FindString(w.verdict()))
	w.hasProblems()
}
