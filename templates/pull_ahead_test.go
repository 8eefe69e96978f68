//go:build consumers

package templates

import (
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

// The machine pulls the images that it lacks, and the first boot waits for none of them.
func TestPullAhead(t *testing.T) {
	t.Parallel()
	for program, conf := range map[string]string{"crictl": "", "docker": dockerConf} {
		m := newMachine(t, []string{"prepare/pull-ahead"}, conf+"NEEDED_IMAGES=(a b c d)\n")
		m.write("usr/local/sbin/"+program, playedPuller, 0o755)
		out, err := m.run(nil, "/bin/bash", "-c", "/bin/bash $1 prepare | cat && until grep -qs d /standin/pulled; do sleep 0.05; done",
			"pull", runner)
		if got := m.readOutside("pulled"); err != nil || strings.Contains(out, "FAILED") || got != "b\nc\nd\n" {
			t.Errorf("%s has pulled %q: %v\n%s", program, got, err, out)
		}
		if console := m.readOutside("console"); !strings.Contains(console, "b is left to kubeadm and the kubelet: no such image\n") {
			t.Errorf("the console does not have the error of %s:\n%s", program, console)
		}
	}
}

// A worker asks until the rendezvous answers, and pulls the images that it names.
func TestPullAheadOfTheCNIPlugin(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/pull-ahead"}, "ROLE=worker RENDEZVOUS=(10.0.0.1:7443) NEEDED_IMAGES=(c)\n")
	workerMachine(m)
	m.write("usr/local/sbin/crictl", playedPuller, 0o755)
	m.outside("unreachable/10.0.0.1", "")
	const script = `/bin/bash $1 prepare
		until grep -qs c /standin/pulled; do sleep 0.05; done
		sleep 0.5
		rm /standin/unreachable/*
		until grep -q plugin /standin/pulled; do sleep 0.05; done`
	out, err := m.run([]string{"MUSTER_WAIT=200"}, "/bin/bash", "-c", script, "pull", runner)
	if got := m.readOutside("pulled"); err != nil || got != "c\nflannel\nplugin\n" {
		t.Errorf("pulled are %q: %v\n%s", got, err, out)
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
