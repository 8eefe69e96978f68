//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The NIC uplink of a pool's machine has this address, and the default route. Its network exists only in the test.
const (
	publicAddress = "203.0.113.7"
	publicRouter  = "203.0.113.1"
)

// The machines of the pool burst have no record, and their private NIC gets no default route from DHCP.
const twoPools = `pools: [{name: plain, role: worker, maxNodes: 1},
 {name: burst, role: worker, maxNodes: 2, platform: ec2, commands: {before: [networkctl reload]}, files: [
  {path: /etc/systemd/network/01-private.network, contents: "[Match]\nName=host0\n[Network]\nDHCP=ipv4\n[DHCPv4]\nUseGateway=no\n"},
  {path: /etc/systemd/network/01-public.network,
   contents: "[Match]\nName=uplink\n[Network]\nAddress=` + publicAddress + `/24\nGateway=` + publicRouter + `\n"}]}]`

// A pool for EC2 has its default route on a public NIC, and the default firewall. Its machine joins with its private address, and
// pods on both machines reach each other, also after a new lease. Its boot config is from before gen apply removed a key and a user:
// neither logs in, also after a power cut, but the cloud's key does. A key that is added again works on the next machine.
// On a machine with a record, gen status reports the old boot config, and gen apply sets a changed password and sudo rule.
func TestApply_Pool(t *testing.T) {
	a := newManaged(t, takesPods+twoPools)
	alice, bob, carol := trimmed(t, a.dir+"/alice.pub"), trimmed(t, a.dir+"/bob.pub"), trimmed(t, a.dir+"/carol.pub")
	const (
		hash    = "$5$onlyfortests$HDwkfvP7F8x1.n5XryIG6UadhWdV1m6nlQNk6mVjsS6"
		newHash = "$5$otherfortests$HDwkfvP7F8x1.n5XryIG6UadhWdV1m6nlQNk6mVjsS6"
		oldDave = "{name: dave, sudo: 'ALL=(ALL) ALL', passwordHash: '" + hash + "'}"
		newDave = "{name: dave, sudo: 'ALL=(ALL) /bin/ls', passwordHash: '" + newHash + "'}"
	)
	admin := func(keys string) string {
		return "{name: admin, sudo: 'ALL=(ALL) NOPASSWD:ALL', sshAuthorizedKeys: [" + keys + "]}"
	}
	a.change(fmt.Sprintf("users: [%s, {name: debian, sshAuthorizedKeys: [%s, %s]}, {name: carol, sshAuthorizedKeys: [%[3]s], "+
		"sudo: 'ALL=(ALL) NOPASSWD:ALL', groups: [adm], passwordHash: '%s'}, %s]", admin(alice+", "+bob), bob, carol, hash, oldDave),
		"users")
	a.gen()
	p1, p2 := a.fromLaunchTemplate("burst", "p1"), a.fromLaunchTemplate("plain", "p2")
	// The cloud gives Bob's key to the image's default user.
	metaData := read(t, p1.seed+"/meta-data") + "public-keys: [" + bob + "]\n"
	must(t, os.WriteFile(p1.seed+"/meta-data", []byte(metaData), 0o644))
	p1.otherCable = "public:uplink"
	serveDHCP(t, "10.77.0.200", "10.77.0.210")
	a.up("cp1")

	a.part("Removal", func() {
		a.mustSSH("bob", "cp1", "sudo true")
		a.change("users: ["+admin(alice)+", "+newDave+"]", "users")
		a.apply(0, "-yes")
	})
	a.part("OutdatedBootConfig", func() {
		a.bootWithPublicNIC(p1)
		a.wait(soon, "p1 drops the access", func() string { return p1.hasSaid("removing a former sudo rule of carol") })
		a.lacks(read(a.t, p1.kept+"/console"), "bootstrap 1/") // long before the join
		p1.cut(a.t)
		// As if cloud-init's notes had not reached the disk.
		must(a.t, os.RemoveAll(p1.path("var/lib/cloud/instances/i-1/sem")))
		a.bootWithPublicNIC(p1)
		a.ready("cp1", "p1")
		a.says(a.root("p1", "test -e /var/lib/muster/record || echo no record"), "^no record$")
		a.logsInTo("p1", map[string]bool{"alice@admin": true, "bob@admin": false, "carol@carol": false, "carol@debian": false,
			"bob@debian": true})
		a.says(a.root("p1", "ls /etc/sudoers.d | grep muster; id -nG carol; getent shadow carol | cut -d: -f2"),
			`^muster-admin\ncarol\n\*$`)
	})
	a.part("PrivateAddress", func() {
		a.says(a.root("p1", "ip -4 route get 198.51.100.1"), "src "+publicAddress)
		a.usesPrivateAddress("p1")
		a.root("p1", "kubeadm upgrade node; sed -i 's/--node-ip=[^ ]* //' /var/lib/kubelet/kubeadm-flags.env; systemctl restart kubelet")
		a.says(a.root("p1", "pgrep -ax kubelet"), "--node-ip="+a.leaseOf("p1"))
	})
	a.part("Apply", func() {
		sameKubelets := a.unchanged("pgrep -ax kubelet")
		said := a.apply(0, "-yes", "-keep", "/home/debian/.ssh/authorized_keys")
		a.lacks(said, "refused|not applied")
		sameKubelets()
		a.agrees()
	})
	a.part("NewLease", func() {
		before := a.leaseOf("p1")
		a.root("p1", "printf '[DHCPv4]\\nIAID=7\\n' >>/etc/systemd/network/01-private.network") // the server sees another client
		p1.cut(a.t)
		a.bootWithPublicNIC(p1)
		a.wait(soon, "p1 has another InternalIP", func() string { return unless(a.internalIP("p1") != before, before) })
		a.usesPrivateAddress("p1")
		a.logsInTo("p1", map[string]bool{"alice@admin": true, "bob@admin": false, "carol@carol": false})
	})
	a.part("AddedAgain", func() {
		a.lose("p1")
		a.query("delete", "node", "p1", "--ignore-not-found")
		a.change("users: ["+admin(alice+", "+bob)+", "+newDave+"]", "users")
		_, name, _ := strings.Cut(a.apply(3, "-yes"), "add -overwrite ")
		a.apply(0, "-yes", "-overwrite", strings.Fields(name)[0])
		a.boot("p2")
		a.ready("cp1", "p2")
		a.logsInTo("p2", map[string]bool{"bob@admin": true, "carol@carol": false, "bob@debian": false})
		a.says(a.internalIP("p2"), "^"+a.leaseOf("p2")+"$")
		a.lacks(a.root("p2", "pgrep -ax kubelet"), "--node-ip") // it has one IP address

		a.lacks(read(a.t, p2.path("etc/shadow")), "onlyfortests")
		a.says(a.verdict(), "p2: .*boot config")
		a.apply(0, "-yes")
		a.says(a.root("p2", "cat /etc/sudoers.d/muster-dave; getent shadow dave"), `/bin/ls\ndave:\$5\$otherfortests`)
		a.lacks(a.verdict(), "boot config")
		a.agrees()
	})
}

// fromLaunchTemplate returns a machine that boots from a copy of its pool's boot config, which no render updates.
func (a *managed) fromLaunchTemplate(pool, name string) *machine {
	a.t.Helper()
	m := a.machine(name)
	m.seed = absolute(filepath.Join(a.dir, "template-"+name))
	a.fromPool(pool, name)
	return m
}

// bootWithPublicNIC boots a machine, and makes this namespace the router of its public network.
func (a *managed) bootWithPublicNIC(m *machine) {
	a.t.Helper()
	_ = exec.Command("ip", "link", "delete", "public").Run() // the kernel may not have removed the last boot's cable yet
	m.boot(a.t)
	a.wait(soon, "the public NIC is plugged in", func() string {
		out, err := exec.Command("ip", "link", "set", "public", "up").CombinedOutput()
		return unless(err == nil, string(out))
	})
	run(a.t, "ip", "address", "add", publicRouter+"/24", "dev", "public")
}

func (a *managed) leaseOf(name string) string {
	a.t.Helper()
	return a.root(name, `ip -4 -o address show dev host0 | grep -Eo '10\.77\.0\.[0-9]+/' | tr -d /`)
}

func (a *managed) internalIP(name string) string {
	a.t.Helper()
	return a.query("get", "node", name, "-o", `jsonpath={.status.addresses[?(@.type=="InternalIP")].address}`)
}

// usesPrivateAddress checks the kubelet's and flannel's address, and that pods on cp1 and on the machine reach each other.
func (a *managed) usesPrivateAddress(name string) {
	a.t.Helper()
	lease := a.leaseOf(name)
	a.says(a.internalIP(name), "^"+lease+"$")
	a.await(soon, "^"+lease+"$", "get", "node", name, "-o", `jsonpath={.metadata.annotations.flannel\.alpha\.coreos\.com/public-ip}`)
	a.says(a.root("cp1", "nft list table inet muster"), "udp dport 8472 drop")
	for _, node := range []string{"cp1", name} {
		a.query("delete", "pod", "on-"+node, "--ignore-not-found", "--now")
		a.query("run", "on-"+node, "--image=nginx:1.28-alpine", `--overrides={"spec": {"nodeName": "`+node+`"}}`)
	}
	a.query("wait", "pod/on-cp1", "pod/on-"+name, "--for=condition=Ready", "--timeout=5m")
	for from, to := range map[string]string{"cp1": name, name: "cp1"} {
		address := a.query("get", "pod", "on-"+to, "-o", "jsonpath={.status.podIP}")
		a.query("exec", "on-"+from, "--", "busybox", "timeout", "10", "busybox", "wget", "-qO-", "http://"+address+"/")
	}
}

// logsInTo tries SSH logins to a pool's machine, each written as PERSON@USER.
func (a *managed) logsInTo(name string, logins map[string]bool) {
	a.t.Helper()
	for login, want := range logins {
		person, user, _ := strings.Cut(login, "@")
		out, err := a.sshAs(user, person, a.leaseOf(name), "true")
		if (err == nil) != want || (!want && !strings.Contains(out, "Permission denied")) {
			a.t.Errorf("%s should log in: %t, and got %v\n%s", login, want, err, out)
		}
	}
}
