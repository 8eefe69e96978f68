package apply

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/test/support/fake"
)

func (c *fakeCluster) mapText(name, key string) string {
	return decode.Free{V: c.Objects[kubeapi.KubeSystemPath+"/configmaps/"+name]}.Text("data", key)
}

// editMap does what kubectl edit does to one of kubeadm's ConfigMaps.
func (c *fakeCluster) editMap(of kubeadmConfigMap, patch object) {
	text, err := yamltext.Marshal(decode.Patch(change.FindYAMLDocument([]byte(c.mapText(of.name, of.key)), of.kind), patch))
	must(c.T, err)
	c.Objects[kubeapi.KubeSystemPath+"/configmaps/"+of.name] = object{"data": object{of.key: string(text)}}
}

func (c *fakeCluster) disable(keys ...string) {
	for _, key := range keys {
		c.editMap(newClusterWideState().kubeadm, object{key: object{"disabled": true}})
	}
}

func (c *fakeCluster) addonImages() string {
	return fmt.Sprint(c.Objects[fake.AddonPlaces["kube-proxy"]], c.Objects[fake.AddonPlaces["coredns"]])
}

func TestUpgradeAfterRestore(t *testing.T) {
	c := start(t)
	c.InstallAddons("v1.33.4")
	c.disable("dns", "proxy")
	says(t, c.to(Config{}, newer), `dns.disabled \(true -> not set\)`, "kube-proxy v1.33.4 -> v1.34.3", succeeds)
	says(t, c.KubeadmConfig()+c.addonImages(), "!disabled", "kube-proxy:v1.34.3", "coredns:v1.12.1")
	c.agrees(newer)
}

func TestClusterThatWasRestoredAndUpgradedIsMended(t *testing.T) {
	c := start(t, newer)
	c.InstallAddons("v1.33.4")
	c.disable("dns", "proxy")
	says(t, c.to(Config{Names: []string{"w1"}}, newer), "not applied: .*proxy.disabled", "!refused")
	c.stopAt("download", newer)
	says(t, c.to(Config{}, newer), "coredns v1.12.0 -> v1.12.1", succeeds)
	says(t, c.Events, `cp2 .*control-plane.*\[node\]`, "!cordoned")
	says(t, c.KubeadmConfig()+c.addonImages(), "!disabled", "kube-proxy:v1.34.3", "coredns:v1.12.1")
	c.agrees(newer)
}

func TestAddonsThatAreMeantToBeOffStayOff(t *testing.T) {
	const ownDNS = "kubernetes: {patches: {ClusterConfiguration: {dns: {disabled: true}}}}"
	helm := object{"metadata": object{"managedFields": []object{{"manager": "helm", "fieldsV1": object{}}}}}
	for name, test := range map[string]struct {
		spec   string
		before func(*fakeCluster)
		want   string
	}{
		"by the spec": {ownDNS, func(c *fakeCluster) { c.disable("proxy") }, "!touche. coredns"},
		"by hand":     {"{}", func(*fakeCluster) {}, "warning: upgrades skip coredns"},
		"deleted": {"{}", func(c *fakeCluster) {
			c.disable("proxy")
			delete(c.Objects, fake.AddonPlaces["coredns"])
		}, "warning: upgrades skip coredns"},
		"from a chart": {"{}", func(c *fakeCluster) {
			c.disable("proxy")
			c.Objects[fake.AddonPlaces["coredns"]] = decode.Patch(c.Objects[fake.AddonPlaces["coredns"]], helm)
		}, "warning: upgrades skip coredns"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, test.spec)
			c.InstallAddons("v1.33.4")
			c.disable("dns")
			test.before(c)
			says(t, c.to(Config{}, test.spec, newer), test.want, succeeds)
			says(t, c.KubeadmConfig()+c.addonImages(), `dns:\s+disabled: true`, "kube-proxy:v1.34.3", "!coredns:v1.12.1")
		})
	}
}

func TestAddonThatLagsIsUpgradedUnlessItWasEdited(t *testing.T) {
	c := start(t, newer)
	c.InstallAddons("v1.33.4")
	says(t, c.to(Config{}, newer), "kube-proxy v1.33.4 -> v1.34.3", succeeds)
	c.agrees(newer)

	c.InstallAddons("v1.34.2")
	fields := object{"f:spec": object{"f:template": object{"f:spec": object{"f:containers": object{
		`k:{"name":"kube-proxy"}`: object{"f:image": object{}}}}}}}
	managers := []object{{"manager": "kubeadm", "fieldsV1": object{}}, {"manager": "kubectl-set", "fieldsV1": fields}}
	place := fake.AddonPlaces["kube-proxy"]
	c.Objects[place] = decode.Patch(c.Objects[place], object{"metadata": object{"managedFields": managers}})
	says(t, c.to(Config{}, newer), "warning: the image of kube-proxy was edited by kubectl-set", "nothing to change")
}

func TestUpgradeFailsIfKubeadmLeavesOutAnAddon(t *testing.T) {
	c := start(t)
	c.InstallAddons("v1.33.4")
	c.On("cp2 .*control-plane", func() { c.InstallAddons("v1.33.4") })
	says(t, c.to(Config{}, newer), "error: kubeadm skipped kube-proxy")
}

func TestNoDrainWithoutCoreDNS(t *testing.T) {
	c := start(t)
	c.On("cp2 .*control-plane", func() {
		c.Objects[kubeapi.KubeSystemPath+"/pods/coredns-new"] = object{
			"metadata": object{"namespace": "kube-system", "name": "coredns-new", "labels": object{"k8s-app": "kube-dns"}}}
	})
	for range 2 {
		says(t, c.to(Config{}, newer), "error: the pod kube-system/coredns-new is not Ready.*-keep coredns")
		says(t, c.Events, "!cordoned")
	}
	says(t, c.to(keep("coredns"), newer), succeeds)
}

func TestNoDrainDuringTheRolloutOfKubeProxy(t *testing.T) {
	c := start(t)
	c.InstallAddons("v1.33.4")
	place, updated := fake.AddonPlaces["kube-proxy"], 0
	c.OnRequest = func(asked string) {
		if asked == place && strings.Contains(c.addonImages(), "v1.34.3") {
			updated = min(updated+1, 40) // that takes longer than the timeout
		}
		status := object{"desiredNumberScheduled": 40, "updatedNumberScheduled": updated}
		c.Objects[place] = decode.Patch(c.Objects[place], object{"status": status})
	}
	c.On("cordoned", func() { says(t, fmt.Sprint(updated), "40") })
	says(t, c.to(Config{}, newer), succeeds)
}

const oldGate = "kubernetes: {version: v1.35.12, proxy: {config: {featureGates: {TopologyAwareHints: true}}}}"

// runProxy gives each node a kube-proxy, which is Ready as long as the function says so.
func (c *fakeCluster) runProxy(works func() bool) {
	c.OnRequest = func(string) {
		ready := "False"
		if works() {
			ready = "True"
		}
		for node := range c.Machines {
			c.Objects[kubeapi.KubeSystemPath+"/pods/kube-proxy-"+node] = object{"spec": object{"nodeName": node},
				"status": object{"conditions": []object{{"type": "Ready", "status": ready}}},
				"metadata": object{"name": "kube-proxy-" + node, "namespace": "kube-system", "labels": object{"k8s-app": "kube-proxy"},
					"ownerReferences": []object{{"kind": "DaemonSet", "name": "kube-proxy", "controller": true}}}}
		}
	}
}

// kubeadm rolls out kube-proxy with the last control plane. The old one does not know a gate that comes with the new
// one.
func TestProxyGetsOnlyWhatItsVersionTakes(t *testing.T) {
	const newGate = "kubernetes: {version: v1.36.7, proxy: {config: {featureGates: {TopologyAwareWorkloadScheduling: false}}}}"
	c := start(t, oldGate)
	c.On("cp1 .*control-plane", func() { says(t, c.mapText("kube-proxy", "config.conf"), "!TopologyAware") })
	says(t, c.to(Config{}, newGate), succeeds)
	says(t, c.mapText("kube-proxy", "config.conf"), "!Hints", "WorkloadScheduling")
	c.agrees(newGate)
}

func TestOldSpecBringsBackTheGateOfAFailedUpgrade(t *testing.T) {
	c := start(t, oldGate)
	c.Machines["cp1"].FailsAt = "control-plane"
	says(t, c.to(Config{}, atVersion("v1.36.7")), "has rolled back the change")
	says(t, c.to(Config{}, oldGate), succeeds)
	says(t, c.mapText("kube-proxy", "config.conf"), "TopologyAwareHints")
}

// Release 5a62eba5 upgraded the control planes first, and then stopped at the gate of the first machine.
func TestRunMendsTheProxyThatAnUpgradeHasStopped(t *testing.T) {
	c := start(t, oldGate)
	for _, name := range []string{"cp1", "cp2"} {
		c.Machines[name].RunPods("v1.36.7")
	}
	c.editMap(newClusterWideState().kubeadm, object{"kubernetesVersion": "v1.36.7"})
	c.Machines["cp1"].Node.Metadata.Annotations = map[string]string{
		rolling.BaselineAnnotation: `{"daemonSets": ["kube-system/kube-proxy"]}`}
	c.runProxy(func() bool { return !strings.Contains(c.mapText("kube-proxy", "config.conf"), "TopologyAwareHints") })
	says(t, c.to(Config{}, atVersion("v1.36.7")), succeeds)
}

func TestGateThatWasAddedByHandStopsTheUpgrade(t *testing.T) {
	c := start(t, atVersion("v1.35.12"))
	c.editMap(newClusterWideState().proxy, object{"featureGates": object{"TopologyAwareHints": true}})
	says(t, c.to(Config{}, atVersion("v1.36.7")), "refused: kube-proxy v1.36.7 does not start .*TopologyAwareHints")
}

func TestSettingThatStopsKubeProxyIsTakenBack(t *testing.T) {
	c := start(t)
	c.runProxy(func() bool { return !strings.Contains(c.mapText("kube-proxy", "config.conf"), "17s") })
	says(t, c.to(Config{}, "kubernetes: {proxy: {config: {configSyncPeriod: 17s}}}"), "cp1: the step kube-proxy failed")
	says(t, c.mapText("kube-proxy", "config.conf"), "!17s")
}
