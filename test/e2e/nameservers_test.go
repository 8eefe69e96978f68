//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const (
	// The nameserver is also the DHCP server of the NIC uplink, which is the only way to it.
	farNameserver = "10.78.0.1"
	withUplink    = "nameservers: [" + farNameserver + "], search: [example.com], ethernets: {uplink: {dhcp4: true}}"
	lookUp        = "getent -s dns ahostsv4 mirror"
)

// routerScript runs in a network namespace of its own. It takes its end of the cable from the namespace of the process $0, where
// nspawn creates it.
const routerScript = `until nsenter --target "$0" --net ip link set router netns $$ up 2>/dev/null; do sleep 0.2; done
ip address add ` + farNameserver + `/24 dev router
exec dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --no-ping --leasefile-ro --dhcp-range=10.78.0.50,10.78.0.60 \
  --dhcp-option=option:dns-server,"$1" --address=/#/` + gateway + ` --local=/#/`

// addUplink gives a machine a second NIC, which leads to the nameserver. DHCP offers another nameserver, which does not exist.
func (m *machine) addUplink(t *testing.T) {
	t.Helper()
	m.addUplinkOffering(t, "10.78.0.99")
}

// addUplinkOffering is addUplink with the nameserver that DHCP offers.
func (m *machine) addUplinkOffering(t *testing.T, nameserver string) {
	t.Helper()
	router := exec.Command("unshare", "--net", "sh", "-ec", routerScript, strconv.Itoa(os.Getpid()), nameserver)
	must(t, router.Start())
	t.Cleanup(func() {
		must(t, router.Process.Kill())
		_ = router.Wait() // it says that it was killed
	})
	m.otherCable = "router:uplink"
}

// The nameserver is behind another NIC than the node's address and its gateway. A snippet, the first boot and pods resolve names,
// and pods get the nameserver once.
func TestPrebuilt_Nameservers(t *testing.T) {
	c := newPrebuilt(t)
	c.edit("nameservers: [10.77.0.1]", withUplink)
	c.edit("  controlPlane:\n", "  controlPlane:\n    taints: []\n")
	c.edit("    - {name: k8s-node1, role: worker, address: 10.77.0.128}\n", "")
	c.edit("  nodes:\n", "  cloudConfig: [{text: 'runcmd: [\""+lookUp+" >/opt/resolved\"]'}]\n  nodes:\n")
	m := c.machine("k8s-master")
	m.addUplink(t)
	c.boot(m.name)
	c.ready(m.name)
	c.says(read(t, m.path("opt/resolved")), gateway)
	c.says(m.inside(t, "sh", "-c", lookUp), gateway)

	for _, policy := range []string{"Default", "ClusterFirst"} {
		pod := strings.ToLower(policy)
		c.mustKubectl("run", pod, "--image=nginx:1.28-alpine",
			`--overrides={"spec": {"dnsPolicy": "`+policy+`", "tolerations": [{"operator": "Exists"}]}}`)
		c.wait(soon, "a pod resolves a name with dnsPolicy "+policy, func() string {
			out, err := c.kubectl("exec", pod, "--", "busybox", "nslookup", "-type=a", "mirror.example.com.")
			if err != nil {
				return err.Error()
			}
			if !strings.Contains(out, "Address: "+gateway+"\n") {
				return out
			}
			return ""
		})
	}
	if file := c.mustKubectl("exec", "default", "--", "busybox", "cat", "/etc/resolv.conf"); strings.Count(file, "nameserver ") != 1 ||
		!strings.Contains(file, "nameserver "+farNameserver) || !strings.Contains(file, "search example.com") {
		t.Errorf("the pod has this resolv.conf:\n%s", file)
	}
}

// DHCP on the node's own NIC offers a nameserver that lacks the site's names. CoreDNS, which picks its upstream at
// random, must never ask it.
func TestPrebuilt_NameserversWithDHCP(t *testing.T) {
	c := newPrebuilt(t)
	serveDHCP(t, "10.77.0.130")
	c.edit("prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]", withUplink)
	c.edit("  controlPlane:\n", "  controlPlane:\n    taints: []\n")
	c.edit("    - {name: k8s-node1, role: worker, address: 10.77.0.128}\n", "")
	m := c.machine("k8s-master")
	m.addUplink(t)
	c.boot(m.name)
	c.ready(m.name)
	c.says(m.inside(t, "grep", "^nameserver", "/run/systemd/resolve/resolv.conf"), "^nameserver "+farNameserver+"\n$")
	c.podResolvesSiteNames()
}

// A profile that names no network renderer cannot keep DHCP's nameserver from the host. Pods still ask only the spec's.
func TestPrebuilt_NameserversWithAnyRenderer(t *testing.T) {
	c := newPrebuilt(t)
	serveDHCP(t, "10.77.0.130")
	besideSpec(t, "any-renderer.yaml", "extends: debian12-containerd\nname: any-renderer\nnetworkRenderer: null\n")
	c.edit("profile: debian12-containerd", "profile: ./any-renderer.yaml")
	c.edit("prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]",
		"nameservers: ["+farNameserver+"], search: [example.com], ethernets: {uplink: {addresses: [10.78.0.2/24]}}")
	c.edit("  controlPlane:\n", "  controlPlane:\n    taints: []\n")
	c.edit("    - {name: k8s-node1, role: worker, address: 10.77.0.128}\n", "")
	m := c.machine("k8s-master")
	m.addUplink(t)
	c.boot(m.name)
	c.ready(m.name)
	c.says(m.inside(t, "cat", "/run/systemd/resolve/resolv.conf"), "\nnameserver "+gateway+"\n")
	c.podResolvesSiteNames()

	c.mustKubectl("run", "upstream", "--image=nginx:1.28-alpine",
		`--overrides={"spec": {"dnsPolicy": "Default", "tolerations": [{"operator": "Exists"}]}}`)
	c.mustKubectl("wait", "--for=condition=Ready", "--timeout=3m", "pod/upstream")
	c.says(c.mustKubectl("exec", "upstream", "--", "busybox", "sort", "/etc/resolv.conf"),
		"^nameserver "+farNameserver+"\nsearch example.com\n?$")
}

// podResolvesSiteNames checks that CoreDNS answers every lookup of names that only the spec's nameserver knows.
func (c *cluster) podResolvesSiteNames() {
	c.t.Helper()
	c.mustKubectl("run", "client", "--image=nginx:1.28-alpine", `--overrides={"spec": {"tolerations": [{"operator": "Exists"}]}}`)
	c.wait(soon, "a pod resolves a Service", func() string {
		const service = "kubernetes.default.svc.cluster.local."
		if _, err := c.kubectl("exec", "client", "--", "busybox", "nslookup", "-type=a", service); err != nil {
			return err.Error()
		}
		return ""
	})
	const lookups = 40
	script := `for i in $(busybox seq "$0"); do busybox nslookup -type=a "host$i.site.test."; done; :`
	out := c.mustKubectl("exec", "client", "--", "busybox", "sh", "-c", script, strconv.Itoa(lookups))
	if answers := strings.Count(out, "Address: "+gateway+"\n"); answers != lookups {
		c.t.Errorf("%d of %d lookups have succeeded:\n%s", answers, lookups, out)
	}
}

// A machine without a gateway reaches a Service from the host.
func TestPrebuilt_NoGateway(t *testing.T) {
	c := newPrebuilt(t)
	c.edit("gateway: 10.77.0.1, ", "")
	c.edit("  controlPlane:\n", "  controlPlane:\n    taints: []\n")
	c.edit("    - {name: k8s-node1, role: worker, address: 10.77.0.128}\n", "")
	m := c.machine("k8s-master")
	c.boot(m.name)
	c.ready(m.name)
	c.says(m.inside(t, "ip", "-4", "route", "show", "default"), "^$")
	c.says(m.inside(t, "curl", "-sS", "-m", "20", "--cacert", "/etc/kubernetes/pki/ca.crt", "https://10.96.0.1/livez"), "^ok$")
	// This Service leads to a pod, whose answer has to find its way back.
	c.mustKubectl("-n", "kube-system", "expose", "deployment", "coredns", "--name=health", "--port=8080", "--cluster-ip=10.96.0.80")
	c.wait(soon, "the host reaches a pod through a Service", func() string {
		if out := m.inside(t, "sh", "-c", "curl -sS -m 5 http://10.96.0.80:8080/health 2>&1 || echo failed"); out != "OK" {
			return out
		}
		return ""
	})
}

// Each format gives the nameserver to systemd-resolved, for the other NIC and globally. Ignition's engine writes to a Debian root.
// The machines join no cluster.
func TestPrebuilt_NameserversInBothFormats(t *testing.T) {
	for _, one := range []struct{ name, profile, gateway string }{
		{"cloud-link", "debian12-containerd", ""},
		{"ign-link", "flatcar-containerd", ""},
		{"ign-global", "flatcar-containerd", "gateway: " + gateway + ", "},
	} {
		t.Run(one.name, func(t *testing.T) {
			c := &cluster{t: t, dir: filepath.Join(runs, t.Name()), kept: filepath.Join(last, t.Name())}
			must(t, os.RemoveAll(c.kept))
			besideSpec(t, "cluster.yaml", `apiVersion: muster/v1
kind: Cluster
metadata: {name: names}
spec:
  profile: `+one.profile+`
  network: {interface: host0, prefixLength: 24, `+one.gateway+withUplink+`}
  nodes:
    - {name: cp, role: control-plane, address: 10.77.0.130}
    - {name: `+one.name+`, role: worker, address: 10.77.0.128}
`)
			c.gen()
			c.system = system{layers: []string{plainRoot}, ignition: one.profile == "flatcar-containerd"}
			m := c.machine(one.name)
			m.addUplink(t)
			m.boot(t)
			c.wait(soon, "the machine boots", func() string {
				if !m.running() {
					t.Fatalf("the machine is off; see %s", m.kept)
				}
				return m.hasSaid("Network Name Resolution")
			})
			c.wait(soon, "the machine resolves a name", func() string {
				if out := m.inside(t, "sh", "-c", lookUp+" || :"); !strings.Contains(out, gateway) {
					return "no answer:\n" + m.inside(t, "sh", "-c", "resolvectl status 2>&1 || :")
				}
				return ""
			})
			c.says(m.inside(t, "grep", "^nameserver", "/run/systemd/resolve/resolv.conf"), "^nameserver "+farNameserver+"\n$")
			m.cut(t)
		})
	}
	keepPassed(t)
}
