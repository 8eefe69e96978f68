package apply

import (
	"fmt"
	"testing"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/test/support/fake"
)

const dueKernel = "the kernel\n"

var rebootsW1 = Config{Reboot: true, Names: []string{"w1"}}

func (c *fakeCluster) loseLease() {
	c.Objects[fake.Lease] = object{"metadata": object{"resourceVersion": "theirs"}, "spec": object{"holderIdentity": "another"}}
}

// The fake's rules judge this test.
func TestLimitIsOnlyForWorkers(t *testing.T) {
	all := fake.NodesNamed("cp1 cp2 cp3 w1 w2 w3 w4")
	c := start(t, all)
	c.Deploy(4, 3)
	c.AnswerAll("reboot", dueKernel)
	says(t, c.to(Config{Common: patient, Reboot: true, MaxUnavailable: limitOf(t, "50%")}, all), succeeds)
	says(t, c.Events, "(w[12] cordoned true\n){2}")
}

func TestReplicasAreBackBeforeTheNextStep(t *testing.T) {
	c := start(t)
	c.Deploy(3, 0)
	c.AnswerAll("reboot", dueKernel)
	c.OnEvent = func(line string) {
		if len(c.Serving()) < 3 {
			says(t, line, "!cordoned true|retire")
		}
	}
	says(t, c.to(Config{Common: patient, Reboot: true}), succeeds)
	says(t, c.remove(t.Context(), Config{Common: patient, Spec: specWith(t)}, remove.Removal{Node: "cp2"})+c.Events, succeeds, "evict")
}

func TestTaintWithAnotherEffectStays(t *testing.T) {
	c := start(t, "worker: {taints: [{key: gpu, effect: NoSchedule}]}")
	taints := &c.Machines["w1"].Node.Spec.Taints
	*taints = append(*taints, kubeapi.Taint{Key: "gpu", Effect: "NoExecute"}, kubeapi.Taint{Key: "mine", Effect: "NoSchedule"})
	says(t, c.to(Config{}), succeeds)
	says(t, fmt.Sprint(*taints), "gpu +NoExecute", "mine", "!gpu +NoSchedule")
}
