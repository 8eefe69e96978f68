//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"testing"
	"time"
)

// The commands of docs/boot/production.md create examples/production, with one control plane, two workers and Cilium. A client writes
// to PostgreSQL while the firewall is probed from outside, a Cilium value changes, someone upgrades a chart, the machines are
// patched and rebooted, and Kubernetes is upgraded.
func TestProduction_Updates(t *testing.T) {
	p := newProduction(t, []string{"cp1"}, []string{"w1", "w2"})
	p.start()
	p.step("Firewall", func() { p.probeFirewallInBothModes(firewallSetup{withoutKubeProxy: true}) })
	p.step("CiliumValue", p.changesCiliumValue)
	p.step("OutsideUpgrade", p.upgradesChartFromOutside)
	p.step("PatchAndReboot", p.patchesAndReboots)
	p.step("Upgrade", p.upgradesKubernetes)
}

// The same example has three control planes and one worker. A client writes to PostgreSQL while someone upgrades a chart, the secrets
// are rotated, a control plane is replaced, and all control planes are lost and restored from the bucket.
func TestProduction_Recovery(t *testing.T) {
	p := newProduction(t, []string{"cp1", "cp2", "cp3"}, []string{"w1"})
	p.start()
	p.step("OutsideUpgrade", p.upgradesChartFromOutside)
	p.step("RotateSecrets", p.rotatesSecrets)
	p.step("ReplaceControlPlane", p.replacesControlPlane)
	p.step("Restore", p.restoresFromBucket)
}

// start creates the cluster and its workload, and changes it as other people would.
func (p *production) start() {
	p.create()
	p.startWorkload()
	p.scaleController()
	p.query("label", "node", "w1", "example.com/rack=b")
	p.step("Idle", func() {})
}

// step runs a part of the case. Afterwards the workload has to work, the changes of others have to be there, and gen status has
// to agree.
func (p *production) step(name string, change func()) {
	p.part(name, func() {
		p.writer.takeCounts()
		p.shopper.takeCounts()
		begin := time.Now()
		change()
		took := time.Since(begin)
		p.workloadWorks()
		p.keepsOutsideChanges()
		p.judge()
		p.says(p.verdict("-pods"), "^(note: .*\n)+$")
		line := fmt.Sprintf("| %s | %.0f | %s | %s |\n", name, took.Seconds(), p.writer.takeCounts(), p.shopper.takeCounts())
		p.t.Log(line)
		p.summary.WriteString(line)
	})
}

// helm runs Helm on the administrator's computer, in Flux's namespace.
func (p *production) helm(args string) string {
	p.t.Helper()
	return p.shell("helm --kubeconfig " + absolute(p.machine("cp1").path("etc/kubernetes/admin.conf")) + " -n flux-system " + args)
}

func (p *production) scaleController() {
	p.t.Helper()
	p.query("-n", "flux-system", "scale", "deployment", "controller", "--replicas=2")
}

func (p *production) keepsOutsideChanges() {
	p.t.Helper()
	p.says(p.query("-n", "flux-system", "get", "deployment", "controller", "-o", "jsonpath={.spec.replicas}"), "^2$")
	p.says(p.query("get", "nodes", "-l", "example.com/rack=b", "-o", "name"), "^node/w1\n$")
	p.says(p.helm("list"), "deployed\\s+flux2-"+regexp.QuoteMeta(p.fluxVersion))
	if p.fluxVersion == newerFlux {
		p.says(p.query("-n", "flux-system", "get", "pvc", "-o", "name"), "/cache\n$")
	}
}

func (p *production) changesCiliumValue() {
	agents := []string{"-n", "kube-system", "get", "pods", "-l", "k8s-app=cilium", "-o", "name"}
	before := p.query(agents...)
	p.shell("echo 'bpf: {monitorAggregation: maximum}' >>cilium.yaml")
	p.says(p.apply(0, "-yes"), "the CNI change reaches all nodes")
	for _, pod := range regexp.MustCompile(`pod/\S+`).FindAllString(before, -1) {
		p.lacks(p.query(agents...), pod)
	}
	p.says(p.query("-n", "kube-system", "logs", "daemonset/cilium", "-c", "cilium-agent"), "--monitor-aggregation='maximum'")
}

func (p *production) upgradesChartFromOutside() {
	p.helm("upgrade flux " + fluxChart + " --version " + newerFlux + " --reuse-values --server-side=false")
	p.fluxVersion = newerFlux
	p.scaleController() // Helm has reset the count
	p.change(`worker: {labels: {example.com/disk: ssd}}`)
	p.says(p.apply(0, "-yes"), "flux-system/flux has drifted")
	p.says(p.query("get", "nodes", "-l", "example.com/disk=ssd", "-o", "name"), fmt.Sprintf(`^(node/w\d\n){%d}$`, len(p.workers)))
}

func (p *production) patchesAndReboots() {
	boots := map[string]string{}
	for _, name := range p.on() {
		boots[name] = p.root(name, bootID)
	}
	p.updates.publish(microcode, "2", "", nil)
	p.apply(0, "-yes", "-patch", "-reboot")
	p.everywhere("dpkg-query -W "+microcode, "2$")
	for name, before := range boots {
		if p.root(name, bootID) == before {
			p.t.Errorf("%s has not rebooted", name)
		}
	}
	p.cordoned("")
}

func (p *production) upgradesKubernetes() {
	p.setVersion(newerVersion)
	p.apply(0, "-yes")
	p.says(p.ofAllNodes("{.status.nodeInfo.kubeletVersion}"), "^"+newerVersion+"$")
	p.says(p.query("get", "--raw", "/version"), `"gitVersion": "`+newerVersion)
	p.says(p.query("-n", "kube-system", "get", "daemonsets", "-o", "name"), "^daemonset.apps/cilium\n$")
	p.cordoned("")
}

// replacesControlPlane follows docs/operate/nodes.md for the machine that has the VIP.
func (p *production) replacesControlPlane() {
	const title = "Replace a control plane"
	name := p.settled(p.controlPlanes).name
	page := nodesPage{p.managed, read(p.t, "../../docs/operate/nodes.md")}
	page.step(title, 1, name)
	p.lose(name)
	page.step(title, 2, name)
	p.boot(name)
	page.step(title, 3, name)
	p.ready(p.on()...)
	p.apply(0, "-yes")
}

func (p *production) rotatesSecrets() {
	p.rotateSecrets()
	p.lacks(p.apply(0, "-yes"), "==> add-ons")
}

func (p *production) restoresFromBucket() {
	begin := time.Now()
	p.root("cp3", "rendezvous backup")
	name := p.awaitCopies(begin)
	p.lose(p.controlPlanes...)
	p.shell("rclone --config private/rclone.conf copy backups:production-backups/" + name + " " + p.backups)
	restore := p.startCommand(p.genCommand("restore", p.backups+"/"+name), p.t.Output())
	restore.waitFor("Boot these")
	p.boot(p.controlPlanes...)
	restore.end(0)
	p.ready(p.on()...)
	p.oneInit()
	p.apply(0, "-yes")
}
