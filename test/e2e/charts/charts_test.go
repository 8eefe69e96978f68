//go:build e2e

package charts

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	programs = flag.String("kubernetes", "", "a folder with etcd, kube-apiserver, kubeadm, kubectl and helm")
	calico   = flag.String("calico", "", "a checkout of Calico's release that gen installs, which the Go proxy does not have")
)

const clusterSpec = `apiVersion: muster/v1
kind: Cluster
metadata: {name: charts}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.35.12, networking: {podSubnet: 10.60.0.0/16}, proxy: {mode: %s}}
  cni: {%s}
  network: {interface: eth0, prefixLength: 24, gateway: 192.0.2.1, nameservers: [192.0.2.1], mtu: 1450}
  nodes:
    - {name: cp1, role: control-plane, address: 192.0.2.10}
`

func TestCilium(t *testing.T) {
	t.Run("dual-stack", ciliumDualStack)
	for _, c := range []struct{ name, version, proxy, want string }{
		{"newest without kube-proxy", "", "none", "kubernetes true 1450 api.charts.muster 6443"},
		{"newest with kube-proxy", "", "iptables", "kubernetes false 1450 api.charts.muster 6443"},
		{"1.19", "version: 1.19.5", "none", "kubernetes true 1450 api.charts.muster 6443"},
	} {
		t.Run(c.name, func(t *testing.T) {
			charts := render(t, c.proxy, "cilium: {"+c.version+"}")
			charts[0].folder = filepath.Join(module(t, "github.com/cilium/cilium", "v"+charts[0].version), "install/kubernetes/cilium")
			got := install(t, charts, `
				for field in ipam kube-proxy-replacement mtu; do
					kubectl get configmap/cilium-config --namespace kube-system -o jsonpath="{.data.$field} "
				done
				for name in HOST PORT; do
					kubectl get daemonset/cilium --namespace kube-system \
						-o jsonpath="{.spec.template.spec.containers[0].env[?(@.name=='KUBERNETES_SERVICE_$name')].value} "
				done`)
			if got != c.want+" " {
				t.Errorf("Cilium is configured as %q, want %q", got, c.want)
			}
		})
	}
}

func TestCalico(t *testing.T) {
	if *calico == "" {
		t.Fatal("-calico names a checkout of Calico: without it the test shows nothing")
	}
	for _, c := range []struct{ proxy, want string }{
		{"iptables", "10.60.0.0/16 VXLAN 1400 NodeInternalIP"},
		{"none", "10.60.0.0/16 VXLAN 1400 NodeInternalIP BPF api.charts.muster 6443"},
	} {
		t.Run("proxy "+c.proxy, func(t *testing.T) {
			charts := render(t, c.proxy, "calico: {}")
			charts[0].folder = filepath.Join(*calico, "charts/crd.projectcalico.org.v1")
			charts[1].folder = filepath.Join(*calico, "charts/tigera-operator")
			got := install(t, charts, `
				for field in ipPools[0].cidr ipPools[0].encapsulation mtu nodeAddressAutodetectionV4.kubernetes linuxDataplane; do
					kubectl get installation/default -o jsonpath="{.spec.calicoNetwork.$field} "
				done
				kubectl get configmap/kubernetes-services-endpoint --namespace tigera-operator --ignore-not-found \
					-o jsonpath='{.data.KUBERNETES_SERVICE_HOST} {.data.KUBERNETES_SERVICE_PORT}'`)
			if strings.Join(strings.Fields(got), " ") != c.want {
				t.Errorf("Calico is configured as %q, want %q", got, c.want)
			}
		})
	}
}

// chart is one that a control plane installs.
type chart struct{ name, namespace, folder, values, version string }

var released = regexp.MustCompile(`-v?([0-9]+\.[0-9]+\.[0-9]+)\.tgz$`)

// render returns the charts that gen gives a control plane.
func render(t *testing.T, proxy, network string) []chart {
	t.Helper()
	spec := filepath.Join(t.TempDir(), "cluster.yaml")
	must(t, os.WriteFile(spec, fmt.Appendf(nil, clusterSpec, proxy, network), 0o644))
	return renderSpec(t, spec)
}

// renderSpec writes out next to the spec.
func renderSpec(t *testing.T, spec string) []chart {
	t.Helper()
	folder := filepath.Dir(spec)
	if out, err := exec.Command("../../../bin/gen", "-spec", spec, "-out", folder+"/out").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	files := folder + "/out/nodes/cp1/files"
	conf := exec.Command("bash", "-c", `. "$0"; for i in "${!ADDON_NAMES[@]}"; do
		echo "${ADDON_NAMES[i]}|${ADDON_NAMESPACES[i]}|${ADDON_URLS[i]}|${ADDON_VALUES[i]:+$1${ADDON_VALUES[i]}}"; done`,
		files+"/etc/muster/node.conf", files)
	conf.Stderr = os.Stderr
	out, err := conf.Output()
	must(t, err)
	var charts []chart
	for line := range strings.Lines(string(out)) {
		part := strings.Split(strings.TrimSpace(line), "|")
		if part[2] == "" { // a manifest
			continue
		}
		match := released.FindStringSubmatch(part[2])
		if match == nil {
			t.Fatalf("the address of a chart does not end in its version: %s", line)
		}
		charts = append(charts, chart{name: part[0], namespace: part[1], values: part[3], version: match[1]})
	}
	return charts
}

// module returns the folder of a Go module's release. The checksum database vouches for it.
func module(t *testing.T, name, version string) string {
	t.Helper()
	command := exec.Command("go", "mod", "download", "-json", name+"@"+version)
	command.Dir = t.TempDir()
	command.Env = append(os.Environ(), "GOFLAGS=", "GOWORK=off")
	out, err := command.Output()
	var m struct{ Dir, Error string }
	if e := json.Unmarshal(out, &m); err != nil || e != nil {
		t.Fatalf("%s %s: %v %v: %s", name, version, err, e, m.Error)
	}
	return m.Dir
}

// install has Helm install the charts at a new API server, and returns what kubectl says then.
func install(t *testing.T, charts []chart, look string) string {
	t.Helper()
	var list strings.Builder
	for _, c := range charts {
		fmt.Fprintln(&list, c.name, c.namespace, c.folder, c.values)
	}
	file := filepath.Join(t.TempDir(), "charts")
	must(t, os.WriteFile(file, []byte(list.String()), 0o644))
	return atServer(t, "install.sh", "CHARTS="+file, "LOOK="+look)
}

// atServer runs a script with a new API server, and returns what it prints.
func atServer(t *testing.T, script string, variables ...string) string {
	t.Helper()
	command := exec.Command("../../../templates/testdata/kubectl/server.sh", *programs, script)
	command.Env = append(os.Environ(), variables...)
	var log bytes.Buffer
	command.Stderr = &log
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, log.String())
	}
	t.Logf("%s", log.String())
	return string(out)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
