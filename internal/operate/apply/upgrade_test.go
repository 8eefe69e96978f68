package apply

import (
	"testing"
	"time"

	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

func TestOldContainerdGetsAWarning(t *testing.T) {
	const last = "{profile: ./next-profile.yaml, kubernetes: {version: v1.37.3}}"
	c := start(t, last)
	c.Machines["cp1"].Node.Status.NodeInfo.ContainerRuntimeVersion = "containerd://2.1.4"
	c.Machines["w1"].Node.Status.NodeInfo.ContainerRuntimeVersion = "containerd://1.7.28"
	says(t, c.to(Config{}, last, "kubernetes: {version: v1.38.0}"), `(?m)^  w1 +warning: .*no longer supports containerd://1.7.28`,
		"!cp1.*no longer supports", succeeds)
}

func TestPlanNamesEditsOfKubeadmsAddons(t *testing.T) {
	c := start(t)
	wrote := func(manager string, keys ...string) any {
		fields := object{}
		for i := range keys {
			fields = object{"f:" + keys[len(keys)-1-i]: fields}
		}
		return object{"manager": manager, "fieldsV1": fields}
	}
	for place, managers := range map[string][]any{
		kubeSystemAppsPath + "/deployments/coredns": {wrote("kubectl-edit", "spec", "template", "spec"),
			wrote("scaler", "spec", "replicas"),
			wrote("muster-first-boot", "spec", "template", "spec")},
		kubeSystemAppsPath + "/daemonsets/kube-proxy": {wrote("kubeadm", "spec", "template", "spec"),
			wrote("r", "spec", "template", "metadata")},
		kubeapi.KubeSystemPath + "/configmaps/kube-proxy": {wrote("ansible", "data", "kubeconfig.conf"),
			wrote("muster-gen", "data", "config.conf")},
	} {
		c.Objects[place] = decode.Patch(c.Objects[place], object{"metadata": object{"managedFields": managers}})
	}
	says(t, c.to(Config{Common: dryRun}, newFlag), "!was edited")
	says(t, c.to(Config{Common: dryRun}, newer), "coredns was edited by kubectl-edit", "kubeconfig.conf .* by ansible",
		"!scaler|DaemonSet|muster-gen|first-boot", succeeds)
}

func TestOldestKubeadmReplacesCoreDNSForAFlag(t *testing.T) {
	oldest := atVersion("v1.31.4")
	c := start(t, oldest)
	edit := object{"manager": "kubectl-edit", "fieldsV1": object{"f:spec": object{"f:template": object{"f:spec": object{}}}}}
	c.Objects[kubeSystemAppsPath+"/deployments/coredns"] = object{"metadata": object{"managedFields": []any{edit}}}
	says(t, c.to(Config{Common: dryRun}, oldest, newSysctl), "!was edited")
	says(t, c.to(Config{Common: dryRun}, oldest, newFlag), "coredns was edited by kubectl-edit")
}

// A control plane has joined a 1.35 cluster with the boot config of 1.34.
func TestControlPlaneWithAnOlderKubelet(t *testing.T) {
	c := start(t, atVersion("v1.35.12"))
	cp2 := c.Machines["cp2"]
	cp2.Node.Status.NodeInfo.KubeletVersion = "v1.34.3"
	cp2.Answers["kubelet"] = "v1.34.3"
	cp2.SetFlags(nil, "--pod-infra-container-image=pause")
	says(t, c.to(Config{}, atVersion("v1.35.12")), succeeds)
	says(t, cp2.Files[fake.FlagsFile].Text, "!pod-infra")
}

// kubeadm 1.36 gives etcd --feature-gates, which 3.5 does not have.
func TestPinnedEtcdIsTooOld(t *testing.T) {
	const pinned = "kubernetes: {patches: {ClusterConfiguration: {etcd: {local: {imageTag: 3.5.32-0}}}}}"
	c := start(t, atVersion("v1.35.11"), pinned)
	for _, name := range []string{"cp1", "cp2"} {
		c.Machines[name].Answers["image:etcd"] = "registry.k8s.io/etcd:3.5.32-0"
	}
	says(t, c.to(Config{Common: dryRun}, atVersion("v1.35.12"), pinned), succeeds)
	says(t, c.to(Config{Common: dryRun}, atVersion("v1.36.7"), pinned), "refused: etcd 3.5.32-0 does not start")
	says(t, c.to(Config{Common: dryRun}, atVersion("v1.35.11")), succeeds)
}

func TestDownloadMakesNoKubeletEvict(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Node.Status.Capacity = map[string]string{"ephemeral-storage": "100Gi"}
	for free, want := range map[string]string{"17000": succeeds, "16000": "evicts pods below 15360", "13000": succeeds,
		"11000": "evicts pods below 10240"} {
		w1.Answers["free"] = free
		says(t, c.to(Config{Common: dryRun}, newer), want)
	}
}

func TestShortTimeoutDoesNotHurryKubeadm(t *testing.T) {
	t.Parallel()
	spec := specWith(t)
	wanted, err := change.NewDesiredState(spec.Machines[0], spec.Input)
	must(t, err)
	r := builderFor(t, Config{Common: session.Config{Timeout: 30 * time.Second}, Spec: spec})
	j := r.newJob(&comparedMachine{Node: &session.Node{Name: "w1"}, MachineDiff: &change.MachineDiff{DesiredState: wanted}})
	must(t, r.addKubeadmUpgrade(j, "node"))
	says(t, string(j.Contents["upgrade.yaml"]), "upgradeManifests: .?5m0s")
}

func TestPreinstalledControlPlaneIsNotReplacedToUpgrade(t *testing.T) {
	const preinstalled = "packages: {preinstalled: true}"
	says(t, start(t, preinstalled).to(Config{Common: dryRun}, preinstalled, newer), `cp1, cp2 +not applied: .*docs/reference/by-hand.md`,
		"w1 +not applied: .*replace the machine")
}
