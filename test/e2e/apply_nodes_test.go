//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// The commands of docs/operate/nodes.md replace the dead founder among three control planes, remove the holder of the VIP and then
// etcd's leader, and add a new one. They replace, add and remove a worker. A service fails no request meanwhile.
// gen remove is killed once, and machines that it has removed are switched on again.
// A worker stays if a moved pod fails, although the loss of another pod's volume was accepted.
func TestApply_Nodes(t *testing.T) {
	a := newManaged(t, "kubernetes: {virtualIP: "+virtualIP+"}", "cp2", "cp3", "w1", "w2")
	a.gen()
	a.up("cp1", "cp2", "cp3", "w1", "w2")
	a.machine("cp4") // one that a part makes would end with that part
	a.machine("w3")
	a.web = "http://" + nodeAddress("w2") + ":30080/"
	a.watchService()
	p := nodesPage{a, read(t, "../../docs/operate/nodes.md")}
	a.part("MovedPodFails", a.keepsWorkerWhenMovedPodFails)
	a.part("ReplaceDeadFounder", p.replacesDeadFounder)
	a.part("RemoveHolderOfVIP", p.removesHolderOfVIP)
	a.part("RemoveOneOfTwo", p.removesOneOfTwo)
	a.part("AddControlPlane", func() { p.adds("Add a control plane", "cp4") })
	a.part("ReplaceWorker", p.replacesWorker)
	a.part("AddWorker", func() { p.adds("Add a worker", "w3") })
	a.part("RemoveWorker", func() { p.removes("Remove a worker", "w1") })
	a.nightly(true)
	a.hasProblems()
}

// The commands of docs/operate/nodes.md add a control plane to one that has a VIP and firewalld. The two hear each other, so only one holds
// the VIP, and the other takes it when that one's keepalived stops.
func TestApply_Firewalld(t *testing.T) {
	besideSpec(t, firewalldProfile, "extends: debian12-containerd\nname: debian12-firewalld\nfirewall: {manager: firewalld}\n")
	a := newManaged(t, takesPods+"\nprofile: "+firewalldProfile+"\nsystem: {firewall: ports}\nkubernetes: {virtualIP: "+virtualIP+"}")
	a.system.layers = []string{a.site.trust, applyBuild + "/mirror/image", build + "/firewalld/root"}
	a.gen()
	a.up("cp1")
	rules := "firewall-cmd --list-rich-rules; firewall-cmd --permanent --list-rich-rules"
	a.lacks(a.root("cp1", rules), nodeAddress("cp2"))

	nodesPage{a, read(t, "../../docs/operate/nodes.md")}.adds("Add a control plane", "cp2")
	a.says(a.root("cp1", rules), `(?s)(`+nodeAddress("cp2")+`" protocol value="112" accept.*){2}`)
	holder := a.settled(a.planes())
	a.root(holder.name, "systemctl stop keepalived")
	if a.settled(a.planes()) == holder {
		t.Errorf("%s still has the VIP", holder.name)
	}
	a.root(holder.name, "systemctl start keepalived")
	time.Sleep(10 * time.Second) // one that heard nothing would have taken the VIP by now
	a.settled(a.planes())
	a.nightly(true)
}

// nodesPage runs the commands of docs/operate/nodes.md on the operator's computer.
type nodesPage struct {
	*managed
	text string
}

// commands returns the arguments of gen in a numbered step, for a node.
func (p nodesPage) commands(title string, number int, node string) (all [][]string) {
	p.t.Helper()
	_, section, _ := strings.Cut(p.text, "# "+title+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	step := regexp.MustCompile(fmt.Sprintf(`(?m)^%d\. .*`, number)).FindString(section)
	for _, found := range regexp.MustCompile("`gen ([^`]+)`").FindAllStringSubmatch(step, -1) {
		args := strings.Fields(strings.NewReplacer("k8s-master", node, "k8s-node1", node).Replace(found[1]))
		if args[0] == "apply" || args[0] == "remove" {
			args = append(args, "-yes")
		}
		all = append(all, args)
	}
	if len(all) == 0 {
		p.t.Fatalf("docs/operate/nodes.md has no command in step %d of %q", number, title)
	}
	return all
}

func (p nodesPage) step(title string, number int, node string, flags ...string) {
	p.t.Helper()
	for _, args := range p.commands(title, number, node) {
		p.command(0, append(args, flags...)...)
	}
}

func (p nodesPage) adds(title, name string) {
	p.addNode(name)
	p.step(title, 1, name)
	p.step(title, 2, name)
	p.boot(name)
	p.step(title, 3, name)
	p.ready(p.on()...)
	p.healthy()
}

// replacesDeadFounder takes away the only machine that knows the add-ons, because no gen apply has written a record yet.
func (p nodesPage) replacesDeadFounder() {
	const title = "Replace a control plane"
	planes := p.planes()
	i := slices.IndexFunc(planes, func(name string) bool { return p.root(name, "find /var/lib/muster -name init.done") != "" })
	if i < 0 {
		p.t.Fatal("no control plane has run kubeadm init")
	}
	dead, other := planes[i], planes[(i+1)%len(planes)]
	p.machine(dead).cut(p.t)
	p.wait(soon, dead+" is NotReady", func() string { return p.notReady(p.on()) })
	p.hasProblems(dead + ": .*gen remove -off " + dead)
	p.says(p.command(3, "remove", "-yes", other), "refused: .*quorum.*gen remove -off "+dead)
	p.says(p.command(3, "remove", "-yes", dead), "refused: .*add -off")
	p.step(title, 1, dead, "-off")
	p.isRefused(dead)
	p.step(title, 2, dead)
	p.boot(dead)
	p.step(title, 3, dead)
	p.lacks(p.query("get", "validatingadmissionpolicies,validatingadmissionpolicybindings", "-o", "name"), dead)
	p.ready(p.on()...)
	p.healthy()
	// This is the whole plan, so the run hides no other difference from the nightly check.
	p.says(p.apply(0, "-yes"), `the spec says \S+\n +cluster +backup\n +cluster +install the add-on flannel.yaml\n`+
		` +cluster +test the pod network.*\n +cluster +warning: the cluster has no record.*\n +cluster +warning: the CNI change.*\n==> `)
	p.nightly(true)
}

func (p nodesPage) replacesWorker() {
	const title = "Replace a worker"
	p.step(title, 1, "w1")
	p.staysOut("w1")
	p.step(title, 2, "w1")
	p.boot("w1")
	p.step(title, 3, "w1")
	p.ready(p.on()...)
	p.healthy()
}

func (p nodesPage) removesHolderOfVIP() {
	const title = "Remove a control plane"
	holder := p.settled(p.planes()).name
	p.dropFromSpec(holder)
	gen := p.startCommand(p.genCommand(p.commands(title, 1, holder)[0]...), p.t.Output())
	gen.reach(holder + ": step retire")
	gen.kill()
	p.expireLease()
	p.finishesRemoval(title, holder)
}

// removesOneOfTwo takes away etcd's leader.
func (p nodesPage) removesOneOfTwo() {
	planes := p.planes()
	p.machine(planes[1]).cut(p.t)
	p.wait(soon, "gen status misses the quorum", func() string {
		out, _ := p.genCommand("status", "-check").CombinedOutput() // it exits with 1
		return unless(strings.Contains(string(out), "cluster: etcd has no quorum"), string(out))
	})
	p.boot(planes[1])
	p.healthy()
	i := slices.IndexFunc(planes, func(name string) bool {
		return strings.HasSuffix(p.root(name, "curl -fsS 127.0.0.1:2381/metrics | grep ^etcd_server_is_leader"), " 1")
	})
	p.removes("Remove a control plane", planes[max(i, 0)])
	p.says(p.command(3, "remove", "-yes", p.planes()[0]), "refused: it is the only control plane")
}

func (p nodesPage) removes(title, name string) {
	p.dropFromSpec(name)
	p.finishesRemoval(title, name)
}

func (p nodesPage) finishesRemoval(title, name string) {
	p.step(title, 1, name)
	p.staysOut(name)
	p.step(title, 2, name)
	p.everywhere("cat /etc/hosts | grep -cw "+name+" || :", "^0$")
	p.says(trimmed(p.t, p.spec()), "revoked:(?s:.*)nodes/"+name)
	p.healthy()
}

// staysOut restarts a machine that was removed, and then takes its disk away.
func (a *managed) staysOut(name string) {
	a.t.Helper()
	const running = "ps -eo comm= | grep -xE 'kubelet|etcd|kube-apiserver|kube-proxy|flanneld|keepalived|rendezvous|web|nginx' || :"
	a.wait(soon, name+" stops Kubernetes", func() string { return a.root(name, running) })
	m := a.machine(name)
	m.stop(a.t)
	m.boot(a.t)
	time.Sleep(20 * time.Second)
	a.says(a.root(name, "systemctl is-active containerd; "+running), "^active$")
	if hasAddress(m.firstProcess(), virtualIP) {
		a.t.Errorf("%s has the VIP", name)
	}
	a.lose(name)
	a.says(a.query("get", "node", name, "--ignore-not-found"), "^$")
	a.nothingLeft()
}

// isRefused switches a machine on that was removed while it was off, and then takes its disk away.
func (a *managed) isRefused(name string) {
	a.t.Helper()
	a.says(a.query("get", "pods", "-A", "--field-selector=spec.nodeName="+name, "-o", "name"), "^$")
	m := a.machine(name)
	m.boot(a.t)
	refusal := "gen remove has taken this machine out"
	if isPlane(name) { // its kubelet asks its own API server, which has no etcd
		refusal = "Unable to register node"
	}
	a.wait(soon, "the API refuses "+name, func() string {
		journal, err := exec.Command("journalctl", "--directory="+m.kept+"/journal", "--unit=kubelet", "--since=-1min").Output()
		return unless(strings.Contains(string(journal), refusal), fmt.Sprint("not yet: ", err))
	})
	if hasAddress(m.firstProcess(), virtualIP) {
		a.t.Errorf("%s has the VIP", name)
	}
	a.lose(name)
	a.says(a.query("get", "node", name, "--ignore-not-found"), "^$")
}

func (a *managed) dropFromSpec(name string) {
	a.t.Helper()
	spec := parse(a.t, trimmed(a.t, a.spec()))
	block := spec["spec"].(map[string]any)
	block["nodes"] = slices.DeleteFunc(block["nodes"].([]any), func(node any) bool { return node.(map[string]any)["name"] == name })
	a.writeSpec(encode(a.t, spec))
}
