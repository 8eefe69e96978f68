//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// Release 7636bc60 has made a cluster from a spec without safety settings, with a worker on a cloud's platform. gen apply refuses
// while a public client is connected to a kubelet. Then it installs nft, closes the cluster's ports to public addresses, keeps pods from
// a stand-in for the metadata service, and starts the renewal timer. No request fails. The rules survive nftables.service and a power
// cut. firewall: disabled opens the ports again.
func TestApply_Defaults(t *testing.T) {
	a := newManaged(t, takesPods+"worker: {platform: openstack}", "w1")
	must(t, os.Remove(a.dir+"/cluster.secrets"))
	a.renderWith("7636bc60", "cp1")
	a.renderWith("7636bc60", "w1")
	a.up("cp1", "w1")
	o := a.newOutside()
	o.startPod()
	a.part("Before", func() {
		a.everywhere("command -v nft || echo missing", "^missing$")
		o.checkClusterPorts(true)
		o.checkMetadataService(true)
	})
	a.part("Refused", func() {
		connection, err := o.dial(publicClient, "tcp", nodeAddress("w1")+":10250")
		must(a.t, err)
		defer connection.Close()
		a.says(a.apply(3, "-yes"), "w1 +refused: .*"+publicClient+" to port 10250")
	})
	a.part("Apply", func() {
		pods := a.unchanged("pgrep -lx 'web|etcd|kube-apiserver'")
		a.watchGaps([]string{webURL, "http://" + nodeAddress("w1") + ":30080/"})
		said := a.apply(0, "-yes")
		a.says(said, "w1 +firewall: .*install nftables, close 10250/tcp 8472/udp .*block pods from the metadata service")
		pods()
		o.checkClusterPorts(false)
		o.checkMetadataService(false)
		a.hasRenewalTimer()
		a.says(a.verdict("-pods"), "^(note: .*\n)*$")
		a.agrees()
	})
	a.part("Kept", func() {
		for _, verb := range []string{"start", "reload", "restart", "stop"} {
			a.root("w1", "systemctl "+verb+" nftables")
			a.wait(soon, "the table is back after a "+verb, func() string {
				tables := o.workerNft("list tables")
				return unless(strings.Contains(tables, "inet muster"), tables)
			})
		}
		a.restart((*machine).cut, "w1")
		a.query("delete", "pod", "probe", "--now")
		o.startPod()
		o.checkClusterPorts(false)
		o.checkMetadataService(false)
	})
	a.part("Disabled", func() {
		a.change("system: {firewall: disabled, podMetadataAccess: allowed}")
		a.apply(0, "-yes")
		a.everywhere("nft list tables | grep muster || ls /etc/systemd/system/* | grep firewall || echo gone", "^gone$")
		o.checkClusterPorts(true)
	})
}

// A control plane and a worker have Cilium without kube-proxy, and no firewall setting. Public addresses do not reach the cluster's
// ports, and pods do not reach a stand-in for the metadata service.
func TestProduction_Defaults(t *testing.T) {
	p := newProduction(t, []string{"cp1"}, []string{"w1"})
	p.bootExample("system: {firewall: null, firewallTrusted: null, podMetadataAccess: blocked}", "system")
	o := p.newOutside()
	o.startPod()
	o.checkClusterPorts(false, "4240")
	o.checkMetadataService(false)
}

func (a *managed) hasRenewalTimer() {
	a.t.Helper()
	a.says(a.root("cp1", "systemctl is-active muster-renew-certificates.timer"), "^active$")
}

// These are the addresses of the outside namespace. No test sends a packet to the real metadata address.
const (
	publicClient    = "203.0.113.9"
	privateClient   = "192.168.77.9"
	metadataStandIn = "192.0.2.254"
)

// outsideHost is a network namespace behind the machines' gateway. It probes the default firewall of cp1 and w1.
type outsideHost struct {
	*managed
	pid int
}

func (a *managed) newOutside() *outsideHost {
	t := a.t
	t.Helper()
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	must(t, holder.Start())
	t.Cleanup(func() {
		must(t, holder.Process.Kill())
		_ = holder.Wait() // it reports that it was killed
	})
	pid := strconv.Itoa(holder.Process.Pid)
	run(t, "ip", "link", "add", "outside", "up", "type", "veth", "peer", "name", "uplink", "netns", pid)
	inside := []string{"--net", "--target", pid, "ip"}
	run(t, "nsenter", append(inside, "link", "set", "uplink", "up")...)
	for _, address := range []string{publicClient, privateClient, metadataStandIn} {
		run(t, "nsenter", append(inside, "address", "add", address, "dev", "uplink")...)
		run(t, "ip", "route", "add", address, "dev", "outside")
	}
	run(t, "nsenter", append(inside, "route", "add", "default", "via", gateway, "dev", "uplink", "onlink")...)
	inNetworkOf(t, holder.Process.Pid, func() {
		listener, err := net.Listen("tcp4", metadataStandIn+":80")
		must(t, err)
		t.Cleanup(func() { listener.Close() })
	})
	return &outsideHost{a, holder.Process.Pid}
}

func (o *outsideHost) dial(client, network, address string) (connection net.Conn, err error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}, Timeout: probeTimeout}
	if network == "udp" {
		dialer.LocalAddr = &net.UDPAddr{IP: net.ParseIP(client)}
	}
	inNetworkOf(o.t, o.pid, func() { connection, err = dialer.Dial(network, address) })
	return connection, err
}

// checkClusterPorts demands that the private client reaches all ports, and the public client all but the cluster's, unless
// these are open. cniPorts are TCP ports of the worker.
func (o *outsideHost) checkClusterPorts(open bool, cniPorts ...string) {
	o.t.Helper()
	cp1, w1 := nodeAddress("cp1"), nodeAddress("w1")
	isPublic := map[string]bool{
		cp1 + ":2379": open, cp1 + ":2380": open, cp1 + ":7444": open, cp1 + ":10250": open, w1 + ":10250": open,
		cp1 + ":22": true, cp1 + ":6443": true, cp1 + ":7443": true, w1 + ":22": true,
	}
	for _, port := range cniPorts {
		isPublic[w1+":"+port] = open
	}
	for address, public := range isPublic {
		for client, want := range map[string]bool{privateClient: true, publicClient: public} {
			connection, err := o.dial(client, "tcp", address)
			if (err == nil) != want {
				o.t.Errorf("%s should reach %s: %t, and got %v", client, address, want, err)
			}
			if err == nil {
				connection.Close()
			}
		}
	}
	for client, want := range map[string]bool{privateClient: true, publicClient: open} {
		if o.reachesVXLAN(client) != want {
			o.t.Errorf("%s should reach the worker's VXLAN port: %t", client, want)
		}
	}
}

// reachesVXLAN reports whether a datagram passes all of the worker's input chains. VXLAN sends no answer, so a later
// chain counts the datagram. The host's nft loads that chain, because the machine may have none.
func (o *outsideHost) reachesVXLAN(client string) bool {
	o.t.Helper()
	o.workerNft("add table ip probe; add chain ip probe last { type filter hook input priority 500; }; " +
		"add rule ip probe last ip saddr " + client + " udp dport 8472 counter")
	defer o.workerNft("delete table ip probe")
	datagram, err := o.dial(client, "udp", nodeAddress("w1")+":8472")
	must(o.t, err)
	defer datagram.Close()
	_, err = datagram.Write([]byte("no frame"))
	must(o.t, err)
	later, err := o.dial(client, "tcp", nodeAddress("w1")+":22") // the datagram has arrived when this handshake ends
	must(o.t, err)
	defer later.Close()
	return strings.Contains(o.workerNft("list table ip probe"), "packets 1 ")
}

func (o *outsideHost) workerNft(commands string) string {
	o.t.Helper()
	out, err := exec.Command("nsenter", "--net", "--target", fmt.Sprint(o.machine("w1").journald(o.t)), "nft", commands).CombinedOutput()
	if err != nil {
		o.t.Fatalf("nft %s: %v\n%s", commands, err, out)
	}
	return string(out)
}

// startPod starts an ordinary pod on the worker.
func (o *outsideHost) startPod() {
	o.t.Helper()
	o.query("run", "probe", "--image=nginx:1.28-alpine", `--overrides={"spec": {"nodeName": "w1"}}`)
	o.query("wait", "pod/probe", "--for=condition=Ready", "--timeout=5m")
}

// checkMetadataService connects from the pod and from its machine to the stand-in. The stand-in gets a copy of the rules
// that the worker has loaded for the real address.
func (o *outsideHost) checkMetadataService(open bool) {
	o.t.Helper()
	if strings.Contains(o.workerNft("list tables"), "inet muster") {
		copied := strings.NewReplacer("inet muster", "inet standin", "169.254.169.254", metadataStandIn)
		o.workerNft(copied.Replace(o.workerNft("list chain inet muster metadata")))
		defer o.workerNft("delete table inet standin")
	}
	// The pod has no shell, so the machine's bash connects from the pod's network namespace.
	connect := "timeout 4 bash -c ': </dev/tcp/" + metadataStandIn + "/80' 2>&1 && echo reached || :"
	pod := o.query("get", "pod", "probe", "-o", "jsonpath={.status.podIP}")
	fromPod := o.root("w1", `for file in /run/netns/*; do
  if nsenter --net=$file ip -o address | grep -qF " `+pod+`/"; then nsenter --net=$file `+connect+`; fi
done`)
	if open {
		o.says(fromPod, "^reached$")
	} else {
		o.says(fromPod, "Connection refused")
	}
	o.says(o.root("w1", connect), "^reached$")
}
