//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"
)

// A machine runs a snippet of cloud-config, installs the system's updates, reboots once, and founds a cluster. gen apply
// lists a changed snippet as not applied, and keeps a file that has moved into it.
func TestApply_Snippets(t *testing.T) {
	a := newManaged(t, takesPods+"\npackages: {upgrade: true}\nfiles: [{path: /etc/moved, contents: a}]")
	source := a.newUpdateSource()
	source.publish(microcode, "2", "", nil)
	snippet := `#cloud-config
users: [{name: auditor}]
package_update: true
packages: [curl]
runcmd:
  - apt-get update && echo updated >>/etc/site
  - curl -fsSo /tmp/old.deb https://mirror.example.com/updates/` + microcode + `_1.deb && dpkg -i /tmp/old.deb
  - dpkg-query -W ` + microcode + ` >>/etc/site
  - exit
write_files:
  - {path: /etc/site, content: "written\n"}
`
	save := func(text string) { must(t, os.WriteFile(a.computer+"/site.cfg", []byte(text), 0o600)) }
	save(snippet)
	a.change("cloudConfig: [./site.cfg]")
	a.gen()
	a.up("cp1")
	a.part("FirstBoot", func() {
		a.everywhere("cat /etc/site", "^written\nupdated\n"+microcode+"\t1$")
		a.everywhere("id auditor; dpkg-query -W "+microcode, "(?s)auditor.*\t2$")
		a.everywhere("cat /var/lib/cloud/data/result.json", `"errors": \[\]`)
		a.mustSSH("alice", "cp1", "true")
		if n := strings.Count(read(t, a.machine("cp1").kept+"/console"), "updates: restarting for"); n != 1 {
			a.t.Errorf("%d reboots", n)
		}
		a.lacks(a.apply(0, "-dry-run"), "stays so|reboot")
	})
	a.part("Changed", func() {
		save(snippet + "  - {path: /etc/moved, content: a}\n")
		a.change("{}", "files")
		a.says(a.apply(1, "-yes"), "not applied: snippets")
		a.apply(0, "-yes", "-keep", "snippets")
		a.everywhere("cat /etc/moved", "^a$")
		a.lacks(a.apply(0, "-dry-run"), "stays so|snippets")
	})
}
