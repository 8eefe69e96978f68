package templates

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// baseConf sets every variable of node.conf. Assignments of a test follow it.
const baseConf = `NODE_NAME=node1 ROLE=worker CLUSTER=k8s KUBERNETES_VERSION=v1.34.4 ENDPOINT=api.k8s.muster:6443 RUNTIME=containerd
RUNTIME_CONFIG=/etc/containerd/config.toml RUNTIME_PROGRAM=containerd RUNTIME_SERVICE=containerd.service
CRI_SOCKET=unix:///run/containerd/containerd.sock BIN_DIR= MODULES=() IPVS=false
IPVS_SCRIPT=/usr/local/lib/muster/ipvs.modules SYSCTL_FILE= SELINUX=disabled FIREWALL_SERVICES=() FIREWALL_PORTS=() FIREWALL_PROTOCOLS=()
BOOT_LOADER= KERNEL_ARGUMENTS=() FIREWALL_RULES=() APT_LISTS= CLOUD= EXTRA_MODULES= NICS=() OS_RELEASES=() TIME_OTHERS=() TIME_PACKAGE=
RECORD_FACTS=() RECORD_FILES=() RECORD_MARKS=() LATE_FILES=() PACKAGES_PINNED=() TRUST_FILES=()
TIMEZONE= TIME_SERVICE=chrony.service NOT_BEFORE= KERNEL_MODULES= KEY_URLS=() KEY_FINGERPRINTS=() KEY_FILES=() PACKAGES_BASE=()
PACKAGES_RUNTIME=() PACKAGES_KUBERNETES=() PACKAGES_EXTRA=() PACKAGES_HOLD=() HTTP_PROXY= HTTPS_PROXY= NO_PROXY=
BINARY_PATHS=() BINARY_EXTRACT=() BINARY_URLS=() BINARY_DIGESTS=() ARCHITECTURE=amd64 DOWNLOAD_PATHS=() DOWNLOAD_URLS=()
DOWNLOAD_SHA256=() DOWNLOAD_MODES=() DOWNLOAD_OWNERS=() IMAGE_PATHS=() IMAGE_URLS=() IMAGE_SHA256=() UNITS_ENABLED=()
UNITS_DISABLED=() COMMANDS_BEFORE=() COMMANDS_AFTER=() KUBEADM_INIT=/etc/muster/kubeadm.yaml
KUBEADM_JOIN=/etc/muster/kubeadm.yaml KUBEADM_FLAGS=() KUBEADM_ADDONS=() MANIFESTS=() KUBECONFIG_USERS=() NODES=() NGINX_IMAGE=
DRY_RUN=false APPLY_FLAGS=() CERTIFICATES_DIR=/etc/kubernetes/pki FIREWALL_SOURCES=() TIME_CONFIG=
RENDEZVOUS=(10.0.0.1:7443 10.0.0.2:7443) CURL_ARGS=() RENDEZVOUS_MEDIUM= RENDEZVOUS_PROGRAM=/usr/local/bin/rendezvous
RENDEZVOUS_SHA256= RENDEZVOUS_URL= FILES_URL= HELM_URL= HELM_SHA256= ADDONS_OF_NETWORK= ADDON_NAMES=() ADDON_NAMESPACES=()
ADDON_CHARTS=() ADDON_DEFAULT_NAMESPACES=() HELM_PULL_ADDONS=() HELM_PULL_ARGS=() HELM_PULL_CAS=()
ADDON_FILES=() ADDON_URLS=() ADDON_SHA256=() ADDON_VALUES=() INIT_FLAGS=() PASSWORD_USERS=()
COMMANDS_BEFORE_MOUNTS=() MOUNTS_NAMED=() MOUNTS_SELECTED=() MOUNTS_RANDOM=()
MOUNTS=() MOUNTS_FORMAT=() OFFLOAD=() SOURCES_KEPT=() SOURCES_OFF=() NETWORK_SETTINGS=() NIC_NAMES=() PROGRAMS=() NEEDED_IMAGES=()
OPERATOR_IMAGES=() EARLY_IMAGES=()
`

func script(t *testing.T, names []string) []byte {
	t.Helper()
	var chosen []Step
	for _, name := range names {
		i := slices.IndexFunc(Steps, func(s Step) bool { return s.ID() == name })
		if i < 0 {
			t.Fatalf("there is no step %s", name)
		}
		chosen = append(chosen, Steps[i])
	}
	text, err := Script(chosen)
	must(t, err)
	return text
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func stepNames() []string {
	var out []string
	for _, s := range Steps {
		out = append(out, s.ID())
	}
	return out
}

func TestStepsAreUnique(t *testing.T) {
	names := stepNames()
	slices.Sort(names)
	if unique := slices.Compact(slices.Clone(names)); len(unique) != len(names) {
		t.Errorf("a step is there twice: %q", names)
	}
}

// sourceFiles returns the scripts with their comments.
func sourceFiles(t *testing.T) map[string][]byte {
	t.Helper()
	out := map[string][]byte{}
	must(t, fs.WalkDir(FS, "scripts", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := FS.ReadFile(path)
		out[strings.ReplaceAll(path, "/", "_")] = text
		return err
	}))
	return out
}

// The scripts on machines lack only the comments: bash prints the code of both in the same way.
func TestScriptLosesOnlyComments(t *testing.T) {
	t.Parallel()
	for name, text := range sourceFiles(t) {
		short := textOf(compactTemplateLines(strings.Replace(strings.Replace(name, "_", "/", 1), "_", "/", strings.Count(name, "_")-1)))
		if want, got := canonical(t, string(text)), canonical(t, string(short)); want != got {
			t.Errorf("%s lost more than comments:\n%s", name, cmp.Diff(want, got))
		}
	}
}

// canonical returns a script as bash prints it as the body of a function.
func canonical(t *testing.T, text string) string {
	t.Helper()
	out, err := exec.Command("bash", "-c", "all() {\n"+text+"\n}\ndeclare -f all").CombinedOutput()
	if err != nil {
		t.Fatalf("bash does not read this: %v: %s\n%s", err, out, text)
	}
	return string(out)
}

// LineOrigins returns the right template and line for each line of a script.
func TestOrigins(t *testing.T) {
	t.Parallel()
	for _, steps := range [][]Step{Steps, Steps[len(Steps)/2:], Steps[:1]} {
		script, err := Script(steps)
		must(t, err)
		lines, err := LineOrigins(script)
		must(t, err)
		files, joining := map[string]bool{}, 0
		for _, l := range lines {
			if l.File == "" {
				joining++
				continue
			}
			files[l.File] = true
			text, err := FS.ReadFile(l.File)
			must(t, err)
			if was := strings.Split(string(text), "\n")[l.Number-1]; !strings.Contains(was, l.Text) {
				t.Errorf("%q is not in line %d of %s, %q", l.Text, l.Number, l.File, was)
			}
		}
		if want := 7 + 2*len(steps); joining != want { // a label and ";;" for each step, and seven others, see join
			t.Errorf("%d lines join the templates of %d steps, want %d", joining, len(steps), want)
		}
		for _, s := range steps {
			if !files["scripts/"+s.ID()+".sh"] {
				t.Errorf("no line comes from step %s", s.ID())
			}
		}
	}
	if _, err := LineOrigins([]byte("#!/bin/bash\nSTEPS=(verify_done)\n")); err == nil {
		t.Error("a script of other templates was accepted")
	}
}

func TestScriptOfUnknownStep(t *testing.T) {
	t.Parallel()
	if _, err := Script([]Step{{Phase: "prepare", Name: "swpa"}}); err == nil ||
		!strings.Contains(err.Error(), "there is no step prepare/swpa") {
		t.Errorf("got %v", err)
	}
}

// The scripts use nothing that CentOS 7's bash 4.2 does not have.
func TestScriptsAreForBash42(t *testing.T) {
	t.Parallel()
	// The last one is wrong in a trap, because bash 4.2 changes BASH_COMMAND there.
	later := regexp.MustCompile(`local -n|declare -n|\bmapfile -d|\breadarray\b|\$\{[A-Za-z_]+@|wait -n|EPOCHSECONDS|\[\[ ` +
		`-v|inherit_errexit|local -|\[\[ \$BASH_COMMAND`)
	for name, text := range sourceFiles(t) {
		if found := later.Find(text); found != nil {
			t.Errorf("%s uses %q", name, found)
		}
	}
}

var (
	use   = regexp.MustCompile(`\$\{?[#!]?([A-Z][A-Z0-9_]+)`)
	makes = regexp.MustCompile(`(?:^|[ (;])([A-Z][A-Z0-9_]+)\+?=`)
)

// Variables has exactly the variables that the scripts read from node.conf.
func TestVariables(t *testing.T) {
	t.Parallel()
	// Script writes STEPS, and the others are bash's own.
	used, made := map[string]bool{}, map[string]bool{"BASH_COMMAND": true, "BASHPID": true, "SECONDS": true, "STEPS": true,
		"HOSTNAME": true, "EUID": true, "BASH_REMATCH": true, "BASH_CMDS": true, "PIPESTATUS": true}
	for name, text := range sourceFiles(t) {
		if strings.HasPrefix(name, "scripts_install_") { // install.sh has settings of its own, which package generate tests
			continue
		}
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(strings.TrimSpace(line), "#") {
				continue
			}
			for _, m := range use.FindAllStringSubmatch(line, -1) {
				used[m[1]] = true
			}
			for _, m := range makes.FindAllStringSubmatch(line, -1) {
				made[m[1]] = true
			}
		}
	}
	// The scripts set defaults for the first two, and that of an image has its own values for the others.
	setToo := []string{"NODE_NAME", "CERTIFICATES_DIR", "CRI_SOCKET", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"}
	setToo = append(setToo, "TIME_SERVICE", "TIME_CONFIG") // for an image that has another time service
	setToo = append(setToo, "SYSCTL_FILE")                 // for the undo of gen apply
	setToo = append(setToo, "MOUNTS")                      // for the UUIDs of volumes
	var got []string
	for name := range used {
		if !made[name] || slices.Contains(setToo, name) {
			got = append(got, name)
		}
	}
	var want []string
	for _, v := range slices.Concat(Variables, ImageVariables) {
		want = append(want, strings.TrimSuffix(v, "[]"))
	}
	// Tests set these to shorten waits.
	want = append(want, "MUSTER_WAIT", "MUSTER_ADDRESS_WAIT", "MUSTER_POLL", "MUSTER_RETRY", "MUSTER_SPEED", "MUSTER_MINUTE")
	// The kubelet gives these to the pods of gen apply.
	want = append(want, "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT")
	// The script of an image has SECRETS, and reads the others from its environment.
	want = append(want, "SECRETS", "MUSTER_FILES", "MUSTER_PULL", "MUSTER_SKIP", "SUDO_USER", "SUDO_UID", "MUSTER_ANY_SYSTEM")
	slices.Sort(got)
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Variables are not what scripts use:\n%s", diff)
	}
	for _, v := range Variables {
		name, array := strings.CutSuffix(v, "[]")
		if array != regexp.MustCompile(`(?m)(^| )`+name+`=\(`).MatchString(baseConf) {
			t.Errorf("baseConf does not have %s, or not of this kind", v)
		}
	}
}

func TestInitTokenDescription(t *testing.T) {
	t.Parallel()
	text, err := FS.ReadFile("scripts/bootstrap/token-cleanup.sh")
	must(t, err)
	if !strings.Contains(string(text), "'"+InitTokenDescription+"'") {
		t.Error("the script looks for another description")
	}
}

// gen apply knows the step's field manager, and TestKubectlStandIn tries the step's own patch.
func TestPatchOfCoreDNS(t *testing.T) {
	t.Parallel()
	text, err := FS.ReadFile("scripts/bootstrap/dns-probe.sh")
	must(t, err)
	if !strings.Contains(string(text), "--field-manager="+FieldManager+" ") {
		t.Error("the script has another field manager")
	}
	calls, err := os.ReadFile("testdata/kubectl/calls.sh")
	must(t, err)
	patch := regexp.MustCompile(`PROBE=.*\nPATCH="[^"]*"`).FindString(string(text))
	if patch == "" || !strings.Contains(string(calls), patch) {
		t.Error("calls.sh has another patch")
	}
}

func TestUnits(t *testing.T) {
	t.Parallel()
	units, err := Units("/opt/muster", "/opt/bin/rendezvous", []string{"containerd.service"})
	must(t, err)
	files := map[string][]byte{}
	for _, u := range units {
		files[u.Name] = []byte(u.Contents)
		if strings.Contains(u.Contents, "[[") {
			t.Errorf("%s: a placeholder is left", u.Name)
		}
		// systemd 219 refuses Restart= in a oneshot unit, and does not know the first of these words. The others would
		// cause a deadlock at the first boot, or a cycle at the second one.
		oneshot := strings.Contains(u.Contents, "Type=oneshot")
		for _, wrong := range []string{"StartLimitIntervalSec", "After=multi-user.target", "cloud-init", "cloud-final", "cloud-config"} {
			if strings.Contains(u.Contents, wrong) {
				t.Errorf("%s has %s", u.Name, wrong)
			}
		}
		if oneshot && strings.Contains(u.Contents, "Restart=") {
			t.Errorf("%s is a oneshot unit with Restart=", u.Name)
		}
	}
	for unit, file := range map[string]string{"muster-prepare": SetUp, "muster-bootstrap": SetUp, "muster-verify": "/var/lib/muster/done"} {
		if !strings.Contains(string(files[unit+".service"]), "\nConditionPathExists=!"+file+"\n") {
			t.Errorf("%s starts although %s exists", unit, file)
		}
	}
	if !strings.Contains(string(files["muster-rendezvous.service"]), "\nLimitCORE=0\n") {
		t.Error("a core file of the rendezvous would contain its key")
	}
	for _, bad := range []string{"", "opt/muster", "/opt/my scripts", "/opt/%n", "/opt/a\nb", "/opt/$x"} {
		if _, err := Units(bad, "", nil); err == nil {
			t.Errorf("the folder %q was accepted", bad)
		}
		if _, err := Units("/opt/muster", bad, nil); err == nil && bad != "" {
			t.Errorf("the program %q was accepted", bad)
		}
	}
}
