//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// gen apply moves kube-proxy from iptables to nftables and back, behind Muster's firewall, while a client keeps opening
// connections to a ClusterIP, NodePorts and a LoadBalancer address. Before that, the first node fails and undoes the move.
func TestApply_Proxy(t *testing.T) {
	a := newManaged(t, takesPods+"system: {firewall: ports}", "w1")
	a.gen()
	a.up("cp1", "w1")
	throughWorker := a.routeToService("w1")
	all := append([]string{webURL}, throughWorker...)
	a.part("Undone", func() { a.undoesProxyMode(throughWorker) })
	a.part("There", func() { a.says(a.movesProxy("nftables", all), "nodePortAddresses") })
	a.part("Back", func() { a.movesProxy("iptables", all) })
}

// routeToService plays a load balancer and a router, and returns the URLs of the service web that lead through a node.
func (a *managed) routeToService(node string) []string {
	const balancer = "10.77.0.240"
	a.query("patch", "service", "web", "-p", `{"spec": {"type": "LoadBalancer"}}`)
	a.query("patch", "service", "web", "--subresource=status", "-p", `{"status": {"loadBalancer": {"ingress": [{"ip": "`+balancer+`"}]}}}`)
	urls := []string{"http://" + nodeAddress(node) + ":30080/"}
	for _, address := range []string{balancer, a.query("get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")} {
		run(a.t, "ip", "route", "add", address, "via", nodeAddress(node))
		urls = append(urls, "http://"+address+"/")
	}
	// While kube-proxy has no rules, the node would send this client to the gateway, which is the client itself.
	a.root(node, "sysctl net.ipv4.conf.{all,host0}.send_redirects=0")
	a.wait(soon, "the load balancer's address answers", func() string {
		_, err := fetch(urls[1])
		return unless(err == nil, fmt.Sprint(err))
	})
	return urls
}

// watchGaps demands that no URL fails for longer in all than kube-proxy needs to write its rules on a busy host.
func (a *managed) watchGaps(urls []string) {
	const limit = 10 * time.Second
	t := a.t
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for _, url := range urls {
		var gap time.Duration
		last, tries := time.Now(), 0
		t.Cleanup(func() { t.Logf("%s has failed for %s, in %d tries", url, gap.Round(time.Millisecond), tries) })
		a.watch(100*time.Millisecond, func() string {
			if response, err := client.Get(url); err != nil {
				gap += time.Since(last)
			} else {
				response.Body.Close()
			}
			last = time.Now()
			tries++
			return unless(gap < limit, fmt.Sprintf("%s has failed for %s", url, limit))
		})
	}
}

// hasProxyMode also demands that the rules of the other mode are gone.
func (a *managed) hasProxyMode(mode string) {
	a.t.Helper()
	a.everywhere(`curl -fsS 127.0.0.1:10249/proxyMode; nft list table inet muster >/dev/null
if iptables-save | grep -q KUBE-SVC; then printf ' iptables'; fi
if nft list tables | grep -q kube-proxy; then printf ' nftables'; fi`, "^"+mode+" "+mode+"$")
	a.healthy()
	a.cordoned("")
	a.agrees()
}

// undoesProxyMode lets another program own kube-proxy's table, so that kube-proxy fails after it has removed the old rules.
func (a *managed) undoesProxyMode(unharmed []string) {
	a.root("cp1", `systemd-run --unit=owner sh -c '(echo "add table ip kube-proxy { flags owner; }"; sleep infinity) | nft -i'
timeout 60 sh -c 'until nft list table ip kube-proxy; do sleep 1; done'`)
	a.watchGaps(unharmed)
	files, worker := a.unchanged(listFiles), a.root("w1", listServers)
	restore := a.saveSpec()
	a.change("kubernetes: {proxy: {mode: nftables}}")
	a.says(a.apply(3, "-yes", "-timeout", "2m"), "(?s)cp1: the step kube-proxy failed.*not permitted.*it works in iptables mode again")
	files()
	a.says(a.root("w1", listServers), "^"+worker+"$")
	a.root("cp1", "systemctl stop owner")
	restore()
	a.hasProxyMode("iptables")
}

func (a *managed) movesProxy(mode string, urls []string) (said string) {
	a.watchGaps(urls)
	workloads := a.unchanged("pgrep -lx 'etcd|kube-apiserver|flanneld|web'")
	a.change("kubernetes: {proxy: {mode: " + mode + "}}")
	said = a.apply(0, "-yes")
	workloads()
	a.hasProxyMode(mode)
	return said
}
