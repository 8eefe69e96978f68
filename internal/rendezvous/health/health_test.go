package health

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"
)

var now = time.Date(2027, 1, 2, 12, 0, 0, 0, time.UTC)

// sound has the API's answers, by a part of the request. Ns is N seconds ago. The case Apply_Faults asks a real API.
const sound = `
own/readyz: {}
endpoint/readyz: {}
/nodes: {items: [
  {metadata: {name: cp1}, spec: {podCIDR: 10.244.0.0/24, taints: [{key: plane, effect: NoSchedule}]},
    status: {conditions: [{type: Ready, status: "True", lastTransitionTime: 901s}]}},
  {metadata: {name: w1, annotations: {}}, spec: {podCIDR: 10.244.1.0/24, unschedulable: false},
    status: {conditions: [{type: Ready, status: "True", lastTransitionTime: 902s}, {type: Other, status: "True"}]}}]}
kube-node-lease/leases: {items: [{spec: {leaseDurationSeconds: 40, renewTime: 49s}, metadata: {name: w1, managedFields: []}}]}
kube-system/leases: {items: [
  {metadata: {name: kube-scheduler}, spec: {leaseDurationSeconds: 15, renewTime: 23s}},
  {metadata: {name: kube-controller-manager}, spec: {leaseDurationSeconds: 15, renewTime: 24s}},
  {metadata: {name: muster-renew-certificates}, spec: {leaseDurationSeconds: 60, renewTime: 903s}}]}
kube-system/pods: {items: [
  {metadata: {name: kube-apiserver-cp1, labels: &plane {tier: control-plane}}, spec: &static {nodeName: cp1,
    priorityClassName: system-node-critical, containers: [{command: []}]}, status: &ready {conditions: [{type: Ready, status: "True"}]}},
  {metadata: {name: kube-scheduler-cp1, labels: *plane}, spec: *static, status: *ready},
  {metadata: {name: kube-controller-manager-cp1, labels: *plane}, spec: *static, status: *ready},
  {metadata: {name: job, ownerReferences: [{kind: Job, name: job}]}, spec: *static},
  {metadata: {name: proxy-a, ownerReferences: &proxy [{kind: DaemonSet, name: kube-proxy}]}, spec: {nodeName: cp1}, status: *ready},
  {status: *ready, metadata: {name: proxy-b, namespace: kube-system, ownerReferences: *proxy}, spec: {nodeName: w1}},
  {metadata: &dns {name: dns, labels: {k8s-app: kube-dns}, ownerReferences: [{kind: ReplicaSet, name: coredns-1, controller: true}]},
    spec: {nodeName: cp1}, status: *ready},
  {metadata: *dns, spec: {nodeName: w1}, status: *ready}]}
endpoints/kube-dns: {metadata: {name: kube-dns, creationTimestamp: 904s}, subsets: [{addresses: [{nodeName: cp1}]}]}
Running: {columnDefinitions: [{name: Name}, {name: IP}, {name: Node}],
  rows: [{cells: [web, 10.244.1.7, w1]}, {cells: [proxy-b, 192.0.2.1, w1]}, {cells: [odd, <none>, w1]}]}
Pending: {items: [{metadata: {name: db, namespace: shop, uid: db}, spec: {nodeName: w1}, status: {phase: Pending, startTime: 31s}}]}
FailedCreatePodSandBox: {items: [{involvedObject: {uid: failed}, message: network for sandbox}]}
Pulling: {items: [{involvedObject: {uid: pulling}, message: pulling}]}
validatingwebhook: {items: [{metadata: {name: policy},
  webhooks: [{name: a.example, failurePolicy: Fail, rules: [{}], clientConfig: {service: {namespace: x, name: hook}}}]}]}
endpoints/hook: {metadata: {name: hook}, subsets: [{addresses: [{}]}]}
apiservices: {items: [{metadata: {name: metrics}, status: {conditions: [{type: Available, status: "True", lastTransitionTime: 905s}]}}]}
v1/deployments?: {items: [{metadata: {name: front, namespace: web}, spec: {replicas: 2}, status: {readyReplicas: 1}},
  {metadata: {name: idle, namespace: web}, spec: {replicas: 0}},
  {metadata: {name: dns, namespace: kube-system}, spec: {replicas: 1, template: {spec: {priorityClassName: system-cluster-critical}}}}]}
v1/statefulsets: {items: [{metadata: {name: db, namespace: web}, spec: {replicas: 3}, status: {readyReplicas: 3}}]}
v1/daemonsets: {items: [{metadata: {name: agent, namespace: web}, status: {desiredNumberScheduled: 2, numberReady: 2}}]}
default/pods?dryRun=All: {code: 400, message: denied}
`

// answers is an API in memory.
type answers map[string]map[string]any

func (a answers) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet && r.URL.Query().Get("dryRun") != "All" {
		return nil, fmt.Errorf("%s %s would change something", r.Method, r.URL)
	}
	for part, answer := range a {
		if !strings.Contains(r.URL.String(), part) {
			continue
		}
		if strings.Contains(r.URL.RawQuery, "kube-dns") {
			items := answer["items"].([]any)
			answer = map[string]any{"items": items[len(items)-2:]}
		}
		w := httptest.NewRecorder()
		if code, fails := answer["code"].(int); fails {
			w.WriteHeader(code)
		}
		err := json.NewEncoder(w).Encode(answer)
		return w.Result(), err
	}
	return &http.Response{StatusCode: http.StatusNotFound, Body: io.NopCloser(strings.NewReader(""))}, nil
}

// checkWith replaces texts of the sound cluster, given as OLD => NEW with a | between several.
func checkWith(t *testing.T, node, edits string) Report {
	t.Helper()
	report := Check(t.Context(), planeWith(t, node, edits), CheckOptions{DNS: true, Daemons: []string{"kube-proxy"}, VirtualIP: "192.0.2.9",
		Workloads: true, PodSubnet: netip.MustParsePrefix("10.244.0.0/16")})
	checkCodes(t, report)
	return report
}

// checkCodes verifies that each finding has a code.
func checkCodes(t *testing.T, report Report) {
	t.Helper()
	for _, f := range slices.Concat(report.Local, report.Cluster) {
		if f.Code.IsZero() {
			t.Errorf("%s: it has no code", f)
		}
	}
}

func TestOverview(t *testing.T) {
	overview := func(edits string) *Overview {
		return Check(t.Context(), planeWith(t, "cp1", "name: w1, annotations => name: w1, uid: w1, annotations | "+edits),
			CheckOptions{OnlyOverview: true}).Overview
	}
	if got := overview(""); got.Nodes != NodeReadinessDigest(map[string]bool{"": true, "w1": true}) || got.Incomplete != nil {
		t.Errorf("a healthy cluster has %v", got)
	}
	got := overview(`"True", lastTransitionTime: 902s => "Unknown" | readyReplicas: 3 => readyReplicas: 2`)
	if got.Nodes != NodeReadinessDigest(map[string]bool{"": true, "w1": false}) || fmt.Sprint(got.Incomplete) != "[{web StatefulSet db}]" {
		t.Errorf("a cluster with a dead node has %v", got)
	}
	for _, edits := range []string{ownDown, "v1/statefulsets: { => v1/statefulsets: {code: 500, "} {
		if got := overview(edits); got != nil {
			t.Errorf("%s: %v", edits, got)
		}
	}
}

func planeWith(t *testing.T, node, edits string) ControlPlane {
	t.Helper()
	text := sound
	for edit := range strings.SplitSeq(edits, " | ") {
		old, replacement, _ := strings.Cut(edit, " => ")
		if old != "" && strings.Count(text, old) != 1 {
			t.Fatalf("%q is not there once", old)
		}
		text = strings.Replace(text, old, replacement, 1)
	}
	text = regexp.MustCompile(`\b\d+s\b`).ReplaceAllStringFunc(text, func(age string) string {
		ago, _ := time.ParseDuration(age)
		return `"` + now.Add(-ago).Format(time.RFC3339) + `"`
	})
	var a answers
	if err := yaml.Unmarshal([]byte(text), &a); err != nil {
		t.Fatal(err)
	}
	return ControlPlane{Name: node, Client: &http.Client{Transport: a}, LocalURL: "https://own", EndpointURL: "https://endpoint", Now: now}
}

func wantFindings(t *testing.T, what, want string, reports ...Report) {
	t.Helper()
	got, pattern := "", ""
	for _, f := range Merge(reports) {
		got += fmt.Sprintf("%s %s\n", f.Level, f)
	}
	for line := range strings.Lines(want) {
		pattern += strings.TrimSpace(line) + ".*\n"
	}
	if !regexp.MustCompile("^" + pattern + "$").MatchString(got) {
		t.Errorf("%s: the findings are\n%swant\n%s", what, got, want)
	}
}

const (
	ownDown      = "own/readyz: {} => own/readyz: {code: 500}"
	endpointDown = "endpoint/readyz: {} => endpoint/readyz: {code: 502}"
	unreadable   = "Pending: { => Pending: {code: 500, "
)

func TestEachFaultAndItsSoundNeighbour(t *testing.T) {
	const (
		proxy   = "{status: *ready => {status: "
		crashed = "{<<: *ready, containerStatuses: [{restartCount: 2, " +
			"lastState: {terminated: {exitCode: 1, startedAt: 99s, finishedAt: 69s}}, "
		noDNS     = "addresses: [{nodeName: cp1}] => addresses: []"
		dnsStarts = " | w1}, status: *ready}]} => w1}, status: {phase: Pending, startTime: 9s}}]}"
		oneNode   = "*dns, spec: {nodeName: w1} => *dns, spec: {nodeName: cp1}"
		sandbox   = "uid: failed => uid: db"
		tainted   = "unschedulable: false => taints: [{key: node.cilium.io/agent-not-ready, effect: NoSchedule}]"
		joined    = `annotations: {} => creationTimestamp: 30s | "True", lastTransitionTime: 902s => "False", lastTransitionTime: `
		deadAPI   = `Available, status: "True" => Available, status: "False"`
		noHook    = "addresses: [{}] => addresses: []"
		mark      = "annotations: {} => annotations: {muster-apply-baseline: "
	)
	for _, c := range []struct{ edits, want string }{
		{"", ""},
		{ownDown, "broken cp1: its API server is not ready"},
		{ownDown + " | 23s => 26s", "broken cp1: its API server\nbroken cluster: no kube-scheduler"},
		{ownDown + " | " + endpointDown, "broken cp1: its API server"},
		{endpointDown + " | 49s => 99s", "broken cluster: the API's endpoint .*VIP.*keepalived"},
		{unreadable, "broken cluster: it could not be checked: /api/v1/pods: status 500"},
		{"24s => 26s", "broken cluster: no kube-controller-manager holds its Lease"},
		{"24s => 26s | command: [] => command: [--leader-elect=false]", ""},
		{"kube-scheduler-cp1 => other-cp1", "broken cp1: it has no pod of kube-scheduler"},
		{"49s => 51s | " + proxy + "{}", "broken w1: its kubelet is silent"},
		{"49s => 51s | managedFields: [] => managedFields: [{time: 3s}]", ""},
		{`"True", lastTransitionTime: 902s => Unknown`, "broken w1: NotReady"},
		{`"True", lastTransitionTime: 901s => Unknown`, "broken cp1: NotReady\nbroken cluster: no pod of CoreDNS"},
		{"Other => DiskPressure", "broken w1: DiskPressure"},
		{"Other => MemoryPressure", "broken w1: MemoryPressure"},
		{"Other => PIDPressure", "broken w1: PIDPressure"},
		{"unschedulable: false => unschedulable: true", "risk cluster: .*uncordon w1"},
		{"unschedulable: false => unschedulable: true | NoSchedule => PreferNoSchedule", ""},
		{mark + `'{"broken": "why"}'} | 903s => 1s`, "broken w1: it is unhealthy since gen apply changed it: why"},
		{mark + "'{}'}", "risk w1: gen apply did not finish"},
		{mark + "'{}', muster-maintenance: today}", "risk w1: .*gen uncordon w1"},
		{mark + "'{}'} | 903s => 1s", ""},
		{proxy + "{}", "broken w1: kube-proxy is not Ready; see kubectl -n kube-system describe pod proxy-b"},
		{proxy + "{phase: Pending, startTime: 99s} | " + sandbox, "starting w1: kube-proxy"},
		{proxy + "{phase: Pending, startTime: 301s}", "broken w1: kube-proxy is not Ready"},
		{proxy + "{initContainerStatuses: [{state: {waiting: {reason: ErrImagePull}}}]}", "broken w1: .*cannot start: ErrImagePull"},
		{proxy + "{containerStatuses: [{state: {waiting: {reason: CrashLoopBackOff}}}]}", "broken w1: kube-proxy crashes"},
		{proxy + crashed + "state: {running: {startedAt: 20s}}}]}", "broken w1: kube-proxy crashes"},
		{proxy + crashed + "state: {running: {startedAt: 40s}}}]}", ""},
		{"*proxy => []", "broken w1: it has no pod of kube-proxy"},
		{"*proxy => [] | 902s => 9s", ""},
		{"10.244.1.7 => 10.244.2.7", "broken w1: the pod web has 10.244.2.7, outside .*reboot"},
		{sandbox, "broken w1: the node cannot start a pod: network for sandbox; see kubectl -n shop describe pod db"},
		{sandbox + " | network for sandbox => no runtime for runsc", "note w1: a pod cannot start: no runtime"},
		{sandbox + " | shop, => shop, annotations: {k8s.v1.cni.cncf.io/networks: typo},", "note w1: a pod cannot start"},
		{tainted, "risk w1: .*the taint node.cilium.io/agent-not-ready"},
		{tainted + " | 902s => 99s", ""},
		{joined + "30s", "starting w1: the node has just joined"},
		{joined + "5s", "broken w1: NotReady"},
		{deadAPI, "risk cluster: the APIService metrics is unavailable .*delete apiservice metrics"},
		{deadAPI + " | 905s => 9s", "note cluster: the APIService"},
		{"annotations: {} => annotations: {muster-apply-evicted: '[]'}", "risk w1: a run has stopped"},
		{mark + `'{"broken": "why"}'} | 49s => 51s`, "broken w1: its kubelet\nbroken w1: .*why; fix it through SSH"},
		{noHook + ` | denied => 'failed calling webhook "a.example": no endpoints'`, "broken cluster: .*delete validatingwebhook"},
		{sandbox + " | 31s => 29s", ""},
		{sandbox + " | uid: pulling => uid: db", ""},
		{"31s => 31s, containerStatuses: [{state: {waiting: {reason: ImagePullBackOff}}}]", "note w1: a pod cannot pull"},
		{"startTime: 31s => conditions: [{type: PodScheduled, lastTransitionTime: 61s}]", "broken w1: its kubelet does not start"},
		{"startTime: 31s => conditions: [{type: PodScheduled, lastTransitionTime: 59s}]", ""},
		{noDNS + dnsStarts, "broken cluster: no pod of CoreDNS"},
		{noDNS + dnsStarts + " | 904s => 99s", "starting cluster: its DNS"},
		{"endpoints/kube-dns => deleted", "broken cluster: no pod of CoreDNS"},
		{oneNode, "risk cp1: it has all pods of CoreDNS"},
		{oneNode + " | 902s => 9s", ""},
		{noHook, "note cluster: the webhook a.example .*x/hook"},
		{noHook + " | Fail, => Ignore,", ""},
		{"endpoints/hook => deleted", "note cluster: the webhook"},
		{"endpoints/hook => services/hook", ""},
		{"readyReplicas: 1 => replicas: 2", "note cluster: the Deployment web/front has 0 of 2 pods Ready"},
		{"readyReplicas: 3 => replicas: 3", "note cluster: the StatefulSet web/db has 0 of 3 .* -n web describe statefulset db"},
		{"numberReady: 2 => numberReady: 0", "note cluster: the DaemonSet web/agent has 0 of 2"},
		{`denied => 'failed calling webhook "a.example": x509'`, "broken cluster: the webhook a.example .*: x509"},
	} {
		wantFindings(t, c.edits, c.want, checkWith(t, "cp1", c.edits))
	}
}

func TestReportsOfTwoControlPlanes(t *testing.T) {
	for _, c := range []struct{ first, second, want string }{
		{"", ownDown, "broken cp2: its API server"},
		{"", endpointDown, "broken cp2: the API's endpoint"},
		{endpointDown, endpointDown, "broken cluster: the API's endpoint"},
		{unreadable, "23s => 26s", "broken cluster: no kube-scheduler"},
		{"23s => 26s", unreadable, "broken cluster: no kube-scheduler"},
	} {
		wantFindings(t, c.first+" and "+c.second, c.want, checkWith(t, "cp1", c.first), checkWith(t, "cp2", c.second))
	}
}
