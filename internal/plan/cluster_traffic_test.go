package plan

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestClusterTraffic(t *testing.T) {
	const installed = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  platform: installed
  kubernetes: {version: v1.37.3}
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.11}
    - {name: w1, role: worker, address: 10.0.0.21}
`
	names := strings.NewReplacer("10.0.0.11", "cp1", "10.0.0.21", "w1", "10.244.0.2", "pod", "10.244.0.3", "dns")
	const nodes = "w1 cp1 6443/tcp, w1 cp1 7443/tcp, "
	for settings, want := range map[string]string{
		"": "cp1 cp1 10250/tcp, pod dns 53/udp, pod cp1 6443/tcp, " + nodes + "w1 cp1 8472/udp, cp1 w1 10250/tcp, cp1 w1 8472/udp",
		"cni: {flannel: {backend: wireguard}}": "cp1 cp1 10250/tcp, pod dns 53/udp, pod cp1 6443/tcp, " + nodes +
			"w1 cp1 51820/udp, cp1 w1 10250/tcp, cp1 w1 51820/udp",
		"cni: {flannel: {backend: host-gw}}": "cp1 cp1 10250/tcp, pod dns 53/udp, pod cp1 6443/tcp, " + nodes + "cp1 w1 10250/tcp",
	} {
		machines, _ := planned(t, installed+"  "+settings+"\n")
		got := names.Replace(strings.Join(machines[0].Installation.Traffic.Needed, ", "))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", settings, diff)
		}
	}

	machines, _ := planned(t, installed+`    - {name: cp2, role: control-plane, address: 10.0.0.12}
    - {name: cp3, role: control-plane, address: 10.0.0.13}
`)
	for i, want := range []int{4, 0} {
		if got := strings.Count(strings.Join(machines[i].Installation.Traffic.Needed, " "), "2380/tcp"); got != want {
			t.Errorf("%s tests etcd's peer port %d times, want %d", machines[i].Config.Name, got, want)
		}
	}
}
