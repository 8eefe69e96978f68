package templates

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/syntax"
)

// gen apply borrows functions of the first boot, and no other test runs all of its steps. Whatever its scripts call is
// one of their functions, or listed here.
func TestApplyCallsOnlyWhatExists(t *testing.T) {
	t.Parallel()
	const programs = `. : apt-mark base64 basename cat cd chmod chown chpasswd cmp command continue cp ctr curl cut docker echo env exec
exit find flock getent gpasswd grep groupadd head install journalctl kubeadm kubectl kubelet ln mapfile mkdir mv
printf read readlink rendezvous restorecon return rm rmdir rpm runuser sed set sleep sort stat sync sysctl systemctl tac tail
tar timeout touch tr trap useradd usermod visudo wait yum
dpkg-query ethtool firewall-cmd grubby ip apt-get mktemp umask bash date findmnt mount realpath
apt-cache awk break df dpkg dpkg-deb du ps sha256sum uname uniq wc xargs declare mountpoint umount nsenter logger nft ss`
	apt, err := ApplyScript("apt")
	must(t, err)
	yum, err := ApplyScript("yum")
	must(t, err)
	jobs := []string{"scripts/apply.sh", "scripts/job.sh", "scripts/cluster.sh", "scripts/originals.sh", "scripts/updates.sh",
		"scripts/removal.sh"}
	for _, s := range ApplySteps {
		jobs = append(jobs, "scripts/"+s.ID()+".sh")
	}
	calls := []string{"scripts/calls.sh", "scripts/missing-downloads.sh", "scripts/updates.sh", "scripts/list-updates.sh",
		"scripts/reboot.sh", "scripts/wipe-paths.sh"}
	functions := string(ApplyCalls()) + string(PlanWipeScript())
	for script, files := range map[string][]string{string(apt) + string(yum): jobs, functions: calls} {
		for _, file := range files {
			parsed, err := syntax.NewParser().Parse(bytes.NewReader(embedded(file)), file)
			must(t, err)
			syntax.Walk(parsed, func(n syntax.Node) bool {
				call, is := n.(*syntax.CallExpr)
				if !is || len(call.Args) == 0 {
					return true
				}
				name := call.Args[0].Lit()
				if name != "" && !strings.Contains(script, "\n"+name+"() ") && !slices.Contains(strings.Fields(programs), name) {
					t.Errorf("%s calls %s", file, name)
				}
				return true
			})
		}
	}
}
