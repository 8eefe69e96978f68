//go:build consumers

package templates

import (
	"strings"
	"testing"
)

// The stand-in for kubectl fails calls with a word in them: before kubeadm has run, or after it.
func TestControlPlaneJobKeepsTheWayToKubelets(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ before, after, readyAfter, want string }{
		{"nothing", "nothing", "True", ""},
		{"nothing", "exec", "True", "does not serve kubectl exec"},
		{"nothing", "nodes/cp1/", "False", "does not reach the kubelet of cp1"},
		{"nothing", "nodes/w1/", "True", "does not reach the kubelet of w1"},
		{"nothing", "nodes/w1/", "False", ""}, // it has gone down meanwhile
		{"nodes/w1/", "nodes/w1/", "True", ""},
	} {
		m := jobMachine(t, "apply_control-plane", "node=cp1")
		m.outside("bin/kubeadm", "#!/bin/sh\ntouch /run/upgraded")
		m.outside("bin/kubectl", `#!/bin/sh
fails=`+test.before+` ready=True
if [ -e /run/upgraded ]; then fails=`+test.after+` ready=`+test.readyAfter+`; fi
case "$*" in
*$fails*) exit 1 ;;
*"get nodes"*) printf 'cp1 True\nw1 %s\nw2 False\n' $ready ;;
*) echo True ;;
esac`)
		state, log := m.outcome(startJob), m.read("var/lib/muster/apply/log")
		if (state == "done") != (test.want == "") || !strings.Contains(log, test.want) {
			t.Errorf("%v: %s\n%s", test, state, log)
		}
	}
}
