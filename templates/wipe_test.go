//go:build consumers

package templates

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// memberFiles have the cluster's keys. ownersFiles must survive a wipe.
var (
	memberFiles = []string{"etc/kubernetes/pki/ca.key", "etc/kubernetes/admin.conf", "etc/kubernetes/tmp/kubeadm-backup-etcd-1/member/db",
		"etc/kubernetes-encryption/config.yaml", "etc/muster/rendezvous/node.key", "etc/muster/manifests/addons/00.values.yaml",
		"etc/cni/net.d/calico-kubeconfig", "disk/etcd/member/snap/db", "var/lib/kubelet/pki/kubelet.key", "var/lib/muster/rendezvous/db",
		"var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/cache/file", "var/lib/muster/backups/1.backup", "oem/config.ign",
		"var/lib/muster/renewal/old/apiserver.key", "var/lib/muster/apply/staged/file", "var/lib/cloud/instances/i/user-data.txt",
		"var/lib/cloud/instances/i/boothooks/part-002",
		"var/lib/cloud/instances/i/obj.pkl", "var/lib/cloud/seed/nocloud/user-data", "root/.kube/config", "root/.kube/config.~1~"}
	ownersFiles = []string{"srv/bound/file", "srv/csi/file", "srv/linked/file", "srv/backups/file", "srv/seed/user-data", "disk/file",
		"disk/etcd/notes", "var/lib/kubelet/volumes/file", "root/.kube/config.~2~", "etc/cni/net.d/87-podman.conflist",
		"etc/muster/firewall.nft", "var/lib/muster/originals/files/etc/hosts"}
)

// mountVolumes mounts directories of the root file system, which rm --one-file-system would enter.
const mountVolumes = `set -e; mount --make-rshared /; pod=/var/lib/kubelet/pods/1/volumes
bind() { mkdir -p "$2"; mount --rbind "$1" "$2"; }
mkdir -p /srv/bound/inner $pod/secret; mount -t tmpfs inner /srv/bound/inner; echo data >/srv/bound/inner/file
bind /srv/bound "$pod/local volume"; bind /srv/csi /var/lib/kubelet/plugins/kubernetes.io/csi/1/globalmount
bind /srv/backups /var/lib/muster/backups/share; bind /srv/seed /var/lib/cloud/seed/iso
mount -t tmpfs secret $pod/secret; echo CLUSTER-KEY >$pod/secret/token
ln -s /srv/linked $pod/link; ln -s /srv/linked /etc/muster/patches; rm -rf /var/lib/etcd; ln -s /disk/etcd /var/lib/etcd; set +e
`

// leavingMachine is a control plane with the job of gen remove -wipe. node is the shell code that prints its Node's UID.
func leavingMachine(t *testing.T, node string) *machine {
	m := newMachine(t, nil, "")
	for _, name := range memberFiles {
		m.write(name, "CLUSTER-KEY of THE-CA\n", 0o600)
	}
	for _, name := range ownersFiles {
		m.write(name, "data\n", 0o600)
	}
	m.write("etc/kubernetes/kubelet.conf", "    certificate-authority-data: THE-CA\nCLUSTER-KEY\n", 0o600)
	m.write("root/install.sh", "# This script makes an installed machine the Kubernetes node cp1.\nCLUSTER-KEY\n", 0o600)
	m.write("etc/cloud/cloud.cfg", "", 0o644)
	m.write("var/lib/muster/bootstrap.done", "done", 0o644)
	m.write(etcdPod, "    - --advertise-client-urls=https://10.0.0.1:2379\n    - --data-dir=/var/lib/etcd\n", 0o644)
	m.outside("bin/kubectl", "#!/bin/sh\ncase $* in *uid*) "+node+" ;;\n"+
		"*view*) cat $2 || echo clusters: null ;; *events*) cat >/standin/event ;; *) echo True ;; esac")
	m.outside("bin/curl", "#!/bin/sh\n"+`echo '{"members":[{"name":"cp2"}]}'`)
	m.outside("bin/systemctl", "#!/bin/sh\necho \"$*\" >>/standin/log; [ $1 != is-active ] || echo active")
	m.write("usr/local/sbin/ctr", "#!/bin/sh\n", 0o755)
	m.giveJob("", `node=cp1 node_uid=mine servers=(10.0.0.2:6443) retired_units=(kubelet.service)
steps=(apply_retire apply_leave apply_wipe); wait_for() { "$@"; }`)
	return m
}

func (m *machine) keepsOwnersFiles(out string) {
	m.t.Helper()
	for _, name := range ownersFiles {
		if !m.exists(name) {
			m.t.Errorf("%s is deleted\n%s", name, out)
		}
	}
}

func (m *machine) isWiped(out string) {
	m.t.Helper()
	m.keepsOwnersFiles(out)
	for name, text := range m.tree() {
		if strings.Contains(text, "CLUSTER-KEY") {
			m.t.Errorf("%s has a key\n%s", name, out)
		}
	}
	if !m.exists("var/lib/muster/wiped") || !m.exists("etc/cloud/cloud-init.disabled") || m.exists("etc/muster/node.conf") ||
		m.exists(jobFolder) {
		m.t.Errorf("the wipe has not finished\n%s", out)
	}
}

func TestWipeDeletesKeysAndNoData(t *testing.T) {
	t.Parallel()
	m := leavingMachine(t, "")
	m.write("calls", string(ApplyCalls())+string(PlanWipeScript())+`answer() { echo "== $1"; "${@:2}"; }; plan_wipe`, 0o644)
	const look = "; echo submount: $(cat /srv/bound/inner/file); ls /run/muster"
	out, _ := m.run(nil, "/bin/bash", "-c", mountVolumes+"bash /calls; "+startJob+look)
	m.isWiped(out)
	for _, want := range []string{"== wiped\n/disk/etcd/member\n", "\n/root/.kube/config\n",
		"== spared\n/srv/linked\n/var/lib/muster/backups/share\n", "submount: data"} {
		if !strings.Contains(out, want) || strings.Contains(out, "reporter") {
			t.Errorf("want %q, and no credential, in:\n%s", want, out)
		}
	}
	if event := m.readOutside("event"); !strings.Contains(event, `"reason":"Wiped"`) {
		t.Errorf("it reports %s", event)
	}
}

func TestWipeKeepsKubeconfigsWithOtherClusters(t *testing.T) {
	t.Parallel()
	const own = "- cluster:\n    certificate-authority-data: THE-CA\n    server: https://10.0.0.1\n    tls-server-name: api\n"
	m := leavingMachine(t, "")
	m.write("root/.kube/config", own+"- cluster:\n    server: https://other.example\n", 0o600)
	m.write("root/.kube/config.~1~", own+own+"CLUSTER-KEY", 0o600)
	m.write("calls", string(ApplyCalls())+string(PlanWipeScript())+`answer() { echo "== $1"; "${@:2}"; }; plan_wipe`, 0o644)
	out, _ := m.run(nil, "/bin/bash", "-c", "bash /calls; echo == job; "+startJob)
	if !strings.Contains(out, "== merged\n/root/.kube/config\n== job") || !m.exists("root/.kube/config") {
		t.Errorf("the merged kubeconfig is not listed, or is deleted\n%s", out)
	}
	if m.exists("root/.kube/config.~1~") {
		t.Errorf("a kubeconfig with two entries for this cluster is kept\n%s", out)
	}
}

func TestWipeReportsWhatIsLeft(t *testing.T) {
	t.Parallel()
	m := leavingMachine(t, "")
	m.write("usr/local/sbin/umount", "#!/bin/sh\nexit 32\n", 0o755)
	out, _ := m.run(nil, "/bin/bash", "-c", mountVolumes+startJob)
	m.keepsOwnersFiles(out)
	event := m.readOutside("event")
	if !strings.Contains(event, `"reason":"NotWiped"`) || !strings.Contains(event, "pods/1/volumes/secret") ||
		m.exists("var/lib/muster/wiped") {
		t.Errorf("it reports %s\n%s", event, out)
	}
}

func TestWipeNeedsProofOfTheRemoval(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"echo mine", "exit 1"} {
		m := leavingMachine(t, node)
		out, _ := m.run(nil, "/bin/bash", "-c", startJob)
		for _, name := range memberFiles {
			if !m.exists(name) {
				t.Errorf("with a kubectl that does %q, %s is deleted\n%s", node, name, out)
			}
		}
	}
}

// After a cut in the wipe, the cluster can no longer be asked.
func TestWipeSurvivesPowerCuts(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"is_dropped", "save_credential", "remove_containers", "erase /var/lib/kubelet/pki", "report_wipe"} {
		m := leavingMachine(t, "test -e /etc/kubernetes/kubelet.conf")
		m.write(jobFolder+"job.conf", m.read(jobFolder+"job.conf")+fmt.Sprintf(`
if [[ ! -e /standin/cut ]]; then
  set -T; trap 'if [[ "${FUNCNAME:-} ${1:-}" == "%s"* ]]; then touch /standin/cut; kill -9 $$ $BASHPID; fi' DEBUG
fi`, command), 0o600)
		const link = "rm -rf /var/lib/etcd; ln -s /disk/etcd /var/lib/etcd; "
		first, _ := m.run(nil, "/bin/bash", "-c", link+startJob)
		if !m.exists(jobFolder) {
			t.Errorf("the job has ended before %s\n%s", command, first)
		}
		second, _ := m.run(nil, "/bin/bash", "-c", bootJob)
		m.isWiped("cut at " + command + "\n" + first + second)
		hasCredential := !strings.HasPrefix(command, "erase") && command != "report_wipe"
		if _, err := os.Stat(m.base + "/standin/event"); (err == nil) != hasCredential {
			t.Errorf("after a cut at %s, want a report: %v, got %v", command, hasCredential, err)
		}
	}
}
