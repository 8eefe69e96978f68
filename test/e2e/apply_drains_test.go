//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// These parts of Apply_Workloads and Apply_Nodes judge a drain by the requests of clients, and by the contents of volumes.

// The node ports of the Services in machines/apply.
const (
	webPort       = 30080
	ordersPort    = 30085
	storePort     = 30086
	rollingPort   = 30087
	cartPort      = 30088
	rolloutPort   = 30091
	tolerantPort  = 30092
	localtimePort = 30093
	edgePort      = 30094
	primaryPort   = 30095
	ingressPort   = 30096
)

// scheduleOn runs kubectl while all other nodes are cordoned, and waits until the given number of pods of app are running.
func (a *managed) scheduleOn(node, app string, pods int, create ...string) {
	a.t.Helper()
	others := slices.DeleteFunc(a.on(), func(name string) bool { return name == node })
	a.query(append([]string{"cordon"}, others...)...)
	a.query(create...)
	a.await(soon, fmt.Sprintf("^(Running ?){%d}$", pods), "get", "pods", "-l", "app in ("+app+")", "-o",
		"jsonpath={.items[*].status.phase}")
	a.query(append([]string{"uncordon"}, others...)...)
}

// request calls a node port as a load balancer does, and fails only if no node answers. It tries often enough to pass
// an endpoint that is Ready and does not listen, which Kubernetes offers for a pod without a probe.
func request(nodes []string, port int) (err error) {
	for range 15 {
		for _, node := range nodes {
			_, err = fetch(fmt.Sprintf("http://%s:%d/", nodeAddress(node), port))
			if err == nil {
				return nil
			}
		}
	}
	return err
}

// awaitService waits until the Service with this node port answers.
func (a *managed) awaitService(port int) {
	a.t.Helper()
	a.wait(soon, fmt.Sprint("the node port ", port, " answers"), func() string {
		err := request(a.on(), port)
		return unless(err == nil, fmt.Sprint(err))
	})
}

// watchPort fails the test if the Service with this node port stops answering.
func (a *managed) watchPort(port int) (stop func()) {
	a.t.Helper()
	a.awaitService(port)
	nodes := a.on()
	return a.watch(500*time.Millisecond, func() string {
		err := request(nodes, port)
		return unless(err == nil, fmt.Sprintf("the Service at port %d is down: %v", port, err))
	})
}

// publishNext publishes a new version of site-base, and returns a pattern for it in the output of dpkg-query.
func (w *withWorkloads) publishNext() string {
	w.updates++
	version := "5." + strconv.Itoa(w.updates) // above the versions of the earlier parts
	w.publish(version, "")
	return `\s` + version + "$"
}

// keepsLastWorkingPod breaks a setting that only new pods read, while both replicas are on the drained node.
func (w *withWorkloads) keepsLastWorkingPod() {
	w.scheduleOn("w1", "orders", 2, "apply", "-f", "machines/apply/orders.yaml")
	stop := w.watchPort(ordersPort)
	w.query("patch", "configmap", "orders", "-p", `{"data": {"mode": "bad"}}`)
	updated := w.publishNext()
	w.says(w.apply(3, "-yes", "-patch", "-timeout", "60s", "w1"), "Deployment default/orders")
	w.lacks(w.root("w1", "dpkg-query -W site-base"), updated)
	w.cordoned("")

	w.query("patch", "configmap", "orders", "-p", `{"data": {"mode": "good"}}`)
	w.apply(0, "-yes", "-patch", "w1")
	w.says(w.root("w1", "dpkg-query -W site-base"), updated)
	stop()
	w.query("delete", "-f", "machines/apply/orders.yaml")
}

func (w *withWorkloads) keepsPodWithItsData() {
	w.scheduleOn("w1", "wiki", 1, "apply", "-f", "machines/apply/wiki.yaml")
	w.query("exec", "deployment/wiki", "--", "busybox", "sh", "-c", "echo first page >/data/page")
	w.says(w.command(3, "remove", "-dry-run", "w1"), "refused: .*default/wiki.*-lose-volumes")
	updated := w.publishNext()
	w.root("w1", "touch /run/reboot-required")
	w.says(w.apply(0, "-yes", "-patch", "-reboot", "w1"), "(?s)these pods stay.*Deployment default/wiki.*w1: drain.*w1: reboot")
	w.says(w.root("w1", "dpkg-query -W site-base"), updated)
	w.says(w.query("exec", "deployment/wiki", "--", "busybox", "cat", "/data/page"), "^first page")
	w.says(w.query("get", "pods", "-l", "app=wiki", "-o", "jsonpath={.items[*].spec.nodeName}"), "^w1$")
	w.query("delete", "-f", "machines/apply/wiki.yaml")
}

// evictsOneOfStatefulSet has enough Ready pods on the other node that the StatefulSet's status could seem sufficient.
func (w *withWorkloads) evictsOneOfStatefulSet() {
	w.scheduleOn("cp1", "store", 5, "apply", "-f", "machines/apply/store.yaml")
	w.scheduleOn("w1", "store", 8, "scale", "statefulset", "store", "--replicas=8")
	endpoints := []string{"get", "endpointslices", "-l", "kubernetes.io/service-name=store", "-o",
		"jsonpath={.items[*].endpoints[*].conditions.ready}"}
	w.await(soon, "^(true ?){8}$", endpoints...)
	stopClient := w.watchPort(storePort)
	stopCount := w.watch(time.Second, func() string {
		out, err := w.kubectl(endpoints...)
		return unless(err != nil || strings.Count(out, "true") >= 7, "fewer than 7 of 8 pods serve: "+out)
	})
	updated := w.publishNext()
	w.apply(0, "-yes", "-patch", "w1")
	stopCount()
	stopClient()
	w.says(w.root("w1", "dpkg-query -W site-base"), updated)
	w.says(w.query("get", "pods", "-l", "app=store", "-o", "jsonpath={.items[*].spec.nodeName}"), "^(cp1 ?){8}$")
	w.query("delete", "-f", "machines/apply/store.yaml")
}

// waitsForFinishingWork lets a Job and a pod without a controller deliver their results 20 s after the cordon.
func (w *withWorkloads) waitsForFinishingWork() {
	var accepting atomic.Bool
	var delivered sync.Map
	listener, err := net.Listen("tcp", gateway+":8099")
	must(w.t, err)
	defer listener.Close()
	go http.Serve(listener, http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		if !accepting.Load() {
			response.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		delivered.Store(r.URL.Path, true)
	}))
	w.scheduleOn("w1", "finishing", 2, "apply", "-f", "machines/apply/finishing.yaml")
	updated := w.publishNext()
	gen := w.startApply("-yes", "-patch", "w1")
	gen.reach("w1: drain")
	time.Sleep(20 * time.Second)
	accepting.Store(true)
	gen.end(0)
	for _, result := range []string{"/db-backup", "/ci-job"} {
		if _, ok := delivered.Load(result); !ok {
			w.t.Errorf("%s has not delivered its result", result)
		}
	}
	w.says(w.query("get", "job", "db-backup", "-o", "jsonpath={.status.succeeded}"), "^1$")
	w.says(w.root("w1", "dpkg-query -W site-base"), updated)
	w.query("delete", "--ignore-not-found", "-f", "machines/apply/finishing.yaml")
}

// passesBrokenPod moves a crashing pod to cp1, where it is Ready when that node's drain begins, and then back.
func (w *withWorkloads) passesBrokenPod() {
	w.scheduleOn("w1", "crashing", 1, "apply", "-f", "machines/apply/crashing.yaml")
	w.await(soon, "^[2-9]$", "get", "pods", "-l", "app=crashing", "-o", "jsonpath={.items[*].status.containerStatuses[*].restartCount}")
	stop := w.watchPort(webPort)
	updated := w.publishNext()
	w.apply(0, "-yes", "-patch")
	stop()
	w.everywhere("dpkg-query -W site-base", updated)
	w.query("delete", "-f", "machines/apply/crashing.yaml")
}

// patchesBusyCluster patches and reboots both machines, while other people change their workloads every 50 s.
func (w *withWorkloads) patchesBusyCluster() {
	w.query("apply", "-f", "machines/apply/busy.yaml")
	for _, workload := range []string{"deployment/rolling", "deployment/scaling", "daemonset/logs"} {
		w.query("rollout", "status", workload)
	}
	w.await(soon, "^([1-9] ?){2}$", "get", "pods", "-l", "app=failing", "-o",
		"jsonpath={.items[*].status.containerStatuses[*].restartCount}")
	stopWeb := w.watchPort(webPort)
	stopRolling := w.watchPort(rollingPort)
	changes := [][]string{
		{"rollout", "restart", "deployment/rolling"},
		{"scale", "deployment/scaling", "--replicas=2"},
		{"rollout", "restart", "daemonset/logs"},
		{"scale", "deployment/scaling", "--replicas=5"},
		{"delete", "namespace", "review", "--wait=false"},
	}
	next := 0
	stopChanges := w.watch(10*time.Second, func() string {
		_, _ = w.kubectl(changes[next%len(changes)]...) // it fails while cp1 reboots
		next++
		return ""
	})
	updated := w.publishNext()
	w.source.publish(microcode, "2", "", nil)
	w.says(w.apply(0, "-yes", "-patch", "-reboot"), "(?s)w1: reboot.*cp1: reboot")
	stopChanges()
	stopRolling()
	stopWeb()
	w.everywhere("dpkg-query -W site-base", updated)
	w.says(w.query("get", "deployment/rolling", "-o", "jsonpath={.metadata.generation}"), `^([3-9]|\d\d+)$`)
	w.query("delete", "--ignore-not-found", "-f", "machines/apply/busy.yaml")
}

// keepsWorkerWhenMovedPodFails accepts the loss of one pod's volume. Another pod moves, is Ready, and then fails.
func (a *managed) keepsWorkerWhenMovedPodFails() {
	a.scheduleOn("w1", "ledger, cart, slow", 3, "apply", "-f", "machines/apply/stranded.yaml")
	a.awaitService(cartPort)
	a.query("exec", "deployment/ledger", "--", "busybox", "sh", "-c", "echo balance >/data/ledger")
	gen := a.startCommand(a.genCommand("remove", "-yes", "-lose-volumes", "-timeout", "90s", "w1"), a.t.Output())
	moved := []string{"get", "pods", "-l", "app=cart", "--field-selector=spec.nodeName=w2", "-o"}
	a.await(soon, "^true$", append(moved, "jsonpath={.items[*].status.containerStatuses[*].ready}")...)
	pod := strings.TrimSpace(a.query(append(moved, "name")...))
	time.Sleep(5 * time.Second) // gen sees that the pod is Ready
	a.query("exec", pod, "--", "busybox", "touch", "/dev/shm/broken")
	a.says(gen.end(3), "(?s)w1 (stays|is not removed).*Deployment default/cart")
	a.nothingLeft()
	a.cordoned("")

	a.query("exec", pod, "--", "busybox", "rm", "/dev/shm/broken")
	a.awaitService(cartPort)
	a.query("rollout", "status", "deployment/ledger")
	a.says(a.query("exec", "deployment/ledger", "--", "busybox", "cat", "/data/ledger"), "^balance")
	a.query("delete", "--ignore-not-found", "-f", "machines/apply/stranded.yaml")
	a.query("delete", "pods", "-l", "app=slow", "--grace-period=1")
	a.query("annotate", "nodes", "--all", "muster-apply-evicted-") // the next run would list the stopped one
}
