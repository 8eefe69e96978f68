package plan

import (
	"strings"
	"testing"
)

// TestSELinuxEnforcing: the runtime confines containers exactly where the pods that need the machine's files are
// exempted.
func TestSELinuxEnforcing(t *testing.T) {
	const (
		containerd = "/etc/containerd/config.toml enable_selinux = true"
		docker     = `/etc/docker/daemon.json "selinux-enabled": true`
		etcd       = ownPatches + "/etcd-muster-selinux+merge.yaml spc_t"
		join       = joinFile + " directory: " + ownPatches
		flannel    = manifests + "/flannel.yaml spc_t"
	)
	for _, c := range []struct {
		profile, more string
		plane, worker []string
	}{
		{"el9-containerd", "", nil, nil},
		{"el9-containerd", "  system: {selinux: enforcing}\n", []string{containerd, etcd, join, flannel}, []string{containerd}},
		{"fcos-containerd", "  worker: {system: {selinux: enforcing}}\n", []string{flannel}, []string{containerd}},
		{"debian12-docker", "  system: {selinux: enforcing}\n", []string{docker, etcd, join, flannel}, []string{docker}},
		{"centos7-docker", "  system: {selinux: enforcing}\n  kubernetes: {version: v1.17.4}\n", nil, nil},
	} {
		machines, _ := planned(t, strings.Replace(small, "debian12-containerd", c.profile, 1)+
			"    - {name: w1, role: worker, address: 10.0.0.2}\n"+c.more)
		for i, want := range [][]string{c.plane, c.worker} {
			var got []string
			for _, setting := range []string{containerd, docker, etcd, join, flannel} {
				if file, text, _ := strings.Cut(setting, " "); strings.Contains(fileOf(machines[i], file), text) {
					got = append(got, setting)
				}
			}
			if strings.Join(got, "\n") != strings.Join(want, "\n") {
				t.Errorf("%s with %q: %s has %q, not %q", c.profile, c.more, machines[i].Config.Name, got, want)
			}
		}
	}
}
