//go:build consumers

package templates

import (
	"os"
	"testing"
)

// The real ethtool changes the machine's own loopback interface.
func TestOffload(t *testing.T) {
	t.Parallel()
	program, err := os.ReadFile("/usr/sbin/ethtool")
	if err != nil {
		t.Fatalf("run make test-deps: %v", err)
	}
	e := exercise{
		phase: "prepare", steps: []string{"offload"}, conf: "OFFLOAD=('flannel.1 tx off' 'lo gro off tso on')\n",
		setup: func(m *machine) { m.write("usr/sbin/ethtool", string(program), 0o755) },
		check: func(t *testing.T, m *machine) {
			if !m.exists("var/lib/muster/offload") {
				t.Error("the step would run again")
			}
		},
		fewCuts: true,
	}
	e.run(t)
	e.machine(t).start(nil, "/bin/bash", "-c", `/bin/bash $0 prepare && ethtool -k lo`, runner).
		waitFor(t, "there is no interface flannel.1 yet", "generic-receive-offload: off")
	e.conf = "OFFLOAD=('lo no-such-feature off')\n"
	e.machine(t).start([]string{"MUSTER_RETRY=60"}, "/bin/bash", runner, "prepare").waitFor(t, "FAILED", "ethtool -k INTERFACE lists")
}
