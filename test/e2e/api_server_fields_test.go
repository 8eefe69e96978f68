//go:build e2e

package e2e

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// encryptSecrets, audit and podSecurity with two control planes. The cluster makes the key, and the second control plane gets it when it
// joins. Then both are lost, and one is restored from a backup.
func TestDebian12_EncryptionAuditPodSecurity(t *testing.T) {
	const (
		keyFile = "etc/kubernetes/pki/muster-encryption.yaml"
		word    = "a-word-that-etcd-must-not-have"
	)
	c := newCluster(t, "three-control-planes.yaml")
	c.edit("    - {name: w1, role: worker, address: 10.77.0.21}\n", "")
	c.edit("    - {name: w2, role: worker, address: 10.77.0.22}\n", "")
	c.edit("    - {name: cp3, role: control-plane, address: 10.77.0.13}\n", "")
	c.edit("    proxy: ", "    encryptSecrets: true\n    audit: RequestResponse\n    podSecurity: restricted\n    proxy: ")
	c.boot("cp1", "cp2")
	c.ready("cp1", "cp2")
	read := func(name, path string) []byte {
		t.Helper()
		text, err := os.ReadFile(c.machine(name).path(path))
		must(t, err)
		return text
	}
	key := read("cp1", keyFile)
	if !bytes.Equal(key, read("cp2", keyFile)) {
		t.Fatal("the control planes have different keys")
	}
	_, secret, _ := bytes.Cut(key, []byte(`secret: "`))
	if file := fileWith(t, filepath.Join(c.dir, "out"), secret[:43]); file != "" {
		t.Errorf("%s has the key", file)
	}
	holds := func(name string) {
		t.Helper()
		c.mustKubectl("create", "secret", "generic", "on-"+name, "--from-literal=word="+word)
		c.mustKubectl("create", "configmap", "on-"+name, "--from-literal=word=plain-on-"+name)
		etcd := c.machine("cp1").path("../etcd")
		c.wait(soon, "etcd's disk has the ConfigMap", func() string {
			if fileWith(t, etcd, []byte("plain-on-"+name)) == "" {
				return "not yet"
			}
			return ""
		})
		if file := fileWith(t, etcd, []byte(word)); file != "" || fileWith(t, etcd, []byte("k8s:enc:secretbox:v1:first")) == "" {
			t.Errorf("the Secret is not encrypted in etcd: %s", file)
		}
		if _, err := c.kubectl("run", "root", "--image="+c.system.nginx); err == nil {
			t.Error("a pod that runs as root is let in")
		} else {
			c.says(err.Error(), `violates PodSecurity "restricted:latest"`)
		}
		var log []byte
		for _, m := range c.machines {
			text, _ := os.ReadFile(m.path("var/log/kubernetes/audit/audit.log")) // one of them has answered
			log = append(log, text...)
		}
		if !bytes.Contains(log, []byte(`"resource":"secrets","namespace":"default","name":"on-`+name)) ||
			!bytes.Contains(log, []byte(`"level":"RequestResponse"`)) {
			t.Error("the audit log does not have the requests")
		}
		if bytes.Contains(log, []byte("YS13b3JkLXRoYXQtZXRjZC1tdXN0LW5vdC1oYXZl")) { // the word in base64
			t.Error("the audit log has the Secret")
		}
	}
	holds("first")

	file := filepath.Join(c.dir, "fetched.age")
	t.Logf("%s", c.operator(0, "backup", file))
	c.lose("cp1", "cp2")
	c.edit("    - {name: cp2, role: control-plane, address: 10.77.0.12}\n", "")
	restore := c.startOperator("restore", "-signer", "cp2", file)
	restore.waitFor("Boot these")
	c.boot("cp1")
	t.Logf("%s", restore.end(0))
	if !bytes.Equal(read("cp1", keyFile), key) {
		t.Error("the restored control plane has another key")
	}
	c.says(c.mustKubectl("get", "secret", "on-first", "-o", "go-template={{.data.word | base64decode}}"), word)
	holds("restored")
	c.judge()
}

// fileWith returns a file below a folder that has some bytes, or "".
func fileWith(t *testing.T, folder string, part []byte) (found string) {
	t.Helper()
	must(t, filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if data, _ := os.ReadFile(path); bytes.Contains(data, part) { // etcd removes files while it runs
				found = path
			}
		}
		return err
	}))
	return found
}
