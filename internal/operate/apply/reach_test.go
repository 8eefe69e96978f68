package apply

import (
	"strings"
	"testing"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

const checkedKubelets = "kubernetes: {kubelet: {config: {serverTLSBootstrap: true}}, " +
	"apiServer: {extraArgs: {kubelet-certificate-authority: /etc/kubernetes/pki/ca.crt}}}"

// An API server with kubelet-certificate-authority reaches no kubelet that still signs its own certificate.
func TestKubeletsAreSignedBeforeTheyAreChecked(t *testing.T) {
	c := start(t)
	c.stopAt("cp2 .*kubelet-config", checkedKubelets)
	says(t, c.KubeadmConfig(), "!"+kubeletCAFlag)
	says(t, c.to(Config{}, checkedKubelets), succeeds)
	says(t, c.Events, "(?s)w1 [^\n]*kubelet-config[^\n]* confirm.*cp1 [^\n]*control-plane", "!(?s)control-plane.*kubelet-config")
}

func TestKubeletsAreNoLongerCheckedBeforeTheySignThemselves(t *testing.T) {
	c := start(t, checkedKubelets)
	says(t, c.to(Config{}), succeeds)
	says(t, c.Events, "(?s)cp2 [^\n]*control-plane.*cp1 [^\n]*kubelet-config")
}

func TestNoKubeletIsLockedOut(t *testing.T) {
	c := start(t)
	says(t, c.to(Config{}, checkedKubelets, newer), "refused: .*in a separate run")
	says(t, c.to(Config{Names: []string{"cp1", "cp2"}}, checkedKubelets), "w1 +refused: with "+kubeletCAFlag)
	c.Machines["w1"].Node.Status.Conditions = nil
	says(t, c.to(Config{}, checkedKubelets), "w1 +refused: with "+kubeletCAFlag)
}

func TestSettingOfTheControlPlaneThatLocksGenOutIsUndone(t *testing.T) {
	c := start(t)
	c.On("cp1 .*control-plane.* confirm", func() {
		c.Machines["cp1"].State = "undone confirm"
	})
	says(t, c.to(Config{}, newFlag), "cp1: the step confirm failed")
	says(t, c.Events+c.KubeadmConfig(), "!cp2", "!scheduler")
}

func TestDryRunReadsANodeUnderPressureUnlessItIsFull(t *testing.T) {
	c := start(t)
	status := &c.Machines["w1"].Node.Status
	status.Conditions = append(status.Conditions, kubeapi.Conditions{{Type: "DiskPressure", Status: "True"}}...)
	c.AddPod("web", "w1", "ReplicaSet")
	for pods, want := range map[string]int{"1": 0, "110": 1} {
		status.Capacity = map[string]string{"pods": pods}
		c.Public.Reset()
		says(t, c.to(Config{Common: dryRun}), succeeds)
		if got := strings.Count(c.Public.String(), "system-node-critical"); got != want {
			t.Errorf("with room for %s pods, %d are critical", pods, got)
		}
	}
}

func TestPodThatDoesNotStartIsExplained(t *testing.T) {
	c := start(t)
	c.Objects[kubeapi.KubeSystemPath+"/events"] = object{"items": []object{{"message": "no space left on device"}}}
	c.OnRequest = func(place string) {
		if (decode.Free{V: c.Objects[place]}).Text("spec", "nodeName") == "w1" {
			c.Objects[place] = decode.Patch(c.Objects[place], object{"status": object{"phase": "Pending"}})
		}
	}
	says(t, c.to(Config{}, newSysctl), "w1 +not applied: .*no space left on device")
}

// Without a VIP, kube-proxy and flannel find the API in their copies of /etc/hosts.
func TestPodsLearnOfANewControlPlane(t *testing.T) {
	more := strings.TrimSuffix(fake.BaseSpec, "]") + ", {name: new, role: ROLE, address: 10.0.0.4}]"
	plane, worker := strings.Replace(more, "ROLE", "control-plane", 1), strings.Replace(more, "ROLE", "worker", 1)
	c := start(t)
	for _, name := range []string{"kube-proxy", "flannel", "exporter"} {
		c.AddPod(name, "w1", "DaemonSet")
	}
	container := object{"env": []object{{"name": "KUBERNETES_SERVICE_HOST", "value": "api.k8s.muster"}}}
	c.PatchPod("flannel", object{"spec": object{"hostNetwork": true, "containers": []object{container}}})
	c.PatchPod("kube-proxy", object{"metadata": object{"namespace": "kube-system", "labels": object{"k8s-app": "kube-proxy"}}})
	c.Objects[kubeapi.KubeSystemPath+"/pods/kube-proxy"] = c.Objects[fake.DefaultPods+"kube-proxy"]
	delete(c.Objects, fake.DefaultPods+"kube-proxy")

	says(t, c.to(Config{Common: dryRun}, worker), "/etc/hosts", "!kube-proxy")
	says(t, c.to(Config{Common: dryRun}, plane), "cp1, cp2, w1 +kube-proxy and the CNI plugin's agent restart")
	c.stopAt("w1 .*files", plane)
	says(t, c.to(Config{}, plane), succeeds)
	says(t, c.Events, "restart flannel\n", "restart kube-proxy\n", "!exporter")
	c.agrees(plane)
	says(t, c.to(Config{}), succeeds)
	says(t, c.Events, "(?s)w1 [^\n]*files.*restart kube-proxy")
}
