//go:build e2e

package e2e

import (
	"os"
	"slices"
	"strings"
	"time"
)

// The parts of Apply_SickMachine that take machines out for hardware work, and wipe them.

// watchServiceWithout calls the service web through a machine that stays in service.
func (a *managed) watchServiceWithout(name string) (stop func()) {
	other := slices.DeleteFunc(a.on(), func(other string) bool { return other == name })[0]
	a.web = "http://" + nodeAddress(other) + ":30080/"
	a.healthy()
	return a.watchService()
}

// powersOffAfterDrain takes a machine out, and waits until Kubernetes has noticed that it is off.
func (a *managed) powersOffAfterDrain(name string, whileOn func()) {
	a.t.Helper()
	if !strings.Contains(a.query("get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].spec.nodeName}"), name) {
		a.scheduleOn(name, "web", 2, "delete", a.query("get", "pods", "-l", "app=web", "-o", "jsonpath=pod/{.items[0].metadata.name}"))
		a.healthy()
	}
	a.says(a.command(0, "drain", "-yes", name), name+" is under maintenance")
	a.lacks(a.query("get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].spec.nodeName}"), name)
	whileOn()
	a.machine(name).stop(a.t)
	a.await(soon, "^(Unknown|False)$", "get", "node", name, "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].status}`)
	a.hasProblems()
	a.says(a.command(0, "status"), "(?m)^"+name+" .*under maintenance$")
}

func (a *managed) bringsBack(name string) {
	a.t.Helper()
	a.cordoned(name)
	a.boot(name)
	a.command(0, "uncordon", "-yes", name)
	a.cordoned("")
	a.lacks(a.query("get", "node", name, "-o", "jsonpath={.metadata.annotations}"), "muster-(maintenance|apply-(baseline|evicted))")
	a.hasProblems()
}

func (a *managed) servicesWorker() {
	defer a.watchServiceWithout("w1")()
	a.powersOffAfterDrain("w1", func() { a.says(a.command(0, "drain", "-yes", "w1"), "nothing to change") })
	a.says(a.apply(0, "-yes", "-no-spec", "-patch", "-reboot"), "w1 +assumes: .*under maintenance")
	a.says(a.command(3, "uncordon", "-yes", "-timeout", "30s", "w1"), "w1 is not uncordoned")
	a.bringsBack("w1")
}

func (a *managed) servicesHolderOfVIP() {
	holder := a.settled(a.planes()).name
	other := slices.DeleteFunc(a.planes(), func(name string) bool { return name == holder })[0]
	defer a.watchServiceWithout(holder)()
	const first = ".*under maintenance: first run .*uncordon "
	a.powersOffAfterDrain(holder, func() {
		a.says(a.command(3, "drain", "-dry-run", other), "refused: "+first+holder)
		a.says(a.command(3, "remove", "-dry-run", other), "refused: "+first+holder)
	})
	a.says(a.apply(1, "-yes", "-no-spec", "-reboot=now", other), "not applied: "+first+holder)
	a.bringsBack(holder)
}

// collectKeys writes a part of each of a machine's keys to /keys, and of cloud-init's copy of its user-data.
const collectKeys = `shopt -s nullglob
{ for file in /etc/kubernetes/pki/{,etcd/}*.key /etc/muster/rendezvous/*.key /var/lib/kubelet/pki/*.{key,pem}; do
    sed -n '/PRIVATE KEY/{n;n;p;q}' "$file"
  done
  sed -n 's/^ *client-key-data: .\{200\}\(.\{60\}\).*/\1/p' /etc/kubernetes/*.conf
  for file in /var/lib/cloud/instances/*/user-data.txt; do grep -aoE '[A-Za-z0-9+/]{60}' "$file" | tail -n 1; done
  echo archive-token-only-for-tests
} | grep '.\{20\}' >/keys`

// findKeys lists the files that have one of these keys, apart from the seed, which is not on the disk.
const findKeys = "grep -rlsaF -D skip -f /keys --exclude-dir=nocloud /etc /home /root /run /srv /tmp /var || :"

// wipesAndAddsAgain wipes a machine whose keys are in the files that match a pattern.
func (a *managed) wipesAndAddsAgain(name, hasKeysIn string) {
	a.t.Helper()
	defer a.watchServiceWithout(name)()
	a.query("apply", "-f", "machines/apply/archive.yaml")
	a.await(soon, "^True$", "get", "pods", "-l", "app=archive", "--field-selector=spec.nodeName="+name, "-o",
		`jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}`)
	const data = "/srv/archive/file /var/lib/kubelet/pods/*/volume-subpaths/data/web/*/file"
	a.says(a.root(name, "echo kept >/srv/archive/file; cat "+data), "^kept\nkept$")
	a.says(a.root(name, collectKeys+"\n{ "+findKeys+"; } | sort"), "(?s)"+hasKeysIn+".*secret/.*token")

	a.says(a.command(0, "remove", "-yes", "-wipe", name), `(?s)in /var/lib/kubelet/:.* pki .*cannot erase a seed ISO.*, and wiped\.`)
	a.says(a.root(name, findKeys+"; cat /srv/archive/file; rm /keys"), "^kept$")

	m := a.machine(name)
	m.stop(a.t)
	m.boot(a.t)
	time.Sleep(20 * time.Second)
	a.says(a.root(name, "systemctl is-active kubelet muster.target muster-rendezvous keepalived cloud-init || :"), `^(inactive\s*){5}$`)
	a.says(a.query("get", "node", name, "--ignore-not-found"), "^$")

	(&installed{a}).changeNode(name, "platform: installed")
	a.gen()
	script := trimmed(a.t, a.dir+"/out/nodes/"+name+"/install.sh") + "\n"
	must(a.t, os.WriteFile(m.path("root/install.sh"), []byte(script), 0o600))
	a.root(name, "bash /root/install.sh --hostname="+name)
	a.command(0, "status", "-wait")
	a.healthy()
	pod := a.query("get", "pods", "-l", "app=archive", "--field-selector=spec.nodeName="+name, "-o", "name")
	a.says(a.query("exec", strings.TrimSpace(pod), "--", "busybox", "cat", "/data/file"), "^kept\n$")
	a.hasProblems()
}
