package spec

import (
	"slices"
	"testing"
)

func TestPathKeys(t *testing.T) {
	for path, want := range map[string][]string{
		"spec.nodes[0].address":                      {"spec", "nodes", "0", "address"},
		`spec.system.sysctl["net.ipv4.ip_forward"]`:  {"spec", "system", "sysctl", "net.ipv4.ip_forward"},
		"spec.system.sysctl[net.ipv4.ip_forward]":    {"spec", "system", "sysctl", "net.ipv4.ip_forward"},
		"spec.nodes[].network.interface":             {"spec", "nodes", "", "network", "interface"},
		`spec.files["/etc/a b"].path`:                {"spec", "files", "/etc/a b", "path"},
		"spec.units[containerd.service].dropIns[x.y": {"spec", "units", "containerd.service", "dropIns", "x.y"},
		"": nil,
	} {
		if keys := splitPath(path); !slices.Equal(keys, want) {
			t.Errorf("%s has the keys %q, want %q", path, keys, want)
		}
	}
}
