package plan

import (
	"fmt"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/rendezvous/config"
)

// dualStack has a machine with a gateway for IPv6, one with only an address, one that takes what a router announces, and a pool.
const dualStack = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: el9-containerd
  kubernetes:
    networking: {podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/12,fd00:10:96::/112"}
  network: {interface: eth0, prefixLength: 24, gateway: 10.0.0.254, nameservers: ["fd00::53", 10.0.0.53]}
  system: {firewall: ports}
  nodes:
    - {name: cp1, role: control-plane, address: "10.0.0.1,FD00:0::1", network: {gateway: "10.0.0.254,fe80::1"}}
    - {name: w1, role: worker, address: "10.0.0.2,fd00::2"}
    - {name: w2, role: worker, address: 10.0.0.3}
  pools: [{name: burst, role: worker, maxNodes: 2}]
`

// withKubernetes returns dualStack with a further line in the block kubernetes.
func withKubernetes(line string) string {
	return strings.Replace(dualStack, "  kubernetes:\n", "  kubernetes:\n    "+line+"\n", 1)
}

// TestDualStackFiles: both families are where pods and services need them, and the API, etcd and the rendezvous stay with IPv4.
func TestDualStackFiles(t *testing.T) {
	machines, problems := planned(t, strings.Replace(dualStack, "ports}", `ports, proxy: {http: "http://proxy:3128"}}`, 1))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	unquoted := strings.NewReplacer("'", "", `\"`, "", `"`, "")
	for file, parts := range map[string][]string{
		InitFile: {"10.0.0.1,fd00::1", "10.244.0.0/16,fd00:10:244::/56", "10.96.0.0/12,fd00:10:96::/112", "advertiseAddress: 10.0.0.1\n"},
		ConfFile: {"10.244.0.0/16 fd00:10:244::/56 10.96.0.0/12 fd00:10:96::/112", "IPv6_rpfilter=no",
			"fd00:10:244::/56,10.96.0.0/12,fd00:10:96::/112,::1,cp1,10.0.0.1,fd00::1,"},
		SysctlFile:                  {"net.ipv6.conf.all.forwarding = 1\n"},
		manifests + "/flannel.yaml": {"EnableIPv6: true", "IPv6Network: fd00:10:244::/56", " Network: 10.244.0.0/16"},
	} {
		for _, part := range parts {
			if text := contentsOf(t, machines[0], file); !strings.Contains(unquoted.Replace(text), part) {
				t.Errorf("%s has no %q:\n%s", file, part, text)
			}
		}
	}
	for _, file := range []string{"/etc/hosts", config.Path} {
		if text := contentsOf(t, machines[0], file); strings.Contains(strings.ToLower(text), "fd00") {
			t.Errorf("%s has IPv6:\n%s", file, text)
		}
	}
}

// TestDualStackLinks: the IPv6 address and gateway are at the interface with the IPv4 address.
func TestDualStackLinks(t *testing.T) {
	const bond = "bonds: {bond0: {interfaces: [eth0, eth1], parameters: {mode: active-backup}}}"
	const vlan = bond + ", vlans: {vlan5: {id: 5, link: bond0}}"
	wanted := []string{"[10.0.0.1/24 fd00::1/64] fe80::1", "[10.0.0.2/24 fd00::2/64] invalid IP", "[10.0.0.3/24] invalid IP"}
	for name, network := range map[string]string{"eth0": "mtu: 1500", "bond0": bond, "vlan5": vlan} {
		text := strings.Replace(dualStack, "el9-", "el10-", 1) // where network-config can have the gateway
		machines, problems := planned(t, strings.Replace(text, "interface: eth0", "interface: "+name+", "+network, 1))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		for i, want := range wanted {
			l := ownLink(machines[i].Config.Network, name)
			if got := fmt.Sprint(l.Name, " ", l.Addresses, l.Gateway6, l.Nameservers); got != name+" "+want+" [10.0.0.53 fd00::53]" {
				t.Errorf("%s has %s, want %s at %s", machines[i].Config.Name, got, want, name)
			}
		}
	}
}

// TestDualStackWithNetworkd: cloud-init's renderer for networkd would lose both addresses, so it gets IPv4 only.
func TestDualStackWithNetworkd(t *testing.T) {
	machines, _ := planned(t, strings.NewReplacer("el9", "al2023", "ports", "keep").Replace(dualStack))
	const want = "Address=10.0.0.1/24\nAddress=fd00::1/64\nGateway=10.0.0.254\nGateway=fe80::1\nIPv6AcceptRA=no\n"
	if got := string(networkdFiles(machines[0])["05-muster-eth0.network"]); !strings.Contains(got, want) {
		t.Errorf("networkd gets\n%s", got)
	}
	if card := machines[0].Config.Network.Ethernets[0]; fmt.Sprint(card.Addresses) != "[10.0.0.1/24]" || card.Gateway6.IsValid() {
		t.Errorf("cloud-init gets %+v", card)
	}
}

// TestWhoLooksForAddresses: every machine waits for its addresses. Only those without IPv6 in the spec tell the kubelet.
func TestWhoLooksForAddresses(t *testing.T) {
	const script = "node-addresses.sh "
	machines, _ := planned(t, dualStack)
	for i, given := range []string{" 10.0.0.1 fd00::1", " 10.0.0.2 fd00::2", " 10.0.0.3", ""} {
		m, units := machines[i], ""
		if !strings.Contains(contentsOf(t, m, ConfFile), script+"wait 10.0.0.1"+given+"'") {
			t.Errorf("%s does not wait for%s", m.Config.Name, given)
		}
		for _, u := range m.Config.Units {
			units += fmt.Sprint(u.DropIns)
		}
		if tells := strings.Contains(units, script+"kubelet 10.0.0.1"+given+"\n"); tells != (i > 1) {
			t.Errorf("%s tells its kubelet: %v", m.Config.Name, tells)
		}
	}
	machines, _ = planned(t, withKubernetes("kubelet: {extraArgs: {cloud-provider: external}}"))
	if strings.Contains(contentsOf(t, machines[3], ConfFile), script) {
		t.Error("a pool with a cloud provider looks for its addresses itself")
	}
}

// TestDualStackServingCertificates: the rendezvous knows all IPv6 addresses of the spec, and gen warns of the others.
func TestDualStackServingCertificates(t *testing.T) {
	machines, problems := planned(t, withKubernetes("kubelet: {config: {serverTLSBootstrap: true}}"))
	got := strings.Join(strings.Fields(contentsOf(t, machines[0], config.AddressesPath)), "")
	if got != `{"cp1/ipv6":"fd00::1","w1":"10.0.0.2","w1/ipv6":"fd00::2","w2":"10.0.0.3"}` {
		t.Errorf("the addresses are %s", got)
	}
	if len(problems) != 1 || !strings.Contains(problems[0].Message, "approves no serving certificate") {
		t.Errorf("the problems are %v", problems)
	}
}

// TestDualStackSysctl: the spec does not switch off what IPv6 needs, and large clusters get room for IPv6 neighbours too.
func TestDualStackSysctl(t *testing.T) {
	_, problems := planned(t, strings.Replace(dualStack, "firewall: ports", `sysctl: {net.ipv6.conf.all.disable_ipv6: "1"}`, 1))
	if len(problems) != 1 || problems[0].Message != "podSubnet has IPv6, which needs net.ipv6.conf.all.disable_ipv6 = 0" {
		t.Errorf("the problems are %v", problems)
	}
	machines, _ := planned(t, strings.NewReplacer("maxNodes: 2", "maxNodes: 900", "10.244.0.0/16", "10.244.0.0/14", "::/56", "::/48").
		Replace(dualStack))
	if text := contentsOf(t, machines[0], SysctlFile); !strings.Contains(text, "net.ipv6.neigh.default.gc_thresh1 = 2048\n") {
		t.Errorf("the settings are\n%s", text)
	}
}

// TestDualStackCharts: the values that Cilium and Calico get in addition.
func TestDualStackCharts(t *testing.T) {
	for cni, added := range map[string]string{
		"cilium: {}": "{ipv6: {enabled: true}}",
		"cilium: {values: {routingMode: native}}": `{ipv6: {enabled: true}, ipv6NativeRoutingCIDR: "fd00:10:244::/56"}`,
		"cilium: {values: {ipam: {mode: cluster-pool}}}": `{ipv6: {enabled: true},
			ipam: {operator: {clusterPoolIPv6PodCIDRList: ["fd00:10:244::/56"], clusterPoolIPv6MaskSize: 64}}}`,
		"calico: {}": `{installation: {calicoNetwork: {mtu: 1380, nodeAddressAutodetectionV6: {kubernetes: NodeInternalIP}, ipPools: [
			{cidr: 10.244.0.0/16, encapsulation: VXLAN}, {cidr: "fd00:10:244::/56", encapsulation: VXLAN, natOutgoing: Enabled}]}}}`,
	} {
		more := "  cni: {" + cni + "}\n  controlPlane: {network: {mtu: 1450}}\n"
		before, _, _ := valuesOf(t, threeMachines+more+"  network: {interface: eth0, prefixLength: 24}\n")
		got, _, _ := valuesOf(t, dualStack+more)
		var patch any
		must(t, yaml.Unmarshal([]byte(added), &patch))
		if diff := gocmp.Diff(decode.Patch(before, patch), any(got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", cni, diff)
		}
	}
}

// TestDualStackTunnel: networkd and NetworkManager leave Calico's tunnel for IPv6 alone.
func TestDualStackTunnel(t *testing.T) {
	machines, _ := planned(t, dualStack+"  cni: {calico: {}}\n")
	for _, file := range []string{"/etc/systemd/network/05-muster-calico.network", "/etc/NetworkManager/conf.d/zz-muster-calico.conf"} {
		if text := contentsOf(t, machines[1], file); !strings.Contains(text, "vxlan-v6.calico") {
			t.Errorf("%s is\n%s", file, text)
		}
	}
}
