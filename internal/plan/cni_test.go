package plan

import (
	"strings"
	"testing"
)

// TestBackendWithoutModule: if the profile's kernel has no module for the backend, there is one warning for all
// machines.
func TestBackendWithoutModule(t *testing.T) {
	for _, c := range []struct{ profile, backend, want string }{
		{"centos7-docker", "wireguard", "cluster.yaml:11:28: warning: spec.cni.flannel.backend: the kernel of profile " +
			"centos7-docker has no wireguard; use an image with another kernel; or, only for a new cluster, use vxlan"},
		{"centos7-docker", "vxlan", ""}, {"debian12-containerd", "wireguard", ""},
	} {
		_, problems := planned(t, strings.Replace(small, "debian12-containerd", c.profile, 1)+
			"    - {name: w1, role: worker}\n  cni: {flannel: {backend: "+c.backend+"}}\n")
		var got []string
		for _, p := range problems {
			got = append(got, p.String())
		}
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%v: problems are %v", c, got)
		}
	}
}
