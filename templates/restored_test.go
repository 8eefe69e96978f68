//go:build consumers

package templates

import (
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// restoredKubectl answers for a restored cluster, and notes each call.
const restoredKubectl = `#!/bin/bash
echo "$*" >>/standin/calls
case $* in
*"get configmap"*) cat /standin/configuration ;;
*"get deployment/coredns"*) cat /standin/managers ;;
*"get daemonset/kube-proxy"*) echo -n kubeadm kube-controller-manager ;;
*"patch configmap"*) cp "${!#}" /standin/patch ;;
*"get clusterrolebindings"*) printf 'clusterrolebinding.rbac.authorization.k8s.io/muster:%s\n' alice gen-apply-ci gen-apply-nuva22r6 ;;
*"kube-flannel delete"*) exit 1 ;;
esac`

func TestRestoreEnablesKubeadmsAddonsAgain(t *testing.T) {
	t.Parallel()
	configuration := func(dns, proxy string) string {
		return "apiServer:\n  certSANs:\n  - a\ndns:" + dns + "\nkind: ClusterConfiguration\nproxy:" + proxy + "\nscheduler: {}\n"
	}
	const off, tag = "\n  disabled: true", "\n  imageTag: v1"
	for _, test := range []struct{ addons, managers, has, want string }{
		{"dns proxy", "kubeadm", configuration(off, off), configuration(" {}", " {}")},
		{"dns proxy", "kubectl kubeadm", configuration(off+tag, off), configuration(tag, " {}")},
		{"dns", "kubeadm", configuration(off, off), configuration(" {}", off)},
		{"dns proxy", "helm", configuration(off, off), configuration(off, " {}")},
		{"dns proxy", "", configuration(off, off), configuration(off, " {}")},
	} {
		m := newMachine(t, []string{"bootstrap/restored"}, initConf+"NODE_NAME=cp1 KUBEADM_ADDONS=("+test.addons+")\n")
		m.write("var/lib/muster/init.done", "done\n", 0o644)
		m.outside("bin/kubectl", restoredKubectl)
		m.outside("configuration", test.has)
		m.outside("managers", test.managers)
		out := m.mustRun("bootstrap")
		var patch struct{ Data map[string]string }
		must(t, yaml.Unmarshal([]byte(m.readOutside("patch")), &patch))
		if got := patch.Data["ClusterConfiguration"]; got != test.want {
			t.Errorf("with %s and the managers %q:\n%s", test.addons, test.managers, got)
		}
		calls := m.readOutside("calls") + out
		for text, wanted := range map[string]bool{"name=muster-apply": true, "muster:gen-apply-nuva22r6": true, "delete lease": true,
			"spec.nodeName!=cp1": true, "refuses to restart flannel": true, "alice": false, "gen-apply-ci": false} {
			if strings.Contains(calls, text) != wanted {
				t.Errorf("%q in:\n%s", text, calls)
			}
		}
	}
}
