//go:build e2e

package e2e

import (
	"testing"
	"time"
)

// gen apply undoes a flag that keeps the API server from its kubelets, and applies it once they ask for certificates.
// It drains a node whose budget lifts after the cordon. It mends a cluster in which a restore has left the add-ons
// disabled.
func TestApply_Reach(t *testing.T) {
	a := newManaged(t, takesPods+`worker: {system: {sysctl: {net.ipv4.tcp_keepalive_probes: "4"}}}`, "w1")
	a.gen()
	a.up("cp1", "w1")
	a.part("Restored", a.enablesAddons)
	a.part("Operator", a.waitsForOperator)
	a.part("Signed", a.checksKubeletsLast)
}

func (a *managed) enablesAddons() {
	a.root("cp1", `kubectl -n kube-system get configmap kubeadm-config -o yaml |
sed -E 's/^    (dns|proxy): \{\}/    \1: {disabled: true}/' | kubectl replace -f -`)
	a.says(a.kubeadmConfig(), "disabled: true")
	a.says(a.apply(0, "-yes"), `dns.disabled \(true -> not set\)`)
	a.lacks(a.kubeadmConfig(), "disabled")
	a.agrees()
}

// waitsForOperator plays an operator that lifts its budget when it sees the cordon.
func (a *managed) waitsForOperator() {
	a.query("cordon", "cp1")
	a.query("create", "deployment", "primary", "--image="+a.system.nginx)
	a.await(soon, "^1$", "get", "deployment", "primary", "-o", "jsonpath={.status.readyReplicas}")
	a.query("uncordon", "cp1")
	a.query("create", "pdb", "primary", "--selector=app=primary", "--min-available=1")
	a.await(time.Minute, "^1$", "get", "pdb", "primary", "-o", "jsonpath={.status.currentHealthy}")
	a.change("", "worker.system")
	gen := a.startApply("-yes", "-reboot")
	gen.reach("w1: drain")
	a.query("delete", "pdb", "primary")
	a.says(gen.end(0), "warning: the pod default/primary-.* cannot be evicted now")
	a.says(a.query("get", "pods", "-l", "app=primary", "-o", "jsonpath={.items[*].spec.nodeName}"), "^cp1$")
	a.cordoned("")
}

func (a *managed) checksKubeletsLast() {
	a.change("kubernetes: {apiServer: {extraArgs: {kubelet-certificate-authority: /etc/kubernetes/pki/ca.crt}}}")
	a.says(a.apply(3, "-yes", "-timeout", "90s"), "(?s)has rolled back the change.*the API server does not serve kubectl exec")
	a.lacks(a.kubeadmConfig(), "kubelet-certificate-authority")

	a.change("kubernetes: {kubelet: {config: {serverTLSBootstrap: true}}}")
	a.says(a.apply(0, "-yes"), "(?s)==> machines.*==> control planes")
	a.says(a.root("cp1", "pgrep -ax kube-apiserver"), "--kubelet-certificate-authority")
	a.agrees()
}
