package apply

import (
	"strings"
	"testing"

	"muster/internal/decode"
	"muster/internal/operate/apply/kubeapi"
)

const checkedKubelets = "kubernetes: {kubelet: {config: {serverTLSBootstrap: true}}, " +
	"apiServer: {extraArgs: {kubelet-certificate-authority: /etc/kubernetes/pki/ca.crt}}}"

// An API server with kubelet-certificate-authority reaches no kubelet that still signs its own certificate.
func TestKubeletsAreSignedBeforeTheyAreChecked(t *testing.T) {
	c := start(t)
	c.stopAt("cp2 .*kubelet-config", checkedKubelets)
	says(t, c.kubeadmConfig(), "!"+authorityFlag)
	says(t, c.to(Config{}, checkedKubelets), succeeds)
	says(t, c.events, "(?s)w1 [^\n]*kubelet-config[^\n]* confirm.*cp1 [^\n]*control-plane", "!(?s)control-plane.*kubelet-config")
}

func TestKubeletsAreNoLongerCheckedBeforeTheySignThemselves(t *testing.T) {
	c := start(t, checkedKubelets)
	says(t, c.to(Config{}), succeeds)
	says(t, c.events, "(?s)cp2 [^\n]*control-plane.*cp1 [^\n]*kubelet-config")
}

func TestNoKubeletIsLockedOut(t *testing.T) {
	c := start(t)
	says(t, c.to(Config{}, checkedKubelets, newer), "refused: .*in a run of its own")
	says(t, c.to(Config{Names: []string{"cp1", "cp2"}}, checkedKubelets), "w1 +refused: with "+authorityFlag)
	c.machines["w1"].node.Status.Conditions = nil
	says(t, c.to(Config{}, checkedKubelets), "w1 +refused: with "+authorityFlag)
}

func TestSettingOfTheControlPlaneThatLocksGenOutIsUndone(t *testing.T) {
	c := start(t)
	c.on("cp1 .*control-plane.* confirm", func() {
		c.machines["cp1"].state = "undone confirm"
	})
	says(t, c.to(Config{}, newFlag), "cp1: the step confirm failed")
	says(t, c.events+c.kubeadmConfig(), "!cp2", "!scheduler")
}

func TestDryRunReadsANodeUnderPressureUnlessItIsFull(t *testing.T) {
	c := start(t)
	status := &c.machines["w1"].node.Status
	status.Conditions = append(status.Conditions, kubeapi.Conditions{{Type: "DiskPressure", Status: "True"}}...)
	c.addPod("web", "w1", "ReplicaSet")
	for pods, want := range map[string]int{"1": 0, "110": 1} {
		status.Capacity = map[string]string{"pods": pods}
		c.public = ""
		says(t, c.to(Config{DryRun: true}), succeeds)
		if got := strings.Count(c.public, "system-node-critical"); got != want {
			t.Errorf("with room for %s pods, %d are critical", pods, got)
		}
	}
}

func TestPodThatDoesNotStartIsExplained(t *testing.T) {
	c := start(t)
	c.objects[system+"/events"] = object{"items": []object{{"message": "no space left on device"}}}
	c.onRequest = func(place string) {
		if (decode.Free{V: c.objects[place]}).Text("spec", "nodeName") == "w1" {
			c.objects[place] = decode.Patch(c.objects[place], object{"status": object{"phase": "Pending"}})
		}
	}
	says(t, c.to(Config{}, newSysctl), "w1 +not applied: .*no space left on device")
}

// Without a VIP, kube-proxy and flannel find the API in their copies of /etc/hosts.
func TestPodsLearnOfANewControlPlane(t *testing.T) {
	more := strings.TrimSuffix(baseSpec, "]") + ", {name: new, role: ROLE, address: 10.0.0.4}]"
	plane, worker := strings.Replace(more, "ROLE", "control-plane", 1), strings.Replace(more, "ROLE", "worker", 1)
	c := start(t)
	for _, name := range []string{"kube-proxy", "flannel", "exporter"} {
		c.addPod(name, "w1", "DaemonSet")
	}
	container := object{"env": []object{{"name": "KUBERNETES_SERVICE_HOST", "value": "api.k8s.muster"}}}
	c.patchPod("flannel", object{"spec": object{"hostNetwork": true, "containers": []object{container}}})
	c.patchPod("kube-proxy", object{"metadata": object{"namespace": "kube-system", "labels": object{"k8s-app": "kube-proxy"}}})
	c.objects[system+"/pods/kube-proxy"] = c.objects[defaultPods+"kube-proxy"]
	delete(c.objects, defaultPods+"kube-proxy")

	says(t, c.to(Config{DryRun: true}, worker), "/etc/hosts", "!kube-proxy")
	says(t, c.to(Config{DryRun: true}, plane), "cp1, cp2, w1 +kube-proxy and the CNI plugin's agent restart")
	c.stopAt("w1 .*files", plane)
	says(t, c.to(Config{}, plane), succeeds)
	says(t, c.events, "restart flannel\n", "restart kube-proxy\n", "!exporter")
	c.agrees(plane)
	says(t, c.to(Config{}), succeeds)
	says(t, c.events, "(?s)w1 [^\n]*files.*restart kube-proxy")
}
