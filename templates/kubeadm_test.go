//go:build consumers

package templates

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// These tests run the real kubeadm, as far as that is possible without a cluster.

// kubeadms are the versions that make tools builds, with their configuration APIs. If etcd has no manifest, versions
// up to 1.25 keep etcd's data, and later ones delete them.
var kubeadms = map[string]string{"v1.17.4": "v1beta2", "v1.22.17": "v1beta3", "v1.35.12": "v1beta4"}

// realKubeadm puts the real kubeadm of a version on the machine, and documents for init and join into /etc/muster.
func (m *machine) realKubeadm(version, path string) {
	m.t.Helper()
	must(m.t, os.RemoveAll(m.path(path)))
	if out, err := exec.Command("install", "-D", "-m", "0755", "../build/tools/kubeadm-"+version,
		m.path(path)).CombinedOutput(); err != nil {
		m.t.Fatalf("there is no kubeadm %s: run make tools (%v: %s)", version, err, out)
	}
	api, socket := kubeadms[version], "unix:///run/containerd/containerd.sock"
	head := "apiVersion: kubeadm.k8s.io/" + api + "\nkind: "
	node := "nodeRegistration: {name: node1, criSocket: " + socket + ", ignorePreflightErrors: [DirAvailable--etc-kubernetes-manifests]}\n"
	m.write("etc/muster/init.yaml", head+"InitConfiguration\nlocalAPIEndpoint: {advertiseAddress: 10.0.0.1}\n"+node+
		"---\n"+head+"ClusterConfiguration\nkubernetesVersion: "+version+"\ncontrolPlaneEndpoint: 10.0.0.1:6443\n", 0o600)
	m.write("etc/muster/join.yaml", head+"JoinConfiguration\ndiscovery: {file: {kubeConfigPath: /run/muster/discovery.conf}}\n"+node, 0o600)
}

// network gives the machine the address that kubeadm looks for.
const network = "ip link set lo up && ip address add 10.0.0.1/24 dev lo && ip route add default dev lo\n"

// halfInit takes the place of the rendezvous. The real kubeadm writes its files, and there are data of etcd. Then the
// power is cut. etcd's data were synced, and kubeadm's files are empty.
const halfInit = `#!/bin/bash
set -e
rm /etc/kubernetes/pki/ca.* # the user's, which is only a text
for phase in "certs all" "kubeconfig all" "control-plane all" "etcd local"; do
  kubeadm init phase $phase --config /etc/muster/init.yaml
done
mkdir -p /var/lib/etcd/member/wal
echo data >/var/lib/etcd/member/wal/0.wal
touch /var/lib/kubelet/{config.yaml,kubeadm-flags.env}
find /etc/kubernetes /var/lib/kubelet -type f -exec truncate -s0 {} +
touch /run/cut
sleep 1000
`

// cutScript starts the step, and kills it when /run/cut exists.
const cutScript = network + `
MUSTER_RETRY=9999 /bin/bash ` + runner + ` bootstrap &
runner=$!
until [[ -e /run/cut ]]; do sleep 0.1 && kill -0 $runner || exit; done
kill -9 $runner
`

// refusals prints the files and folders because of which kubeadm refuses to start.
const refusals = `
refusals() { "$@" 2>&1 | grep -o '\[ERROR \(File\|Dir\)Available[^]]*\]' | sort; }
`

// After a power cut during kubeadm init, its files are removed, so that the next one starts. This also works if etcd's
// manifest is empty and there are data of etcd, if etcd has a disk of its own, and if the removal itself is
// interrupted.
func TestUndoAfterAPowerCut(t *testing.T) {
	t.Parallel()
	for version := range kubeadms {
		for what, disk := range map[string]string{"a folder": "",
			"a disk": "mkdir -p /var/lib/etcd && /usr/bin/mount -t tmpfs none /var/lib/etcd && mkdir /var/lib/etcd/lost+found\n"} {
			t.Run(version+" with etcd on "+what, func(t *testing.T) {
				t.Parallel()
				m := newMachine(t, []string{"bootstrap/control-plane"}, initConf)
				controlPlane(m)
				m.realKubeadm(version, "usr/local/sbin/kubeadm")
				m.outside("bin/rendezvous", halfInit)
				out, err := m.run(nil, "/bin/bash", "-c", disk+cutScript+refusals+`
echo "== cut"; refusals kubeadm init --config /etc/muster/init.yaml
rm /etc/kubernetes/manifests/kube-apiserver.yaml # an undoing that was cut has removed some
/bin/bash `+runner+` reset >/run/undo 2>&1 || { cat /run/undo; exit 1; }
/bin/bash `+runner+` reset >/run/undo 2>&1 || { cat /run/undo; exit 1; }
echo "== undone"; refusals kubeadm init --config /etc/muster/init.yaml
ls -A /var/lib/etcd; cat /etc/kubernetes/pki/ca.key /etc/kubernetes/manifests/* /var/lib/kubelet/config.json
echo "== end"`)
				if err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
				_, cut, _ := strings.Cut(out, "== cut\n")
				cut, undone, _ := strings.Cut(cut, "== undone\n")
				if !strings.Contains(cut, "[ERROR DirAvailable--var-lib-etcd]") || !strings.Contains(cut, "manifests-etcd.yaml]") {
					t.Errorf("the cut left no files that kubeadm refuses:\n%s", cut)
				}
				if want := "the user's CAa static pod\na registry's login\n== end\n"; undone != want {
					t.Errorf("after kubeadm was undone, the machine says %q, not %q", undone, want)
				}
			})
		}
	}
}

// If etcd's folder had data before kubeadm ran, for example those of an earlier installation, they stay, although
// kubeadm 1.26 and later would delete them. When somebody has emptied the folder, its contents may be deleted again.
func TestUndoKeepsEarlierData(t *testing.T) {
	t.Parallel()
	for version := range kubeadms {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, []string{"bootstrap/control-plane"}, initConf)
			controlPlane(m)
			m.realKubeadm(version, "usr/local/sbin/kubeadm")
			m.write("var/lib/etcd/member/snap/db", "a cluster", 0o600)
			m.outside("bin/rendezvous", "#!/bin/bash\ntouch /run/cut\nsleep 1000\n")
			out, err := m.run(nil, "/bin/bash", "-c", cutScript+"set -e\n/bin/bash "+runner+" reset\n/bin/bash "+runner+` reset
cat /var/lib/etcd/member/snap/db >/standin/data
rm -r /var/lib/etcd/member
/bin/bash `+runner+` reset
mkdir /var/lib/etcd/member
/bin/bash `+runner+" reset\n")
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			if got := m.readOutside("data"); got != "a cluster" {
				t.Errorf("the data is %q", got)
			}
			if m.exists("var/lib/etcd/member") {
				t.Error("the folder was emptied, and kubeadm's later data are still there")
			}
		})
	}
}

// The phase reset changes nothing on a machine whose kubeadm has succeeded.
func TestResetAfterKubeadmHasSucceeded(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"bootstrap/control-plane"}, initConf)
	controlPlane(m)
	m.mustRun("bootstrap")
	before := m.tree()
	m.outside("log", "")
	out, err := m.run(nil, "/bin/bash", runner, "reset")
	if err == nil || !strings.Contains(out, "no kubeadm is unfinished on this machine") ||
		strings.Contains(m.readOutside("log"), "kubeadm") {
		t.Errorf("%v\n%s%s", err, out, m.readOutside("log"))
	}
	if diff := cmp.Diff(before, m.tree()); diff != "" {
		t.Errorf("the control plane has changed:\n%s", diff)
	}
}

// When a control plane joins, etcd's manifest is synced before kubeadm ends. If a power cut destroyed it, etcd might
// have no majority.
func TestJoinSyncsEtcdsManifest(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"bootstrap/control-plane"}, initConf)
	controlPlane(m)
	m.outside("bin/sync", "#!/bin/bash\nif [[ ! $1 ]]; then touch /run/synced; fi\n")
	m.outside("bin/rendezvous", `#!/bin/bash
if [[ $1 == init ]]; then exit 10; fi
rm -f /run/synced
sleep 1
if [[ -e /run/synced ]]; then echo "it syncs without a reason"; exit 3; fi
echo etcd >/etc/kubernetes/manifests/etcd.yaml
for ((i = 0; i < 100; i++)); do
  if [[ -e /run/synced ]]; then exit 0; fi
  sleep 0.1
done
echo "etcd's manifest is not synced"
exit 3
`)
	m.mustRun("bootstrap")
}

// If kubeadm fails, the rendezvous is told the cause, and not the hints that kubeadm prints after it.
func TestCauseOfKubeadmIsTold(t *testing.T) {
	t.Parallel()
	for version := range kubeadms {
		for document, cause := range map[string]string{"init": `: ERROR \S+: \S`, "none": `: (error: )?unable to read config from `} {
			t.Run(version+"/"+document, func(t *testing.T) {
				t.Parallel()
				m := newMachine(t, []string{"bootstrap/dry-run"}, initConf+"KUBEADM_INIT=/etc/muster/"+document+".yaml\n")
				m.realKubeadm(version, "usr/local/sbin/kubeadm")
				m.write("etc/muster/rendezvous/config.json", "{}", 0o600)
				out, err := m.run(nil, "/bin/bash", "-c", network+"MUSTER_RETRY=9999 /bin/bash "+runner+` bootstrap &
until grep -qs 'what to do' /standin/told; do sleep 0.1 && kill -0 $! || exit; done
kill $!`)
				if told := m.readOutside("told"); err != nil || !regexp.MustCompile("founding a cluster"+cause).MatchString(told) {
					t.Errorf("the rendezvous was told %q: %v\n%s", told, err, out)
				}
			})
		}
	}
}

// compareScript is run with the path of a kubeadm. It makes the same calls as the first-boot scripts, on the files
// that a cut may leave, and prints results and remaining files.
const compareScript = network + refusals + `
mkdir -p /run/muster
cat >/run/muster/discovery.conf <<END
{apiVersion: v1, kind: Config, clusters: [{name: k8s, cluster: {server: "https://10.0.0.1:6443"}}],
users: [{name: k8s, user: {token: abcdef.0123456789abcdef}}],
contexts: [{name: k8s, context: {cluster: k8s, user: k8s}}], current-context: k8s}
END
chmod 600 /run/muster/discovery.conf
lay() {
  rm -rf /etc/kubernetes /var/lib/etcd /var/lib/kubelet
  mkdir -p /etc/kubernetes/{manifests,pki} /var/lib/etcd /var/lib/kubelet
}
names() {
  lay
  touch /etc/kubernetes/{admin,kubelet,bootstrap-kubelet,controller-manager,scheduler}.conf /etc/kubernetes/pki/ca.{crt,key}
  touch /etc/kubernetes/manifests/{kube-apiserver,kube-controller-manager,kube-scheduler,etcd}.yaml
  touch /var/lib/kubelet/{config.yaml,kubeadm-flags.env} /var/lib/etcd/member
}
for tree in lay names; do
  for verb in init join; do
    $tree
    echo "== $verb over $tree is refused for"
    refusals "$1" $verb --config /etc/muster/$verb.yaml
  done
done
for manifest in whole empty missing; do
  for skip in "" "--skip-phases remove-etcd-member"; do
    names
    rm /etc/kubernetes/manifests/etcd.yaml
    case $manifest in
    whole) /real/kubeadm init phase etcd local --config /etc/muster/init.yaml &>/dev/null ;;
    empty) touch /etc/kubernetes/manifests/etcd.yaml ;;
    esac
    "$1" reset -f --cri-socket unix:///run/containerd/containerd.sock --cert-dir /etc/kubernetes/pki $skip >/run/out 2>&1
    echo "== reset $skip with $manifest manifest ends with $? and leaves"
    find /etc/kubernetes /var/lib/etcd /var/lib/kubelet -mindepth 1 | sort
  done
done
for verb in init join; do
  lay
  "$1" $verb --config /etc/muster/missing.yaml >/run/out 2>&1
  echo "== $verb without its document ends with $?"
done
"$1" version -o short
"$1" reset --unknown >/run/out 2>&1
echo "== an unknown flag ends with $?"
`

func TestKubeadmStandIn(t *testing.T) {
	t.Parallel()
	for version := range kubeadms {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, nil, initConf)
			m.realKubeadm(version, "real/kubeadm")
			m.outside("version", version)
			var said []string
			for _, program := range []string{"/real/kubeadm", "/standin/bin/kubeadm"} {
				out, err := m.run(nil, "/bin/bash", "-c", compareScript, "compare", program)
				if err != nil {
					t.Fatalf("%s: %v\n%s", program, err, out)
				}
				said = append(said, out)
			}
			if diff := cmp.Diff(said[0], said[1]); diff != "" {
				t.Errorf("the real kubeadm (-) and the stand-in (+):\n%s", diff)
			}
			if testing.Verbose() {
				fmt.Println(said[0])
			}
		})
	}
}

// kubeadm merges a patch with the name that the plan uses into the kubelet's configuration.
func TestKubeadmPatchesKubelet(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.realKubeadm("v1.35.12", "usr/local/sbin/kubeadm")
	m.write("etc/muster/patches/kubeletconfiguration+merge.yaml", "evictionHard:\n  memory.available: \"1Gi\"\npodPidsLimit: 100\n", 0o644)
	m.write("etc/muster/init.yaml", strings.Replace(m.read("etc/muster/init.yaml"), "nodeRegistration:",
		"patches: {directory: /etc/muster/patches}\nnodeRegistration:", 1), 0o600)
	out, err := m.run(nil, "/bin/bash", "-c", "kubeadm init phase kubelet-start --config /etc/muster/init.yaml")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got := m.read("var/lib/kubelet/config.yaml"); !strings.Contains(got, "\nevictionHard:\n  memory.available: 1Gi\n") ||
		!strings.Contains(got, "\npodPidsLimit: 100\n") || !strings.Contains(got, "\nclusterDNS:\n") {
		t.Errorf("kubeadm wrote\n%s", got)
	}
}
