package fake

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// startsAfter is how often gen reads the workload until a new pod is Ready.
const startsAfter = 5

const replicaSet = "/apis/apps/v1/namespaces/default/replicasets/web"

// workload is the ReplicaSet web, with a disruption budget.
type workload struct {
	replicas, minAvailable int
	// made counts its pods. ages has how often gen has read the workload since each one got its node.
	made int
	ages map[string]int
	// failing are the pods that were started on a machine while its answer "pull" was "fails", until that changes.
	failing map[string]bool
}

// Deploy starts a workload whose pods are replaced when they are gone.
func (c *Cluster) Deploy(replicas, minAvailable int) {
	c.workload = &workload{replicas: replicas, minAvailable: minAvailable, ages: map[string]int{}, failing: map[string]bool{}}
	for range 1 + startsAfter {
		c.reconcile()
	}
}

// SetReplicas sets spec.replicas.
func (c *Cluster) SetReplicas(replicas int) {
	c.workload.replicas = replicas
	c.reconcile()
}

// RollOutBroken plays a Deployment with a new template that never becomes Ready. It has taken one pod from the old ReplicaSet.
func (c *Cluster) RollOutBroken(node string) {
	c.Objects["/api/v1/namespaces/rollout/pods/next"] = object{"spec": object{"nodeName": node}, "metadata": object{"name": "next",
		"uid": "next", "namespace": "rollout", "ownerReferences": []object{{"kind": "ReplicaSet", "name": "next", "controller": true}}}}
	c.SetReplicas(c.workload.replicas - 1)
}

// reconcile plays the kubelets, the ReplicaSet controller and the scheduler.
func (c *Cluster) reconcile() {
	w := c.workload
	if w == nil {
		return
	}
	for _, pod := range c.pods() {
		switch m := c.machineOf(pod); {
		case c.nodeOf(pod) == "":
		case m == nil:
			delete(c.Objects, DefaultPods+pod)
		default:
			w.ages[pod]++
			w.failing[pod] = w.failing[pod] && m.Answers["pull"] == "fails"
			c.setReady(pod, w.ages[pod] >= startsAfter && !m.isOff() && !w.failing[pod])
		}
	}
	if !c.ControllerHangs {
		c.control()
	}
}

func (c *Cluster) control() {
	w := c.workload
	serving := c.Serving()
	unreadyLast := slices.Concat(serving, pick.Without(c.pods(), serving))
	for _, pod := range unreadyLast[min(len(unreadyLast), w.replicas):] {
		delete(c.Objects, DefaultPods+pod)
	}
	for len(c.pods()) < w.replicas && !c.CreatesNoPods {
		w.made++
		pod := fmt.Sprint("web-", w.made)
		c.AddPod(pod, "", "ReplicaSet")
		owner := object{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "controller": true}
		c.PatchPod(pod, object{"status": object{"conditions": []object{{"type": "PodScheduled", "status": "False"}}},
			"metadata": object{"ownerReferences": []object{owner}}})
	}
	c.schedule()
	version := fmt.Sprint(w.made, w.replicas, c.Serving())
	c.Objects[replicaSet] = object{"metadata": object{"namespace": "default", "name": "web", "resourceVersion": version},
		"spec": object{"replicas": w.replicas}, "status": object{"replicas": len(c.pods()), "readyReplicas": len(c.Serving())}}
}

// AddController gives the pods of AddPod a controller that wants some replicas. It creates no pods.
func (c *Cluster) AddController(kind string, replicas int) (place string) {
	place = "/apis/apps/v1/namespaces/default/" + strings.ToLower(kind) + "s/web"
	c.Objects[place] = object{"spec": object{"replicas": replicas}}
	return place
}

func (c *Cluster) schedule() {
	for _, pod := range c.podsOn("") {
		free := c.namesWhere(func(m *Machine) bool { return m.takesPods() && (!c.OnePodPerNode || len(c.podsOn(m.name())) == 0) })
		if len(free) == 0 || c.PlacesNoPods {
			return
		}
		node := slices.MinFunc(free, func(a, b string) int { return len(c.podsOn(a)) - len(c.podsOn(b)) })
		c.PatchPod(pod, object{"spec": object{"nodeName": node}})
		c.setReady(pod, false)
		c.workload.failing[pod] = c.Machines[node].Answers["pull"] == "fails"
	}
}

// restartPods follows a reboot.
func (c *Cluster) restartPods(m *Machine) {
	if c.workload == nil {
		return
	}
	for _, pod := range c.podsOn(m.name()) {
		c.workload.ages[pod] = 0
		c.workload.failing[pod] = m.Answers["pull"] == "fails"
		c.setReady(pod, false)
	}
}

func (m *Machine) takesPods() bool {
	repels := func(t kubeapi.Taint) bool { return t.Effect != "PreferNoSchedule" }
	return m.Node.IsReady() && !m.Node.Spec.Unschedulable && !slices.ContainsFunc(m.Node.Spec.Taints, repels)
}

func (c *Cluster) setReady(pod string, ready bool) {
	var conditions any
	if ready {
		conditions = []object{{"type": "Ready", "status": "True"}}
	}
	c.PatchPod(pod, object{"status": object{"conditions": conditions}})
}

// pods returns the names of those in the namespace default.
func (c *Cluster) pods() (names []string) {
	for place := range c.Objects {
		if name, is := strings.CutPrefix(place, DefaultPods); is {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (c *Cluster) nodeOf(pod string) string {
	return decode.Free{V: c.Objects[DefaultPods+pod]}.Text("spec", "nodeName")
}

func (c *Cluster) machineOf(pod string) *Machine { return c.Machines[c.nodeOf(pod)] }

func (c *Cluster) podsOn(node string) []string {
	return pick.Where(c.pods(), func(pod string) bool { return c.nodeOf(pod) == node })
}

// Serving returns the pods that are Ready.
func (c *Cluster) Serving() []string {
	return pick.Where(c.pods(), func(pod string) bool {
		m := c.machineOf(pod)
		return m != nil && !m.isOff() && decode.Inside(c.Objects[DefaultPods+pod], "status", "conditions") != nil
	})
}

func (c *Cluster) budgetsAllow(ending []string) bool {
	if !c.Budget && c.workload == nil {
		return true
	}
	serving := c.Serving()
	left := len(pick.Without(serving, ending))
	return left == len(serving) || (!c.Budget && left >= c.workload.minAvailable)
}

// AddLocalVolume binds the claim db/data to the disk of a machine.
func (c *Cluster) AddLocalVolume(node string) {
	c.Machines[node].Node.Metadata.Labels["disk"] = "a"
	term := object{"matchExpressions": []object{{"key": "disk", "operator": "In", "values": []string{"a"}}}}
	c.Objects["/api/v1/persistentvolumes/a"] = object{"status": object{"phase": "Bound"}, "spec": object{"local": object{},
		"claimRef":     object{"namespace": "db", "name": "data"},
		"nodeAffinity": object{"required": object{"nodeSelectorTerms": []object{term}}}}}
}
