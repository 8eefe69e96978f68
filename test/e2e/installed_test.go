//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

const firewallForOwner = "system: {firewall: ports}\n"

// The commands of docs/boot/installed.md make a cluster of two installed machines over SSH: one with a provider's cloud-init
// and netplan, and one with ifupdown and sshd on port 2222. Each refusal leaves the worker unchanged, and a wrong package
// name is corrected. The owner's network, host keys and passwords survive a reboot. The cluster then has no drift, and
// takes an upgrade and the removal of the worker.
func TestInstalled_Cluster(t *testing.T) {
	s := newInstalled(t, takesPods+firewallForOwner)
	s.add("cp1", fromProvider)
	s.add("w1", withIfupdown)
	// gen apply would report a key that only the machine has.
	s.writeSpec(strings.Replace(trimmed(t, s.spec()), trimmed(t, s.dir+"/bob.pub"), ownerKey, 1))
	ownersState := s.unchanged(listOwnersState)
	page := runbookBlocks(t, "boot/installed.md", 2)
	loop := strings.ReplaceAll(page[0], "192.168.31.", "10.77.0.")
	s.holdAfterBoot()

	s.part("Refusals", s.refusesWrongMachines)
	s.part("Typo", func() {
		restore := s.saveSpec()
		s.change("worker: {packages: {extra: [no-such-package]}}")
		s.gen()
		s.says(s.install(0, "w1", ""), `(?s)hostname to w1.*replace /etc/hosts.*nas\.example\.com.*password stays.*disable swap`)
		s.wait(soon, "the package is not found", func() string { return s.machine("w1").hasSaid("no-such-package") })
		restore()
	})
	s.part("Page", func() {
		s.says(s.mustOnComputer(0, loop), "(?s)disable cloud-init.*cp1 has its boot config.*w1 has its boot config")
		s.isCluster("cp1", "w1")
		s.mustOnComputer(0, page[1])
		s.hasNoCopyOfCredential("w1")
		s.everywhere("ls /home/admin", "^$")
		ownersState()
	})
	s.part("Again", func() {
		untouched := s.unchanged(listFiles + listServers)
		s.says(s.mustOnComputer(0, loop), "(?s)already has this boot config.*already has this boot config")
		defer s.saveSpec()()
		s.change("system: {timezone: Asia/Tokyo}")
		s.gen()
		s.says(s.install(1, "cp1", "--hostname=cp1"), "has joined the cluster.*gen apply")
		s.says(s.install(1, "w1", "--hostname=w1"), "has joined the cluster.*gen apply")
		untouched()
	})
	s.part("Reboot", func() {
		s.gen()
		s.restart((*machine).stop, "cp1", "w1")
		s.runs(olderVersion)
		ownersState()
		for _, name := range s.on() {
			s.says(s.mustOnComputer(0, "ssh -t "+login(name)+" sudo uname -n"), "(?m)^"+name+"$")
		}
		s.everywhere("grep -c api.e2e.muster /etc/hosts; nft list table inet muster", "(?s)^1\n.*policy drop")
		s.lacks(s.command(0, "apply", "-dry-run"), "drift")
	})
	s.part("Upgrade", func() {
		s.setVersion(newerVersion)
		s.apply(0, "-yes")
		s.runs(newerVersion)
	})
	s.part("Remove", func() {
		s.gen()
		s.mustOnComputer(0, "cp out/nodes/w1/install.sh removed.sh")
		s.command(0, "remove", "-yes", "w1")
		s.says(s.mustOnComputer(1, "scp removed.sh "+login("w1")+": && ssh -t "+login("w1")+" sudo bash removed.sh"), "has retired")
		ownersState()
	})
}

// refusesWrongMachines triggers each refusal on w1, and checks that it changes nothing.
func (s *installed) refusesWrongMachines() {
	const script = "bash install.sh " + confirmed
	const sleeper = "cp /usr/bin/sleep /run/%s; systemd-run -qG --unit=sleeper -p Type=exec /run/%[1]s 1000"
	const forwarder = "systemd-run -qG --unit=sleeper socat TCP-LISTEN:443,fork,reuseaddr TCP:127.0.0.1:2222\n" +
		"until ss -ltn | grep -q :443; do sleep 0.2; done"
	const trustsNodes = "firewallTrusted: [10.77.0.11/32, 10.77.0.21/32]"
	for _, c := range []struct {
		settings    string // of the spec
		node        string // settings of w1
		setUp, undo string // as root on the machine
		command     string
		port        string // of the connection, if it is not sshd's
		says        string
	}{
		{command: "bash install.sh --hostname=web2", says: "hostname is web1, not 'web2'"},
		{command: `sh -c "'bash install.sh </dev/null'"`, says: "no terminal"},
		{command: `sh -c "'cat install.sh | bash'"`, says: "copy this file to the machine"},
		{command: "sh install.sh", says: "run: sudo bash install.sh"},
		{command: "-u admin " + script, says: "needs root"},
		{command: `sh -c "'truncate -s 5000 install.sh; ` + script + `'"`, says: "incomplete"},
		{command: `sh -c "'truncate -s -1 install.sh; ` + script + `'"`, says: "incomplete"},
		{command: `sh -c "'sed -i s/$/\\\\r/ install.sh; ` + script + `'"`, says: "incomplete or was edited"},
		{node: "address: 10.77.0.22", says: "for w1 at 10.77.0.22, but web1 has 10.77.0.21"},
		{node: "architecture: arm64", says: "for arm64, and this machine is amd64"},
		{node: "profile: ubuntu2404-containerd", says: "this system is debian-12"},
		{settings: "system: {" + trustsNodes + ", firewallFrom: [198.51.100.0/24, '2001:db8::/32']}", says: "connection from " + gateway},
		{settings: "files: [{path: /etc/ssh/sshd_config.d, contents: text}]", says: "is a directory"},
		{settings: `files: [{path: /etc/sudoers.d/mine, mode: "0440", contents: "Defaults no_such_setting\n"}]`, says: "sudo rejects"},
		{settings: `kubernetes: {networking: {podSubnet: "10.244.0.0/16,fd00:1::/56", serviceSubnet: "10.96.0.0/12,fd00:2::/112"}}`,
			setUp: "ip -6 route add default via fe80::1 dev host0 proto ra", undo: "ip -6 route delete default",
			says: "lose its IPv6 route"},
		{settings: `files: [{path: /etc/ssh/sshd_config.d/mine.conf, contents: "PermitRootLogn no\n"}]`, says: "sshd would not start"},
		{setUp: "usermod -L admin; echo 'admin ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/90-provider",
			undo: "usermod -U admin; rm /etc/sudoers.d/90-provider", says: "admin would have no password, and could no longer use sudo"},
		{setUp: forwarder, undo: "systemctl stop sleeper", says: `(?s)socat listens on port 443.*block port 443/tcp \(socat\).*--in-use`},
		{setUp: forwarder, undo: "systemctl stop sleeper", port: "443", says: "through a forwarder or VPN.* 443/tcp"},
		{settings: "files: [{path: /etc/issue/mine, contents: text}]", says: "/etc/issue is a file"},
		{setUp: "mkdir /etc/kubernetes; touch /etc/kubernetes/kubelet.conf", undo: "rm -r /etc/kubernetes", says: "kubelet.conf"},
		{setUp: "touch /var/lib/etcd/db", undo: "rm /var/lib/etcd/db", says: "/var/lib/etcd/db"},
		{setUp: "mkdir /var/lib/rancher; touch /var/lib/rancher/k3s", undo: "rm -r /var/lib/rancher", says: "rancher/k3s"},
		{setUp: "mkdir /etc/muster; touch /etc/muster/node.conf", undo: "rm -r /etc/muster", says: "booted from a boot config"},
		{setUp: fmt.Sprintf(sleeper, "k3s-server"), undo: "systemctl stop sleeper", says: "the process k3s-server"},
		{setUp: fmt.Sprintf(sleeper, "postgres"), undo: "systemctl stop sleeper", says: "(?s)a database runs.*--in-use"},
		{setUp: "systemd-run -qG --unit=sleeper unshare --pid --fork --kill-child sleep 1000",
			undo: "systemctl kill -s KILL sleeper", says: "(?s)containers run.*--in-use"},
		{setUp: "systemd-run -qG --no-block --unit=cloud-final -p Type=oneshot sleep 1000", undo: "systemctl stop cloud-final",
			says: "cloud-init is still running"},
	} {
		restore := s.saveSpec()
		s.change(cmp.Or(c.settings, "{}"))
		s.changeNode("w1", cmp.Or(c.node, "{}"))
		s.gen()
		s.root("w1", c.setUp)
		untouched := s.unchanged(listDisk)
		commands := delivery("w1", cmp.Or(c.command, script))
		if c.port != "" {
			commands = strings.Replace(commands, "ssh -t", "ssh -t -p "+c.port, 1)
		}
		out := s.mustOnComputer(1, commands)
		s.says(out, "nothing was changed")
		s.says(out, c.says)
		untouched()
		s.root("w1", c.undo)
		restore()
	}
}

// pauseScript stops install.sh before the first command that matches the pattern in /run/pause, until that file is gone.
const pauseScript = `unset BASH_ENV; set -T; PAUSE=$(</run/pause)
trap 'if [[ -e /run/pause && "$BASH_COMMAND ${path:-}" == $PAUSE ]]; then
  : >/run/paused; while [[ -e /run/pause ]]; do sleep 0.1; done
fi' DEBUG
`

// interrupt starts w1's script, and lets something happen when it has reached a command.
func (s *installed) interrupt(pattern string, happen func(hangUp func())) {
	s.t.Helper()
	must(s.t, os.WriteFile(s.machine("w1").path("pause.sh"), []byte(pauseScript), 0o644))
	s.root("w1", "rm -f /run/paused; echo '"+pattern+"' >/run/pause")
	ctx, hangUp := context.WithCancel(s.t.Context())
	defer hangUp()
	end := s.startOnComputer(ctx, delivery("w1", "BASH_ENV=/pause.sh bash install.sh "+confirmed), "")
	s.wait(soon, "the script reaches "+pattern, func() string { return s.root("w1", "test -e /run/paused || echo it has not") })
	happen(func() {
		hangUp()
		end()
	})
}

// The script of a worker with ifupdown is interrupted by power cuts and a lost connection, and the same command finishes
// the job. A corrected script undoes what has left the spec, and another cluster's script is refused. The worker then joins
// a control plane that has booted with cloud-init.
func TestInstalled_Repeats(t *testing.T) {
	s := newInstalled(t, takesPods+firewallForOwner)
	s.add("w1", withIfupdown)
	ownersState := s.unchanged(listOwnersState)
	const hash = "$6$testonly$1Cqy1gBd3Fq0nR6OeXY4mZz3hU0n6n9z5v1l8Jf1o3o0k2c5m8p1r4t7w0z3B6E9H2K5N8Q1T4W7Z0c3f6i9l/"
	const hostile = "$(touch /ran) `touch /ran` '; touch /ran; '"
	const unit = `[Service]\nExecStart=/bin/sleep 1000\n[Install]\nWantedBy=multi-user.target\n`
	carol := trimmed(t, s.dir+"/carol.pub")
	correct := s.saveSpec()
	s.change(fmt.Sprintf(`worker:
  users:
    - {name: admin, groups: [adm], passwordHash: %[1]q, sshAuthorizedKeys: [%[2]q]}
    - {name: ops, passwordHash: %[1]q, sshAuthorizedKeys: [%[2]q]}
  files: [{path: /etc/issue, contents: %[3]q}, {path: /etc/mine/new, contents: "exit\n%[4]s\n", owner: ops}]
  system: {mounts: [{device: tmpfs, path: /srv/data, fsType: tmpfs}]}
  units: [{name: mine.service, enabled: true, contents: "%[5]s"}, {name: owner.service, enabled: false}]`,
		hash, carol+" "+hostile, hostile, hostile, unit))
	s.root("w1", "printf '"+unit+"' | tee /etc/systemd/system/{owner,kept}.service; systemctl enable --now owner kept")
	s.gen()
	issue := s.root("w1", "cat /etc/issue")
	const given = `cat /etc/issue /etc/mine/* 2>&1 || :; echo; systemctl is-active mine.service || :; id -nG admin
getent shadow ops | cut -d: -f2; cat /home/{admin,ops}/.ssh/authorized_keys | grep -c carol || :; test ! -e /ran`

	s.part("PowerCuts", func() {
		for _, point := range []string{"commit install/identity*", "cp -Pp*", "join_group*", "rename_synced*/etc/hosts", "chown*/grant",
			"edit_keys*", "hostnamectl*", "commit install/checksum*", `systemctl enable "$START"*`} {
			s.interrupt(point, func(hangUp func()) {
				s.machine("w1").cut(s.t)
				hangUp()
			})
			s.boot("w1")
			s.awaitSSH("w1")
			s.says(s.root("w1", "systemctl is-active muster-prepare.service || :"), "^inactive$")
			ownersState()
		}
	})
	s.part("LostConnection", func() {
		s.interrupt("hostnamectl*", func(hangUp func()) { hangUp() })
		s.root("w1", "rm /run/pause")
		s.install(0, "w1", confirmed)
		s.awaitsRendezvous("w1")
		s.says(s.root("w1", given), `^\$\(touch /ran\).*exit\n.*\n\nactive\nadmin adm sudo\n\$6\$testonly.*\n2$`)
		s.says(s.root("w1", "systemctl is-enabled owner.service || :"), "^disabled$")
		s.hasNoCopyOfCredential("w1")
		ownersState()
	})
	s.part("SameFile", func() {
		untouched := s.unchanged(listDisk + "\nsystemctl show -p InvocationID muster-prepare muster-bootstrap")
		s.says(s.install(0, "w1", ""), "already has this boot config")
		untouched()
		s.hasNoCopyOfCredential("w1")
	})
	s.part("OtherCluster", func() {
		untouched := s.unchanged(listDisk)
		s.mustOnComputer(0, "mkdir other && cd other && cp ../cluster.yaml . && gen render")
		s.says(s.mustOnComputer(1, "cd other && "+delivery("w1", "bash install.sh --hostname=w1")), "with other secrets")
		untouched()
	})
	s.part("Correction", func() {
		correct()
		s.change("worker: {system: {mounts: [{device: tmpfs, path: /srv/data, fsType: tmpfs, options: [size=10m]}]}}")
		s.change(`worker: {units: [{name: kept.service, enabled: true, contents: "` + strings.Replace(unit, "1000", "2000", 1) + `"}]}`)
		s.gen()
		s.root("w1", "echo 10.77.0.51 later >>/etc/hosts")
		s.root("w1", "cp /usr/bin/sleep /run/postgres; systemd-run -qG --unit=sleeper /run/postgres 1000")
		s.says(s.install(0, "w1", "--hostname=w1 --in-use"), "(?s)undo from the earlier install.sh: file /etc/issue.*a database runs")
		s.awaitsRendezvous("w1")
		if got := s.root("w1", given); !strings.HasPrefix(got, issue) || !strings.HasSuffix(got, "inactive\nadmin sudo\n*\n0") {
			s.t.Errorf("the machine still has settings of the earlier script:\n%s", got)
		}
		s.root("w1", "grep later /var/lib/muster/install/edited/etc/hosts; systemctl is-active owner.service")
		s.root("w1", "findmnt /srv/data | grep size=10240k; pgrep -fx '/bin/sleep 2000'")
		s.root("w1", "test ! -e /etc/mine/new -a ! -e /etc/systemd/system/mine.service")
		ownersState()
	})
	s.part("UndoKeepsLogins", func() {
		const dropIn, ledger = "/etc/ssh/sshd_config.d/extra.conf", "/var/lib/muster/install/ledger"
		const flags = "--hostname=w1 --in-use"
		s.root("w1", "echo Port 2300 >"+dropIn)
		withoutFile := s.saveSpec()
		s.change(`worker: {files: [{path: ` + dropIn + `, contents: "# no port\n"}]}`)
		s.gen()
		s.install(0, "w1", flags)
		s.awaitsRendezvous("w1")
		withoutFile()
		s.gen()
		s.says(s.install(0, "w1", flags), "allow SSH on port 2300")
		s.awaitsRendezvous("w1")
		s.mustOnComputer(0, "ssh -p 2300 "+login("w1")+" true")
		s.change("system: {timezone: Asia/Tokyo}") // the same script would have nothing to do
		s.gen()

		// The ledger now says that admin's password is from an earlier script, so the undo would remove it.
		s.root("w1", "echo password admin $(getent shadow admin | cut -d: -f2 | sha256sum | cut -c1-16) >>"+ledger)
		s.says(s.install(1, "w1", flags), "admin would have no password")
		s.root("w1", "sed -i '/^password admin /d' "+ledger)
		s.install(0, "w1", flags)
		ownersState()
	})
	s.part("Mixed", func() {
		s.boot("cp1")
		s.isCluster("cp1", "w1")
		s.nightly(true)
	})
}

// An installed machine with dnf and NetworkManager becomes a cluster, and keeps its network across a reboot. The script
// refuses to start a firewalld whose zone would block SSH. The machine is Debian 12 under the name of Rocky Linux 9.
func TestInstalled_Dnf(t *testing.T) {
	s := newInstalled(t, takesPods+"system: {firewall: ports}")
	s.change("profile: el9-containerd", "packages.repositories")
	const older = applyBuild + "/older/layer/opt/images"
	site := http.NewServeMux()
	site.Handle("/v2/", registryOf(t, older+"/node.tar", older+"/control-plane.tar"))
	site.Handle("/stable:/", http.StripPrefix("/stable:", http.FileServer(http.Dir(installedBuild+"/rpms"))))
	s.site.files = site
	s.setRPMSources(installedBuild+"/rpms", olderVersion)
	s.add("cp1", likeRocky)
	ownersState := s.unchanged(listOwnersState)

	s.part("Firewalld", func() {
		s.gen()
		s.root("cp1", "firewall-offline-cmd --remove-service-from-zone=ssh")
		s.says(s.install(1, "cp1", confirmed), "would block SSH on port 22")
	})
	s.part("DualStack", func() {
		defer s.saveSpec()()
		s.change(`kubernetes: {networking: {podSubnet: "10.244.0.0/16,fd00:1::/56", serviceSubnet: "10.96.0.0/12,fd00:2::/112"}}`)
		s.gen()
		s.says(s.install(1, "cp1", confirmed), "no IPv6 default route")
	})
	s.part("Install", func() {
		s.change("system: {firewall: disabled}")
		s.gen()
		s.install(0, "cp1", "")
		s.isCluster("cp1")
		s.root("cp1", "rpm -q kubelet sudo")
	})
	s.part("Reboot", func() {
		s.restart((*machine).stop, "cp1")
		s.healthy()
		s.awaitSSH("cp1")
		ownersState()
		s.nightly(true)
	})
}
