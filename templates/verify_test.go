//go:build consumers

package templates

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// founded sets up a control plane after its init.
func founded(m *machine) {
	controlPlane(m)
	m.write("etc/kubernetes/admin.conf", "admin\n", 0o600)
	m.write("etc/kubernetes/kubelet.conf", "kubelet\n", 0o600)
	m.write("etc/kubernetes/manifests/kube-apiserver.yaml", "", 0o600)
	m.outside("cluster/nodes/node1", "node1=True\n")
	m.outside("cluster/nodes/node2", "node2=True\n")
}

func TestWaitForNodes(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"verify/nodes"}, initConf)
	founded(m)
	m.outside("cluster/nodes/node2", "node2=Unknown\n")
	p := m.start(nil, "/bin/bash", runner, "verify")
	p.waitFor(t, "muster: verify 1/1 nodes: waiting for these to be ready: node2 node3\n")
	m.outside("cluster/nodes/node3", "node3=True\n")
	p.waitFor(t, "muster: verify 1/1 nodes: waiting for these to be ready: node2\n")
	p.remove(t, "etc/kubernetes/manifests/kube-apiserver.yaml")
	p.waitFor(t, "muster: verify 1/1 nodes: waiting for these to be ready: the API server (The connection to the server was refused)\n")
	p.write(t, "etc/kubernetes/manifests/kube-apiserver.yaml", "", 0o600)
	m.outside("cluster/nodes/node2", "node2=True\n")
	if out, err := p.wait(); err != nil || strings.Contains(out, "FAILED") {
		t.Errorf("%v\n%s", err, out)
	}
}

// A node can be Ready while kube-proxy and the pod network fail on it, so the step waits for their DaemonSets. It does
// not wait for other DaemonSets, or for pods on nodes that are off.
func TestWaitForDaemonSets(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"verify/nodes"}, initConf+"NODES=(node1 node2)\n")
	founded(m)
	m.outside("cluster/nodes/pool-7", "pool-7=Unknown\n")
	m.outside("cluster/daemonsets", "kube-system/kube-proxy 3 1\nkube-flannel/kube-flannel-ds 3 0\nmonitoring/exporter 3 0\n")
	p := m.start(nil, "/bin/bash", runner, "verify")
	p.waitFor(t, "muster: verify 1/1 nodes: waiting for these to be ready: kube-system/kube-proxy kube-flannel/kube-flannel-ds\n")
	m.outside("cluster/daemonsets", "kube-system/kube-proxy 3 2\nkube-flannel/kube-flannel-ds 3 2\nmonitoring/exporter 3 0\n")
	if out, err := p.wait(); err != nil || strings.Contains(out, "FAILED") {
		t.Errorf("%v\n%s", err, out)
	}
}

// A pod that restarts just after the step has seen it run is no failure of the step.
func TestWaitForPodThatRestarts(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"verify/nodes"}, initConf+"NODES=(node1 node2)\n")
	founded(m)
	// Each look reads a pipe, which is replaced while it is open. The third look and all later ones find a file.
	looks := exec.CommandContext(t.Context(), "bash", "-ec", `mkfifo daemonsets second; echo kube-system/kube-proxy 2 1 >third; echo
{ mv second daemonsets; cat third; } >daemonsets
{ mv third daemonsets; echo kube-system/kube-proxy 2 2; } >daemonsets`)
	looks.Dir = filepath.Join(m.base, "standin/cluster")
	made, err := looks.StdoutPipe()
	if err := errors.Join(err, looks.Start()); err != nil {
		t.Fatal(err)
	}
	if _, err := made.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	p := m.start(nil, "/bin/bash", runner, "verify")
	p.waitFor(t, "muster: verify 1/1 nodes: done")
	if out, err := p.wait(); errors.Join(err, looks.Wait()) != nil || strings.Contains(out, "FAILED") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestWaitForDNS(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"verify/dns"}, initConf)
	founded(m)
	if out := m.mustRun("verify"); !strings.Contains(out, "dns: nothing to do") {
		t.Errorf("a cluster without CoreDNS is waited for:\n%s", out)
	}
	m.outside("cluster/coredns", "2 ")
	const givesUp = "no pod of CoreDNS is ready after"
	if out := m.mustRun("verify"); !strings.Contains(out, givesUp) {
		t.Errorf("the step does not say that DNS is missing:\n%s", out)
	}
	p := m.start([]string{"MUSTER_WAIT=200"}, "/bin/bash", runner, "verify")
	p.waitFor(t, "waiting for a pod of CoreDNS")
	m.outside("cluster/coredns", "2 1")
	if out, err := p.wait(); err != nil || strings.Contains(out, givesUp) {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestOnlyANewCoreDNSIsPatched(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, kubeadm, state string
		patches              bool
	}{
		{"new", "init", "1 null 10 3", true},
		{"a later control plane", "join", "1 null 10 3", false},
		{"no CoreDNS", "init", "", false},
		{"in use", "init", "1 2 10 3", false},
		{"edited", "init", "2 null 10 3", false},
		{"a patch for kubeadm", "init", "1 null 5 3", false},
		{"another patch for kubeadm", "init", "1 null 10 6", false},
	} {
		m := newMachine(t, []string{"bootstrap/dns-probe"}, initConf)
		founded(m)
		m.write("var/lib/muster/"+c.kubeadm+".done", "done\n", 0o644)
		m.outside("cluster/dns-state", c.state)
		if out := m.mustRun("bootstrap"); strings.Contains(out, "coredns patched") != c.patches {
			t.Errorf("%s:\n%s", c.name, out)
		}
	}
}

func TestPatchOfCoreDNSIsRepeated(t *testing.T) {
	t.Parallel()
	const apiServer = "etc/kubernetes/manifests/kube-apiserver.yaml"
	m := newMachine(t, []string{"bootstrap/dns-probe"}, initConf)
	founded(m)
	m.write("var/lib/muster/init.done", "done\n", 0o644)
	m.outside("cluster/dns-state", "1 null 10 3")
	must(t, os.Remove(m.path(apiServer)))
	p := m.start(nil, "/bin/bash", runner, "bootstrap")
	p.waitFor(t, "dns-probe: FAILED at try 1")
	p.write(t, apiServer, "", 0o600)
	if out, err := p.wait(); err != nil || !strings.Contains(out, "coredns patched") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestWorkerChecksItsKubelet(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"verify/kubelet"}, "")
	m.unit("kubelet.service", "")
	m.link("kubelet.service")
	p := m.start(nil, "/bin/bash", runner, "verify")
	p.waitFor(t, "kubelet: FAILED at try 1", "what to do: see journalctl -u kubelet")
	p.write(t, "etc/kubernetes/kubelet.conf", "kubelet\n", 0o600)
	if out, err := p.wait(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestNginx(t *testing.T) {
	t.Parallel()
	const conf = initConf + "NGINX_IMAGE=nginx:1.14-alpine\n"
	exercise{
		phase: "verify", steps: []string{"nginx"}, conf: conf, setup: founded,
		check: func(t *testing.T, m *machine) {
			const want = "node1 http://10.0.0.1:30080/ ok\nnode2 http://10.0.0.2:30080/ ok\nok\n"
			if got := m.read("var/lib/muster/check.txt"); got != want {
				t.Errorf("check.txt says %q, not %q", got, want)
			}
			if there(t, filepath.Join(m.base, "standin/cluster/muster-check")) {
				t.Error("objects of the check are still there")
			}
			checkDeployment(t, m.readOutside("cluster/created"))
		},
	}.run(t)

	m := newMachine(t, []string{"verify/nginx", "verify/done"}, conf)
	founded(m)
	m.write("etc/muster/rendezvous/config.json", "{}", 0o600)
	m.outside("unreachable/10.0.0.2", "")
	p := m.start(nil, "/bin/bash", runner, "verify")
	p.waitFor(t, "nginx: node1 http://10.0.0.1:30080/ ok\n", "nginx: node2 http://10.0.0.2:30080/ failed\n", "FAILED at try 1")
	if got := m.read("var/lib/muster/check.txt"); !strings.HasSuffix(got, "\nfailed\n") {
		t.Errorf("check.txt says %q", got)
	}
	must(t, os.Remove(filepath.Join(m.base, "standin/unreachable/10.0.0.2")))
	if out, err := p.wait(); err != nil || !strings.HasSuffix(m.read("var/lib/muster/check.txt"), "\nok\n") {
		t.Errorf("%v\n%s", err, out)
	}
	told := m.readOutside("told")
	for _, want := range []string{"verify 1/2 nginx checking the cluster with nginx: node2 http://10.0.0.2:30080/ failed",
		"verify 2/2 done, nginx answers on all nodes"} {
		if !strings.Contains(told, want) {
			t.Errorf("the rendezvous was told %q, not %q", told, want)
		}
	}
}

// A control plane that has joined does not do this check.
func TestNoNginxCheckAfterAJoin(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"verify/nginx"}, initConf+"NGINX_IMAGE=nginx:1.14-alpine\n")
	founded(m)
	m.write("var/lib/muster/join.done", "done\n", 0o644)
	if out := m.mustRun("verify"); !strings.Contains(out, "nginx: nothing to do") || m.exists("var/lib/muster/check.txt") {
		t.Errorf("the control plane did the check:\n%s", out)
	}
}

var doneLine = regexp.MustCompile(`^node1 \(worker\) is in cluster k8s, Kubernetes v1\.34\.4, \d+ s after its last start\n$`)

// checkDeployment checks that the pods are ordinary ones, because the check has to show that users' pods run.
func checkDeployment(t *testing.T, text string) {
	t.Helper()
	labels := map[string]any{"app": "muster-check"}
	want := map[string]any{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": map[string]any{"name": "muster-check"},
		"spec": map[string]any{
			"selector": map[string]any{"matchLabels": labels},
			"template": map[string]any{"metadata": map[string]any{"labels": labels}, "spec": map[string]any{
				"containers": []any{map[string]any{"name": "nginx", "image": "nginx:1.14-alpine"}},
			}},
		}}
	var got map[string]any
	must(t, json.Unmarshal([]byte(text), &got))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the deployment is not as expected:\n%s", diff)
	}
}

// A control plane may wait for a node of the spec for months. If its operator upgrades it meanwhile, and it restarts,
// only verify runs again.
func TestUpgradedWhileItWaits(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/preinstalled", "prepare/commands-before", "bootstrap/control-plane", "bootstrap/finish",
		"verify/nodes", "verify/done"},
		initConf+"COMMANDS_BEFORE=('echo ran >>/srv/log')\n")
	controlPlane(m)
	m.write("srv/log", "", 0o644)
	m.unit("containerd.service", "")
	image := func(version string) {
		for _, name := range []string{"kubelet", "containerd"} {
			m.write("usr/local/bin/"+name, "#!/bin/bash\necho Kubernetes "+version+"\n", 0o755)
		}
	}
	image("v1.34.4")
	m.mustRun("prepare")
	m.mustRun("bootstrap")
	if !m.exists(strings.TrimPrefix(SetUp, "/")) {
		t.Fatal("a machine that has founded its cluster does not say that it is set up")
	}
	p := m.start(nil, "/bin/bash", runner, "verify")
	p.waitFor(t, "waiting for these to be ready: node2 node3")
	must(t, p.cmd.Process.Kill())
	_, err := p.wait()
	if err == nil {
		t.Fatal("verify ended although two nodes are missing")
	}

	image("v1.34.9")
	for _, phase := range []string{"prepare", "bootstrap"} {
		if out := m.mustRun(phase); out != "" {
			t.Errorf("phase %s of a machine that is set up says %q", phase, out)
		}
	}
	m.outside("cluster/nodes/node2", "node2=True\n")
	m.outside("cluster/nodes/node3", "node3=True\n")
	m.mustRun("verify")
	if !m.exists("var/lib/muster/done") || m.read("srv/log") != "ran\n" {
		t.Errorf("the machine is not done, or its commands ran again: %q", m.read("srv/log"))
	}
}

// After a power cut at any point of the last steps, the machine still ends set up, and without its credential.
func TestFinish(t *testing.T) {
	t.Parallel()
	e := exercise{
		phase: "bootstrap", steps: []string{"worker", "finish"}, setup: workerMachine,
		check: func(t *testing.T, m *machine) {
			if !m.exists(strings.TrimPrefix(SetUp, "/")) || m.exists("etc/muster/rendezvous/grant") {
				t.Error("the machine is not set up, or still has its credential")
			}
		},
		differs: []string{"/etc/issue.d"}, // verify writes this text again
	}
	m := e.machine(t)
	m.mustRun("bootstrap")
	e.cut(t, e.tree(m))
}

// When a machine is done, no phase does anything.
func TestDone(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/commands-before", "bootstrap/worker", "verify/done"}, "COMMANDS_BEFORE=('touch /srv/ran')\n")
	m.mustRun("verify")
	result := m.read("var/lib/muster/done")
	if !doneLine.MatchString(result) || !strings.Contains(m.readOutside("console"), "muster: "+result) ||
		m.issue() != "muster: node1: node1 (worker) is in cluster k8s\n" {
		t.Errorf("done says %q, console %q, login screen %q", result, m.readOutside("console"), m.issue())
	}
	before := m.tree()
	for _, phase := range []string{"prepare", "bootstrap", "verify"} {
		if out := m.mustRun(phase); out != "" {
			t.Errorf("phase %s of a machine that is done says %q", phase, out)
		}
	}
	if after := m.tree(); len(after) != len(before) || m.exists("srv/ran") {
		t.Error("a machine that is done did something")
	}
}

const dryRunConf = initConf + "DRY_RUN=true KUBEADM_FLAGS=(--dry-run)\n"

func TestDryRun(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"bootstrap/dry-run", "bootstrap/finish", "verify/done"}, dryRunConf)
	controlPlane(m)
	m.mustRun("bootstrap")
	m.mustRun("verify")
	if m.exists("etc/kubernetes/admin.conf") || !strings.Contains(m.issue(), "the dry run of kubeadm succeeded") {
		t.Errorf("the dry run made a cluster, or its result is wrong: %s", m.issue())
	}
	other := newMachine(t, []string{"bootstrap/finish", "verify/done"}, "DRY_RUN=true\n")
	other.mustRun("bootstrap")
	other.mustRun("verify")
	for _, m := range []*machine{m, other} {
		if !m.exists(strings.TrimPrefix(SetUp, "/")) || !m.exists("var/lib/muster/done") {
			t.Error("a dry run does not end")
		}
	}
	if !strings.Contains(other.issue(), "is prepared and joins nothing: kubernetes.dryRun is set") {
		t.Errorf("a machine that joins nothing says %s", other.issue())
	}
}

// A dry run that is cut leaves the user's files as they were.
func TestDryRunIsCut(t *testing.T) {
	t.Parallel()
	exercise{
		phase: "bootstrap", steps: []string{"dry-run"}, conf: dryRunConf, setup: controlPlane,
		check: func(t *testing.T, m *machine) {
			if !m.exists("var/lib/muster/init.done") || m.exists("var/lib/muster/kept") || m.exists("etc/kubernetes/admin.conf") {
				t.Error("the dry run is not recorded, a copy of the CA's key is left, or there is a cluster")
			}
			if m.read("etc/kubernetes/pki/ca.key") != "the user's CA" || m.read("etc/kubernetes/manifests/vip.yaml") != "a static pod\n" {
				t.Error("a file of the user is lost")
			}
		},
	}.run(t)
}
