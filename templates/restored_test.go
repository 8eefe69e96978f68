//go:build consumers

package templates

import (
	"os/exec"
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
*"get daemonset kube-flannel-ds"*) cat /standin/flannel 2>/dev/null || : ;;
*"get nodes -l"*) printf 'w1 10.244.1.128/25\nnew \n' ;;
*"kube-flannel create"*) cp "${!#}" /standin/jobs ;;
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
		for text, wanted := range map[string]bool{"name=muster-apply": true, "delete lease": true,
			"spec.nodeName!=cp1": true, "refuses to restart flannel": true, "create": false} {
			if strings.Contains(calls, text) != wanted {
				t.Errorf("%q in:\n%s", text, calls)
			}
		}
	}
}

// The Job's command runs in namespaces of its own, with a real bridge.
func TestRestoreRenewsOnlyABridgeOfAnotherSubnet(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"bootstrap/restored"}, initConf+"NODE_NAME=cp1\n")
	m.write("var/lib/muster/init.done", "done\n", 0o644)
	m.outside("bin/kubectl", restoredKubectl)
	m.outside("flannel", "example.com/flannel:v1")
	m.mustRun("bootstrap")
	var job struct {
		Spec struct {
			Template struct {
				Spec struct{ Containers []struct{ Command []string } }
			}
		}
	}
	jobs := m.readOutside("jobs")
	must(t, yaml.Unmarshal([]byte(jobs), &job))
	if strings.Count(jobs, "kind: Job") != 1 {
		t.Fatalf("only w1 has a subnet:\n%s", jobs)
	}
	command := job.Spec.Template.Spec.Containers[0].Command
	for addresses, stays := range map[string]bool{"10.244.1.129/25 fd00:1::1/64": true, "10.244.2.1/25": false,
		"10.244.1.129/25 fd00:2::1/64": false} {
		out, err := exec.Command("unshare", "--net", "--pid", "--fork", "--mount-proc", "sh", "-ec", `
			for folder in /run /var/lib; do mount -t tmpfs tmpfs $folder; done
			mkdir /run/flannel
			ip link add cni0 type bridge
			for address in $1; do ip address add $address dev cni0; done
			echo FLANNEL_SUBNET=10.244.2.1/25 >/run/flannel/subnet.env
			sleep 0.3 && printf 'FLANNEL_SUBNET=10.244.1.129/25\nFLANNEL_IPV6_SUBNET=fd00:1::1/64\n' >/run/flannel/subnet.env &
			timeout 60 bash -c "$0"
			ip -o link`, command[len(command)-1], addresses).CombinedOutput()
		if err != nil || strings.Contains(string(out), ": cni0:") != stays {
			t.Errorf("with %s: %v\n%s", addresses, err, out)
		}
	}
}
