package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestCiliumAPI(t *testing.T) {
	const endpoint = "api.k8s.muster:6443"
	const defaults = `k8sServiceHost: "", k8sServicePort: "", k8sServiceHostRef: {name: null, key: null}`
	for _, c := range []struct{ proxy, values, more, want, problem string }{
		{proxy: "none", values: defaults, want: endpoint},
		{proxy: "none", values: "k8sServiceHost: null", want: endpoint},
		{proxy: "iptables", values: defaults, want: ":"},
		{proxy: "none", values: "k8sServiceHostRef: {name: a, key: b}", want: "<nil>:<nil>"},
		{proxy: "none", values: "k8sServiceHost: auto", want: "auto:6443"},
		{proxy: "none", values: "k8sServiceHost: 10.0.0.1", want: "10.0.0.1:6443"},
		{proxy: "none", values: "k8sServiceHost: 10.0.0.2", want: "10.0.0.2:6443", problem: "warning"},
		{proxy: "none", values: "k8sServiceHost: 10.9.9.9", want: "10.9.9.9:6443", problem: "notice"},
		{proxy: "none", values: "k8sServiceHost: 10.96.0.1, k8sServicePort: 443", want: "10.96.0.1:443", problem: "warning"},
		{proxy: "none", values: "k8sServicePort: 7445", want: "api.k8s.muster:7445", problem: "warning"},
		{proxy: "iptables", values: "k8sServiceHost: 127.0.0.1", want: "127.0.0.1:6443", problem: "warning"},
		{proxy: "none", values: "k8sServiceHost: localhost, k8sServicePort: 7445", want: "localhost:7445", problem: "warning"},
		{proxy: "none", values: "k8sServiceHost: localhost, k8sServicePort: 7445", want: "localhost:7445",
			more: `files: [{path: /etc/haproxy/haproxy.cfg, contents: "bind :7445"}]`},
	} {
		values, _, problems := valuesOf(t, fmt.Sprintf("%s  cni: {cilium: {values: {%s}}}\n  kubernetes: {proxy: {mode: %s}}\n  %s\n",
			threeMachines, c.values, c.proxy, c.more))
		severities := ""
		for _, p := range problems {
			if strings.Contains(p.Path, "k8sService") {
				severities += p.Severity.String()
			}
		}
		if got := fmt.Sprintf("%v:%v", values[ciliumAPIHostKey], values[ciliumAPIPortKey]); got != c.want || severities != c.problem {
			t.Errorf("%+v: got %s, %v", c, got, problems)
		}
	}
}
