package plan

import (
	"strings"
	"testing"
)

// TestOldKeepalived: CentOS 7's keepalived sends twice a second too, unless it has to talk to a newer one.
func TestOldKeepalived(t *testing.T) {
	const text = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: centos7-docker
  kubernetes: {virtualIP: 10.0.0.100}
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.1}
    - {name: cp2, role: control-plane, address: 10.0.0.2}
    - {name: cp3, role: control-plane, address: 10.0.0.3}
`
	for more, wanted := range map[string][]string{
		"": {"vrrp_version 3 ", "advert_int 0.5 ", "{ 10.0.0.2 127.0.0.1 10.0.0.3 }"},
		"    - {name: cp4, role: control-plane, address: 10.0.0.4, profile: debian12-docker}\n": {
			"vrrp_version 2 ", "advert_int 1 ", "{ 10.0.0.2 10.0.0.3 10.0.0.4 }"},
	} {
		machines, _ := planned(t, text+more)
		config := strings.Join(strings.Fields(fileOf(machines[0], KeepalivedConfigFile)), " ")
		for _, want := range wanted {
			if !strings.Contains(config, want) {
				t.Errorf("there is no %q in %s", want, config)
			}
		}
	}
}

// TestVirtualIPSettings: with every keepalived the check's program has no link among its folders, and only control
// planes are heard.
func TestVirtualIPSettings(t *testing.T) {
	for _, profile := range []string{"centos7-docker", "el9-containerd", "debian13-containerd", "fcos-containerd"} {
		machines, _ := planned(t, strings.Replace(threeMachines, "el9-containerd", profile, 1)+
			"    - {name: cp2, role: control-plane, address: 10.0.0.4}\n  kubernetes: {virtualIP: 10.0.0.100}\n")
		for _, want := range []string{`script "/usr/bin/bash /`, "\n  vrrp_check_unicast_src\n"} {
			if config := fileOf(machines[0], KeepalivedConfigFile); !strings.Contains(config, want) {
				t.Errorf("%s: there is no %q in %s", profile, want, config)
			}
		}
		if machines[0].Profile.Firewall.Manager.V != "firewalld" {
			continue // TestVRRPOnlyFromControlPlanes loads the table
		}
		const rules = "FIREWALL_RULES=('rule family=ipv4 source address=10.0.0.1 protocol value=112 accept' " +
			"'rule family=ipv4 source address=10.0.0.4 protocol value=112 accept')"
		if conf := contentsOf(t, machines[0], ConfFile); !strings.Contains(conf, rules) || strings.Contains(conf, "FIREWALL_PROTOCOLS") {
			t.Errorf("%s: VRRP is not open to exactly the control planes:\n%s", profile, conf)
		}
	}
}
