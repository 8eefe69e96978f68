package fake

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/base/pick"
)

const crowdPods = "/api/v1/namespaces/crowd/pods"

// crowd is many pods in one namespace. They have indexes, and are not among the Objects, which each list reads.
type crowd struct {
	byName        map[string]*crowdPod
	byNode, byApp map[string][]*crowdPod
	evictions     map[string]int
	// containers is the list in the spec of each pod.
	containers []object
}

type crowdPod struct {
	name, app, node string
	// unready is how many more lists show it as not Ready.
	unready int
	// movedAt is when it was last evicted.
	movedAt time.Time
}

// Crowd gives each worker 30 pods: ten of ReplicaSets with a pod on every worker, and both pods of ten others. The
// status of a ReplicaSet shows each replacement as Ready at once.
func (c *Cluster) Crowd() {
	c.crowd = crowd{map[string]*crowdPod{}, map[string][]*crowdPod{}, map[string][]*crowdPod{}, map[string]int{}, nil}
	for _, node := range c.namesWhere(func(m *Machine) bool { return !m.isPlane() }) {
		for i := range 30 {
			p := &crowdPod{name: fmt.Sprint(node, "-", i), app: fmt.Sprint(node, "-pair-", i/2), node: node}
			if i < 10 {
				p.app = fmt.Sprint("wide-", i)
			}
			c.crowd.byName[p.name] = p
			c.crowd.byNode[node] = append(c.crowd.byNode[node], p)
			c.crowd.byApp[p.app] = append(c.crowd.byApp[p.app], p)
		}
	}
}

// RemoveProbesOfCrowd gives each of these pods a container without a readiness probe.
func (c *Cluster) RemoveProbesOfCrowd() { c.crowd.containers = []object{{}} }

// answerForCrowd returns nil if a request is about something else.
func (c *Cluster) answerForCrowd(request *http.Request) object {
	place, query := request.URL.Path, request.URL.Query()
	node := strings.TrimPrefix(query.Get("fieldSelector"), "spec.nodeName=")
	app, isSelected := strings.CutPrefix(query.Get("labelSelector"), "app=")
	switch {
	case place == "/api/v1/pods" && c.crowd.byNode[node] != nil:
		return object{"items": append(c.collection(request), c.crowd.listed(c.crowd.byNode[node])...)}
	case place == crowdPods && isSelected:
		return page(request, c.crowd.listed(c.crowd.byApp[app]))
	case place == "/api/v1/namespaces/crowd/services":
		return object{"items": c.crowd.services()}
	case place == crowdPods:
		return object{"items": c.crowd.listed(slices.Collect(maps.Values(c.crowd.byName)))}
	case path.Dir(place) == "/apis/apps/v1/namespaces/crowd/replicasets":
		return c.crowd.replicaSet(path.Base(place))
	case strings.HasPrefix(place, crowdPods) && path.Base(place) == "eviction":
		if !query.Has("dryRun") {
			c.moveAway(c.crowd.byName[path.Base(path.Dir(place))])
		}
		return object{}
	}
	return nil
}

// services has a Service for each of the ten large ReplicaSets.
func (c crowd) services() (items []object) {
	for i := range 10 {
		app := fmt.Sprint("wide-", i)
		items = append(items, object{"metadata": object{"name": app}, "spec": object{"selector": object{"app": app}}})
	}
	return items
}

func (c crowd) replicaSet(app string) object {
	return object{"metadata": object{"namespace": "crowd", "name": app, "resourceVersion": fmt.Sprint(c.evictions[app])},
		"status": object{"replicas": len(c.byApp[app]), "readyReplicas": len(c.byApp[app])},
		"spec":   object{"replicas": len(c.byApp[app]), "selector": object{"matchLabels": object{"app": app}}}}
}

// FailInCrowd keeps a pod from being Ready.
func (c *Cluster) FailInCrowd(pod string) { c.crowd.byName[pod].unready = math.MaxInt }

func (c *Cluster) moveAway(p *crowdPod) {
	c.crowd.byNode[p.node] = pick.Without(c.crowd.byNode[p.node], []*crowdPod{p})
	p.node = "elsewhere"
	p.movedAt = time.Now()
	if !strings.HasPrefix(p.app, "wide-") {
		p.unready = 2
	}
	c.crowd.evictions[p.app]++
	if !slices.ContainsFunc(c.crowd.byApp[p.app], func(other *crowdPod) bool { return other.unready == 0 }) {
		c.T.Errorf("%s has lost its last Ready pod", p.app)
	}
	c.Note("evict", p.name)
}

func (c crowd) listed(pods []*crowdPod) (items []any) {
	for _, p := range pods {
		ready := "True"
		if p.unready > 0 {
			p.unready--
			ready = "False"
		}
		spec := object{"nodeName": p.node}
		if c.containers != nil {
			spec["containers"] = c.containers
		}
		condition := object{"type": "Ready", "status": ready}
		if c.containers != nil { // only a pod without a probe has a probation
			condition["lastTransitionTime"] = p.movedAt
		}
		items = append(items, object{"spec": spec, "status": object{"conditions": []object{condition}},
			"metadata": object{"name": p.name, "uid": p.name, "namespace": "crowd", "labels": object{"app": p.app},
				"ownerReferences": []object{{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": p.app, "controller": true}}}})
	}
	return items
}

// ReportReads adds to a benchmark what gen has asked of the cluster in each of its runs.
func (c *Cluster) ReportReads(b *testing.B) {
	b.ReportMetric(float64(c.Requests.Load())/float64(b.N), "requests/op")
	b.ReportMetric(float64(c.ObjectBytes+c.CallBytes)/1024/float64(b.N), "KiB/op")
}
