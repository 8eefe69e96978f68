package plan

import (
	"strings"
	"testing"
)

// TestHostsOfNoNode: /etc/hosts has the spec's other hosts, such as a registry that no DNS server knows. They are
// reached without the proxy, which does not know them either.
func TestHostsOfNoNode(t *testing.T) {
	machines, problems := planned(t, small+"  system: {hosts: [{address: 10.0.0.5, names: [harbor.example.com, harbor]}, "+
		"{address: 10.0.0.6, names: [mirror]}], proxy: {https: \"http://10.0.0.9:3128\"}}\n")
	if len(problems) > 0 {
		t.Fatalf("problems are %v", problems)
	}
	if hosts := contentsOf(t, machines[0], "/etc/hosts"); !strings.HasSuffix(hosts,
		"\n10.0.0.5 harbor.example.com harbor\n10.0.0.6 mirror\n") {
		t.Errorf("/etc/hosts is\n%s", hosts)
	}
	if conf := contentsOf(t, machines[0], ConfFile); !strings.Contains(conf, ",harbor.example.com,harbor,mirror\n") {
		t.Errorf("the proxy is asked for the hosts:\n%s", conf)
	}
}
