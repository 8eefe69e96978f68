//go:build consumers

package templates

import (
	"slices"
	"strings"
	"testing"
)

// playedPuller has the image a, cannot pull b, and needs for ever for d.
const playedPuller = `#!/bin/bash
case "${*: -2}" in
inspect*" a") ;;
inspect*) exit 1 ;;
"pull d") echo d >>/standin/pulled; exec sleep 1000 ;;
pull*) echo "${*: -1}" >>/standin/pulled; [[ ${*: -1} != b ]] || { echo "no such image" >&2; exit 1; } ;;
esac`

// pulled returns the sorted names of the images that the machine has tried to pull.
func (m *machine) pulled() string {
	return strings.Join(slices.Sorted(strings.FieldsSeq(m.outsideIfThere("pulled"))), " ")
}

// The machine pulls the images that it lacks, and the phase waits for none of them.
func TestPullAhead(t *testing.T) {
	t.Parallel()
	const script = `/bin/bash $1 prepare | cat
		until grep -qs d /standin/pulled && grep -q c /standin/pulled && grep -q 'b is left' /standin/console; do sleep 0.05; done`
	for program, conf := range map[string]string{"crictl": "", "docker": dockerConf} {
		m := newMachine(t, []string{"prepare/pull-ahead"}, conf+"NEEDED_IMAGES=(d a b c)\n")
		m.write("usr/local/sbin/"+program, playedPuller, 0o755)
		out, err := m.run(nil, "/bin/bash", "-c", script, "pull", runner)
		if got := m.pulled(); err != nil || strings.Contains(out, "FAILED") || got != "b c d" {
			t.Errorf("%s has pulled %q: %v\n%s", program, got, err, out)
		}
		if console := m.readOutside("console"); !strings.Contains(console, "b is left to kubeadm and the kubelet: no such image\n") {
			t.Errorf("the console does not have the error of %s:\n%s", program, console)
		}
	}
}

// A worker asks until the rendezvous answers with a list, and pulls the images in it.
func TestPullAheadOfTheCNIPlugin(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/pull-ahead"}, "ROLE=worker RENDEZVOUS=(10.0.0.1:7443) NEEDED_IMAGES=(c)\n")
	workerMachine(m)
	m.write("usr/local/sbin/crictl", playedPuller, 0o755)
	m.outside("unreachable/10.0.0.1", "")
	m.outside("no-images", "")
	const script = `/bin/bash $1 prepare
		until grep -qs c /standin/pulled; do sleep 0.05; done
		sleep 0.5
		rm /standin/unreachable/*
		until [[ -e /run/muster/images ]]; do sleep 0.05; done
		rm /standin/no-images
		until grep -q plugin /standin/pulled && grep -q flannel /standin/pulled; do sleep 0.05; done`
	out, err := m.run([]string{"MUSTER_WAIT=200"}, "/bin/bash", "-c", script, "pull", runner)
	if got := m.pulled(); err != nil || got != "c flannel plugin" {
		t.Errorf("pulled are %q: %v\n%s", got, err, out)
	}
}

// listingKubeadm lists the images in /standin/images, and records the pull policy of each init. The stand-in does the rest.
const listingKubeadm = `#!/bin/bash
if [[ $1 == config ]]; then exec cat /standin/images; fi
if [[ $1 == init ]]; then sed -n 's/.*imagePullPolicy: //p' "$3" >>/standin/policies; fi
exec "$(type -aP kubeadm | sed -n 2p)" "$@"`

// kubeadm skips its own pulls only at its first try, and only if the machine has the images of the static pods. No failure of
// an early pull stops the boot.
func TestKubeadmWaitsOnlyForStaticPods(t *testing.T) {
	t.Parallel()
	const slowLater = `case "${*: -2}" in "pull "*/kube-proxy:* | "pull "*/coredns:*) exec sleep 1000 ;; esac` + "\n"
	for name, row := range map[string]struct{ images, policy, want, wait string }{
		"all pulled":     {"a\nx/kube-proxy:1\nc\nx/coredns:1\n", "IfNotPresent", "Never", "200"},
		"own policy":     {"c\n", "Always", "Always", "200"},
		"a failed pull":  {"b\nc\n", "IfNotPresent", "IfNotPresent", "200"},
		"a hanging pull": {"d\n", "IfNotPresent", "IfNotPresent", "1"},
		"a failed init":  {"c\n", "IfNotPresent", "Never IfNotPresent", "200"},
		"no list":        {"", "IfNotPresent", "IfNotPresent", "200"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, []string{"prepare/kubeadm-images", "bootstrap/control-plane"}, initConf+"BIN_DIR=/opt/test\n")
			controlPlane(m)
			m.write("etc/muster/kubeadm.yaml", "nodeRegistration:\n  imagePullPolicy: "+row.policy+"\n", 0o600)
			m.write("opt/test/kubeadm", listingKubeadm, 0o755)
			m.write("opt/test/crictl", strings.Replace(playedPuller, "\n", "\n"+slowLater, 1), 0o755)
			if strings.Contains(row.want, " ") {
				m.outside("refuse", "a failure for this test\n")
			}
			if row.images != "" {
				m.outside("images", row.images)
			}
			out, err := m.run([]string{"MUSTER_WAIT=" + row.wait}, "/bin/bash", "-c",
				"/bin/bash $1 prepare && /bin/bash $1 bootstrap", "boot", runner)
			if err != nil || strings.Contains(out, "FAILED") || !m.exists("var/lib/muster/init.done") {
				t.Fatalf("%v\n%s", err, out)
			}
			if got := strings.Join(strings.Fields(m.readOutside("policies")), " "); got != row.want {
				t.Errorf("kubeadm got %q, want %s", got, row.want)
			}
		})
	}
}

// If Helm cannot be downloaded early, the step that installs the chart downloads it.
func TestEarlyChartDownloadMayFail(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/chart-images", "bootstrap/network-charts"}, addonsConf(t))
	runningCluster(m)
	const script = `mv /standin/www/helm.tar.gz /standin/
		/bin/bash $1 prepare
		until [[ -e /run/muster/charts.lock ]]; do sleep 0.05; done
		sleep 0.5
		flock /run/muster/charts.lock mv /standin/helm.tar.gz /standin/www/
		/bin/bash $1 bootstrap`
	out, err := m.run(nil, "/bin/bash", "-c", script, "boot", runner)
	if err != nil || strings.Contains(out, "FAILED") || !m.exists("var/lib/muster/network.done") {
		t.Errorf("%v\n%s", err, out)
	}
}

// Without crictl the step calls the runtime's socket, at which nothing listens here. The cases of Prebuilt pull in this way.
func TestPullAheadWithoutCrictl(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/pull-ahead"}, "NEEDED_IMAGES=(a)\n")
	out, err := m.run(nil, "/bin/bash", "-c", "/bin/bash $1 prepare && until grep 'a is left' /standin/console; do sleep 0.05; done",
		"pull", runner)
	if err != nil || !strings.Contains(out, "a is left to kubeadm and the kubelet: curl: (7)") {
		t.Errorf("%v\n%s", err, out)
	}
}
