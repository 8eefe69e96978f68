package generate_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/plan"
)

// onePlaneSpec writes a spec with a single control plane, and returns its path.
func onePlaneSpec(t *testing.T, profile, kubernetes string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "c.yaml")
	text := fmt.Sprintf("apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec:\n  profile: %s\n  kubernetes: {%s}\n"+
		"  nodes: [{name: cp1, role: control-plane, address: 10.0.0.11}]\n", profile, kubernetes)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// planned returns the configurations of programs on a single control plane.
func planned(t *testing.T, profile, kubernetes string) []plan.ComponentConfig {
	t.Helper()
	var problems problem.List
	result, err := generate.FromFile(onePlaneSpec(t, profile, kubernetes), generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatalf("%v: %v\n%s", err, problems.Sorted(), kubernetes)
	}
	return result.Machines[0].Documents
}

// TestPlannedDocumentsCanBePasted: the rules about patches have a list of what muster writes anyway. This holds that list against the
// plan: the documents of the whole cluster are accepted as patches, exactly as they were planned.
func TestPlannedDocumentsCanBePasted(t *testing.T) {
	for profile, kubernetes := range map[string]string{
		"centos7-docker":        "version: v1.17.4",
		"ubuntu2204-containerd": "version: v1.30.14",
		"debian12-containerd": "version: v1.35.8, imageRepository: registry.example.com, certificatesDir: /etc/pki/k8s, " +
			"apiServer: {certSANs: [k8s.example.com]}, networking: {dnsDomain: example.org}, proxy: {mode: ipvs, scheduler: lc}",
	} {
		patches := map[string]any{}
		for _, document := range planned(t, profile, kubernetes) {
			switch kind := decode.Inside(document.Value, "kind"); kind {
			case "ClusterConfiguration", "KubeletConfiguration", "KubeProxyConfiguration":
				patches[kind.(string)] = document.Value
			}
		}
		pasted, err := json.Marshal(patches)
		if err != nil || len(patches) != 3 {
			t.Fatalf("%d documents: %v", len(patches), err)
		}
		planned(t, profile, kubernetes+", patches: "+string(pasted))
	}
}

// A pasted list replaces gen's, so it must not take away a flag of the spec or of the profile.
func TestPastedBurstDropsNoFlag(t *testing.T) {
	const pasted = `patches: {ClusterConfiguration: {controllerManager: {extraArgs: [{name: kube-api-burst, value: "200"}]}}}`
	for profile, more := range map[string]string{"flatcar-containerd": "", "debian12-containerd": ", hardening: cis"} {
		var problems problem.List
		_, err := generate.FromFile(onePlaneSpec(t, profile, pasted+more), generate.ForTests(), &problems)
		if said := fmt.Sprint(problems.Sorted()); !strings.Contains(said, "a patch may not set controllerManager.extraArgs") {
			t.Errorf("%s%s: %v: %s", profile, more, err, said)
		}
	}
}

// TestSocketAsPath: from Kubernetes 1.24 on all programs get criSocket as a URL, also if the spec has a path.
func TestSocketAsPath(t *testing.T) {
	join := planned(t, "debian12-containerd", "version: v1.35.8, criSocket: /run/own.sock")[1]
	if socket := decode.Inside(join.Value, "nodeRegistration", "criSocket"); socket != "unix:///run/own.sock" {
		t.Errorf("%s has the socket %v", join.Path, socket)
	}
}
