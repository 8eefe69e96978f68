package plan

import (
	"os/exec"
	"strings"
	"testing"

	"muster/internal/spec"
)

// TestImagesOfFlannel checks the releases before and after each move of flannel's images.
func TestImagesOfFlannel(t *testing.T) {
	const rancher, hub, github = "docker.io/rancher/mirrored-flannelcni-flannel", "docker.io/flannel/flannel", "ghcr.io/flannel-io/flannel"
	for version, want := range map[string]flannelImage{
		"v0.15.1": {"quay.io/coreos/flannel:v0.15.1", rancher + "-cni-plugin:v1.1.0"},
		"v0.16.3": {rancher + ":v0.16.3", rancher + "-cni-plugin:v1.1.0"},
		"v0.20.2": {rancher + ":v0.20.2", rancher + "-cni-plugin:v1.1.0"},
		"v0.21.0": {hub + ":v0.21.0", hub + "-cni-plugin:v1.1.2"},
		"v0.26.3": {hub + ":v0.26.3", hub + "-cni-plugin:v1.1.2"},
		"v0.26.7": {github + ":v0.26.7", github + "-cni-plugin:v1.6.2-flannel1"},
		"v0.27.0": {github + ":v0.27.0", github + "-cni-plugin:v1.8.0-flannel1"},
	} {
		f := spec.Flannel{Version: spec.Value[string]{V: version, Set: true}}
		if got := flannelImages(f); got != want {
			t.Errorf("the images of %s are %v, want %v", version, got, want)
		}
	}
}

// TestPriorityOfFlannel: Kubernetes 1.16 refuses flannel's pods if they have a priority.
func TestPriorityOfFlannel(t *testing.T) {
	for version, want := range map[string]bool{"v1.16.15": false, "v1.17.0": true} {
		machines, problems := planned(t, small+"  kubernetes: {version: "+version+"}\n  cni: {flannel: {}}\n")
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		manifest := contentsOf(t, machines[0], "/etc/muster/manifests/flannel.yaml")
		if got := strings.Contains(manifest, "priorityClassName: system-node-critical"); got != want {
			t.Errorf("%s: flannel's pods have a priority: %v, want %v", version, got, want)
		}
	}
}

// Only flannel's own images are known to have a shell for the hook.
func TestFlannelInstallsItsConfigurationOnce(t *testing.T) {
	for flannel, wantsHook := range map[string]bool{"{}": true, "{image: example.com/flannel}": false} {
		machines, problems := planned(t, small+"  cni: {flannel: "+flannel+"}\n")
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		manifest := contentsOf(t, machines[0], "/etc/muster/manifests/flannel.yaml")
		if strings.Contains(manifest, "postStart:") != wantsHook || strings.Count(manifest, flannelCNITarget) != 1 ||
			strings.Count(manifest, "mountPath: /etc/cni/net.d") != 1 {
			t.Errorf("flannel: %s gives\n%s", flannel, manifest)
		}
	}
}

// The hook copies as soon as the subnet is there, and at last also without it.
func TestFlannelHookAwaitsTheSubnet(t *testing.T) {
	const played = `sleep() { pauses=$((pauses+1)); [ $pauses != "$0" ] || : >subnet.env; }; cp() { printf $pauses; }; pauses=0; `
	for comesAfter, want := range map[string]string{"3": "3", "never": "300"} {
		hook := exec.Command("sh", "-c", played+strings.Replace(installFlannelCNI, "/run/flannel/", "", 1), comesAfter)
		hook.Dir = t.TempDir()
		if got, err := hook.CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("the hook copies after %s pauses, want %s: %v", got, want, err)
		}
	}
}
