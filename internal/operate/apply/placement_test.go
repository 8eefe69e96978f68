package apply

import (
	"fmt"
	"testing"

	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

func TestTolerationsDecideADrain(t *testing.T) {
	const stays, moves = "w1 +warning: it is not drained", "!it is not drained"
	all := fake.NodesNamed("cp1 w1 w2")
	c := start(t, all)
	c.Machines["cp1"].Node.Spec.Taints = []kubeapi.Taint{{Key: kubeapi.ControlPlaneLabel, Effect: "NoSchedule"}}
	c.Machines["w2"].Node.Spec.Taints = []kubeapi.Taint{{Key: "spot", Value: "7", Effect: "NoSchedule"}}
	c.Machines["w1"].Answers["reboot"] = "the kernel\n"
	c.AddPod("web", "w1", "ReplicaSet")
	c.AddPod("db", "w1", "StatefulSet")
	config := Config{Common: dryRun, Reboot: true, Spec: specWith(t, all)}
	for _, test := range []struct {
		toleration object
		want       string
	}{
		{object{"key": "spot", "value": "8"}, stays},
		{object{"key": "spot", "operator": "Exists", "effect": "NoExecute"}, stays},
		{object{"key": kubeapi.ControlPlaneLabel, "operator": "Exists"}, stays},
		{object{"key": "spot", "operator": "Gt", "value": "5"}, moves},
		{object{"operator": "Exists"}, moves},
		{object{"key": "spot", "value": "7"}, "a taint allows no other node: StatefulSet default/web\n"},
	} {
		c.PatchPod("web", object{"spec": object{"tolerations": []object{test.toleration}}})
		says(t, fmt.Sprintln(test.toleration)+c.apply(t.Context(), config), test.want, succeeds)
	}
	c.Machines["w2"].Node.Spec.Unschedulable = true
	says(t, c.apply(t.Context(), config), "w1 +refused: .*fix w2")
}

func TestRequestOfAWholePodCounts(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Node.Status.Capacity = map[string]string{"memory": "16Gi"}
	c.AddPod("web", "w1", "ReplicaSet")
	c.PatchPod("web", object{"spec": object{"resources": object{"requests": object{"memory": "10Gi"}}}})
	const reserved = "worker: {kubernetes: {kubelet: {config: {systemReserved: {memory: 8Gi}}}}}"
	says(t, c.to(Config{Common: dryRun}, reserved), "w1 +drain, because .*more memory")
}
