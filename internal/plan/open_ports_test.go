package plan

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestFirewallPortsThatOpenInternalPorts(t *testing.T) {
	warning := regexp.MustCompile(`firewallPorts: opens internal ports[^:]*: ([^;]*);`)
	for setting, want := range map[string]string{
		"system: {firewall: ports, firewallPorts: [1-65535/tcp]}":                             "10250/tcp, 2379/tcp, 2380/tcp, 7444/tcp",
		"system: {firewall: ports, firewallPorts: [2379/tcp], firewallTrusted: [10.0.0.0/8]}": "2379/tcp",
		"system: {firewall: ports, firewallPorts: [10250/tcp]}":                               "10250/tcp",
		"system: {firewall: ports, firewallPorts: [1024-65535/udp]}":                          "8472/udp",
		"system: {firewall: ports, firewallPorts: [8472/udp]}":                                "",
		"system: {firewall: ports, firewallPorts: [80/tcp, 6443/tcp, 2379/udp]}":              "",
		"worker: {system: {firewall: ports, firewallPorts: [2000-3000/tcp]}}":                 "",
	} {
		_, problems := planned(t, small+"  "+setting+"\n")
		var got []string
		for _, match := range warning.FindAllStringSubmatch(fmt.Sprint(problems), -1) {
			got = append(got, match[1])
		}
		if strings.Join(got, " and ") != want {
			t.Errorf("%s: want a warning about %q, got %v", setting, want, problems)
		}
	}
}
