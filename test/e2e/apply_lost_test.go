//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// CoreDNS gets a second node when a pool's machine joins, and again from gen apply. That machine loses power, and the
// test measures how long names fail. gen remove -off frees its attached volume, and is repeated. A worker is replaced after a
// backup and gets another subnet, and starts pods after the restore without a reboot.
func TestApply_LostMachine(t *testing.T) {
	a := newManaged(t, "pools: [{name: burst, role: worker, maxNodes: 2}]", "w1")
	a.gen()
	serveDHCP(t, "10.77.0.200", "10.77.0.210")
	a.boot("cp1")
	a.wait(patience, "cp1 founds the cluster", func() string { return unless(len(a.initialised()) > 0, "it has not") })
	a.query("apply", "-f", "machines/prebuilt/corefile.yaml")
	a.query("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns", "--wait=false")
	a.dnsRunsOn("cp1", "cp1")
	a.fromPool("burst", "p1")
	a.boot("p1")
	a.dnsRunsOn("cp1", "p1")
	a.boot("w1")
	a.awaitReady("cp1", "p1", "w1")
	a.query("run", "client", "--image=nginx:1.28-alpine", `--overrides={"spec":{"nodeName":"w1"}}`)
	a.holdAfterBoot()
	a.part("SpreadDNS", a.spreadsDNS)
	a.part("LoseMachine", a.losesMachine)
	a.part("RestoreOtherSubnet", a.restoresOtherSubnet)
}

// dnsRunsOn waits for exactly two pods that are Ready.
func (a *managed) dnsRunsOn(first, second string) {
	a.t.Helper()
	a.await(patience, "^"+first+"=true,"+second+"=true,$", "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns",
		"--sort-by=.spec.nodeName", "-o", "jsonpath={range .items[*]}{.spec.nodeName}={.status.containerStatuses[0].ready},{end}")
}

func (a *managed) spreadsDNS() {
	a.query("cordon", "cp1", "w1")
	a.query("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns", "--field-selector=spec.nodeName=cp1")
	a.dnsRunsOn("p1", "p1")
	a.query("uncordon", "cp1")
	defer a.query("uncordon", "w1")
	a.says(a.apply(0, "-yes"), "move a pod of CoreDNS")
	a.dnsRunsOn("cp1", "p1")
	a.lacks(a.apply(0, "-dry-run"), "CoreDNS")
}

func (a *managed) losesMachine() {
	attached := []string{"get", "volumeattachments", "-o", "jsonpath={.items[*].spec.nodeName}"}
	a.query("apply", "-f", "machines/apply/attached.yaml")
	a.await(soon, "^p1$", attached...)
	attachment := strings.TrimSpace(a.query("get", "volumeattachments", "-o", "name"))
	a.query("patch", attachment, "--subresource=status", "--type=merge", "-p", `{"status":{"attached":true}}`)
	a.await(soon, "block.* .*block", "get", "node", "p1", "-o", "jsonpath={.status.volumesInUse} {.status.volumesAttached}")
	a.wait(soon, "names resolve", func() string { return unless(a.resolves(), "they do not") })

	a.lose("p1")
	a.timeFailingNames()
	a.says(a.command(0, "remove", "-yes", "-off", "p1"), "its place in its pool is free")
	a.lacks(a.query(attached...), "p1")
	a.await(soon, "^w1$", attached...)
	a.says(a.command(0, "remove", "-yes", "-off", "p1"), "its place in its pool is free")
	a.lacks(trimmed(a.t, a.spec()), "revoked")
	a.query("delete", "statefulset", "db")
	a.dnsRunsOn("cp1", "w1")
	a.judge()
}

// resolves asks once, so a retry hides no failure.
func (a *managed) resolves() bool {
	out, err := a.kubectl("exec", "client", "--", "busybox", "timeout", "2", "busybox", "nslookup", "-type=a",
		"kubernetes.default.svc.cluster.local")
	return err == nil && strings.Contains(out+"\n", "10.96.0.1\n")
}

// timeFailingNames demands that names work again before Kubernetes has replaced the pod of the machine that is off.
func (a *managed) timeFailingNames() {
	const enough = 15
	begin := time.Now()
	var asked, failed, inARow int
	var lasted time.Duration
	for inARow < enough && time.Since(begin) < patience {
		asked++
		inARow++
		if !a.resolves() {
			failed++
			inARow = 0
			lasted = time.Since(begin)
		}
		time.Sleep(time.Second)
	}
	a.t.Logf("names failed for %.0f s: %d of %d queries in that time", lasted.Seconds(), failed, asked-inARow)
	a.says(a.query("-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o", "name"), `^\S+\n\S+\n?$`)
}

func (a *managed) restoresOtherSubnet() {
	subnet := func() string {
		return strings.TrimSuffix(a.query("get", "node", "w1", "-o", "jsonpath={.spec.podCIDR}"), "0/24")
	}
	backedUp := subnet()
	a.command(0, "backup", "before.age")
	a.command(0, "remove", "-yes", "-evict", "default/client", "w1")
	a.lose("w1")
	a.boot("w1")
	a.ready(a.on()...)
	a.judge()
	if subnet() == backedUp {
		a.t.Fatalf("the new w1 has the subnet of the old one, %s0/24", backedUp)
	}

	a.lose("cp1")
	restore := a.startCommand(a.genCommand("restore", "before.age"), a.t.Output())
	restore.waitFor("Boot these")
	a.boot("cp1")
	restore.end(0)
	a.judge()
	a.await(soon, "^$", "-n", "kube-flannel", "get", "jobs", "-o", "name")
	a.says(a.root("w1", "journalctl -t muster"), "the bridge is made anew")
	a.await(soon, "^"+regexp.QuoteMeta(backedUp), "get", "pod", "client", "-o", "jsonpath={.status.podIP}")
	a.wait(soon, "the backup's pod resolves names", func() string { return unless(a.resolves(), "it does not") })
}
