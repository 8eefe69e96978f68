//go:build e2e

package e2e

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	passwordFile  = "puller.txt"
	runtimeConfig = "/etc/containerd/config.toml"
	adminKeys     = "/home/admin/.ssh/authorized_keys"
)

// gen apply brings a control plane and a worker a registry login, files and an add-on, takes an SSH key away, and keeps
// edits by hand. It heeds disruption budgets. It is killed in each phase of an upgrade. A pool's machines come and go.
func TestApply_Machines(t *testing.T) {
	a := newManaged(t, takesPods+`kubernetes: {audit: RequestResponse}
worker: {system: {sysctl: {net.ipv4.tcp_keepalive_probes: "4"}}}
pools: [{name: burst, role: worker, maxNodes: 3}]
registries: {`+mirror+`: {username: puller, password: {source: ./`+passwordFile+`}}}`, "w1")
	a.change("controlPlane: {system: {firewall: ports}}")
	a.newPassword()
	a.gen()
	for _, name := range []string{"cp1", "w1", "p1", "p2", "p3"} {
		a.machine(name) // a machine ends with the test that has made it
	}
	serveDHCP(t, "10.77.0.200", "10.77.0.210")
	a.up("cp1", "w1")
	a.part("KeyAndLogin", a.takesKeyAndLogin)
	a.part("Live", a.takesLiveChanges)
	a.part("LockOut", a.undoesLockOut)
	a.part("PodTraffic", a.undoesLostTraffic)
	a.part("Edits", a.keepsEdits)
	a.part("Budgets", a.heedsBudgets)
	a.part("Killed", a.survivesKills)
	a.part("Pool", a.followsPool)
}

// newPassword changes the password at the registry and next to the spec.
func (a *managed) newPassword() string {
	password := "only-for-tests-" + rand.Text()
	a.site.password.Store(password)
	must(a.t, os.WriteFile(filepath.Join(a.dir, passwordFile), []byte(password), 0o600))
	return password
}

// pull starts a pod of the private image on each machine, and waits for its state. The limit is below the five minutes
// for which a kubelet keeps old logins.
func (a *managed) pull(state string) {
	a.t.Helper()
	for _, name := range a.on() {
		pod := "pull-" + strings.ToLower(rand.Text())
		a.query("run", pod, "--image="+privateImage, "--image-pull-policy=Always", `--overrides={"spec":{"nodeName":"`+name+`"}}`)
		a.await(2*time.Minute, state, "get", "pod", pod, "-o", "jsonpath={.status.containerStatuses[0].state}")
		a.query("delete", "pod", pod, "--now", "--ignore-not-found")
	}
}

// addCarol adds a key by hand.
func (a *managed) addCarol() {
	a.t.Helper()
	a.everywhere("echo '"+trimmed(a.t, a.dir+"/carol.pub")+"' >>"+adminKeys, "^$")
}

// removeBob takes his key out of the spec.
func (a *managed) removeBob() {
	a.t.Helper()
	a.change(`users: [{name: admin, sudo: "ALL=(ALL) NOPASSWD:ALL", kubeconfig: true, sshAuthorizedKeys: [`+
		trimmed(a.t, a.dir+"/alice.pub")+"]}]", "users")
}

func (a *managed) takesKeyAndLogin() {
	// After a restart, the first boot's step for containerd would kill all containers.
	a.restart((*machine).cut, "w1")
	a.pull(`"running"`)
	a.addCarol()
	for _, name := range a.on() {
		a.mustSSH("bob", name, "true")
	}
	password := a.newPassword()
	a.pull("401 Unauthorized")
	a.healthy()
	a.removeBob()

	secret := regexp.MustCompile(password + "|" + regexp.QuoteMeta(base64.RawStdEncoding.EncodeToString([]byte("puller:"+password))))
	stop := a.watch(50*time.Millisecond, func() string {
		return unless(!secret.MatchString(fmt.Sprint(commandLines())), "the password is in the arguments of a process")
	})
	containers := a.unchanged(listContainers)
	cordons := a.watchCordons()
	if secret.MatchString(a.apply(0, "-yes")) {
		a.t.Error("gen has printed the password")
	}
	stop()
	cordons()
	containers()
	a.pull(`"running"`)
	for _, name := range a.on() {
		a.mustSSH("alice", name, "sudo true")
		a.mustSSH("carol", name, "true")
		out, _ := a.ssh("bob", name, "echo Bob has logged in") // the output says how it ended
		a.says(out, "Permission denied")
	}
	// etcd's files have every object, also the deleted ones.
	a.everywhere("secret='"+secret.String()+`'
grep -rlsE "$secret" /var/log /var/lib/etcd /var/lib/muster /tmp /var/tmp || true
find /etc -type f -perm /077 -exec grep -lE "$secret" {} + || true
journalctl --quiet --all | grep -cE "$secret" || true`, "^0$")
	a.agrees()
}

func (a *managed) takesLiveChanges() {
	const addon = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: added, namespace: default}\ndata: {by: apply}\n"
	must(a.t, os.WriteFile(a.dir+"/added.yaml", []byte(addon), 0o644))
	run(a.t, "cp", "../golden/addons/small-1.0.0.tgz", a.dir)
	a.change(`system: {timezone: Asia/Tokyo, hosts: [{address: 10.77.0.99, names: [nas.example.com]}]}
packages: {extra: [tree]}
files: [{path: /etc/team.txt, mode: "0640", contents: "it's $HOME"}]
units: [{name: added.service, enabled: true,
  contents: "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"}]
worker: {labels: {disk: fast}, taints: [{key: spare, effect: PreferNoSchedule}]}
manifests: [./added.yaml]
charts: [{name: small, namespace: default, chart: ./small-1.0.0.tgz}]
helm: {url: "https://` + mirror + `/helm.tar.gz", sha256: "` + digest(a.t, applyBuild+"/mirror/helm.tar.gz") + `"}
controlPlane: {system: {firewallPorts: [8123/tcp]}}
commands: {after: [touch /etc/commanded]}`)
	servers := a.unchanged(listServers)
	a.says(a.apply(1, "-yes"), "not applied: .*commands")
	a.says(a.root("cp1", "helm list; nft list table inet muster"), "(?s)small.*deployed.*8123")
	a.everywhere("date +%Z", "^JST$")
	a.everywhere("getent ahostsv4 nas.example.com", `^10\.77\.0\.99 `)
	a.everywhere("tree --version", "^tree v")
	a.everywhere("stat -c %a /etc/team.txt; cat /etc/team.txt", `^640\nit's \$HOME$`)
	a.everywhere("systemctl is-active added; find /etc -name commanded", "^active$")
	node := []string{"get", "node", "w1", "-o", "jsonpath={.metadata.labels.disk},{.spec.taints[*].key},{.metadata.labels.mine}"}
	a.query("label", "node", "w1", "mine=kept")
	a.says(a.query(node...), "^fast,spare,kept$")

	a.change("", "commands", "files", "manifests", "charts", "helm", "worker.labels", "worker.taints")
	a.says(a.startApply("-yes").endWithoutFailure(), "added")
	a.everywhere("find /etc -name team.txt", "^$")
	a.says(a.query(node...), "^,,kept$")
	a.says(a.mustKubectl("get", "configmap", "added", "-o", "jsonpath={.data.by}"), "^apply$")
	servers()

	a.change("kubernetes: {patches: {KubeProxyConfiguration: {iptables: {minSyncPeriod: 3s}}}}")
	a.apply(0, "-yes")
	a.everywhere("curl -fsS 127.0.0.1:10249/configz", `(?i)"minSyncPeriod":"3s"`)
	a.agrees()
}

// undoesLockOut closes the only control plane's firewall to the administrator's computer.
func (a *managed) undoesLockOut() {
	defer a.saveSpec()()
	rules := a.root("cp1", "nft --stateless list table inet muster")
	a.change("controlPlane: {system: {firewallFrom: [10.9.0.0/24], firewallTrusted: [10.77.0.8/29, 10.77.0.16/28, 10.77.0.192/26]}}")
	a.says(a.apply(3, "-yes", "-timeout", "30s"), "confirm failed.*has rolled back the change")
	a.says(a.root("cp1", "nft --stateless list table inet muster"), "^"+regexp.QuoteMeta(rules)+"$")
	a.mustSSH("alice", "cp1", "true")
}

// undoesLostTraffic leaves the worker and all of its pods Ready, but nothing from other nodes reaches these pods.
func (a *managed) undoesLostTraffic() {
	defer a.saveSpec()()
	a.change(`worker: {system: {sysctl: {net.ipv4.conf.flannel/1.forwarding: "0"}}}`)
	a.says(a.apply(3, "-yes", "-timeout", "40s"), "(?s)no longer reaches a pod on cp1.*confirm failed.*has rolled back the change")
	a.says(a.root("w1", "sysctl -n net.ipv4.conf.flannel/1.forwarding"), "^1$")
	a.nothingLeft()
}

// endWithoutFailure accepts a run that has applied everything, and one that names what it has left.
func (r *command) endWithoutFailure() string {
	r.c.t.Helper()
	<-r.ended
	if strings.Contains(r.text(), "not applied: ") {
		return r.end(1)
	}
	return r.end(0)
}

func (a *managed) keepsEdits() {
	a.root("w1", "echo '# edited by hand' >>"+runtimeConfig)
	edited := a.unchanged(listServers + "sha256sum " + runtimeConfig)
	a.change(`system: {sysctl: {net.ipv4.tcp_keepalive_time: "601"}}`)
	a.apply(0, "-yes")
	a.everywhere("sysctl -n net.ipv4.tcp_keepalive_time", "^601$")
	edited()

	a.newPassword()
	out := a.apply(3, "-yes")
	a.says(out, "-overwrite "+runtimeConfig)
	a.lacks(out, "only-for-tests")
	edited()
	a.apply(0, "-yes", "-overwrite", runtimeConfig)
	a.lacks(a.root("w1", "cat "+runtimeConfig), "edited by hand")
	a.pull(`"running"`)
}

// heedsBudgets removes a sysctl of the worker, which takes a drain and a reboot.
func (a *managed) heedsBudgets() {
	a.query("delete", "deployment,pdb", "precious", "--ignore-not-found")
	a.query("cordon", "cp1")
	a.query("create", "deployment", "precious", "--image="+a.system.nginx)
	a.await(soon, "^1$", "get", "deployment", "precious", "-o", "jsonpath={.status.readyReplicas}")
	a.query("uncordon", "cp1")
	a.query("create", "pdb", "precious", "--selector=app=precious", "--min-available=1")
	a.await(time.Minute, "^1$", "get", "pdb", "precious", "-o", "jsonpath={.status.currentHealthy}")
	pods := []string{"get", "pods", "-l", "app=precious", "-o", "jsonpath={.items[*].spec.nodeName}"}
	sameBoot := a.unchanged("cat /proc/sys/kernel/random/boot_id")
	a.change("", "worker.system")

	a.says(a.apply(3, "-yes", "-reboot", "-timeout", "30s"), "(?s)warning: [^\n]*precious.*w1: drain.*precious")
	a.cordoned("")
	a.says(a.query(pods...), "^w1$")
	a.nothingLeft()
	sameBoot()
	a.query("delete", "pdb", "precious")

	a.query("cordon", "w1")
	a.apply(0, "-yes", "-reboot")
	a.cordoned("w1")
	a.says(a.query(pods...), "^cp1$")
	a.says(a.root("w1", "sysctl -n net.ipv4.tcp_keepalive_probes"), "^9$")
	a.query("uncordon", "w1")
	a.query("delete", "deployment", "precious")
	a.healthy()
}

func (a *managed) followsPool() {
	a.gen()
	for _, name := range []string{"p1", "p2", "p3"} {
		a.fromPool("burst", name)
	}
	a.boot("p1", "p2")
	a.ready(a.on()...)
	set := func(value string) {
		a.change(`pools: [{name: burst, role: worker, maxNodes: 3,
  system: {sysctl: {net.ipv4.tcp_keepalive_intvl: "`+value+`"}}}]`, "pools")
	}
	has := func(name, value string) {
		a.t.Helper()
		a.says(name+" "+a.root(name, "sysctl -n net.ipv4.tcp_keepalive_intvl"), " "+value+"$")
	}

	// An autoscaler replaces p2 with p3, which has the old user-data.
	set("31")
	gen := a.startApply("-yes")
	gen.reach("==> machines")
	gen.meanwhile(func() {
		a.reportScaleDown("p2")
		a.machine("p2").cut(a.t)
		a.query("delete", "node", "p2")
		a.boot("p3")
	})
	a.says(gen.endWithoutFailure(), "(?s)==> machines.*p2")
	has("p1", "31")
	a.ready(a.on()...)
	a.nightly(false)

	// p1 is off, and the store knows no machine of the pool, as after a restore.
	a.machine("p1").cut(a.t)
	a.root("cp1", "systemctl stop muster-rendezvous; rm -r /var/lib/muster/rendezvous*; systemctl start muster-rendezvous")
	a.ready(a.on()...)
	set("32")
	a.says(a.apply(1, "-yes"), "p1.*not applied: |not applied: .*p1")
	has("p3", "32")
	a.boot("p1")
	a.ready(a.on()...)
	has("p1", "31")
	a.apply(0, "-yes")
	has("p1", "32")
	has("w1", "75")
	a.nightly(true)
}

// reportScaleDown writes the event of the Cluster Autoscaler.
func (a *managed) reportScaleDown(name string) {
	uid := a.query("get", "node", name, "-o", "jsonpath={.metadata.uid}")
	file := filepath.Join(a.t.TempDir(), "event.yaml")
	must(a.t, os.WriteFile(file, []byte("{apiVersion: v1, kind: Event, metadata: {name: scale-down, namespace: default}, "+
		"reason: ScaleDown, involvedObject: {kind: Node, name: "+name+", uid: "+uid+"}}"), 0o644))
	a.query("create", "-f", file)
}
