package plan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// threeMachines are the machines of most cases.
const threeMachines = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: el9-containerd
  system: {firewall: ports}
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.1}
    - {name: w1, role: worker, address: 10.0.0.2}
    - {name: w2, role: worker, address: 10.0.0.3}
`

// valuesOf returns the values for the chart of the pod network, and the ports that a worker opens for it.
func valuesOf(t *testing.T, text string) (values object, ports []string, problems []problem.Problem) {
	t.Helper()
	machines, problems := planned(t, text)
	for _, addon := range machines[0].Addons {
		if addon.Values == "" {
			continue
		}
		if err := yaml.Unmarshal([]byte(contentsOf(t, machines[0], addon.Values)), &values); err != nil {
			t.Fatal(err)
		}
	}
	conf := contentsOf(t, machines[1], ConfFile)
	for _, name := range []string{"FIREWALL_PORTS", "FIREWALL_PROTOCOLS"} {
		_, list, _ := strings.Cut(conf, "\n"+name+"=(")
		list, _, _ = strings.Cut(list, ")")
		for _, port := range strings.Fields(list) {
			if port != "10250/tcp" && port != "10256/tcp" && !strings.HasPrefix(port, "30000-32767/") {
				ports = append(ports, port)
			}
		}
	}
	return values, ports, problems
}

// TestNetworkValues: gen writes what follows from the spec and from the user's own values, and the user's win.
func TestNetworkValues(t *testing.T) {
	const usual = `
cilium: {ipam: {mode: kubernetes}, k8sServiceHost: api.k8s.muster, k8sServicePort: "6443", kubeProxyReplacement: false,
  rollOutCiliumPods: true, operator: {rollOutPods: true}, envoy: {rollOutPods: true}}
calico: {installation: {flexVolumePath: None, calicoNetwork: {bgp: Disabled, ipPools: [{cidr: 10.244.0.0/16, encapsulation: VXLAN}],
  nodeAddressAutodetectionV4: {kubernetes: NodeInternalIP}}}}`
	var common map[string]any
	must(t, yaml.Unmarshal([]byte(usual), &common))
	text, err := os.ReadFile("testdata/podnetwork.yaml")
	must(t, err)
	var cases []struct {
		Case, Proxy, Ports string
		CNI                object
		Values             any
	}
	must(t, yaml.Unmarshal(text, &cases))
	for _, c := range cases {
		network, err := json.Marshal(c.CNI) // which is YAML as well
		must(t, err)
		values, ports, _ := valuesOf(t, fmt.Sprintf("%s  cni: %s\n  kubernetes: {proxy: {mode: %s}}\n", threeMachines, network,
			cmp.Or(c.Proxy, "iptables")))
		want := common["calico"]
		if _, is := c.CNI["cilium"]; is {
			want = common["cilium"]
		}
		if c.Values != nil {
			want = decode.Patch(want, c.Values)
		}
		if diff := gocmp.Diff(want, any(values)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.Case, diff)
		}
		if got := strings.Join(ports, " "); got != c.Ports {
			t.Errorf("%s: open are %s, want %s", c.Case, got, c.Ports)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestNetworkMTU: no machine gets packets that are too large for it.
func TestNetworkMTU(t *testing.T) {
	const static = "  network: {interface: ens18, prefixLength: 24, gateway: 10.0.0.254%s}\n"
	for name, c := range map[string]struct {
		all, w2 string
		want    any // of Cilium
	}{
		"none is set":    {"", "", nil},
		"all are larger": {", mtu: 9000", "", 9000},
		"one is larger":  {"", "{mtu: 9000}", 1500},
		"all are larger but the pool's": {", mtu: 9000}\n  pools: [{name: burst, role: worker, maxNodes: 2}]\n" +
			"  worker: {labels: {a: b}", "", 1500},
		"one is smaller":               {"", "{mtu: 1450}", 1450},
		"one of the larger is smaller": {", mtu: 9000", "{mtu: 1400}", 1400},
		"a bond is larger, and only on one machine": {"", "{interface: bond0, bonds: {bond0: {mtu: 9000, interfaces: [ens18], " +
			"parameters: {mode: active-backup}}}}", 1500},
		"a VLAN is smaller than its card": {", mtu: 9000", "{interface: vlan5, vlans: {vlan5: {mtu: 1440, link: ens18, id: 5}}}", 1440},
	} {
		text := threeMachines
		if c.w2 != "" {
			text = strings.Replace(text, "10.0.0.3}", "10.0.0.3, network: "+c.w2+"}", 1)
		}
		text += strings.Replace(static, "%s", c.all, 1)
		values, _, _ := valuesOf(t, text+"  cni: {cilium: {}}\n")
		if got := values["MTU"]; got != c.want {
			t.Errorf("%s: Cilium has the MTU %v, want %v", name, got, c.want)
		}
		values, _, _ = valuesOf(t, text+"  cni: {calico: {}}\n")
		got := decode.Inside(values, calicoNetworkPath("mtu")...)
		if number, set := c.want.(int); (set && got != number-50) || (!set && got != nil) {
			t.Errorf("%s: Calico has the MTU %v, want %v less the header of VXLAN", name, got, c.want)
		}
	}
}

// TestRefusedNetworkValues: only values with which the pod network cannot work are refused.
func TestRefusedNetworkValues(t *testing.T) {
	const calico = "calico: {values: {installation: {calicoNetwork: {linuxDataplane: Iptables}}}}"
	const place = "spec.cni.calico.values.installation.calicoNetwork.linuxDataplane: "
	const extra = "worker: {system: {firewall: disabled, firewallPorts: [9100/tcp]}}"
	const noProxy = "there is no kube-proxy, so that nothing could reach a service: this has to be "
	for more, want := range map[string]string{
		"kubernetes: {proxy: {mode: none}}\n  cni: {cilium: {values: {kubeProxyReplacement: false}}}": "cluster.yaml:12:27: " +
			"spec.cni.cilium.values.kubeProxyReplacement: " + noProxy +
			"true; remove it; or, only for a new cluster, change kubernetes.proxy.mode",
		"kubernetes: {proxy: {mode: none}}\n  cni: {" + calico + "}": "cluster.yaml:12:58: " + place + noProxy +
			"BPF; remove it; or, only for a new cluster, change kubernetes.proxy.mode",
		"kubernetes: {proxy: {mode: nftables}}\n  cni: {" + calico + "}": "cluster.yaml:12:58: warning: " + place +
			"Calico's rules and those of kube-proxy have to be of one kind, and kube-proxy uses nftables; remove it; " +
			"or, only for a new cluster, set kubernetes: {proxy: {mode: iptables}}",
		"kubernetes: {proxy: {mode: nftables}}\n  cni: {calico: {chart: ./tigera-operator-v3.28.2.tgz}}": "cluster.yaml:12:25: warning: " +
			"spec.cni.calico.chart: this release of Calico does not work with kube-proxy's mode nftables; " +
			"use Calico 3.29 or later; or, only for a new cluster, set kubernetes: {proxy: {mode: iptables}}",
		"cni: {cilium: {values: {k8sServiceHost: 10.0.0.1, kubeProxyReplacement: true}}}": "",
		extra: "cluster.yaml:11:56: warning: " +
			"spec.worker.system.firewallPorts: Muster opens no ports with firewall: disabled; set firewall: ports as well, " +
			"or remove firewallPorts",
	} {
		_, _, problems := valuesOf(t, threeMachines+"  "+more+"\n")
		var got string
		for _, p := range problems {
			got += p.String()
		}
		if got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", more, got, want)
		}
	}
}

// TestFirewallFollowsSettings: the ports of Kubernetes' own programs follow their settings, and the spec adds others.
func TestFirewallFollowsSettings(t *testing.T) {
	const usual = "10250/tcp 10256/tcp 30000-32767/tcp 30000-32767/udp 6443/tcp 2379-2380/tcp 10257/tcp 10259/tcp 7443/tcp " +
		"7444/tcp 8472/udp"
	text := strings.Replace(threeMachines, "firewall: ports", "firewall: ports, firewallPorts: [9100/tcp, 8472/udp, 7000-7010/udp]", 1)
	for name, c := range map[string]struct{ text, want string }{
		"usual": {threeMachines, usual},
		"added": {text, usual + " 9100/tcp 7000-7010/udp"},
		"changed": {threeMachines + `  kubernetes:
    apiServer: {bindPort: 8443, extraArgs: {service-node-port-range: 20000-22767}}
    etcd: {extraArgs: {listen-metrics-urls: "http://0.0.0.0:2381"}}
    proxy: {config: {metricsBindAddress: "0.0.0.0:10249", healthzBindAddress: "0.0.0.0:10356"}}
`, "10250/tcp 10356/tcp 20000-22767/tcp 20000-22767/udp 8443/tcp 2379-2380/tcp 10257/tcp 10259/tcp 7443/tcp 7444/tcp " +
			"2381/tcp 10249/tcp 8472/udp"},
		"an address without a port": {threeMachines + "  kubernetes: {proxy: {config: {metricsBindAddress: 0.0.0.0}}}\n",
			strings.Replace(usual, " 8472", " 10249/tcp 8472", 1)},
		"loopback": {threeMachines + "  kubernetes: {proxy: {config: {healthzBindAddress: \"127.0.0.1:10256\"}}}\n",
			strings.Replace(usual, "10256/tcp ", "", 1)},
	} {
		machines, _ := planned(t, c.text)
		_, list, _ := strings.Cut(contentsOf(t, machines[0], ConfFile), "\nFIREWALL_PORTS=(")
		if list, _, _ = strings.Cut(list, ")"); list != c.want {
			t.Errorf("%s: open are\n%s, want\n%s", name, list, c.want)
		}
	}
}

// TestFirewallLetsIntoPods: firewalld keeps requests to NodePorts from the pods of a machine if Cilium carries them.
func TestFirewallLetsIntoPods(t *testing.T) {
	for proxy, want := range map[string]bool{"none": true, "nftables": false} {
		machines, _ := planned(t, threeMachines+"  kubernetes: {proxy: {mode: "+proxy+"}}\n  cni: {cilium: {}}\n")
		for _, m := range machines {
			if is := strings.Contains(contentsOf(t, m, ConfFile), "--policy=muster"); is != want {
				t.Errorf("proxy %s: %s lets requests into pods: %v, want %v", proxy, m.Config.Name, is, want)
			}
		}
	}
}

// TestKindsOfCilium: Helm installs Cilium only if somebody defines the kinds that it needs.
func TestKindsOfCilium(t *testing.T) {
	const fetched = "\n  manifests: [{url: \"https://files.example.com/kinds.yaml\", sha256: " +
		"0f1e2d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0}]"
	for values, want := range map[string]string{
		"prometheus: {enabled: true, serviceMonitor: {enabled: true}}":              "ServiceMonitor of monitoring.coreos.com",
		"operator: {prometheus: {serviceMonitor: {enabled: true}}}":                 "ServiceMonitor of monitoring.coreos.com",
		"hubble: {metrics: {enabled: [dns], serviceMonitor: {enabled: true}}}":      "ServiceMonitor of monitoring.coreos.com",
		"hubble: {tls: {auto: {method: certmanager}}}":                              "Certificate of cert-manager.io",
		"gatewayAPI: {enabled: true}":                                               "warning: ",
		"prometheus: {serviceMonitor: {enabled: true}}":                             "", // there are no metrics
		"operator: {prometheus: {enabled: false, serviceMonitor: {enabled: true}}}": "",
	} {
		text := strings.Replace(threeMachines, "firewall: ports", "firewall: disabled", 1) + "  cni: {cilium: {values: {" + values + "}}}"
		_, _, problems := valuesOf(t, text+"\n  manifests: [./other.yaml]")
		if len(problems) > 1 || len(problems) == 0 != (want == "") || (want != "" && !strings.Contains(problems[0].String(), want)) {
			t.Errorf("%s: got %v, want %s", values, problems, want)
		}
		if _, _, problems = valuesOf(t, text+fetched); len(problems) > 0 {
			t.Errorf("%s: a manifest may define the kind, and gen says %v", values, problems)
		}
	}
}

// TestOldValuesOfCilium: values that the chart does not have any more are refused, unless the user chose an older chart.
func TestOldValuesOfCilium(t *testing.T) {
	for values, want := range map[string]string{
		"tunnel: disabled":             "set routingMode: native",
		"tunnel: geneve":               "set tunnelProtocol: geneve",
		"kubeProxyReplacement: strict": "remove it: it is derived from kubernetes.proxy.mode",
	} {
		text := threeMachines + "  cni: {cilium: {values: {" + values + "}"
		_, _, problems := valuesOf(t, text+"}}")
		if len(problems) != 1 || problems[0].Instead != want {
			t.Errorf("%s: got %v, want %s", values, problems, want)
		}
		if _, _, problems = valuesOf(t, text+", chart: ./cilium-1.14.2.tgz}}"); len(problems) > 0 {
			t.Errorf("%s: an older chart has it, and gen says %v", values, problems)
		}
	}
}

// TestOldSystems: pod networks that an old kernel or an old Kubernetes cannot run are reported.
func TestOldSystems(t *testing.T) {
	const kernel = "warning: spec.cni.%s: the kernel of profile centos7-docker is too old for this CNI plugin"
	for more, want := range map[string][]string{
		"cni: {cilium: {}}\n  kubernetes: {version: v1.23.17}": {fmt.Sprintf(kernel, "cilium")},
		"cni: {cilium: {}}\n  kubernetes: {version: v1.17.4}": {
			"spec.cni.cilium: Cilium needs Kubernetes 1.21; ", fmt.Sprintf(kernel, "cilium")},
		"cni: {calico: {}}\n  kubernetes: {version: v1.23.17, proxy: {mode: none}}": {fmt.Sprintf(kernel, "calico")},
		"cni: {calico: {}}\n  kubernetes: {version: v1.23.17}":                      nil,
		"cni: {calico: {}}":  {"spec.cni.calico: Calico needs Kubernetes 1.21; "},
		"cni: {flannel: {}}": nil,
	} {
		_, problems := planned(t, strings.Replace(small, "debian12-containerd", "centos7-docker", 1)+"  "+more+"\n")
		ok := len(problems) == len(want)
		for i := 0; ok && i < len(want); i++ {
			ok = strings.Contains(problems[i].String(), want[i])
		}
		if !ok {
			t.Errorf("%s: got %v, want %v", more, problems, want)
		}
	}
}
