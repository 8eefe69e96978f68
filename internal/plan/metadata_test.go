package plan

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/spec"
)

func TestEveryCloudBlocksTheMetadataService(t *testing.T) {
	for name, platform := range spec.Platforms {
		for system, want := range map[string]bool{
			"{firewall: disabled}":                         platform.IsCloud(),
			"{firewall: keep, podMetadataAccess: allowed}": false,
			"{firewall: keep, podMetadataAccess: blocked}": true,
		} {
			machines, _ := planned(t, small+"  platform: "+name+"\n  system: "+system+"\n")
			if table := fileOf(machines[0], NftablesFile); machines[0].Firewall.BlocksMetadataService != want {
				t.Errorf("%s with %s has the table:\n%s", name, system, table)
			}
		}
	}
}

func TestMetadataAccessNeedsAChoice(t *testing.T) {
	const withoutKubeProxy = "kubernetes: {proxy: {mode: none}}\n  "
	const hcloudCSI = "helm: {sha256: " + "1111111111111111111111111111111111111111111111111111111111111111" + "}\n  " +
		"charts: [{name: storage, chart: 'oci://registry.example.com/hcloud-csi', version: 2.0.0}]"
	for _, c := range []struct {
		more                    string
		needsChoice, cannotHold bool
	}{
		{more: "cni: {flannel: {}}"},
		{more: "kubernetes: {kubelet: {extraArgs: {cloud-provider: external}}}", needsChoice: true},
		{more: hcloudCSI, needsChoice: true},
		{more: strings.Replace(hcloudCSI, "hcloud-csi", "csi-driver-nfs", 1)},
		{more: "cni: {none: {}}"},
		{more: withoutKubeProxy + "cni: {none: {}}", needsChoice: true},
		{more: "cni: {calico: {}}"},
		{more: withoutKubeProxy + "cni: {calico: {}}", cannotHold: true},
		{more: withoutKubeProxy + "cni: {cilium: {}}"},
		{more: "cni: {cilium: {values: {enableIPv4Masquerade: false}}}"},
		{more: withoutKubeProxy + "cni: {cilium: {values: {enableIPv4Masquerade: false}}}", cannotHold: true},
		{more: withoutKubeProxy + "cni: {cilium: {values: {bpf: {masquerade: true}}}}", cannotHold: true},
		{more: withoutKubeProxy + "cni: {cilium: {values: {bpf: {masquerade: true, hostLegacyRouting: true}}}}"},
	} {
		for system, refused := range map[string]bool{
			"{}": c.needsChoice || c.cannotHold, "{podMetadataAccess: blocked}": c.cannotHold, "{podMetadataAccess: allowed}": false,
		} {
			_, problems := planned(t, small+"  platform: hetzner\n  system: "+system+"\n  "+c.more+"\n")
			if strings.Contains(fmt.Sprint(problems), ": spec.system.podMetadataAccess") != refused {
				t.Errorf("%s with system %s: %v", c.more, system, problems)
			}
		}
	}
}
