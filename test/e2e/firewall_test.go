//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A control plane and a worker have kube-proxy and Muster's nftables table. Clients with a trusted, an administrator's and an
// unlisted address reach what the table in docs/configure/firewall.md promises, and nothing else, without and with firewallFrom.
// After a flush of the worker's rules, gen status -check -pods reports the loss, and gen apply closes the ports again.
func TestApply_Firewall(t *testing.T) {
	a := newManaged(t, probedFirewall, "w1")
	a.gen()
	a.bootWithService("cp1", "w1")
	a.probeFirewallInBothModes(firewallSetup{})
	a.part("Flushed", func() {
		kubelet := nodeAddress("w1") + ":10250"
		a.root("w1", "nft flush ruleset")
		must(a.t, connectFrom(unlistedClient, kubelet))
		a.says(a.verdict(), "not tested: .*firewall rules")
		a.says(a.verdict("-pods"), "w1: its firewall rules were removed")
		a.says(a.apply(0, "-yes"), "w1 +firewall: load /etc/muster/firewall.nft again")
		if connectFrom(unlistedClient, kubelet) == nil {
			a.t.Errorf("%s still reaches %s", unlistedClient, kubelet)
		}
		must(a.t, connectFrom(trustedClient, kubelet))
		a.agrees()
	})
	a.part("ChainFlushed", func() {
		ssh := nodeAddress("w1") + ":22"
		a.root("w1", "nft flush chain inet muster prerouting")
		must(a.t, connectFrom(unlistedClient, ssh))
		a.apply(0, "-yes")
		if connectFrom(unlistedClient, ssh) == nil {
			a.t.Errorf("%s still reaches %s", unlistedClient, ssh)
		}
	})
}

// The probes expect these settings. The trusted networks include the machines of all test clusters.
const (
	probedFirewall = `system:
  firewall: ports
  firewallTrusted: [10.77.0.0/25, 10.77.0.128/26]
  firewallPorts: [9100/tcp]
`
	probedFirewallFrom = "firewallFrom: [" + administratorClient + "/32]"
)

// The clients are addresses of the test's bridge, so they are outside the machines, and can route packets through them.
const (
	trustedClient       = "10.77.0.50"
	podSubnetClient     = "10.244.200.1"
	serviceSubnetClient = "10.111.200.1"
	administratorClient = "10.77.0.200"
	unlistedClient      = "10.77.0.210"
)

// These groups of clients are the rows of the table in docs/configure/firewall.md.
var (
	trustedClients = []string{trustedClient, podSubnetClient, serviceSubnetClient}
	listedClients  = slices.Concat(trustedClients, []string{administratorClient})
	allClients     = slices.Concat(listedClients, []string{unlistedClient})
)

// The clients route one LoadBalancer address through the control plane, and the others through the worker with the pods.
const (
	balancerOfRemotePod = "198.51.100.1"
	balancerOfLocalPod  = "198.51.100.2"
	balancerLocalPolicy = "198.51.100.3"
	balancerHostNetwork = "198.51.100.4"
)

// firewallSetup has the properties of a cluster on which the table in docs/configure/firewall.md depends.
type firewallSetup struct {
	withoutKubeProxy bool
	hasFirewallFrom  bool
}

// firewallTarget is a TCP port that listens, and the only clients that may reach it.
type firewallTarget struct {
	name, address string
	clients       []string
}

// firewallProbe connects from outside to a control plane, and to a worker with the pods of machines/common/firewall.yaml.
type firewallProbe struct {
	*cluster
	controlPlane, worker string // their IP addresses
	pod, clusterIP       string
}

// probeFirewallInBothModes expects probedFirewall on cp1 and w1, and then adds firewallFrom with gen apply.
func (a *managed) probeFirewallInBothModes(setup firewallSetup) {
	a.t.Helper()
	probe := a.newFirewallProbe("cp1", "w1")
	probe.check(setup)
	a.change("system: {" + probedFirewallFrom + "}")
	a.apply(0, "-yes")
	setup.hasFirewallFrom = true
	probe.check(setup)
	probe.deletePods()
}

func (c *cluster) newFirewallProbe(controlPlane, worker string) *firewallProbe {
	c.t.Helper()
	c.mustKubectl("label", "--overwrite", "node", worker, "firewall=pods")
	c.wait(soon, "the pods are created", func() string { // the namespace's service account can be late
		_, err := c.kubectl("apply", "-f", "machines/common/firewall.yaml")
		return unless(err == nil, fmt.Sprint(err))
	})
	c.assignBalancer("web", balancerOfRemotePod, balancerOfLocalPod)
	c.assignBalancer("local", balancerLocalPolicy)
	c.assignBalancer("host", balancerHostNetwork)
	c.mustKubectl("-n", "firewall", "wait", "pods", "--all", "--for=condition=Ready", "--timeout=10m")

	addresses, err := c.nodes(`{.status.addresses[?(@.type=="InternalIP")].address}`)
	must(c.t, err)
	p := &firewallProbe{cluster: c, controlPlane: addresses[controlPlane], worker: addresses[worker]}
	p.pod = c.mustKubectl("-n", "firewall", "get", "pod", "web", "-o", "jsonpath={.status.podIP}")
	p.clusterIP = c.mustKubectl("-n", "firewall", "get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")
	for _, client := range allClients {
		addToHost(c.t, "address", client+"/32", "dev", bridge)
	}
	addToHost(c.t, "route", balancerOfRemotePod, "via", p.controlPlane)
	for _, address := range []string{balancerOfLocalPod, balancerLocalPolicy, balancerHostNetwork, p.pod, p.clusterIP} {
		addToHost(c.t, "route", address, "via", p.worker)
	}
	c.machine(worker).listen(c.t, ":9100")
	c.machine(worker).listen(c.t, ":9200")
	return p
}

// assignBalancer does the work of a load balancer's controller.
func (c *cluster) assignBalancer(service string, addresses ...string) {
	c.t.Helper()
	status := `{"status": {"loadBalancer": {"ingress": [{"ip": "` + strings.Join(addresses, `"}, {"ip": "`) + `"}]}}}`
	c.mustKubectl("-n", "firewall", "patch", "service", service, "--subresource=status", "--type=merge", "--patch="+status)
}

// addToHost adds an address or a route to the test's network namespace, until the test ends.
func addToHost(t testing.TB, object string, args ...string) {
	t.Helper()
	run(t, "ip", append([]string{object, "add"}, args...)...)
	t.Cleanup(func() { run(t, "ip", append([]string{object, "delete"}, args...)...) })
}

// listen opens a port in the machine's network namespace, until the test ends. The kernel completes the handshakes.
func (m *machine) listen(t testing.TB, address string) {
	t.Helper()
	inNetworkOf(t, m.journald(t), func() {
		listener, err := net.Listen("tcp4", address)
		must(t, err)
		t.Cleanup(func() { listener.Close() })
	})
}

// inNetworkOf calls f in the network namespace of a process.
func inNetworkOf(t testing.TB, pid int, f func()) {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	must(t, err)
	defer own.Close()
	other, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	must(t, err)
	defer other.Close()
	must(t, unix.Setns(int(other.Fd()), unix.CLONE_NEWNET))
	defer func() { must(t, unix.Setns(int(own.Fd()), unix.CLONE_NEWNET)) }()
	f()
}

func (p *firewallProbe) deletePods() {
	p.t.Helper()
	p.mustKubectl("delete", "namespace", "firewall", "--timeout=5m")
}

// targets returns the table in docs/configure/firewall.md, with the exceptions below it.
func (p *firewallProbe) targets(setup firewallSetup) []firewallTarget {
	people := allClients
	if setup.hasFirewallFrom {
		people = listedClients
	}
	nodePorts := people
	pods := people
	clusterIPs := people
	hostNetworkBalancers := allClients
	if setup.withoutKubeProxy {
		nodePorts = allClients
		pods = allClients
		clusterIPs = nil // Cilium serves them only inside the cluster
		hostNetworkBalancers = trustedClients
	}
	return []firewallTarget{
		{"etcd", p.controlPlane + ":2379", trustedClients},
		{"etcd's peer port", p.controlPlane + ":2380", trustedClients},
		{"the rendezvous' Raft port", p.controlPlane + ":7444", trustedClients},
		{"the control plane's kubelet", p.controlPlane + ":10250", trustedClients},
		{"the worker's kubelet", p.worker + ":10250", trustedClients},
		{"an unlisted port", p.worker + ":9200", trustedClients},
		{"a hostNetwork pod's own port", p.worker + ":80", trustedClients},

		{"the control plane's SSH", p.controlPlane + ":22", people},
		{"the worker's SSH", p.worker + ":22", people},
		{"the API server", p.controlPlane + ":6443", people},
		{"the rendezvous", p.controlPlane + ":7443", people},
		{"a NodePort with a local pod", p.worker + ":30090", nodePorts},
		{"a NodePort with a remote pod", p.controlPlane + ":30090", nodePorts},
		{"a pod's address", p.pod + ":80", pods},
		{"a ClusterIP", p.clusterIP + ":80", clusterIPs},

		{"a port in firewallPorts", p.worker + ":9100", allClients},
		{"a hostPort", p.worker + ":8080", allClients},
		{"a LoadBalancer with a local pod", balancerOfLocalPod + ":80", allClients},
		{"a LoadBalancer with a remote pod", balancerOfRemotePod + ":80", allClients},
		{"a LoadBalancer with externalTrafficPolicy: Local", balancerLocalPolicy + ":80", allClients},
		{"a LoadBalancer with a hostNetwork pod", balancerHostNetwork + ":80", hostNetworkBalancers},
	}
}

// check waits until all allowed connections succeed at the same time, which shows that the targets listen. A forbidden
// connection fails the test at any time.
func (p *firewallProbe) check(setup firewallSetup) {
	p.t.Helper()
	p.wait(soon, "the clients reach what docs/configure/firewall.md promises", func() string {
		var mu sync.Mutex
		var missing []string
		var probes sync.WaitGroup
		for _, target := range p.targets(setup) {
			for _, client := range allClients {
				probes.Go(func() {
					allowed := slices.Contains(target.clients, client)
					err := connectFrom(client, target.address)
					if err == nil && !allowed {
						p.t.Errorf("%+v: %s reaches %s at %s", setup, client, target.name, target.address)
					}
					if err != nil && allowed {
						mu.Lock()
						defer mu.Unlock()
						missing = append(missing, fmt.Sprintf("\n%s: %v", target.name, err))
					}
				})
			}
		}
		probes.Wait()
		return strings.Join(missing, "")
	})
}

// probeTimeout is how long a closed port takes to probe.
const probeTimeout = 4 * time.Second

func connectFrom(client, address string) error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}, Timeout: probeTimeout}
	connection, err := dialer.Dial("tcp4", address)
	if err != nil {
		return err
	}
	return connection.Close()
}
