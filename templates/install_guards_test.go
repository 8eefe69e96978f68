package templates

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/syntax"
)

// installGuard is a state of a machine, and the answer of install.sh to it.
type installGuard struct {
	// state is shell code that runs just before main, in the machine's root directory. It changes the machine, the
	// script's settings or a stand-in of testdata/install/machine.sh.
	state string
	// says is a pattern for the output.
	says string
	// files are more files of the spec, by path.
	files map[string]string
	// command runs the script, if that is not done in the usual way.
	command string
}

// The states that an earlier install.sh has left.
const (
	delivered  = "delivered; "
	unfinished = delivered + "touch var/lib/muster/{kept,join.started}; file var/lib/kubelet/config.yaml; "
	joinedNode = delivered + "touch var/lib/muster/join.done; file etc/kubernetes/kubelet.conf; "
	wiped      = `file "$(held_off kubelet.service)"; file var/lib/muster/wiped first; file etc/kubernetes/audit/policy.yaml; `
	sameScript = `echo "$CHECKSUM" >"$INSTALL/checksum"; `
)

// noFirewallField has the settings of a spec without system.firewall.
const noFirewallField = "FIREWALL_MANAGER= KNOWN_FIREWALLS=(ufw.service firewalld.service); "

// blocksEtcd stands in for the packets, which TestInstallJudgesTheLoadedRules sends.
const blocksEtcd = "filter_rules=':INPUT DROP [0:0]'; blocked_traffic() { echo blocked 2379/tcp; }"

var (
	dualStackFiles = map[string]string{"/usr/local/lib/muster/node-addresses.sh": ""}
	sudoFiles      = map[string]string{"/etc/sudoers.d/muster-admin": "admin ALL=(ALL) ALL"}
)

var installRefusals = map[string]installGuard{
	"from a pipe":       {command: "bash <install.sh", says: "copy this file to the machine"},
	"truncated":         {command: "truncate -s -1 install.sh; bash install.sh", says: "incomplete or was edited"},
	"not root":          {state: "user_id=1000", says: "needs root"},
	"no systemd":        {state: "rmdir run/systemd/system", says: "has not booted with systemd"},
	"a missing program": {state: `command() { [[ $2 != ss ]]; }`, says: "needs the program ss"},
	"another address":   {state: "ADDRESSES=(192.0.2.22)", says: "for w1 at 192.0.2.22, but web1 has 192.0.2.21"},
	"an unknown OS":     {state: ": >etc/os-release", says: "which OS"},
	"another OS":        {state: "OS_RELEASES=(ubuntu-24.04)", says: "this system is debian-12"},
	"another CPU":       {state: "NODE_ARCHITECTURE=arm64", says: "for arm64, and this machine is amd64"},

	"retired":         {state: `file "$(held_off kubelet.service)"`, says: "gen remove has retired"},
	"just wiped":      {state: wiped + "file proc/sys/kernel/random/boot_id first", says: "Reboot it first"},
	"a boot config":   {state: "file etc/muster/node.conf", says: "has booted from a boot config"},
	"other secrets":   {state: delivered + `echo w1 shop other >"$INSTALL/identity"`, says: "with other secrets"},
	"another node":    {state: delivered + `echo w2 shop >"$INSTALL/identity"`, says: "is w2 of the cluster shop"},
	"a joined worker": {state: joinedNode, says: "has joined the cluster"},
	"the founder": {state: delivered + "touch var/lib/muster/{init.done,kept}; file etc/kubernetes/kubelet.conf",
		says: "has joined the cluster"},
	"a join that only the rendezvous has noted": {
		state: unfinished + `file etc/kubernetes/kubelet.conf; file var/lib/muster/rendezvous.agent/state.json '{"joinRan": true}'`,
		says:  "has joined the cluster"},
	"a join that only the kubelet has noted": {
		state: unfinished + "file etc/kubernetes/kubelet.conf; file var/lib/kubelet/pki/kubelet-client-current.pem; curl() { echo ok; }",
		says:  "has joined the cluster"},
	"reset":                      {state: joinedNode + "rm etc/kubernetes/kubelet.conf", says: "was reset.*Reinstall its OS"},
	"reset, and the same script": {state: joinedNode + sameScript + "rm etc/kubernetes/kubelet.conf", says: "was reset"},
	"etcd's data":                {state: "file var/lib/etcd/member/db", says: "is or was in a Kubernetes cluster.*etcd/member/db"},
	"k3s":                        {state: "file proc/9/comm k3s-server", says: "the process k3s-server"},
	"kubeadm of somebody else":   {state: delivered + "file etc/kubernetes/admin.conf", says: "is or was in a Kubernetes cluster"},
	"an unreadable directory":    {state: "mkdir var/lib/etcd; find() { false; }", says: "search for traces of Kubernetes has failed"},

	"cloud-init runs":        {state: "queued='7 cloud-final.service start running'", says: "cloud-init is still running"},
	"systemd does not reply": {state: "systemctl() { false; }", says: "does not say whether cloud-init"},
	"no IPv6":                {files: dualStackFiles, state: "ipv6_routes() { false; }", says: "has no IPv6\\."},
	"no IPv6 route":          {files: dualStackFiles, state: "active=NetworkManager.service", says: "no IPv6 default route"},
	"an advertised route": {files: dualStackFiles, says: "eth0 would lose its IPv6 route",
		state: "ipv6_routes() { echo default via fe80::1 dev eth0 proto ra metric 9; }; file proc/sys/net/ipv6/conf/eth0/accept_ra 1"},
	"a directory in the way": {files: map[string]string{"/etc/ssh": ""}, state: "mkdir etc/ssh", says: "/etc/ssh is a directory"},
	"a file in the way":      {files: map[string]string{"/etc/hosts/mine": ""}, says: "/etc/hosts is a file"},

	"a wrong sshd_config": {files: map[string]string{"/etc/ssh/sshd_config.d/mine.conf": "Prot 22"},
		state: `sshd() { if [[ $staged ]]; then echo Bad option >&2 && false; fi; }`, says: "sshd would not start: Bad option"},
	"no mount namespace": {files: sudoFiles, state: "with_new_login_files() { false; }", says: "allows no mount namespace"},
	"a wrong sudo rule":  {files: sudoFiles, state: "mkdir etc/sudoers.d; visudo() { false; }", says: "sudo rejects .*muster-admin"},
	"sudo is lost": {files: sudoFiles, state: `hash='!'; runuser() { [[ ! $staged ]]; }`,
		says: "admin would have no password, and could no longer use sudo"},

	"rules that block the node":    {state: noFirewallField + blocksEtcd, says: "(?s)- 2379/tcp.*Set system.firewall to ports"},
	"rules that ports would leave": {state: blocksEtcd, says: "(?s)- 2379/tcp.*does not remove these rules"},
	"rules that cannot be copied": {state: "filter_rules=':INPUT DROP [0:0]'; blocked_traffic() { echo No such set; false; echo; }",
		says: "cannot be tested: No such set\nFix"},
	"firewalld without nft": {state: noFirewallField + `active=firewalld.service; command() { [[ $2 != nft ]]; }`,
		says: "needs the program nft"},
	"a firewall that a correction would restore": {state: noFirewallField + delivered + `add_to_ledger "disabled ufw"`,
		says: "ufw is off, and would start later"},

	"no list of ports":       {state: `ss() { [[ $1 != -ltnp* ]]; }`, says: "ports of the SSH server.*cannot be listed"},
	"no list of connections": {state: `connection=; ss() { [[ $1 != -tn ]]; }`, says: "cannot list the SSH connections"},
	"no list behind a VPN": {state: `link=POINTOPOINT; ss() { [[ ${FUNCNAME[*]} != *check_way_in* ]]; }`,
		says: "cannot list the listening ports"},
	"a forwarder": {state: "connection='127.0.0.1 9 127.0.0.1 22'; listens 443 socat",
		says: `forwarder or VPN.* 443/tcp \(socat\)`},
	"another network":    {state: "ALLOWED_NETWORKS=(203.0.113.0/24)", says: "block your SSH connection from 198.51.100.7"},
	"another SSH server": {state: "connection='198.51.100.7 9 192.0.2.21 3022'", says: "block SSH on port 3022"},
	"a zone without SSH": {state: "FIREWALL_MANAGER=firewalld; firewall-offline-cmd() { false; }", says: "block SSH on port 22"},

	"a web server":          {state: "listens 80 nginx", says: "(?s)nginx listens on port 80.*block port 80/tcp.*--in-use"},
	"a database":            {state: "file proc/9/comm postgres; file proc/9/status 'Uid: 99'", says: "(?s)a database runs.*--in-use"},
	"a container":           {state: "file proc/9/status 'NSpid: 9 1'", says: "(?s)containers run.*--in-use"},
	"a port that is closed": {state: unfinished + "listens 80 nginx", says: "(?s)block port 80/tcp.*--in-use"},
	"no list of workloads": {state: `ss() { [[ ${FUNCNAME[*]} != *check_workloads* ]]; }`,
		says: "search for workloads has failed"},
	"no terminal":      {command: "bash install.sh", says: "no terminal"},
	"no answer":        {command: "script -qec 'bash install.sh' /dev/null", state: "unanswered", says: "was not confirmed"},
	"another hostname": {command: "bash install.sh --hostname=web2", says: "hostname is web1, not 'web2'"},
}

var installAcceptances = map[string]installGuard{
	"a clean machine": {says: "hostname to w1"},
	"in use, with consent": {state: "listens 80 nginx", command: "bash install.sh --hostname=web1 --in-use",
		says: "nginx listens on port 80"},
	"sshd on another port": {state: "sshd_port=2222 connection='198.51.100.7 9 192.0.2.21 2222'; listens 2222 sshd",
		says: "allow SSH on port 2222 from any address; system.firewallFrom"},
	"a public SSH port": {state: "ALLOWED_NETWORKS=(203.0.113.0/24) PUBLIC_PORTS=(22)", says: "port 22 from any address, because"},
	"ufw without its unit": {state: "FIREWALL_SERVICES=(ufw.service); ufw() { echo Status: active; }",
		says: "disable ufw.service, once the new firewall is active"},
	"no firewall any more": {state: "FIREWALL_MANAGER= FIREWALL_SERVICES=(nftables.service) active=nftables.service",
		says: "disable nftables.service, which opens SSH"},
	"an inactive ufw":                 {state: noFirewallField + "active=ufw.service", says: "as it is\n  - install"},
	"rules that let the cluster work": {state: noFirewallField + "filter_rules=':INPUT DROP [0:0]'; blocked_traffic() { echo Warning; }"},
	"dual-stack":                      {files: dualStackFiles, state: "ipv6_routes() { echo default via fe80::1 dev eth0 metric 9; }"},
	"sudo with a password":            {files: sudoFiles, state: `runuser() { false; }`, says: "the password stays as it is"},
	"an allowed network":              {state: "ALLOWED_NETWORKS=(198.51.100.0/24)", says: "firewallPorts\n  - install"},
	"wiped and rebooted":              {state: wiped + "file proc/sys/kernel/random/boot_id second"},
	"a correction":                    {state: delivered + "file etc/kubernetes/manifests/mine.yaml"},
	"a correction of a dry run":       {state: delivered + "touch var/lib/muster/bootstrap.done"},
	"a correction after kubeadm has failed": {says: "undo the unfinished kubeadm",
		state: unfinished + "file proc/9/comm etcd; file proc/9/status 'NSpid: 9 1'; listens 2380 etcd; listens 7444 rendezvous"},
	"the owner's source of Docker": {says: "comment out https://docker.example in .*/docker.sources",
		files: map[string]string{"/etc/apt/sources.list.d/docker.list": "deb [trusted=yes] https://docker.example bookworm stable"},
		state: `file etc/apt/sources.list.d/docker.sources $'URIs: https://docker.example/\nSuites: bookworm\nComponents: stable'`},
}

// installScriptIn returns install.sh for a machine whose root directory is root. It changes nothing outside of root.
func installScriptIn(t *testing.T, root string, g installGuard) string {
	t.Helper()
	code, err := InstallScriptCode()
	must(t, err)
	machine, err := os.ReadFile("testdata/install/machine.sh")
	must(t, err)
	files := map[string]string{
		"/etc/muster/node.conf": "CLUSTER=shop ROLE=worker RUNTIME=containerd RUNTIME_SERVICE=containerd.service",
		"/etc/hosts":            "127.0.0.1 localhost",
	}
	maps.Copy(files, g.files)
	moved := strings.NewReplacer("/etc/", root+"/etc/", "/var/", root+"/var/", "/run/", root+"/run/", "/{etc,", root+"/{etc,",
		"/proc/[", root+"/proc/[", "/proc/sys/", root+"/proc/sys/", "/proc/swaps", root+"/proc/swaps", "EUID", "user_id")
	body := moved.Replace(string(code)) + string(machine) + g.state + "\nmain \"$@\"\nexit\n"
	for _, name := range slices.Sorted(maps.Keys(files)) {
		body += fmt.Sprintf("#= 0644 root:root text %x %s\n#|%s\n", sha256.Sum256([]byte(files[name]+"\n")), root+name, files[name])
	}
	const shebang = "#!/bin/bash\n"
	return fmt.Sprintf("%sCHECKSUM=%x # The sum.\n%s", shebang, sha256.Sum256([]byte(shebang+body)), body)
}

// run runs install.sh up to its delivery, and returns the output and the exit code.
func (g installGuard) run(t *testing.T) (string, int) {
	t.Helper()
	root, err := os.MkdirTemp("/tmp", "machine") // its name becomes part of the script's patterns
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(root)) })
	must(t, os.WriteFile(filepath.Join(root, "install.sh"), []byte(installScriptIn(t, root, g)), 0o600))
	bash := exec.Command("bash", "-c", "bash install.sh --hostname=web1")
	if g.command != "" {
		bash = exec.Command("bash", "-c", g.command)
	}
	bash.Dir = root
	bash.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, _ := bash.CombinedOutput() // the exit code is returned
	if !regexp.MustCompile(g.says).Match(out) || bytes.Contains(out, []byte("command not found")) {
		t.Errorf("want %q:\n%s", g.says, out)
	}
	_, err = os.Stat(filepath.Join(root, "was-delivered"))
	if (err == nil) != bytes.Contains(out, []byte("is setting itself up")) {
		t.Errorf("the delivery (%v) does not match the output:\n%s", err, out)
	}
	return string(out), bash.ProcessState.ExitCode()
}

var refusalPattern = regexp.MustCompile(`\brefuse "((?:[^"$]|\$\(uname -n\)|\$\{[^}]*\}|\$\w+)*)"`)

func TestInstallRefuses(t *testing.T) {
	t.Parallel()
	var said string
	for name, g := range installRefusals {
		t.Run(name, func(t *testing.T) {
			out, code := g.run(t)
			if code != 1 || !strings.Contains(out, "muster: nothing was changed: ") {
				t.Errorf("exit code %d:\n%s", code, out)
			}
			said += out
		})
	}
	code, err := InstallScriptCode()
	must(t, err)
	refusals := refusalPattern.FindAllStringSubmatch(string(code), -1)
	if calls := bytes.Count(code, []byte(`refuse "`)); len(refusals) != calls {
		t.Fatalf("the pattern finds %d of %d refusals", len(refusals), calls)
	}
	expansion := regexp.MustCompile(`\$\(uname -n\)|\$\{[^}]*\}|\$\w+|/etc/`)
	for _, refusal := range refusals {
		words := expansion.Split(refusal[1], -1)
		for i := range words {
			words[i] = regexp.QuoteMeta(words[i])
		}
		if !regexp.MustCompile("nothing was changed: " + strings.Join(words, ".*")).MatchString(said) {
			t.Errorf("no row of the table gets the refusal %q", refusal[1])
		}
	}
}

func TestInstallAccepts(t *testing.T) {
	t.Parallel()
	for name, g := range installAcceptances {
		t.Run(name, func(t *testing.T) {
			if out, code := g.run(t); code != 0 || !strings.Contains(out, "is setting itself up") {
				t.Errorf("exit code %d:\n%s", code, out)
			}
		})
	}
}

func TestInstallRepeatsNothingOnANode(t *testing.T) {
	t.Parallel()
	if out, code := (installGuard{state: joinedNode + sameScript, says: "already has this boot config"}).run(t); code != 0 {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}

// After a correction, the steps undo kubeadm, and unpack the files that it has deleted. These must be the new spec's.
func TestInstallCorrectsTheFilesThatKubeadmDeletes(t *testing.T) {
	t.Parallel()
	const pods = "etc/kubernetes/manifests"
	installGuard{
		files: map[string]string{"/" + pods + "/changed": "new", "/" + pods + "/added": "new"},
		state: unfinished + `for name in changed 're\moved' downloaded; do file ` + pods + `/"$name" old; done
printf 'file %s\n' "$PWD"/` + pods + `/{changed,'re\moved'} >"$INSTALL/ledger"
tar -cPf "$STATE/kept" "$PWD/` + pods + `/."
open_script; list_files
drop_obsolete_from_kept
for name in changed added; do file ` + pods + `/$name new; done
add_files_to_kept
cd ` + pods + ` && rm ./* && tar -xPf "$STATE/kept" && grep . -- *
exit`,
		says: "^added:new\nchanged:new\ndownloaded:old\n$",
	}.run(t)
}

// A correction from firewall: ports to keep has no moment without a firewall, and enables ufw only if it was active.
func TestInstallRestoresTheOwnersFirewallFirst(t *testing.T) {
	t.Parallel()
	for status, enables := range map[string]string{"active": "ufw --force enable\n", "inactive": ""} {
		installGuard{state: delivered + `FIREWALL_SERVICES=(ufw.service)
ufw() { if [[ $1 == status ]]; then echo Status: ` + status + `; else echo ufw "$@"; fi; }
systemctl() { case $1 in is-enabled) echo enabled ;; show) echo LoadState=loaded ;; start) echo "$*" ;; esac; }
restore_original() { echo remove "${1##*/}"; }
note_stopped_units
add_to_ledger "file /muster-firewall.service" "file /hosts"
FIREWALL_SERVICES=() FILE_PATHS=(/hosts)
undo_obsolete
exit`, says: "^" + enables + "start ufw.service\nremove muster-firewall.service\n$"}.run(t)
	}
}

// A borrowed function may start to call another one. A name that any template defines as a function must be defined in
// the script that calls it.
func TestInstallDefinesTheFunctionsThatItCalls(t *testing.T) {
	t.Parallel()
	names := func(text []byte) (defined, called map[string]bool) {
		defined, called = map[string]bool{}, map[string]bool{}
		parsed, err := syntax.NewParser().Parse(bytes.NewReader(text), "")
		must(t, err)
		syntax.Walk(parsed, func(n syntax.Node) bool {
			if f, is := n.(*syntax.FuncDecl); is {
				defined[f.Name.Value] = true
			} else if c, is := n.(*syntax.CallExpr); is && len(c.Args) > 0 {
				called[c.Args[0].Lit()] = true
			}
			return true
		})
		return defined, called
	}
	code, err := InstallScriptCode()
	must(t, err)
	defined, called := names(code)
	must(t, fs.WalkDir(FS, "scripts", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".sh" {
			return err
		}
		functions, _ := names(embedded(file))
		for name := range functions {
			if isProgram := name == "sync" || name == "uname"; called[name] && !defined[name] && !isProgram {
				t.Errorf("install.sh calls %s, which only %s defines", name, file)
			}
		}
		return nil
	}))
}
