//go:build e2e

package e2e

import (
	"path/filepath"
	"testing"
)

// A control plane and two machines of a pool keep their names when their hostnames change and they reboot. One machine is
// from a release that did not pin names, and gen apply fixes it. kubeadm's upgrade and certificate phases find their nodes too.
func TestPrebuilt_Hostnames(t *testing.T) {
	const (
		plane   = "k8s-master"
		network = "network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}"
	)
	all := []string{plane, "new", "old"}
	c := newPrebuilt(t)
	a := &managed{cluster: c, computer: c.dir}
	a.change("{nodes: [{name: "+plane+", role: control-plane, address: 10.77.0.130, "+network+"}], "+
		"pools: [{name: burst, role: worker, maxNodes: 3}]}", "nodes", "network", "check")
	run(t, filepath.Join(applyBuild, "released/87d275a7/gen"), "-spec", c.spec(), "-out", c.dir+"/out-old")
	c.gen()
	c.fromPool("burst", "new")
	c.fromPool("burst", "old")
	run(t, "cp", c.dir+"/out-old/pools/burst/user-data", c.machine("old").seed)
	serveDHCP(t, "10.77.0.200", "10.77.0.210")
	c.boot(all...)
	c.ready(all...)

	a.everywhere("hostnamectl hostname other-$HOSTNAME.example.com", "^$")
	sameKubelets := a.unchanged("systemctl show -p MainPID kubelet")
	out := a.apply(0, "-yes")
	a.says(out, "pin the node's name")
	a.lacks(out, "not applied")
	sameKubelets()

	// As if kubeadm had written the flags anew.
	a.root("new", "sed -i 's/--hostname-override=new//' /var/lib/kubelet/kubeadm-flags.env")
	c.restart((*machine).stop, all...)
	c.ready(all...)
	a.everywhere("uname -n", "^other-")
	a.root("old", "kubeadm upgrade node")

	a.change(`kubernetes: {apiServer: {certSANs: [api.example.com]}, scheduler: {extraArgs: {v: "2"}}}`)
	a.apply(0, "-yes")
	a.lacks(a.root(plane, "cd /etc/kubernetes; cat manifests/*; openssl x509 -text -noout -in pki/apiserver.crt"), "other-")
	a.lacks(a.query("get", "nodes,pods", "-A", "-o", "wide"), "other-")
	a.nightly(true)
}
