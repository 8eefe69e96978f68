//go:build consumers

package templates

import (
	"strings"
	"testing"
)

// The machine's power fails while its job waits. It comes back only if the cluster still needs it.
func TestMachineThatLeaves(t *testing.T) {
	t.Parallel()
	const (
		member = `{"members":[{"name":"cp1"},{"name":"cp2"}]}`
		alone  = `{"members":[{"name":"cp2"}]}`
	)
	for name, test := range map[string]struct {
		node, etcd string
		leaves     bool
	}{
		"dropped":             {"", alone, true},
		"replaced":            {"echo other", member, true},
		"still a Node":        {"echo mine", alone, false},
		"still in etcd":       {"", member, false},
		"etcd is silent":      {"", "", false},
		"the API is silent":   {"exit 1", alone, false},
		"etcd has no members": {"", `{"error":"no leader"}`, false},
	} {
		for _, isCut := range []bool{false, true} {
			m := newMachine(t, nil, "")
			m.write(etcdPod, "    - --advertise-client-urls=https://10.0.0.1:2379\n", 0o644)
			m.outside("bin/kubectl", "#!/bin/sh\ncase $* in *uid*) "+test.node+" ;; *) echo True ;; esac")
			m.outside("bin/curl", "#!/bin/sh\necho '"+test.etcd+"'")
			m.outside("bin/systemctl", "#!/bin/sh\necho \"$*\" >>/standin/log; [ $1 != is-active ] || echo active")
			m.giveJob("", `node=cp1 node_uid=mine servers=(10.0.0.2:6443) retired_units=(kubelet.service keepalived.service)
steps=(apply_retire apply_leave); wait_for() { "$@"; }`)
			script := startJob
			if isCut {
				m.write(jobFolder+"job.conf", m.read(jobFolder+"job.conf")+`
if [[ ! -e /standin/cut ]]; then is_dropped() { touch /standin/cut; kill -9 $$; exit; }; fi`, 0o600)
				script = "(" + startJob + "); " + bootJob
			}
			out, _ := m.run(nil, "/bin/bash", "-c", script) // the files say how it has ended
			log := m.readOutside("log")
			heldOff := m.exists("etc/systemd/system/kubelet.service.d/zz-muster-removed.conf")
			if heldOff != test.leaves || strings.Contains(log, "stop kubelet") != test.leaves ||
				strings.Contains(log, "start --no-block keepalived") == test.leaves || m.exists(jobFolder) {
				t.Errorf("%s, cut: %v; the kubelet is held off: %v\n%s%s", name, isCut, heldOff, log, out)
			}
		}
	}
}
