//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// These parts of Apply_Workloads check that a Service keeps answering, unless the plan names it.

// heldBeforeDrain shows the plan of a patch of w1, and lets something happen before the drain begins.
func (w *withWorkloads) heldBeforeDrain(happen func()) (said string) {
	w.t.Helper()
	released := filepath.Join(w.computer, "is-released")
	updated := w.publishNext()
	gen := w.startApply("-yes", "-patch", "-between", "[ -e is-released ]", "w1")
	gen.reach("waiting for -between")
	happen()
	must(w.t, os.WriteFile(released, nil, 0o600))
	said = gen.end(0)
	must(w.t, os.Remove(released))
	w.says(w.root("w1", "dpkg-query -W site-base"), updated)
	return said
}

func (w *withWorkloads) startSlowReplicas() {
	w.t.Helper()
	w.scheduleOn("w1", "rollout", 2, "apply", "-f", "machines/apply/rollout.yaml")
	w.query("rollout", "status", "deployment/rollout")
}

// keepsServiceDuringRollout begins the drain when each of two ReplicaSets has one Ready pod, both on w1.
func (w *withWorkloads) keepsServiceDuringRollout() {
	w.startSlowReplicas()
	stop := w.watchPort(rolloutPort)
	said := w.heldBeforeDrain(func() {
		w.query("cordon", "cp1")
		w.query("rollout", "restart", "deployment/rollout")
		w.await(soon, "^1 1$", "get", "replicasets", "-l", "app=rollout", "-o", "jsonpath={.items[*].status.readyReplicas}")
		w.query("uncordon", "cp1")
	})
	stop()
	w.lacks(said, "warning: .*default/rollout")
	w.query("delete", "-f", "machines/apply/rollout.yaml")
}

func (w *withWorkloads) waitsForLostReplica() {
	w.await(soon, "^$", "get", "pods", "-l", "app=rollout", "-o", "name")
	w.startSlowReplicas()
	stop := w.watchPort(rolloutPort)
	said := w.heldBeforeDrain(func() {
		pods := strings.Fields(w.query("get", "pods", "-l", "app=rollout", "-o", "name"))
		w.query("delete", pods[0])
	})
	stop()
	w.lacks(said, "warning: .*default/rollout")
	w.query("delete", "-f", "machines/apply/rollout.yaml")
}

// stopsAtPodsThatReturn has two replicas whose replacements start on the cordoned node.
func (w *withWorkloads) stopsAtPodsThatReturn() {
	w.query("apply", "-f", "machines/apply/tolerant.yaml")
	w.query("rollout", "status", "deployment/tolerant")
	w.says(w.query("get", "pods", "-l", "app=tolerant", "-o", "jsonpath={.items[*].spec.nodeName}"), "^w1 w1$")
	stop := w.watchPort(tolerantPort)
	said := w.apply(3, "-yes", "-no-spec", "-reboot=now", "-timeout", "60s", "w1")
	stop()
	const groups = "deployment/default/tolerant,service/default/tolerant"
	w.says(said, "(?s)the Service default/tolerant would be down.*add -accept-downtime "+groups)
	w.lacks(said, "w1: reboot")
	w.cordoned("")

	updated := w.publishNext()
	w.says(w.apply(0, "-yes", "-patch", "-accept-downtime", groups, "w1"), "assumes: .*default/tolerant")
	w.says(w.root("w1", "dpkg-query -W site-base"), updated)
	w.query("delete", "-f", "machines/apply/tolerant.yaml")
}

// namesServicesAndMovesTimeZone reboots the node of a DaemonSet's only pod, of a StatefulSet's primary, and of two
// stateless pods with a writable hostPath.
func (w *withWorkloads) namesServicesAndMovesTimeZone() {
	w.root("w1", "[ -e /etc/localtime ] || touch /etc/localtime")
	w.root("cp1", "[ -e /etc/localtime ] || touch /etc/localtime")
	w.scheduleOn("w1", "localtime, edge, db", 5, "apply", "-f", "machines/apply/endpoints.yaml")
	for _, workload := range []string{"deployment/localtime", "daemonset/edge", "statefulset/db"} {
		w.query("rollout", "status", workload)
	}
	w.lacks(w.command(0, "remove", "-dry-run", "w1"), "-lose-volumes")
	stop := w.watchPort(localtimePort)
	said := w.apply(0, "-yes", "-no-spec", "-reboot=now", "w1")
	stop()
	w.says(said, "(?s)warning: down .*Service default/edge.*w1: reboot")
	w.says(said, "(?s)warning: down .*Service default/primary.*w1: reboot")
	w.lacks(said, "warning: .*default/(localtime|db)")
	w.awaitService(edgePort)
	w.awaitService(primaryPort)
	w.query("delete", "-f", "machines/apply/endpoints.yaml")
}

// failsNoRequestToDaemonSet reboots each machine, while a client calls the other one without a second try.
func (w *withWorkloads) failsNoRequestToDaemonSet() {
	w.query("apply", "-f", "machines/apply/ingress.yaml")
	w.query("rollout", "status", "daemonset/ingress")
	for _, pair := range []struct{ rebooted, called string }{{"w1", "cp1"}, {"cp1", "w1"}} {
		url := fmt.Sprintf("http://%s:%d/", nodeAddress(pair.called), ingressPort)
		w.awaitService(ingressPort)
		stop := w.watch(100*time.Millisecond, func() string {
			_, err := fetch(url)
			return unless(err == nil, fmt.Sprint("a request has failed: ", err))
		})
		w.says(w.apply(0, "-yes", "-no-spec", "-reboot=now", pair.rebooted), "out of their Services\n.*: reboot")
		stop()
	}
	w.query("delete", "-f", "machines/apply/ingress.yaml")
}
