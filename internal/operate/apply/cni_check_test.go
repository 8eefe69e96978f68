package apply

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"muster/internal/operate/session"
	"muster/test/support/fake"
)

const oldFlannel, nextFlannel = "cni: {flannel: {version: v0.28.3}}", "cni: {flannel: {version: v0.28.4}}"

func TestCNIChangeThatBreaksTrafficFailsUntilItIsRolledBack(t *testing.T) {
	t.Parallel()
	for question, symptom := range map[string]string{"peer": "cannot reach pods", "dns": "cannot resolve", "large": "large packets"} {
		t.Run(question, func(t *testing.T) {
			c := start(t, oldFlannel)
			c.On("addons", func() { c.AnswerAll(question, "lost") })
			says(t, c.to(Config{}, nextFlannel), "warning: the CNI change reaches all nodes", "broke the pod network.*"+symptom,
				"to roll back")
			says(t, c.to(Config{}, nextFlannel), "has not passed its test", "broke the pod network")
			c.On("addons", func() { c.AnswerAll(question, "") })
			says(t, c.to(Config{}, oldFlannel), succeeds)
			c.agrees(oldFlannel)
		})
	}
}

func TestCNIChangeIsOnlyBlamedForNewFailures(t *testing.T) {
	c := start(t, oldFlannel)
	w1 := c.Machines["w1"]
	w1.Answers["dns"] = "lost"
	var progress strings.Builder
	says(t, c.to(Config{Common: session.Config{Progress: &progress}}, nextFlannel), succeeds)
	says(t, progress.String(), "warning: w1: a new pod cannot resolve", "DNS: passed on 2 of 3", "pods did not restart")

	c.On("addons", func() { w1.Node.Status.Conditions[0].Status = "False" })
	says(t, c.to(Config{}, oldFlannel), `on w1 \(the node is NotReady\)`, "gen apply -keep flannel.yaml")
	w1.SwitchOn()
	w1.Answers["peer"] = "lost"
	var accept Config
	accept.Keep = []string{"flannel.yaml"}
	says(t, c.to(accept, oldFlannel), "accept the last CNI change", succeeds)
	c.agrees(oldFlannel)
}

func TestCalicoIsTestedAfterItsOperator(t *testing.T) {
	t.Parallel()
	condition := func(fields object) object { return object{"status": object{"conditions": []object{fields}}} }
	for want, lagging := range map[string]object{
		"has not read the new settings": {calicoStatusPath: condition(object{"observedGeneration": 1})},
		"reports an error: bad MTU":     {calicoStatusPath: condition(object{"type": "Degraded", "status": "True", "message": "bad MTU"})},
		"calico-node are not Ready":     {calicoNodePath: object{"status": object{"desiredNumberScheduled": 3}}},
		`warning: .*version "v3.31.0"`:  {calicoInstallationPath: object{"status": object{"calicoVersion": "v3.31.0"}}},
		"Calico operator\n  testing":    {},
	} {
		t.Run(want, func(t *testing.T) {
			c := start(t, "cni: {calico: {version: v3.32.1}}")
			c.Objects[calicoInstallationPath] = object{"metadata": object{"generation": 2}, "status": object{"calicoVersion": "v3.32.1"}}
			c.Objects[calicoStatusPath] = condition(object{"observedGeneration": 2})
			maps.Copy(c.Objects, lagging)
			var progress strings.Builder
			said := c.to(Config{Common: session.Config{Progress: &progress}},
				"cni: {calico: {version: v3.32.1, values: {installation: {calicoNetwork: {mtu: 1400}}}}}")
			says(t, said+progress.String(), want)
		})
	}
}

func TestOnlyAFailureOfTheCNIPluginAdvisesItsRollback(t *testing.T) {
	c := start(t, oldFlannel, withoutClaim)
	c.On("addons", func() { c.Objects[fake.DeploymentPath(shop)].(object)["status"] = object{} })
	says(t, c.to(Config{}, nextFlannel, withClaim), "Deployment default/shop are not Ready", "the next run tests it", "!previous cni")

	s := &clusterState{clusterWideState: &clusterWideState{}}
	s.addons = []addon{{name: "flannel.yaml", isCNI: true}, {name: shop}}
	for name, isCNI := range map[string]bool{"flannel.yaml": true, shop: false} {
		failure := &session.JobFailure{Log: "the add-on " + name + " failed: bad port\n"}
		if errors.As(markIfCNIFailure(failure, s.failedAddons(failure)...), new(cniFailure)) != isCNI {
			t.Errorf("a failure of %s is one of the CNI plugin: want %t", name, isCNI)
		}
	}
}
