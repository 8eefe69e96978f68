//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// outage is one way to break a cluster. cause and mend are commands for the machine on.
type outage struct {
	name, on, cause, mend string
	// named is the line that gen status -check has to print, or with -pods if only a pod can find it.
	named     string
	needsPods bool
	// unnoticed is true if the judge may pass.
	unnoticed bool
}

const (
	asAdmin   = "kubectl --kubeconfig /etc/kubernetes/admin.conf "
	dropVXLAN = " INPUT -p udp --dport 8472 -j DROP"
	dropDNS   = " PREROUTING -i cni0 -d 10.96.0.10 -j DROP"
	annotate  = "kubectl --kubeconfig /etc/kubernetes/kubelet.conf annotate node w2 muster-apply-baseline"
)

func badFlag(name, program, named string) outage {
	edit := func(script string) string {
		return fmt.Sprintf("cd /etc/kubernetes; sed '%s' manifests/%s.yaml >edited; mv edited manifests/%[2]s.yaml", script, program)
	}
	return outage{name: name, on: "cp1", named: named,
		cause: edit(`s/^    - ` + program + `$/&\n    - --no-such-flag/`), mend: edit("/no-such-flag/d")}
}

// crashing reaches one node, because the rollout stops there.
func crashing(name, namespace, daemon string, unnoticed bool) outage {
	kubectl := asAdmin + "-n " + namespace
	return outage{name: name, on: "cp1", named: `\w+: ` + daemon + " crashes", unnoticed: unnoticed,
		cause: kubectl + " patch daemonset " + daemon +
			` --type json -p '[{"op": "add", "path": "/spec/template/spec/containers/0/args", "value": ["--no-such-flag"]}]'`,
		mend: kubectl + " rollout undo daemonset " + daemon}
}

func stoppedUnit(name, on, unit, named string) outage {
	return outage{name: name, on: on, cause: "systemctl stop " + unit, mend: "systemctl start " + unit, named: named}
}

func deadWebhook(name, server string) outage {
	return outage{name: name, on: "cp1", named: "cluster: the webhook pods.example.com", cause: asAdmin + `create --validate=false -f - <<.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
  - {name: pods.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {` + server + `},
     rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}
.`}
}

// The faults without a mend are mended by what gen status advises.
var faults = []outage{
	{name: "CutPodNetwork", on: "w1", cause: "iptables -I" + dropVXLAN, mend: "iptables -D" + dropVXLAN,
		named: "w1: a new pod cannot reach pods on other nodes", needsPods: true},
	{name: "BrokenAndUncordoned", on: "w2", cause: "iptables -I" + dropVXLAN + "; " + annotate + `='{"broken": "no pod network"}'`,
		mend: "iptables -D" + dropVXLAN + "; " + annotate + "-", named: "w2: it is unhealthy since gen apply changed it: no pod network"},
	deadWebhook("WebhookWithoutService", "service: {namespace: default, name: gone}"),
	deadWebhook("WebhookWithDeadURL", `url: "https://127.0.0.1:9/"`),
	{name: "FrozenProxy", on: "w2", cause: "kill -STOP $(pidof kube-proxy)", mend: "kill -CONT $(pidof kube-proxy)",
		named: "w2: a new pod cannot reach a new Service", needsPods: true},
	{name: "BlockedDNS", on: "w1", cause: "iptables -t raw -I" + dropDNS, mend: "iptables -t raw -D" + dropDNS,
		named: "w1: a new pod cannot resolve names", needsPods: true},
	{name: "DNSOnOneNode", on: "cp1", named: "w1: it has all pods of CoreDNS", unnoticed: true,
		cause: asAdmin + "cordon cp1 w2; " + asAdmin + "-n kube-system delete pods -l k8s-app=kube-dns; " +
			asAdmin + "-n kube-system rollout status deployment coredns; " + asAdmin + "uncordon cp1 w2"},
	{name: "NoDNS", on: "cp1", cause: asAdmin + "-n kube-system scale deployment coredns --replicas 0",
		mend: asAdmin + "-n kube-system scale deployment coredns --replicas 1", named: "cluster: no pod of CoreDNS serves"},
	crashing("CrashingProxy", "kube-system", "kube-proxy", false),
	crashing("CrashingCNI", "kube-flannel", "kube-flannel-ds", true),
	badFlag("Scheduler", "kube-scheduler", "cluster: no kube-scheduler holds its Lease"),
	badFlag("ControllerManager", "kube-controller-manager", "cluster: no kube-controller-manager holds its Lease"),
	stoppedUnit("Runtime", "w1", "containerd", "w1: NotReady"),
	{name: "DiskPressure", on: "w2", named: "w2: DiskPressure",
		cause: "sed -i.sound 's/nodefs.available: .*/nodefs.available: 99%/' /var/lib/kubelet/config.yaml; systemctl restart kubelet",
		mend:  "mv /var/lib/kubelet/config.yaml{.sound,}; systemctl restart kubelet"},
	// A restore does this to a worker that was replaced since the backup.
	{name: "OtherSubnet", on: "cp1", named: "w1: the pod .* outside the node's subnet 10.244.99.0/24",
		cause: asAdmin + `run old --image nginx:1.28-alpine --overrides '{"spec": {"nodeName": "w1"}}'; ` +
			asAdmin + "wait --for condition=Ready --timeout 5m pod/old; " +
			asAdmin + `get node w1 -o json | sed -E 's|10.244.[0-9]+.0/24|10.244.99.0/24|' | ` + asAdmin + "replace --force -f -; " +
			asAdmin + "-n kube-flannel delete pods --field-selector spec.nodeName=w1"},
	stoppedUnit("VIP", "cp1", "keepalived", "cluster: the API's endpoint "+virtualIP+".*keepalived"),
	badFlag("APIServer", "kube-apiserver", "cp1: its API server is not ready"),
}

// One cluster gets 17 faults, one after the other, from a cut pod network to a dead VIP. Whenever a new Deployment does not work,
// gen status -check names the machine or component, and a next step. It names nothing in the new cluster, and after each mend.
func TestApply_Faults(t *testing.T) {
	a := newManaged(t, "kubernetes: {renewCertificates: true, virtualIP: "+virtualIP+"}", "w1", "w2")
	a.gen()
	a.bootWithService("cp1", "w1", "w2")
	begin := time.Now()
	a.judge()
	judgeNeeds := min(time.Since(begin), time.Minute) // with less, it would fail on a slow host without any fault
	a.part("New", func() {
		a.says(a.verdict(), "^note: cluster: not tested: the pod network.*\n$")
	})
	for _, f := range faults {
		a.part(f.name, func() { a.suffer(f, judgeNeeds) })
	}
	a.part("Mended", func() {
		a.says(a.verdict("-pods"), "^note: cluster: not tested: IPv6.*\n$")
		a.nothingLeft()
		a.lacks(a.query("get", "services", "-A"), "muster|gen-")
	})
}

// verdict returns the problems and notes of gen status -check, without those of the harness and those about runs.
func (a *managed) verdict(flags ...string) string {
	a.t.Helper()
	gen := a.genCommand(append([]string{"status", "-check"}, flags...)...)
	out, err := gen.Output()
	count, text, _ := strings.Cut(string(out), "\n")
	if count == "" {
		return fmt.Sprint("no verdict: ", err)
	}
	if strings.HasSuffix(count, " 0 problems") != (err == nil) {
		a.t.Errorf("it ends with %v after\n%s", err, out)
	}
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(text)), ofHarness.MatchString)
	return strings.Join(slices.DeleteFunc(lines, aboutRuns.MatchString), "")
}

func (a *managed) suffer(f outage, judgeNeeds time.Duration) {
	a.root(f.on, f.cause)
	var flags []string
	if f.needsPods {
		flags = []string{"-pods"}
	}
	var said, line string
	a.wait(3*time.Minute, "gen status says "+f.named, func() string {
		said = a.verdict(flags...)
		line = regexp.MustCompile("(?m)^" + f.named + ".*").FindString(said)
		return unless(line != "", said)
	})
	complaint := a.judgeSays(judgeNeeds)
	a.t.Logf("the judge says: %s\ngen status says:\n%s", complaint, said)
	if complaint == "" && !f.unnoticed {
		a.t.Error("the fault does no harm")
	}
	a.followAdvice(line)
	a.root(f.on, f.mend)
	a.wait(soon, "gen status names nothing", func() string {
		return regexp.MustCompile("(?m)^note: cluster: not tested.*\n").ReplaceAllString(a.verdict(), "")
	})
	if complaint := a.judgeSays(soon); complaint != "" {
		a.t.Errorf("gen status names nothing, and %s", complaint)
	}
}

var advisedKubectl = regexp.MustCompile(`(?:see|run) kubectl (.*?)(?:, |;|$)`)

func (a *managed) followAdvice(line string) {
	if command := advisedKubectl.FindStringSubmatch(line); command != nil {
		a.query(strings.Fields(command[1])...)
	}
	if name, _, _ := strings.Cut(line, ":"); strings.HasSuffix(line, "; reboot the machine") {
		a.restart((*machine).stop, name)
	}
}
