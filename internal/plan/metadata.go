package plan

import (
	"fmt"
	"regexp"

	"muster/internal/decode"
	"muster/internal/spec"
)

// cloudCSIPattern matches the driver names and chart names of the clouds' own CSI drivers, whose pods ask the metadata
// service about their machine.
var cloudCSIPattern = regexp.MustCompile(`csi\.(hetzner\.cloud|aws\.com|storage\.gke\.io|azure\.com|openstack\.org|digitalocean\.com)|` +
	`(hcloud|aws-(ebs|efs|fsx)|persistent-disk|azure(disk|file)|cinder|manila)-csi|hetznercloud/csi-driver|csi-digitalocean`)

// NamesCloudCSIDriver reports whether text contains the name of a CSI driver that needs the metadata service.
func NamesCloudCSIDriver(text string) bool { return cloudCSIPattern.MatchString(text) }

// blocksMetadataService reports whether the table keeps pods from the metadata service.
func (m *machine) blocksMetadataService() bool {
	if access := m.System.PodMetadataAccess; access.Set {
		return access.V == "blocked"
	}
	return spec.Platforms[m.Platform.V].IsCloud()
}

// metadataChainRules returns rules that reject forwarded connections to the metadata service. The host and hostNetwork
// pods do not pass the forward hook. The rules match only a connection's first packet, because on Google Cloud and
// Azure the load balancers' health checks come from these addresses, and pods must answer them. Both clouds also serve
// DNS there.
func (m *machine) metadataChainRules() []string {
	return append([]string{"type filter hook forward priority -10; policy accept;"},
		rulesForNetworks("daddr", spec.Platforms[m.Platform.V].MetadataAddresses(),
			"tcp dport != 53 tcp flags & (syn | ack) == syn reject with tcp reset")...)
}

// checkMetadataAccess demands a value for system.podMetadataAccess if the default could break an add-on, or would not
// take effect.
func (m *machine) checkMetadataAccess() {
	if !m.blocksMetadataService() {
		return
	}
	const path = "spec.system.podMetadataAccess"
	access, at := m.System.PodMetadataAccess, m.Platform.At
	at.Path = path // one path for all machines, so that the error appears once
	if bypass, fix := m.netfilterBypass(); bypass != "" {
		m.problems.Errorf(access.At.Or(at), fix+"set system.podMetadataAccess to allowed, and block the service with a network policy",
			"%s bypasses the firewall, so pods could read their machine's credentials from the metadata service", bypass)
		return
	}
	if reason := m.whyMetadataAccessNeedsAChoice(); reason != "" && !access.Set {
		m.problems.Errorf(at, "set system.podMetadataAccess to blocked if only hostNetwork pods need the service, or else to allowed; "+
			`see "The metadata service" in docs/boot/clouds.md`,
			"pods are blocked from the metadata service because it has their machine's credentials, but %s", reason)
	}
}

// netfilterBypass names the feature of the CNI plugin that forwards pods' packets without netfilter, or returns "".
// fix begins the advice on how to disable the feature.
func (m *machine) netfilterBypass() (feature, fix string) {
	switch cni := m.Cluster.Spec.CNI; {
	case cni.Cilium.Known() && m.chart.usesBPFHostRouting():
		return "Cilium's BPF host routing", "set bpf.hostLegacyRouting to true in Cilium's values; or "
	case cni.Calico.Known() && m.cniHandlesServices():
		return "Calico's eBPF dataplane", ""
	}
	return "", ""
}

// usesBPFHostRouting reports whether Cilium sends pods' packets straight to the NIC. It does so if it replaces
// kube-proxy, and does not masquerade with iptables. Source: pkg/kpr/initializer of Cilium 1.20.
func (v chartValues) usesBPFHostRouting() bool {
	masquerades := v.getString("enableIPv4Masquerade") != "false" ||
		(v.isTrue("ipv6", "enabled") && v.getString("enableIPv6Masquerade") != "false")
	return v.isTrue("kubeProxyReplacement") && !v.isTrue("bpf", "hostLegacyRouting") && (v.isTrue("bpf", "masquerade") || !masquerades)
}

func (m *machine) whyMetadataAccessNeedsAChoice() string {
	cni := m.Cluster.Spec.CNI
	switch driver := m.findCloudCSIDriver(); {
	case m.HasCloudProvider():
		return "a cloud controller or CSI driver may need it"
	case driver != "":
		return fmt.Sprintf("the CSI driver %s may need it", driver)
	case m.isKubeProxyDisabled() && (cni.Manifests.Known() || cni.None.Known()):
		return "a CNI plugin that replaces kube-proxy may bypass the firewall"
	}
	return ""
}

// findCloudCSIDriver returns the name of a cloud's CSI driver that the spec's charts or manifests refer to, or "".
func (s *shared) findCloudCSIDriver() (name string) {
	for _, addons := range []any{&s.Cluster.Spec.Charts, &s.Cluster.Spec.Manifests} {
		decode.Walk(addons, func(p decode.Part) bool {
			if value, set := p.Scalar(); set && name == "" {
				name = cloudCSIPattern.FindString(fmt.Sprint(value))
			}
			return true
		})
	}
	return name
}
