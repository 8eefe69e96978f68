//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// These cases are about clusters with IPv4 and IPv6.

var two = []string{"k8s-master", "k8s-node1"}

const (
	bothFamilies = `kubernetes: {networking: {podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/12,fd00:10:96::/112"}}`
	staticIPv6   = `
network: {gateway: "10.77.0.1,fd00:77::1"}
nodes:
  - {name: k8s-master, role: control-plane, address: "10.77.0.130,fd00:77::130"}
  - {name: k8s-node1, role: worker, address: "10.77.0.128,fd00:77::128"}`
	announcedIPv6 = `
nodes: [{name: k8s-master, role: control-plane, address: 10.77.0.130}, {name: k8s-node1, role: worker, address: 10.77.0.128}]`
)

// Ignition sets up one control plane and one worker with static addresses of IPv4 and IPv6, which ignore a router that announces others.
// Pods and a service answer by both families across the machines, before and after a restart. kube-proxy uses nftables, and the kubelets
// get serving certificates.
func TestFlatcar_DualStack(t *testing.T) {
	c := dualStackCluster(t, flatcar, staticIPv6, "kubernetes: {proxy: {mode: nftables}, kubelet: {config: {serverTLSBootstrap: true}}}")
	c.staticDualStack()
}

func (c *cluster) staticDualStack() {
	c.t.Helper()
	announce(c.t, "fd00:99::/64")
	c.servesBothFamilies()
	for _, m := range c.machines {
		if is := m.ip(c.t, "-6", "route", "show", "dev", "host0"); strings.Contains(is, "proto ra") ||
			!strings.Contains(is, "default via "+gateway6) {
			c.t.Errorf("the routes of %s are\n%s", m.name, is)
		}
	}
}

// One control plane and one worker have Cilium without kube-proxy, static addresses of both families, and Muster's own firewall. Pods
// and a service answer by both families, before and after a restart.
func TestCilium_DualStack(t *testing.T) {
	c := withBothFamilies(t, ciliumSpec(t), staticIPv6, ownFirewall)
	c.system = withFirewalld // whose image has nft
	c.staticDualStack()
	c.keepsStrangersOut()
}

// The worker is a machine of a pool. It gets its IPv4 address by DHCP and its IPv6 address from a router. Both machines have Muster's own
// firewall. Pods and a service answer by both families, before and after a restart.
func TestDebian12_DualStackPool(t *testing.T) {
	spec := parse(t, withRecipes(t, debian, ""))
	remove(t, spec["spec"], "network")
	c := withBothFamilies(t, spec, ownFirewall, `
nodes: [{name: k8s-master, role: control-plane, address: 10.77.0.130,
  network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}}]
pools: [{name: burst, role: worker, maxNodes: 1}]`)
	c.system = withFirewalld // whose image has nft
	c.fromPool("burst", "k8s-node1")
	announce(t, network6)
	serveDHCP(t, "10.77.0.200")
	c.servesBothFamilies()
	c.keepsStrangersOut()
}

// ownFirewall trusts the machines, and not the gateway.
const ownFirewall = `system: {firewall: ports, firewallTrusted: [10.77.0.128/25, "fd00:77::/64"]}`

// keepsStrangersOut tries ports of the control plane from the gateway.
func (c *cluster) keepsStrangersOut() {
	c.t.Helper()
	for port, open := range map[string]bool{"22": true, "6443": true, "7443": true, "2379": false, "7444": false, "10250": false} {
		connection, err := net.DialTimeout("tcp", "10.77.0.130:"+port, 10*time.Second)
		if err == nil {
			connection.Close()
		}
		if closed := os.IsTimeout(err) || errors.Is(err, syscall.EHOSTUNREACH); closed == open { // firewalld answers that it is forbidden
			c.t.Errorf("port %s should be open: %t, and the answer is %v", port, open, err)
		}
	}
}

// fromPool lets a machine boot from the documents of a pool. It gets its name as from a cloud.
func (c *cluster) fromPool(pool, name string) {
	c.t.Helper()
	seed := c.machine(name).seed
	must(c.t, os.MkdirAll(seed, 0o700))
	run(c.t, "cp", filepath.Join(c.dir, "out/pools", pool, "user-data"), seed)
	must(c.t, os.WriteFile(filepath.Join(seed, "meta-data"), []byte("instance-id: i-1\nlocal-hostname: "+name+"\n"), 0o644))
}

// dualStackCluster runs gen on an example with both families and more settings, which have the nodes.
func dualStackCluster(t *testing.T, example string, settings ...string) *cluster {
	t.Helper()
	return withBothFamilies(t, parse(t, withRecipes(t, example, "")), settings...)
}

func withBothFamilies(t *testing.T, spec map[string]any, settings ...string) *cluster {
	t.Helper()
	withIPv6(t)
	remove(t, spec["spec"], "nodes")
	for _, more := range append(settings, bothFamilies) {
		spec["spec"] = merge(spec["spec"], parse(t, more))
	}
	return clusterOf(t, encode(t, spec))
}

// webServers are a pod on each machine, and a service for them. Its arguments are the image and the name.
const webServers = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: %[2]s}
spec:
  selector: {matchLabels: {app: %[2]s}}
  template:
    metadata: {labels: {app: %[2]s}}
    spec: {tolerations: [{operator: Exists}], terminationGracePeriodSeconds: 1, containers: [{name: web, image: "%[1]s"}]}
---
apiVersion: v1
kind: Service
metadata: {name: %[2]s}
spec: {type: NodePort, ipFamilyPolicy: PreferDualStack, selector: {app: %[2]s}, ports: [{port: 80}]}
---`

// servesBothFamilies boots the two machines, and tries every way of a packet before and after a restart.
func (c *cluster) servesBothFamilies() {
	c.t.Helper()
	c.boot(two...)
	c.carriesBothFamilies(soon, func() { c.restart((*machine).stop, two...) })
}

// carriesBothFamilies is servesBothFamilies for machines that are on.
func (c *cluster) carriesBothFamilies(limit time.Duration, restart func()) {
	c.t.Helper()
	outside, err := net.Listen("tcp", ":80") // tells a client its address
	must(c.t, err)
	c.t.Cleanup(func() { outside.Close() })
	go func() {
		_ = http.Serve(outside, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // it ends with the listener
			host, _, _ := net.SplitHostPort(r.RemoteAddr)
			fmt.Fprintln(w, host, "asks")
		}))
	}()
	var all []string
	for _, m := range c.machines {
		all = append(all, m.name)
	}
	c.ready(all...)
	objects := filepath.Join(c.dir, "web.yaml")
	must(c.t, os.WriteFile(objects, []byte(fmt.Sprintf(webServers, c.system.nginx, "web")+fmt.Sprintf(webServers, c.system.nginx, "other")),
		0o644))
	c.mustKubectl("apply", "-f", objects)
	c.wait(limit, "both families are carried", c.notCarried)
	restart()
	c.ready(all...)
	c.wait(limit, "both families are carried after the restart", c.notCarried)
	c.table()
	c.oneInit()
}

// withAddresses is a node, a pod or a service.
type withAddresses struct {
	name, node string
	addresses  []string // of IPv4 and of IPv6
}

// list returns the objects of a kind. It is an error if one of them does not have an address of each family.
func (c *cluster) list(node, addresses string, what ...string) ([]withAddresses, error) {
	text, err := c.kubectl(slices.Concat([]string{"get"}, what,
		[]string{"-o", "jsonpath={range .items[*]}{.metadata.name} " + node + " " + addresses + `{"\n"}{end}`})...)
	var all []withAddresses
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) != 4 || strings.Contains(words[2], ":") || !strings.Contains(words[3], ":") {
			return nil, fmt.Errorf("this does not have an address of IPv4 and one of IPv6: %s", line)
		}
		all = append(all, withAddresses{words[0], words[1], words[2:]})
	}
	return all, err
}

// notCarried returns a way on which packets do not get through. From a pod of each machine it tries all pods, the service, and a machine
// outside of the cluster. From outside it tries the service's port at each node.
func (c *cluster) notCarried() string {
	nodes, err := c.list("{.metadata.name}", `{.status.addresses[?(@.type=="InternalIP")].address}`, "nodes")
	if err != nil {
		return err.Error()
	}
	pods, err := c.list("{.spec.nodeName}", "{.status.podIPs[*].ip}", "pods")
	if err != nil || len(pods) != 2*len(c.machines) {
		return fmt.Sprint("the pods are ", pods, err)
	}
	services, err := c.list("none", "{.spec.clusterIPs[*]}", "services", "--field-selector=metadata.name=web")
	if err != nil {
		return err.Error()
	}
	clients := slices.DeleteFunc(slices.Clone(pods), func(p withAddresses) bool { return !strings.HasPrefix(p.name, "web-") })
	var servers []string
	for _, pod := range clients {
		servers = append(servers, pod.name)
	}
	port, err := c.kubectl("get", "service", "web", "-o", "jsonpath={.spec.ports[0].nodePort}")
	if err != nil {
		return err.Error()
	}
	for family, outside := range []string{gateway, gateway6} {
		for _, client := range clients {
			own := nodes[slices.IndexFunc(nodes, func(n withAddresses) bool { return n.name == client.node })].addresses[family]
			answers := map[string][]string{services[0].addresses[family]: servers, outside: {own}}
			for _, pod := range pods {
				answers[pod.addresses[family]] = []string{pod.name}
			}
			for host, want := range answers {
				if is, err := c.ask(client.name, host); err != nil || !slices.Equal(is, want) {
					return fmt.Sprintf("%s on %s asks %s: the answers are %v, not %v: %v", client.name, client.node, host, is, want, err)
				}
			}
			for seen, try := map[string]bool{}, 0; len(seen) < len(servers); try++ {
				pod, err := fetch("http://" + net.JoinHostPort(own, port) + "/")
				if err != nil || try == 30 {
					return fmt.Sprintf("at port %s of %s these have answered: %v: %v", port, own, seen, err)
				}
				seen[pod] = true
			}
		}
	}
	c.t.Logf("both families are carried between the nodes %v, the pods %v and the service %v", nodes, pods, services)
	return ""
}

// ip runs ip in the network of a machine that is on.
func (m *machine) ip(t testing.TB, args ...string) string {
	t.Helper()
	out, err := exec.Command("nsenter", append([]string{"--net", "--target", strconv.Itoa(m.journald(t)), "ip"}, args...)...).Output()
	must(t, err)
	return string(out)
}

// journald returns the id of a process that is in all namespaces of a machine that is on.
func (m *machine) journald(t testing.TB) int {
	t.Helper()
	pids, err := membersOf(groupOfAll + "/" + m.name)
	must(t, err)
	for _, pid := range pids {
		if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); string(name) == "systemd-journal\n" { // others may have ended
			return pid
		}
	}
	t.Fatalf("systemd-journald does not run on %s", m.name)
	return 0
}

// A machine with a static IPv4 network does not wait for a router of IPv6, at its first start and at the next one. If a router announces
// itself, the machine still gets an address and a route from it.
func TestFlatcar_NoWaitForRouter(t *testing.T) {
	for _, example := range []string{debian, flatcar} {
		t.Run(strings.TrimSuffix(example, ".yaml"), func(t *testing.T) {
			c := newCluster(t, example)
			m := c.machine("k8s-node1")
			for start := range 2 {
				m.cut(t)
				m.boot(t)
				var waited time.Duration
				c.wait(soon, "the network is online", func() (missing string) {
					waited, missing = m.waitedForNetwork(start)
					return missing
				})
				t.Logf("start %d waited %.1f s for the network", start+1, waited.Seconds())
				if waited > 8*time.Second { // networkd would wait 12 s for a router
					t.Errorf("start %d waited for a router", start+1)
				}
			}
			announce(t, network6)
			c.wait(soon, "the machine follows the router", func() string {
				is := m.ip(t, "-6", "address", "show", "host0") + m.ip(t, "-6", "route", "show", "default")
				if strings.Contains(is, "inet6 fd00:77::") && strings.Contains(is, "default via fe80::") {
					return ""
				}
				return is
			})
		})
	}
	delete(results.failed, "Flatcar_NoWaitForRouter") // keepResult expects a cluster, and these machines make none
	keepPassed(t)
}

// waitedForNetwork returns how long one of the machine's starts waited for the network, counted from 0, or else what is missing.
func (m *machine) waitedForNetwork(start int) (time.Duration, string) {
	out, err := exec.Command("journalctl", "--directory="+filepath.Join(m.kept, "journal"), "--output=short-unix", "--quiet",
		"UNIT=systemd-networkd-wait-online.service").Output()
	var began float64
	for line := range strings.Lines(string(out)) {
		at, _ := strconv.ParseFloat(strings.Fields(line)[0], 64)
		if strings.Contains(line, ": Starting ") {
			began = at
		} else if strings.Contains(line, ": Finished ") {
			start--
			if start < 0 {
				return time.Duration((at - began) * float64(time.Second)), ""
			}
		}
	}
	return 0, fmt.Sprintf("the journal has %s: %v", out, err)
}
