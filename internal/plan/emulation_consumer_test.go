//go:build consumers

package plan

import (
	"strings"
	"testing"

	"muster/test/support/consumer"
)

// TestKubeadmTakesEmulation: the oldest and the newest kubeadm accept the configuration, and patch the probes.
func TestKubeadmTakesEmulation(t *testing.T) {
	for _, release := range []string{"v1.22", "v1.35"} {
		plane := emulated(t, "  kubernetes: {version: "+release+".4}\n")[0]
		pods := consumer.KubeadmPods(t, release, []byte(contentsOf(t, plane, InitFile)), filesBelow(plane, ownPatches))
		for _, name := range []string{"kube-apiserver.yaml", "kube-controller-manager.yaml", "kube-scheduler.yaml"} {
			for _, want := range []string{"failureThreshold: 90", "failureThreshold: 180", "name: GOGC", "httpGet:"} {
				if !strings.Contains(pods[name], want) {
					t.Errorf("%s made %s without %q:\n%s", release, name, want, pods[name])
				}
			}
			if strings.Contains(pods[name], "GOMAXPROCS") == (name == "kube-apiserver.yaml") {
				t.Errorf("%s: only the API server has all threads, but %s is:\n%s", release, name, pods[name])
			}
		}
	}
}
