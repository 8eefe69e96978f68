//go:build consumers

package plan

import (
	"strings"
	"testing"

	"muster/test/support/consumer"
)

// TestKubeadmExemptsControlPlane: the oldest and the newest kubeadm apply the patches for SELinux, and keep their own
// seccomp profile.
func TestKubeadmExemptsControlPlane(t *testing.T) {
	for _, release := range []string{"v1.22", "v1.35"} {
		machines, _ := planned(t, small+"  system: {selinux: enforcing}\n  kubernetes: {version: "+release+".4}\n")
		pods := consumer.KubeadmPods(t, release, []byte(contentsOf(t, machines[0], InitFile)), filesBelow(machines[0], ownPatches))
		for _, name := range []string{"kube-apiserver.yaml", "kube-controller-manager.yaml", "kube-scheduler.yaml"} {
			if !strings.Contains(pods[name], "type: spc_t") || !strings.Contains(pods[name], "type: RuntimeDefault") {
				t.Errorf("%s made %s:\n%s", release, name, pods[name])
			}
		}
	}
}
