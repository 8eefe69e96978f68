//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	ownersService = "[Install]\nWantedBy=multi-user.target\n[Service]\n"
	swapsHeader   = "Filename Type Size Used Priority"
)

// inUse has a database on port 5432, Docker's apt source, and a service that enables swap at each boot. Real swap would
// be the host's, so a file covers /proc/swaps, and a script plays swapoff.
var inUse = ownerShape{layer: installedBuild + "/ufw", sshPort: 2222, files: map[string]string{
	"etc/network/interfaces": withIfupdown.files["etc/network/interfaces"],
	"etc/nftables.conf":      "table inet owner {}\n",
	"etc/apt/sources.list.d/docker.sources": "Types: deb\nURIs: https://mirror.example.com/docker\nSuites: /\n" +
		"Signed-By: /etc/apt/keyrings/mirror.asc\n",
	"etc/systemd/system/database.service": ownersService + "ExecStart=/usr/bin/socat TCP-LISTEN:5432,fork,reuseaddr /dev/null\n",
	"etc/systemd/system/owner-swap.service": "[Unit]\nBefore=kubelet.service\n" + ownersService + "Type=oneshot\nExecStart=/bin/sh -c " +
		"'(echo " + swapsHeader + "; echo /swap.img file 9 0 -2) >/run/swaps; mount --bind /run/swaps /proc/swaps'\n",
	"usr/local/sbin/swapoff": "#!/bin/sh\necho " + swapsHeader + " >/run/swaps\n",
}}

// portProbe connects to an open and a closed port of a machine until the test ends.
type portProbe struct {
	// off is true while the open port may fail to answer.
	off atomic.Bool
}

func connects(address string, limit time.Duration) bool {
	connection, err := net.DialTimeout("tcp", address, limit)
	if err == nil {
		connection.Close()
	}
	return err == nil
}

// probePorts begins a connection to the closed port every few milliseconds, so that it finds the gap of a restart.
func probePorts(t *testing.T, open, closed string) *portProbe {
	p := &portProbe{}
	var probes sync.WaitGroup
	repeat := func(pause time.Duration, probe func() string) {
		ctx, stop := context.WithCancel(t.Context())
		probes.Go(func() {
			defer stop()
			for ctx.Err() == nil {
				if problem := probe(); problem != "" {
					t.Errorf("%s: %s", time.Now().Format(time.TimeOnly), problem)
					return
				}
				time.Sleep(pause)
			}
		})
	}
	for range 4 {
		repeat(5*time.Millisecond, func() string { return unless(!connects(closed, 20*time.Millisecond), closed+" is open") })
	}
	repeat(time.Second, func() string {
		return unless(p.off.Load() || connects(open, 10*time.Second) || p.off.Load(), open+" is closed")
	})
	t.Cleanup(func() {
		p.off.Store(true)
		probes.Wait()
	})
	return p
}

// A server in use becomes a cluster. It has an active ufw and nftables.service, Docker's apt source, sshd on port 2222, swap,
// and users with passwords. A rule that would block the API, a wrong package name, a power cut and a failed kubeadm come first.
// From outside, SSH answers and the database's port is closed throughout, also during gen apply and a reboot. A user who
// leaves the spec keeps what they had before. After kubeadm reset, the script refuses.
func TestInstalled_InUse(t *testing.T) {
	s := newInstalled(t, takesPods+firewallForOwner)
	site := http.NewServeMux()
	site.Handle("/", s.site.files)
	site.Handle("/docker/", http.StripPrefix("/docker", http.FileServer(http.Dir(applyBuild+"/mirror/debian"))))
	s.site.files = site
	s.change(fmt.Sprintf(`packages: {repositories: [{name: docker, suite: /, baseURL: "https://mirror.example.com/docker",
  gpgKeys: [{url: "https://mirror.example.com/docker/Release.key", fingerprint: %q}]}]}
commands: {before: ['P=2200; echo "Port $P" >/etc/ssh/sshd_config.d/command.conf && systemctl reload ssh']}`,
		trimmed(t, applyBuild+"/mirror/debian/FINGERPRINT")), "kubernetes.patches.KubeletConfiguration.failSwapOn")
	s.add("cp1", inUse)
	at := func(port string) string { return net.JoinHostPort(nodeAddress("cp1"), port) }
	s.root("cp1", `chmod 755 /usr/local/sbin/swapoff; useradd -m -G sudo ops; echo ops:`+ownerPassword+` | chpasswd
runuser -u ops -- sh -ec 'umask 077; cd /home/ops; mkdir .ssh; echo "$0" >.ssh/authorized_keys' '`+ownerKey+`'
systemctl enable --now database owner-swap nftables; apt-get update --error-on=any`)
	s.wait(soon, "the database answers", func() string { return unless(connects(at("5432"), time.Second), "it does not") })
	s.root("cp1", "ufw logging off; ufw allow 2222/tcp; ufw --force enable")
	probe := probePorts(t, at("2222"), at("5432"))
	restart := func(end func(*machine, testing.TB)) {
		probe.off.Store(true)
		end(s.machine("cp1"), s.t)
		s.machine("cp1").boot(s.t)
		s.awaitSSH("cp1")
		probe.off.Store(false)
	}
	ownersState := s.unchanged(listOwnersState + "\ngetent shadow ops; id ops; cat /home/ops/.ssh/authorized_keys")
	const flags = confirmed + " --in-use"

	s.part("RuleThatStays", func() {
		const rule = " INPUT -p tcp --dport 6443 -j DROP"
		s.gen()
		s.root("cp1", "iptables-legacy -A"+rule)
		s.says(s.install(1, "cp1", flags), "(?s)- 6443/tcp.*system.firewall does not remove these rules")
		s.root("cp1", "iptables-legacy -D"+rule)
	})
	s.part("Typo", func() {
		defer s.saveSpec()()
		s.change("packages: {extra: [no-such-package]}")
		s.gen()
		s.says(s.install(0, "cp1", flags), "(?s)comment out https://mirror.example.com/docker.*SSH on port 2222 from any address.*"+
			"disable ufw.service, once.*disable swap.*block port 5432")
		s.wait(soon, "the package is not found", func() string { return s.machine("cp1").hasSaid("correct its name or version") })
		s.root("cp1", "ufw status | grep 'Status: active'; apt-get indextargets | grep example.com/docker")
		restart((*machine).cut)
	})
	s.part("KubeadmFails", func() {
		defer s.saveSpec()()
		s.change(`kubernetes: {apiServer: {extraArgs: {etcd-servers: "https://127.0.0.1:2397"}}}
files: [{path: /etc/kubernetes/manifests/.first, contents: text}]`)
		s.gen()
		// The unit of a ufw that was installed since the last boot is inactive, although its rules are loaded.
		s.root("cp1", `cd /run/systemd/system; mkdir ufw.service.d; printf '[Service]\nExecStop=\n' >ufw.service.d/stay.conf
systemctl daemon-reload; systemctl stop ufw`)
		s.install(0, "cp1", flags)
		s.wait(patience, "etcd runs", func() string { return s.root("cp1", "pgrep -x etcd >/dev/null || echo it does not") })
		s.root("cp1", "ufw status | grep inactive; systemctl is-enabled nftables | grep disabled; ! nft list table inet owner")
	})
	withoutOps := s.saveSpec()
	const second = "files: [{path: /etc/kubernetes/manifests/.second, contents: text}]"
	s.part("Correction", func() {
		s.change(second + fmt.Sprintf("\nusers: [{name: ops, groups: [sudo, adm], sshAuthorizedKeys: [%q, %q]}]",
			ownerKey, trimmed(t, s.dir+"/bob.pub")))
		s.gen()
		s.says(s.install(0, "cp1", flags), "undo the unfinished kubeadm")
		s.isCluster("cp1")
		s.root("cp1", "cd /etc/kubernetes/manifests; test -e .second -a ! -e .first; apt-get update --error-on=any")
		s.mustOnComputer(0, "ssh -p 2200 "+login("cp1")+" true")
	})
	s.part("Apply", func() {
		s.root("cp1", "echo Port 2300 >/etc/ssh/sshd_config.d/command.conf; systemctl reload ssh")
		withoutOps()
		s.change(second + "\nsystem: {firewallPorts: [8080/tcp]}")
		s.says(s.apply(1, "-yes"), "(?s)ops stays in the group sudo.*ops keeps a password.*not applied: [^\n]*of the owner of ops")
		s.mustOnComputer(0, "ssh -p 2300 "+login("cp1")+" true")
		s.lacks(s.root("cp1", "nft list table inet muster"), "dport 2200")
	})
	s.part("Reboot", func() {
		restart((*machine).stop)
		s.healthy()
		s.says(s.root("cp1", "cat /proc/swaps"), "^"+swapsHeader+"$")
		ownersState()
	})
	s.part("Reset", func() {
		s.root("cp1", "kubeadm reset --force")
		s.says(s.install(1, "cp1", flags), "was reset.*Reinstall its OS")
	})
	probe.off.Store(true)
}
