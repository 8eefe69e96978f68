//go:build e2e

package e2e

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// The operator's commands with one control plane: status -wait, kubeconfig, backups, and a restore after the control plane
// is lost. The power is cut twice during the restore. The worker survives, and comes back without any help.
func TestDebian12_Restore(t *testing.T) {
	const plane, worker = "k8s-master", "k8s-node1"
	c := newCluster(t, debian)
	must(t, os.WriteFile(filepath.Join(c.dir, "encryption.yaml"), encryptionWith("first"), 0o600))
	c.edit("    - {name: k8s-node2, role: worker, address: 10.77.0.129, aliases: [node2]}\n", "")
	c.edit("  controlPlane:\n", "  backup: {command: \"mkdir -p /srv/far && cp {} /srv/far/\"}\n  controlPlane:\n    files: "+
		"[{path: "+encryptionFile+", source: ./encryption.yaml, mode: \"0600\"}]\n")
	c.edit("    proxy: ", "    apiServer: {extraArgs: {encryption-provider-config: "+encryptionFile+"}}\n    proxy: ")
	c.boot(plane, worker)
	t.Logf("%s", c.operator(0, "status", "-wait"))
	if missing := c.notReady([]string{plane, worker}); missing != "" {
		t.Fatalf("status -wait has ended: %s", missing)
	}
	c.ready(plane, worker)
	own := c.peopleComeAndGo()
	c.nginx(1)
	c.mustKubectl("create", "secret", "generic", "kept", "--from-literal=word=from-before")
	token := strings.TrimSpace(c.mustKubectl("create", "token", "default"))
	c.mustKubectl("scale", "--namespace=kube-system", "deployment/coredns", "--replicas=1")
	c.backsUpByItself(plane)
	file := filepath.Join(c.dir, "fetched.age")
	t.Logf("%s", c.operator(0, "backup", file))

	c.mustKubectl("run", "later", "--image="+c.system.nginx)
	c.mustKubectl("wait", "--for=condition=Ready", "pod/later", "--timeout=5m")
	c.operator(0, "revoke", "pools/late") // the backup lacks it
	c.says(c.operator(3, "restore", file), "k8s-master answers")
	c.lose(plane)
	// The spec has a key that the Secrets were not encrypted with, as after a change of keys by hand.
	must(t, os.WriteFile(filepath.Join(c.dir, "encryption.yaml"), encryptionWith("other"), 0o600))
	restore := c.startOperator("restore", file)
	restore.waitFor("Boot these")
	m := c.machine(plane)
	// First when it has the backup, then when etcd runs on the restored data. /var/lib/etcd is next to the machine's root.
	for _, moment := range []string{"var/lib/muster/rendezvous.restore/backup.age", "../etcd/member/wal"} {
		m.boot(t)
		for end := time.Now().Add(patience); !m.has(moment); {
			time.Sleep(20 * time.Millisecond)
			if time.Now().After(end) || restore.over() {
				t.Fatalf("%s never has %s:\n%s", plane, moment, restore.text())
			}
		}
		m.cut(t)
	}
	m.boot(t)
	t.Logf("%s", restore.end(0))
	c.operator(0, "diff", "-out", filepath.Join(c.dir, "out"))
	t.Logf("%s", c.operator(0, "status", "-wait"))
	c.ready(plane, worker)

	c.says(c.kubectlWith(own, "get", "nodes"), "Forbidden")
	c.operator(0, "kubeconfig", "-user", "alice")
	c.says(c.kubectlWith(own, "get", "secret", "kept", "-o", "go-template={{.data.word | base64decode}}"), "from-before")
	c.says(c.kubectlWith(own, "get", "--namespace=kube-system", "deployment/coredns", "-o", "jsonpath=replicas {.spec.replicas}"),
		"replicas 1")
	text := c.mustKubectl("get", "--namespace=kube-system", "configmap/kubeadm-config", "-o", "yaml")
	if strings.Contains(text, "disabled") {
		t.Errorf("upgrades would skip an add-on:\n%s", text)
	}
	c.says(c.kubectlWith(own, "get", "pod", "later"), "NotFound")
	review := filepath.Join(c.dir, "review.json")
	must(t, os.WriteFile(review, []byte(`{"apiVersion":"authentication.k8s.io/v1","kind":"TokenReview","spec":{"token":"`+token+`"}}`),
		0o600))
	c.says(c.kubectlWith(own, "create", "-f", review, "-o", "jsonpath={.status.user.username}"), "system:serviceaccount:default:default")
	c.wait(patience, "the worker ends the pod that the backup does not have", func() string {
		logs, _ := filepath.Glob(c.machine(worker).path("var/log/pods/default_later_*"))
		return strings.Join(logs, " ")
	})
	c.mustKubectl("scale", "deployment", "nginx", "--replicas=2")
	c.nginxAnswers(2)
	c.says(c.enrol(worker, "10.77.0.130"), "^410$")
	if m.has("var/lib/muster/rendezvous.restore") {
		t.Error("the backup and its key are still on the disk")
	}
	c.says(c.operator(0, "backup", file), `revoked: +pools/late\n`)
	c.oneInit()
	c.noTokens()
	c.judge()
}

// All three control planes are lost. One of them is switched on again with its old disk during the restore, and does no harm.
func TestDebian12_RestoreThree(t *testing.T) {
	c := newCluster(t, "three-control-planes.yaml")
	c.edit("    - {name: w2, role: worker, address: 10.77.0.22}\n", "")
	all := []string{"cp1", "cp2", "cp3", "w1"}
	c.bootInOrder("cp2", "cp1", "w1", "cp3")
	t.Logf("%s", c.operator(0, "status", "-wait"))
	c.ready(all...)
	c.oneInit()
	c.nginx(1)
	file := filepath.Join(c.dir, "fetched.age")
	c.operator(0, "backup", file)
	c.mustKubectl("create", "configmap", "later")

	c.lose("cp1", "cp2")
	// Without a majority of etcd or of the store there is still a backup to be had.
	c.wait(soon, "etcd has lost its leader", func() string {
		if said := c.operator(0, "backup", c.dir); !strings.Contains(said, "had no leader") {
			return said
		}
		return ""
	})
	c.says(c.operator(3, "restore", file), "cp3 answers")
	old := c.machine("cp3")
	old.cut(t)
	restore := c.startOperator("restore", file)
	restore.waitFor("Boot these")
	c.boot("cp1")
	restore.waitFor("cp1 has the backup")
	c.boot("cp3", "cp2") // the old one is there before the new ones have a store
	restore.waitFor("the machine at 10.77.0.13 has ordinary user-data or an old disk")
	restore.waitFor("cp1: Ready")
	restore.waitFor("cp2: Ready")
	restore.kill()
	c.mustKubectl("create", "configmap", "restored")
	if _, err := c.kubectl("get", "configmap", "later"); err == nil {
		t.Fatal("the cluster has what only the old etcd knows")
	}
	c.wait(patience, "the new etcd refuses the old member", func() string {
		logs, _ := filepath.Glob(old.path("var/log/pods/kube-system_etcd-*/etcd/*.log"))
		for _, log := range logs {
			if text, _ := os.ReadFile(log); bytes.Contains(text, []byte("cluster ID mismatch")) {
				return ""
			}
		}
		return "its log does not say so"
	})
	c.wait(patience, "the new ones and the worker are Ready", func() string { return c.notReady([]string{"cp1", "cp2", "w1"}) })

	c.lose("cp3")
	restore = c.startOperator("restore", file) // it goes on
	restore.waitFor("Boot these")
	c.boot("cp3")
	t.Logf("%s", restore.end(0))
	c.ready(all...)
	c.nginxAnswers(1)
	c.oneInit()
	c.judge()
	c.machine("cp1").cut(t) // the other two are a majority only if all three are members of one etcd
	c.wait(patience, "the cluster works without cp1", func() string {
		if _, err := c.kubectl("label", "--overwrite", "configmap", "restored", "written=again"); err != nil {
			return err.Error()
		}
		return ""
	})
	t.Logf("%s", c.operator(0, "kubeconfig"))
}

const encryptionFile = "/etc/kubernetes-encryption/config.yaml"

// encryptionWith returns a configuration of encryption at rest, with a key that is made only for this test.
func encryptionWith(name string) []byte {
	return []byte(`{"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [{"resources": ` +
		`["secrets"], ` +
		`"providers": [{"secretbox": {"keys": [{"name": "` + name + `", "secret": "` + name + strings.Repeat("A", 43-len(name)) +
		`="}]}}]}]}`)
}

// lose cuts the power of machines, and gives them blank disks.
func (c *cluster) lose(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.machine(name).cut(c.t)
		c.machine(name).wipe(c.t)
	}
}

// peopleComeAndGo gives people rights, and ends them. It returns a kubeconfig that works.
func (c *cluster) peopleComeAndGo() string {
	c.t.Helper()
	c.t.Logf("%s", c.operator(0, "kubeconfig", "-user", "alice"))
	own := filepath.Join(c.dir, ".kube/e2e.kubeconfig")
	stolen := filepath.Join(c.dir, "bob")
	merged := filepath.Join(c.dir, ".kube/config")
	c.says(c.kubectlWith(own, "auth", "whoami"), "muster:alice")
	c.says(c.kubectlWith(own, "get", "csr"), `kubernetes.io/kube-apiserver-client +kubernetes-admin +30d +Approved,Issued`)
	c.operator(0, "kubeconfig", "-user", "bob", stolen)
	c.says(c.kubectlWith(stolen, "get", "nodes"), "Ready")
	c.operator(0, "kubeconfig", "-revoke", "bob")
	c.says(c.kubectlWith(stolen, "get", "nodes"), "Forbidden")
	c.kubectlWith(merged, "config", "set-context", "other", "--cluster=other")
	c.operator(0, "kubeconfig", "-user", "bob", "-merge")
	c.says(c.kubectlWith(merged, "--context=bob@e2e", "get", "nodes"), "Ready")
	c.says(c.kubectlWith(merged, "config", "get-contexts", "-o", "name"), "^bob@e2e\nother\n$")
	c.says(c.kubectlWith(stolen, "get", "nodes"), "Forbidden")
	return own
}

// backsUpByItself waits for the first run of the timer.
func (c *cluster) backsUpByItself(name string) {
	c.t.Helper()
	var status string
	c.wait(5*time.Minute, "the timer makes a backup", func() string {
		if status = c.operator(0, "status"); strings.Contains(status, "ago, copied") {
			return ""
		}
		return status
	})
	c.t.Logf("%s", status)
	c.says(status, `ago, copied +20\d\d-\d\d-\d\d, in 36\dd +[\d.]+ [KM]iB.*, no alarm`)
	copies, _ := filepath.Glob(c.machine(name).path("srv/far/*"))
	if len(copies) != 1 {
		c.t.Fatalf("the command has copied %v", copies)
	}
	c.operator(0, "backup", "-check", copies[0])
}

func (c *cluster) says(text, pattern string) {
	c.t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		c.t.Fatalf("this does not say %q:\n%s", pattern, text)
	}
}

// kubectlWith returns all that kubectl says on a computer that knows nothing but this file.
func (c *cluster) kubectlWith(file string, args ...string) string {
	out, _ := exec.Command(c.system.kubectl, append([]string{"--kubeconfig", file, "--request-timeout", "20s"},
		args...)...).CombinedOutput()
	return string(out)
}

// command is gen on the operator's computer, whose home folder is that of the spec.
type command struct {
	c     *cluster
	gen   *exec.Cmd
	ended chan struct{}
	mu    sync.Mutex
	said  bytes.Buffer
}

// operator runs gen, demands its exit code, and returns what it said.
func (c *cluster) operator(code int, args ...string) string {
	c.t.Helper()
	return c.startOperator(args...).end(code)
}

func (c *cluster) startOperator(args ...string) *command {
	c.t.Helper()
	if args[0] == "restore" {
		args = append(args, "-out", filepath.Join(c.dir, "out"))
	}
	gen := exec.Command(build+"/gen", append(args, "-spec", c.spec())...)
	gen.Env = append(os.Environ(), "HOME="+c.dir)
	return c.startCommand(gen, io.Discard)
}

// startCommand starts gen, and copies its output to log.
func (c *cluster) startCommand(gen *exec.Cmd, log io.Writer) *command {
	c.t.Helper()
	run := &command{c: c, gen: gen, ended: make(chan struct{})}
	gen.Stdout = io.MultiWriter(run, log)
	gen.Stderr = gen.Stdout
	must(c.t, run.gen.Start())
	go func() {
		_ = run.gen.Wait() // end looks at the exit code
		close(run.ended)
	}()
	c.t.Cleanup(run.kill)
	return run
}

func (r *command) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.said.Write(p)
}

func (r *command) text() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.gen.Args[1:], " ") + "\n" + r.said.String()
}

func (r *command) over() bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

func (r *command) kill() {
	_ = r.gen.Process.Kill() // it may have ended
	<-r.ended
}

func (r *command) waitFor(words string) {
	r.c.t.Helper()
	for end := time.Now().Add(patience); !strings.Contains(r.text(), words); time.Sleep(200 * time.Millisecond) {
		if r.over() && !strings.Contains(r.text(), words) {
			r.c.t.Fatalf("gen has ended without saying %q: %s", words, r.text())
		}
		if time.Now().After(end) {
			r.c.t.Fatalf("gen has not said %q after %v: %s", words, patience, r.text())
		}
	}
}

func (r *command) end(code int) string {
	r.c.t.Helper()
	<-r.ended
	if r.gen.ProcessState.ExitCode() != code {
		r.c.t.Fatalf("exit code %d, want %d: gen %s", r.gen.ProcessState.ExitCode(), code, r.text())
	}
	return r.text()
}
