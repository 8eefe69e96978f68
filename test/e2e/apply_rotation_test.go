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

// A cluster that db74ed67 has created and changed gets new secrets under load, and again after the file is lost. A monitor
// uses a read-only credential. An old backup is restored, also with new CAs. The runbooks for the encryption
// key and for DNS run as written.
func TestApply_Rotation(t *testing.T) {
	a := newManaged(t, takesPods+`kubernetes: {encryptSecrets: true, audit: Metadata}
backup: {command: "cp {} /var/backups/"}
pools: [{name: burst, role: worker, maxNodes: 1}]
charts: [{name: small, namespace: default, chart: ./small-1.0.0.tgz}]
helm: {url: "https://`+mirror+`/helm.tar.gz", sha256: "`+digest(t, applyBuild+"/mirror/helm.tar.gz")+`"}`)
	run(t, "cp", "../golden/addons/small-1.0.0.tgz", a.dir)
	run(t, releasedGen("db74ed67"), "-spec", a.spec(), "-out", a.dir+"/out")
	a.up("cp1")
	a.part("Released", a.rotatesReleased)
	a.part("Lost", a.rotatesLostSecrets)
	a.part("Retired", a.refusesRetiredSecrets)
	a.part("OpenWatch", a.endsOpenWatch)
	a.part("OldBackup", a.revokesAfterRestore)
	a.part("NewCAs", a.restoresWithNewCAs)
	a.part("EncryptionKey", a.rotatesEncryptionKey)
	a.part("DNS", a.changesDNSAndGateway)
}

// Two control planes get new secrets, and a third one joins. Then all three get new secrets: undisturbed, with gen killed
// after each phase, and with a power cut in each job.
func TestApply_RotationThree(t *testing.T) {
	a := newManaged(t, takesPods, "cp2")
	a.gen()
	a.up("cp1", "cp2")
	a.addNode("cp3")
	a.part("Two", func() { a.says(a.rotateSecrets(), "cp3 .*needs a new boot config") })
	a.apply(0, "-yes")
	a.command(0, "render")
	a.boot("cp3")
	a.ready(a.on()...)
	a.healthy()
	a.part("Killed", a.resumesKilledRotation)
	a.part("PowerCuts", a.resumesRotationAfterPowerCuts)
	a.part("Three", func() { a.rotateSecrets() })
	a.oneInit()
}

var rotationFlags = []string{"-yes", "-secrets", "new.secrets", "-old-secrets", "cluster.secrets"}

// rotateSecrets follows docs/operate/rotate-secrets.md, and returns the output of the rotation. Nothing may restart, and no request
// may fail. Afterwards cluster.secrets and out/ are new, and the former secrets are in old.secrets.
func (a *managed) rotateSecrets() string {
	a.t.Helper()
	a.beginRotation()
	servers := a.unchanged(listServers)
	stop := a.watchService()
	begin := time.Now()
	out := a.apply(0, rotationFlags...)
	a.t.Logf("the rotation took %.0f s", time.Since(begin).Seconds())
	stop()
	servers()
	a.endRotation()
	return out
}

func (a *managed) onComputer(name string) string { return absolute(filepath.Join(a.computer, name)) }

// beginRotation issues credentials that the rotation has to revoke, and creates the new secrets.
func (a *managed) beginRotation() {
	a.t.Helper()
	for _, name := range []string{"new.secrets", "monitor.secrets", "bob.kubeconfig", "old-out"} {
		must(a.t, os.RemoveAll(a.onComputer(name)))
	}
	a.command(0, "kubeconfig", "-user", "bob", "bob.kubeconfig")
	a.command(0, "secrets", "-reader", "monitor.secrets")
	a.command(0, "render", "-out", "old-out")
	run(a.t, "cp", a.spec(), a.onComputer("old.yaml"))
	said := a.command(0, "secrets", "-next", "new.secrets")
	a.change(regexp.MustCompile(`secretsFingerprint: \S+`).FindString(said))
}

// endRotation puts the new secrets in place, and checks that nothing of the old ones works.
func (a *managed) endRotation() {
	a.t.Helper()
	must(a.t, os.Rename(a.onComputer("cluster.secrets"), a.onComputer("old.secrets")))
	must(a.t, os.Rename(a.onComputer("new.secrets"), a.onComputer("cluster.secrets")))
	must(a.t, os.RemoveAll(a.onComputer("out")))
	a.command(0, "render")
	a.says(a.kubectlWith(a.onComputer("bob.kubeconfig"), "get", "nodes"), "Forbidden")
	a.says(a.command(3, a.withSpec("old.yaml", "kubeconfig", "denied.kubeconfig")...), "secrets were rotated")
	a.says(a.command(3, a.withSpec("old.yaml", "remove", "-dry-run", "cp1")...), "that file is retired")
	a.says(a.command(3, a.withSpec("old.yaml", "status", "-check", "-secrets", "monitor.secrets")...), "secrets were rotated")
	for _, plane := range a.planes() {
		a.says(a.callWithBootConfigs("out", plane), "^(200 )+$")
		a.says(a.callWithBootConfigs("old-out", plane), "^((000|401) )+$")
	}
}

// callWithBootConfigs returns the HTTP statuses that a control plane gives to the credentials in an output directory.
func (a *managed) callWithBootConfigs(out, plane string) (statuses string) {
	folders, err := filepath.Glob(a.onComputer(out) + "/*/*/files/etc/muster/rendezvous")
	must(a.t, err)
	for _, folder := range folders {
		args := []string{"--cert", folder + "/node.crt", "--key", folder + "/node.key"}
		if _, err := os.Stat(folder + "/grant"); err == nil {
			args = []string{"--config", folder + "/grant"}
		}
		args = append(args, "-sk", "-m", "30", "-o", os.DevNull, "-w", "%{http_code} ", "https://"+nodeAddress(plane)+":7443/metrics")
		status, _ := exec.Command("curl", args...).Output() // a rejected certificate gives 000
		statuses += string(status)
	}
	return statuses
}

// installsNoAddon applies the spec, and checks that the chart still has its first revision.
func (a *managed) installsNoAddon() {
	a.t.Helper()
	a.lacks(a.apply(0, "-yes"), "==> add-ons")
	a.says(a.query("get", "secrets", "-l", "owner=helm", "-o", "name"), `^\S+small\.v1\n$`)
}

func (a *managed) rotatesReleased() {
	a.change("files: [{path: /etc/team.txt, contents: released}]")
	gen := a.genCommand("apply", "-yes")
	gen.Path = releasedGen("db74ed67")
	a.startCommand(gen, a.t.Output()).end(0)
	a.says(a.rotateSecrets(), "burst .*needs new user-data")
	a.wait(soon, "a backup for the new key is copied", func() string {
		status := a.command(0, "status", "-json")
		return unless(strings.Contains(status, `"copied": true`), status)
	})
	a.command(0, "secrets", "-reader", "reader.secrets")
	a.says(a.command(3, "status", "-check", "-secrets", "reader.secrets"), "too old for a read-only credential")
	a.installsNoAddon()
	a.says(a.command(1, "status", "-check", "-secrets", "reader.secrets"), "has had no security fixes")
	a.command(0, "kubeconfig", "-user", "alice")
	a.says(a.root("cp1", "journalctl -u muster-rendezvous | grep 'request by'"), "from="+gateway+" agent=muster-gen/root@")
	a.root("cp1", `grep -rq '"userAgent":"muster-gen/root@' /var/log/kube*`)
}

// rotatesLostSecrets stops the rendezvous as after a theft, and logs in with a kubeconfig that the rotation revokes.
func (a *managed) rotatesLostSecrets() {
	a.beginRotation()
	const token = "abc123.onlyfortests0000"
	a.root("cp1", "kubeadm token create "+token+" --description 'muster, for w9'")
	a.root("cp1", "systemctl stop muster-rendezvous muster-backup.timer muster-backup")
	a.apply(0, "-yes", "-secrets", "new.secrets", "-old-secrets", "lost", "-kubeconfig", "bob.kubeconfig")
	a.endRotation()
	a.lacks(a.root("cp1", "systemctl is-active muster-backup.timer; kubeadm token list"), token)
	a.installsNoAddon()
}

// refusesRetiredSecrets uses a checkout from before the last rotation with a valid kubeconfig, and a boot config from then.
func (a *managed) refusesRetiredSecrets() {
	a.command(0, "kubeconfig", "-user", "carol", "carol.kubeconfig")
	for _, flags := range [][]string{{"-dry-run"}, {"-yes", "-old-secrets", "lost"}, {"-yes", "-old-secrets", "cluster.secrets"}} {
		args := append([]string{"apply", "-kubeconfig", "carol.kubeconfig"}, flags...)
		a.says(a.command(3, a.withSpec("old.yaml", args...)...), "this secrets file is retired")
	}
	run(a.t, "cp", a.onComputer("old-out/pools/burst/files/etc/muster/rendezvous/ca.crt"), a.machine("cp1").path("root/old-ca.crt"))
	lib, err := os.ReadFile("../../templates/scripts/lib.sh")
	must(a.t, err)
	oldSeed := strings.ReplaceAll(string(lib), "/etc/muster/rendezvous/ca.crt", "/root/old-ca.crt") +
		"GRANT=/dev/null RENDEZVOUS=(" + nodeAddress("cp1") + `:7443); ask progress {} /root/answer || echo "$message"`
	must(a.t, os.WriteFile(a.machine("cp1").path("root/old-seed.sh"), []byte(oldSeed), 0o600))
	a.says(a.root("cp1", "bash /root/old-seed.sh"), "has other secrets: after a rotation")
}

// endsOpenWatch runs the command of docs/operate/rotate-secrets.md.
func (a *managed) endsOpenWatch() {
	a.root("cp1", "systemd-run --unit watch kubectl --kubeconfig /etc/kubernetes/admin.conf get --raw '/api/v1/nodes?watch=true'")
	a.wait(soon, "the watch is open", func() string {
		return unless(strings.Contains(a.root("cp1", "journalctl -u watch"), "ADDED"), "it has no event")
	})
	a.root("cp1", "cd /etc/kubernetes && mv manifests/kube-apiserver.yaml . && sleep 30 && mv kube-apiserver.yaml manifests/")
	a.wait(soon, "the watch has ended", func() string {
		state := a.root("cp1", "systemctl show -p SubState watch")
		return unless(!strings.Contains(state, "running"), state)
	})
	a.healthy()
}

// revokesAfterRestore restores a backup in which carol has a kubeconfig.
func (a *managed) revokesAfterRestore() {
	a.says(a.kubectlWith(a.onComputer("carol.kubeconfig"), "get", "nodes"), "Ready")
	run(a.t, "cp", a.onComputer("cluster.secrets"), a.onComputer("restored.secrets"))
	a.says(a.restoresOldBackup(), "cp1")
	a.says(a.kubectlWith(a.onComputer("carol.kubeconfig"), "get", "nodes"), "Forbidden")
	a.says(a.query("get", "clusterrolebindings", "-l", "app.kubernetes.io/managed-by=muster", "-o", "name"), "^$")
	must(a.t, os.Rename(a.onComputer("restored.secrets"), a.onComputer("old.secrets")))
	a.says(a.command(3, a.withSpec("old.yaml", "apply", "-yes", "-old-secrets", "cluster.secrets")...), "this secrets file is retired")
}

// restoresOldBackup loses all machines, and restores cp1 with new secrets. It returns what the old admin.conf gets.
func (a *managed) restoresOldBackup(flags ...string) string {
	name := fmt.Sprint("kept-", time.Now().Unix())
	a.query("create", "secret", "generic", name, "--from-literal=word=only-for-tests")
	a.command(0, "backup", name)
	run(a.t, "cp", a.machine("cp1").path("etc/kubernetes/admin.conf"), a.onComputer("old-admin.conf"))
	a.beginRotation()
	must(a.t, os.RemoveAll(a.onComputer("out")))
	args := append([]string{"restore", name, "-secrets", "new.secrets", "-old-secrets", "cluster.secrets"}, flags...)
	a.says(a.command(3, args...), "the API of the cluster answers")
	a.lose(a.on()...)
	restore := a.startCommand(a.genCommand(args...), a.t.Output())
	restore.waitFor("Boot these")
	a.boot("cp1")
	restore.end(0)
	must(a.t, os.Rename(a.onComputer("new.secrets"), a.onComputer("cluster.secrets")))
	a.ready("cp1")
	a.healthy()
	a.says(a.query("get", "secret", name, "-o", "go-template={{.data.word | base64decode}}"), "only-for-tests")
	// The client trusts the present CA, so it is the server that decides.
	return a.kubectlWith(a.onComputer("old-admin.conf"), "--server=https://"+nodeAddress("cp1")+":6443",
		"--certificate-authority="+a.machine("cp1").path("etc/kubernetes/pki/ca.crt"), "get", "nodes")
}

func (a *managed) restoresWithNewCAs() {
	oldCA := trimmed(a.t, a.machine("cp1").path("etc/kubernetes/pki/ca.crt"))
	a.says(a.restoresOldBackup("-new-cas"), "You must be logged in")
	trusted := a.query("-n", "kube-system", "get", "configmap", "extension-apiserver-authentication", "-o",
		"jsonpath={.data.client-ca-file}")
	a.says(trusted, "BEGIN CERTIFICATE")
	a.lacks(trusted, regexp.QuoteMeta(oldCA))
	a.judge()
}

func (a *managed) resumesKilledRotation() {
	a.beginRotation()
	for _, moment := range []string{"==> credentials", "cp2: step", "==> verify", "==> (revoke|store)", "==> store",
		"==> scheduled backups", "==> backup"} {
		gen := a.startApply(rotationFlags...)
		gen.reach(moment)
		gen.kill()
		a.expireLease()
	}
	a.apply(0, rotationFlags...)
	a.endRotation()
}

func (a *managed) resumesRotationAfterPowerCuts() {
	a.beginRotation()
	for _, name := range a.planes() {
		m := a.machine(name)
		gen := a.startApply(rotationFlags...)
		gen.until(name+" has its new credentials", func() bool { return m.fileHas(applyState, "running confirm") })
		gen.kill()
		m.cut(a.t)
		m.boot(a.t)
		a.wait(patience, name+" rolls back", func() string { return unless(m.fileHas(applyState, "undone"), "it has not") })
		a.healthy()
		a.says(a.callWithBootConfigs("old-out", name), "^(200 )+$")
		a.expireLease()
	}
	a.says(a.command(3, "apply", "-dry-run", "-secrets", "new.secrets"), "is unfinished")
	a.apply(0, rotationFlags...)
	a.endRotation()
}
