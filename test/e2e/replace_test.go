//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// The commands of docs/nodes.md replace the first of three control planes under its own name, and then by a machine with another
// name and address. They remove a second one, and replace one of the two that are left. A worker runs throughout.
func TestDebian12_ReplaceControlPlanes(t *testing.T) {
	const same, other, add, remove = "With the same name and IP address", "With another name and IP address", "Add a control plane",
		"Remove a control plane"
	line := func(name string) string {
		return fmt.Sprintf("    - {name: %s, role: control-plane, address: %s}\n", name, replaced[name])
	}
	p := newNodesPage(t)
	p.bootInOrder("cp1", "w1", "cp3", "cp2")
	p.run("", "gen status -wait && gen kubeconfig")
	p.ready("cp1", "cp2", "cp3", "w1")
	p.oneInit()
	p.run("", "kubectl get nodes")
	before, err := p.nodes("{.metadata.uid}")
	must(t, err)

	p.step(same, 1, "cp1")
	p.lose("cp1")
	p.boot("cp1")
	p.wait(patience, "cp1 is shut out", func() string { return p.machine("cp1").hasSaid("reopen") })
	p.wait(patience, "cp1 is NotReady", func() string { return p.notReady([]string{"cp2", "cp3", "w1"}) })
	p.run("", "gen status")
	p.step(same, 4, "cp1")
	p.step(same, 5, "cp1")
	p.ready("cp1", "cp2", "cp3", "w1")

	p.step(other, 1, "cp1")
	p.lose("cp1")
	p.writes()
	p.step(other, 2, "cp1")
	p.step(other, 3, "cp1")
	p.rewrite(line("cp1"), "", line("cp3"), line("cp3")+line("cp4"))
	p.step(add, 2, "cp4")
	p.run("", "gen apply -yes")
	p.boot("cp4")
	p.step(add, 4, "cp4")
	p.step(add, 5, "cp4")
	p.ready("cp2", "cp3", "cp4", "w1")

	for n := 1; n <= 4; n++ {
		p.step(remove, n, "cp2")
	}
	p.rewrite(line("cp2"), "")
	p.lose("cp2")
	p.writes() // two are a quorum only if etcd has neither cp1 nor cp2

	p.step(same, 1, "cp3")
	p.run("cp3", regexp.MustCompile("gen reopen -force [^`]+").FindString(p.section(same)))
	p.lose("cp3")
	p.writes()
	p.run("", "gen kubeconfig && kubectl --namespace kube-system rollout status daemonset kube-proxy --timeout 5m")
	p.boot("cp3")
	p.step(same, 5, "cp3")
	p.ready("cp3", "cp4", "w1")

	after, err := p.nodes("{.metadata.uid}")
	must(t, err)
	if len(after) != 3 || after["w1"] != before["w1"] || after["cp3"] == before["cp3"] {
		t.Errorf("the Nodes were %v, and are %v", before, after)
	}
	if names := p.initialised(); len(names) > 0 {
		t.Errorf("%v has started a second cluster", names)
	}
	p.nginx(1)
	p.run("", "mkdir backups && gen backup backups/ && gen backup -check backups/* && gen status && kubectl get nodes")
}

var replaced = map[string]string{"cp1": "10.77.0.11", "cp2": "10.77.0.12", "cp3": "10.77.0.13", "cp4": "10.77.0.14", "w1": "10.77.0.21"}

// nodesPage runs the commands of docs/nodes.md on the operator's computer.
type nodesPage struct {
	*cluster
	text string
}

func newNodesPage(t *testing.T) nodesPage {
	t.Helper()
	text, err := os.ReadFile("../../docs/nodes.md")
	must(t, err)
	c := newCluster(t, "three-control-planes.yaml")
	run(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "admin", "-f", filepath.Join(c.dir, "key"))
	public, err := os.ReadFile(filepath.Join(c.dir, "key.pub"))
	must(t, err)
	c.edit("    - {name: w2, role: worker, address: 10.77.0.22}\n", fmt.Sprintf(
		"  users: [{name: admin, sudo: \"ALL=(ALL) NOPASSWD:ALL\", sshAuthorizedKeys: [%q]}]\n", strings.TrimSpace(string(public))))
	return nodesPage{c, string(text)}
}

// rewrite replaces pairs of texts in the spec, and does not run gen.
func (p nodesPage) rewrite(pairs ...string) {
	p.t.Helper()
	text, err := os.ReadFile(p.spec())
	must(p.t, err)
	p.writeSpec(strings.NewReplacer(pairs...).Replace(string(text)))
}

func (p nodesPage) section(title string) string {
	_, text, _ := strings.Cut(p.text, "# "+title+"\n")
	text, _, _ = strings.Cut(text, "\n#")
	return text
}

// step runs the first command of a numbered step, for a node.
func (p nodesPage) step(title string, number int, node string) {
	p.t.Helper()
	found := regexp.MustCompile(fmt.Sprintf("(?m)^%d\\. .*?`((?:gen|kubectl|ssh) [^`]+)`", number)).FindStringSubmatch(p.section(title))
	if found == nil {
		p.t.Fatalf("docs/nodes.md has no command in step %d of %q", number, title)
	}
	p.run(node, found[1])
}

// run runs a command with a node in the place of the page's example.
func (p nodesPage) run(node, command string) {
	p.t.Helper()
	command = strings.NewReplacer("k8s-master", node, "192.168.31.130", replaced[node]).Replace(command)
	const tools = `gen() { "$GEN" "$@"; }
kubectl() { "$KUBECTL" --kubeconfig ~/.kube/e2e.kubeconfig "$@"; }
ssh() { command ssh -F none -i key -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR "$@"; }
`
	shell := exec.Command("bash", "-c", tools+command)
	shell.Dir = p.dir
	shell.Env = append(os.Environ(), "HOME="+absolute(p.dir), "GEN="+absolute(build+"/gen"), "KUBECTL="+absolute(p.system.kubectl))
	out, err := shell.CombinedOutput()
	p.t.Logf("$ %s\n%s", command, out)
	if err != nil || command == "" {
		p.t.Fatalf("%q: %v", command, err)
	}
}

// writes waits until etcd has a leader.
func (p nodesPage) writes() {
	p.t.Helper()
	p.wait(3*time.Minute, "the cluster takes a write", func() string {
		if _, err := p.kubectl("label", "--overwrite", "node", "w1", fmt.Sprintf("written=%d", time.Now().UnixNano())); err != nil {
			return err.Error()
		}
		return ""
	})
}
