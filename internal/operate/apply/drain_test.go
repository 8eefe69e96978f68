package apply

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

// Longhorn and CloudNativePG keep a budget that allows no eviction, and lift it some time after the cordon.
func TestBudgetThatLiftsAfterTheCordon(t *testing.T) {
	for name, spec := range map[string]string{"upgrade": newer, "reboot": "system: {kernelArguments: [quiet]}"} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			c.AddPod("instance-manager", "w1", "InstanceManager")
			c.Budget = true
			c.On("evict", func() { c.AddPod("next", "w1", "InstanceManager") })
			looks := 0
			c.OnRequest = func(string) {
				if c.Machines["w1"].Node.Spec.Unschedulable {
					looks++
				}
				c.Budget = looks < 20
			}
			says(t, c.to(Config{Common: patient, Reboot: true}, spec), "w1 +warning: .*instance-manager cannot be evicted now",
				succeeds)
			says(t, c.Events, "w1 cordoned true\nevict instance-manager\n")
		})
	}
}

// KubeVirt and Strimzi's Drain Cleaner deny each eviction, and move the pod themselves.
func TestWebhookThatMovesThePodItself(t *testing.T) {
	for _, code := range []int{429, 500, 403} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			c := start(t)
			c.AddPod("broker", "w1", "StrimziPodSet")
			asked := map[bool]int{}
			c.OnEviction = func(pod string, dryRun bool) (int, object) {
				asked[dryRun]++
				if asked[false] == 3 {
					delete(c.Objects, fake.DefaultPods+pod)
					c.AddPod("moved", "cp1", "StrimziPodSet")
				}
				return code, object{"status": "Failure", "message": `admission webhook "x" denied the request: it will be rolled`}
			}
			says(t, c.to(Config{Common: patient}, newer), "warning: .*it will be rolled", succeeds)
			says(t, fmt.Sprint(asked), `^map\[false:3 true:1\]$`)
		})
	}
}

func TestPodOfANamespaceThatEnds(t *testing.T) {
	c := start(t)
	c.AddPod("web", "w1", "ReplicaSet")
	c.OnEviction = func(pod string, dryRun bool) (int, object) {
		if !dryRun {
			delete(c.Objects, fake.DefaultPods+pod)
		}
		return 403, object{"details": object{"causes": []object{{"reason": "NamespaceTerminating"}}}}
	}
	says(t, c.to(Config{}, newer), "!cannot be evicted", succeeds)
}

func TestDrainWaitsForTheGracePeriod(t *testing.T) {
	c := start(t)
	c.AddPod("db", "w1", "Cluster")
	var end time.Time
	c.OnEviction = func(pod string, dryRun bool) (int, object) {
		if !dryRun {
			end = time.Now().Add(time.Second) // the timeout is shorter
			c.PatchPod(pod, object{"metadata": object{"deletionTimestamp": "soon", "deletionGracePeriodSeconds": 1800}})
		}
		return 201, nil
	}
	c.OnRequest = func(string) {
		if !end.IsZero() && time.Now().After(end) {
			delete(c.Objects, fake.DefaultPods+"db")
		}
	}
	says(t, c.to(Config{}, newer), succeeds)
}

func TestReplicasWithoutAnotherPlaceEndOneByOne(t *testing.T) {
	c := start(t)
	for i := range 4 {
		c.AddPod(fmt.Sprint("web", i), "w1", "ReplicaSet")
		c.PatchPod(fmt.Sprint("web", i), object{"spec": object{"nodeSelector": object{"disk": "of w1"}}})
	}
	ending, looks := "", 0
	c.OnEviction = func(pod string, dryRun bool) (int, object) {
		if !dryRun {
			says(t, "ending: "+ending, "ending: $")
			ending = pod
			c.PatchPod(pod, object{"metadata": object{"deletionTimestamp": "soon", "deletionGracePeriodSeconds": 1800}})
		}
		return 201, nil
	}
	c.OnRequest = func(string) {
		looks++
		if ending != "" && looks%90 == 0 { // longer than the wait for a replacement
			delete(c.Objects, fake.DefaultPods+ending)
			ending = ""
		}
	}
	says(t, c.to(Config{}, newer), succeeds)
}

func TestPodWithoutAControllerNeedsItsName(t *testing.T) {
	c := start(t)
	c.AddPod("debug", "w1", "")
	says(t, c.to(Config{Evict: []string{"other/debug"}}, newer), "refused: .*-evict default/debug")
	says(t, c.to(Config{Evict: []string{"default/debug"}}, newer), "permanently deletes the pod default/debug", succeeds)
	says(t, c.Events, "cp1 cordoned true", "evict debug")
}

func TestPodOfADeletedDaemonSetIsEvicted(t *testing.T) {
	c := start(t)
	for _, name := range []string{"orphan", "agent"} {
		c.AddPod(name, "w1", "")
		owner := object{"apiVersion": "apps/v1", "kind": "DaemonSet", "name": name, "controller": true}
		c.PatchPod(name, object{"metadata": object{"ownerReferences": []object{owner}}})
	}
	c.Objects[kubeapi.DaemonSetsPath+"/agent"] = object{"metadata": object{"namespace": "default", "name": "agent"}}
	says(t, c.to(Config{}, newer), succeeds)
	says(t, c.Events, "evict orphan", "!evict agent")
}

func TestPlanNamesOutages(t *testing.T) {
	c := start(t)
	for name, m := range c.Machines {
		m.Node.Metadata.Labels = map[string]string{"host": name}
	}
	on := func(nodes ...string) object {
		return object{"nodeSelectorTerms": []object{{"matchExpressions": []object{{"key": "host", "operator": "In", "values": nodes}}}}}
	}
	for name, nodes := range map[string][]string{"local": {"w1"}, "zonal": {"w1", "cp2"}} {
		c.AddPod(name, "w1", name)
		c.PatchPod(name, object{"spec": object{"volumes": []object{{"persistentVolumeClaim": object{"claimName": name}}}}})
		c.Objects["/api/v1/namespaces/default/persistentvolumeclaims/"+name] = object{"spec": object{"volumeName": name}}
		c.Objects["/api/v1/persistentvolumes/"+name] = object{"spec": object{"nodeAffinity": object{"required": on(nodes...)}}}
	}
	c.AddPod("pinned", "w1", "pinned")
	c.PatchPod("pinned", object{"spec": object{"nodeSelector": object{"host": "w1"}}})
	c.AddPod("web1", "w1", "ReplicaSet")
	c.AddPod("web2", "cp1", "ReplicaSet")
	says(t, c.to(Config{Common: dryRun}, newer), "down until the machine is uncordoned.*: local default/web, pinned default/web\n",
		"down until a new pod is Ready.*: zonal default/web\n", "!ReplicaSet", succeeds)
}

// A kubelet that starts admits its pods anew, and ends those that no longer fit.
func TestNodeThatBecomesTooSmallIsDrained(t *testing.T) {
	for kubelet, want := range map[string]string{
		"maxPods: 20":              "more than the 20 pods",
		"maxPods: 60":              "",
		"config: {podsPerCore: 5}": "more than the 20 pods",
		"config: {systemReserved: {memory: 8Gi}}":            "more memory",
		"config: {systemReserved: {memory: 1G, cpu: 500m}}":  "",
		"config: {evictionHard: {memory.available: 50%}}":    "more memory",
		"config: {reservedSystemCPUs: '0-1,3'}":              "more cpu",
		"extraArgs: {kube-reserved: 'memory=1Gi,cpu=2500m'}": "more cpu",
	} {
		t.Run(kubelet, func(t *testing.T) {
			c := start(t)
			c.Machines["w1"].Node.Status.Capacity = map[string]string{"cpu": "4", "memory": "16777216Ki", "pods": "110"}
			for i := range 40 {
				requests := object{"resources": object{"requests": object{"cpu": "50m", "memory": "256Mi"}}}
				c.AddPod(fmt.Sprint("web", i), "w1", "ReplicaSet")
				c.PatchPod(fmt.Sprint("web", i), object{"spec": object{"containers": []object{requests}}})
			}
			spec := "worker: {kubernetes: {kubelet: {" + kubelet + "}}}"
			if want == "" {
				says(t, c.to(Config{Common: dryRun}, spec), "!drain", succeeds)
				return
			}
			says(t, c.to(Config{Common: dryRun, NoDrain: true}, spec), "w1 +warning: .*terminates some pods.*"+want)
			if kubelet != "maxPods: 20" {
				return
			}
			c.AddPod("other", "cp1", "ReplicaSet")
			says(t, c.to(Config{}, spec), "w1 +drain, because .*"+want, succeeds)
			says(t, c.Events, "^w1 cordoned true\n"+strings.Repeat("evict .*\n", 40)+"w1 .*kubelet")
		})
	}
}
