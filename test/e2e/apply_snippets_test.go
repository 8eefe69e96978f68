//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"
)

// A machine runs a team's cloud-config, installs OS updates, reboots once, and founds a cluster. It ignores the snippet's
// host name, reboot and containerd configuration, and its firewall opens the snippet's SSH port. gen apply lists a changed
// snippet as not applied, and keeps a file that has moved into it.
func TestApply_Snippets(t *testing.T) {
	a := newManaged(t, takesPods+`
packages: {upgrade: true}
system: {firewall: ports}
files: [{path: /etc/moved, contents: a}]`)
	source := a.newUpdateSource()
	source.publish(microcode, "2", "", nil)
	snippet := `#cloud-config
hostname: web-1
fqdn: web-1.example.com
manage_etc_hosts: true
power_state: {mode: reboot}
users: [{name: auditor}]
package_update: true
packages: [curl]
runcmd:
  - apt-get update && echo updated >>/etc/site
  - curl -fsSo /tmp/old.deb https://mirror.example.com/updates/` + microcode + `_1.deb && dpkg -i /tmp/old.deb
  - dpkg-query -W ` + microcode + ` >>/etc/site
  - mkdir -p /etc/containerd && echo '# of the team' >/etc/containerd/config.toml
  - exit
write_files:
  - {path: /etc/hostname, content: web-1}
  - {path: /etc/ssh/sshd_config.d/10-site.conf, content: "Port 2222\n"}
  - {path: /etc/site, content: "written\n"}
`
	save := func(text string) { must(t, os.WriteFile(a.computer+"/site.cfg", []byte(text), 0o600)) }
	save(snippet)
	a.change("cloudConfig: [./site.cfg]")
	warnings := a.gen()
	for _, key := range []string{"hostname", "fqdn", "manage_etc_hosts", "power_state", "runcmd"} {
		a.says(warnings, `site.cfg:\d+:\d+: warning: `+key)
	}
	a.up("cp1")
	a.part("FirstBoot", func() {
		a.everywhere("cat /etc/site", "^written\nupdated\n"+microcode+"\t1$")
		a.everywhere("id auditor; dpkg-query -W "+microcode, "(?s)auditor.*\t2$")
		a.everywhere("cat /var/lib/cloud/data/result.json", `"errors": \[\]`)
		a.everywhere("hostname; cat /etc/hostname", "^cp1\ncp1$")
		a.lacks(a.root("cp1", "cat /etc/hosts /etc/containerd/config.toml"), "web-1|of the team")
		a.everywhere("containerd config dump", "SystemdCgroup = true")
		a.acceptsSSHOn2222()
		if n := strings.Count(read(t, a.machine("cp1").kept+"/console"), "updates: restarting for"); n != 1 {
			a.t.Errorf("%d reboots", n)
		}
		a.lacks(a.apply(0, "-dry-run"), "drift is kept|reboot")
	})
	a.part("Changed", func() {
		save(snippet + "  - {path: /etc/moved, content: a}\n")
		a.change("{}", "files")
		a.says(a.apply(1, "-yes"), "not applied: snippets")
		a.apply(0, "-yes", "-keep", "snippets")
		a.everywhere("cat /etc/moved", "^a$")
		a.acceptsSSHOn2222()
		a.lacks(a.apply(0, "-dry-run"), "drift is kept|snippets")
	})
}

// acceptsSSHOn2222 logs in to cp1, whose firewall has to drop what it does not list.
func (a *managed) acceptsSSHOn2222() {
	a.t.Helper()
	a.says(a.root("cp1", "nft list table inet muster"), "policy drop")
	run(a.t, "ssh", "-F", "none", "-p", "2222", "-i", a.computer+"/alice", "-o", "BatchMode=yes", "-o", "ConnectTimeout=60",
		"-o", "IdentityAgent=none", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
		"admin@"+nodeAddress("cp1"), "true")
}
