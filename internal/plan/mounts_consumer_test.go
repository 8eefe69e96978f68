//go:build consumers

package plan

import (
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"muster/test/support/consumer"
)

// TestKubeadmMountsFiles: the real kubeadm mounts each folder once, those of flags next to its own, in all versions of its
// configuration.
func TestKubeadmMountsFiles(t *testing.T) {
	for _, release := range []string{"v1.17", "v1.22", "v1.35"} {
		machines, problems := planned(t, small+"  controlPlane: {files: [{path: /etc/audit/policy.yaml, contents: x}, "+
			"{path: /etc/kubernetes/scheduler.yaml, contents: x}]}\n  kubernetes: {version: "+release+".4, "+
			"scheduler: {extraArgs: {config: /etc/kubernetes/scheduler.yaml}}, "+
			"apiServer: {extraArgs: {audit-policy-file: /etc/audit/policy.yaml, audit-log-path: /var/log/kubernetes/a.log}}}\n")
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		pods := consumer.KubeadmPods(t, release, []byte(contentsOf(t, machines[0], InitFile)), nil)
		for name, want := range map[string][]string{
			"kube-apiserver.yaml": {"/etc/audit", "/etc/kubernetes/pki", "/etc/ssl/certs", "/var/log/kubernetes"},
			"kube-scheduler.yaml": {"/etc/kubernetes/scheduler.conf", "/etc/kubernetes/scheduler.yaml"},
		} {
			var pod struct {
				Spec struct {
					Containers []struct {
						VolumeMounts []struct {
							MountPath string `yaml:"mountPath"`
							ReadOnly  bool   `yaml:"readOnly"`
						} `yaml:"volumeMounts"`
					}
				}
			}
			if err := yaml.Unmarshal([]byte(pods[name]), &pod); err != nil || len(pod.Spec.Containers) != 1 {
				t.Fatalf("%s made %s (%v):\n%s", release, name, err, pods[name])
			}
			var got []string
			for _, mount := range pod.Spec.Containers[0].VolumeMounts {
				got = append(got, mount.MountPath)
				if mount.ReadOnly == strings.HasPrefix(mount.MountPath, "/var/log") {
					t.Errorf("%s: %s is read-only: %v", release, mount.MountPath, mount.ReadOnly)
				}
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("%s mounts %s, want %s", release, got, want)
			}
		}
	}
}
