//go:build e2e

package charts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// renderDualStack returns the charts that gen gives a control plane of a cluster with IPv4 and IPv6.
func renderDualStack(t *testing.T, proxy, network string) []chart {
	t.Helper()
	text := strings.Replace(fmt.Sprintf(clusterSpec, proxy, network), "10.60.0.0/16",
		`"10.60.0.0/16,fd00:60::/56", serviceSubnet: "10.96.0.0/12,fd00:96::/112"`, 1)
	spec := filepath.Join(t.TempDir(), "cluster.yaml")
	must(t, os.WriteFile(spec, []byte(text), 0o644))
	return renderSpec(t, spec)
}

// ciliumDualStack installs Cilium's chart in each way of routing and of giving out addresses that needs values for IPv6.
func ciliumDualStack(t *testing.T) {
	for values, want := range map[string]string{
		"{}": "true kubernetes",
		"{routingMode: native, ipam: {mode: cluster-pool}}": "true cluster-pool fd00:60::/56 fd00:60::/56 64",
	} {
		charts := renderDualStack(t, "none", "cilium: {values: "+values+"}")
		charts[0].folder = filepath.Join(module(t, "github.com/cilium/cilium", "v"+charts[0].version), "install/kubernetes/cilium")
		got := install(t, charts, `
			for field in enable-ipv6 ipam ipv6-native-routing-cidr cluster-pool-ipv6-cidr cluster-pool-ipv6-mask-size; do
				kubectl get configmap/cilium-config --namespace kube-system -o jsonpath="{.data.$field} "
			done`)
		if strings.TrimSpace(got) != want {
			t.Errorf("with %s Cilium is configured as %q, want %q", values, got, want)
		}
	}
}

// calicoDualStack runs Calico's operator with and without kube-proxy. Nodes have to find their IPv6 address, and to route IPv6.
func calicoDualStack(t *testing.T, operator string) {
	for _, proxy := range []string{"nftables", "none"} {
		charts := renderDualStack(t, proxy, "calico: {}")
		values, err := os.ReadFile(charts[len(charts)-1].values)
		must(t, err)
		made := runOperator(t, operator, string(values))
		made.check(t, proxy, nil)
		for _, setting := range []string{"{IP6_AUTODETECTION_METHOD kubernetes-internal-ip}", "{FELIX_IPV6SUPPORT true}",
			"{FELIX_VXLANMTUV6 1380}"} {
			if !strings.Contains(fmt.Sprint(made.workloads), setting) {
				t.Errorf("with proxy mode %s calico-node has no %s", proxy, setting)
			}
		}
	}
}
