package remove

import (
	"fmt"
	"testing"

	"muster/test/support/fake"
)

const wipeReport = "/api/v1/namespaces/default/events/muster-wipe-w1"

func TestWipeIsReportedOnlyIfObserved(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		report object
		want   string
	}{
		"wiped":      {object{"reason": "Wiped"}, succeeds},
		"files left": {object{"reason": "NotWiped", "message": "it has not deleted /etc/kubernetes/pki"}, "not wiped.*/etc/kubernetes/pki"},
		"silent":     {nil, "w1 has not reported a wipe"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, fake.NodesNamed("cp1 w1"))
			w1 := c.Machines["w1"]
			w1.Answers["wiped"] = "/etc/kubernetes/kubelet.conf\n/var/lib/kubelet/pki\n/var/lib/kubelet/pods\n"
			w1.Answers["spared"] = "/var/lib/kubelet/plugins/disk\n"
			c.Objects[wipeReport] = object{"reason": "Wiped"} // of an earlier machine
			if test.report != nil {
				c.On("reopen w1", func() { c.Objects[wipeReport] = test.report })
			}
			says(t, c.remove(Request{Node: "w1", Wipe: true}), test.want, " /etc/kubernetes/kubelet.conf\n",
				"in /var/lib/kubelet/: pki pods\n", "keeps:\n +/var/lib/kubelet/plugins/disk", "cannot erase a seed ISO")
			says(t, w1.Job.Text("steps"), "apply_leave apply_wipe$")
			if test.want == succeeds { // the same command again
				says(t, c.remove(Request{Node: "w1", Wipe: true, HasRecord: true}), succeeds)
			}
		})
	}
}

func TestWipeRefusesMergedKubeconfigs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, fake.NodesNamed("cp1 w1"))
	c.Machines["w1"].Answers["merged"] = "/root/.kube/config\n"
	says(t, c.remove(Request{Node: "w1", Wipe: true}), "refused: these kubeconfigs .*\n +/root/.kube/config\n")
}

func TestWipeNeedsAMachineThatRunsTheJob(t *testing.T) {
	t.Parallel()
	c := newCluster(t, fake.NodesNamed("cp1 w1 w2"))
	c.Machines["w1"].SwitchOff()
	says(t, c.remove(Request{Node: "w1", Wipe: true}), "refused: .*replace -wipe with -off, and erase its disk")
	says(t, c.remove(Request{Node: "w3", Wipe: true, HasRecord: true}), "cannot reach a machine without a Node")
	c.failure = failure{request: "EXEC plan_wipe", lasts: true}
	says(t, c.remove(Request{Node: "w2", Wipe: true}), "refused: gen cannot list the files to wipe")
}

// BenchmarkScale removes and wipes a worker with 30 pods. A second of the fake cluster takes 10 ms. Pass -benchtime 1x.
func BenchmarkScale(b *testing.B) {
	for _, machines := range []int{3, 500} {
		b.Run(fmt.Sprint(machines), func(b *testing.B) {
			c := newCluster(b, fake.WithWorkers(machines-1))
			c.Forgets = true
			c.Crowd()
			c.On("reopen w001", func() { c.Objects["/api/v1/namespaces/default/events/muster-wipe-w001"] = object{"reason": "Wiped"} })
			for b.Loop() {
				says(b, c.remove(Request{Node: "w001", Wipe: true}), succeeds)
			}
			c.ReportReads(b)
		})
	}
}
