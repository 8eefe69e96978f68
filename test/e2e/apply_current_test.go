//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"
)

const currentBuild = build + "/current" // what machines/apply/machine.mk made

// currentUpgrade has the versions of programs/kubernetes-v1.36 and programs/kubernetes-v1.37.
var currentUpgrade = minorUpgrade{
	from: "v1.36.8", fromFolder: currentBuild + "/bin",
	to: "v1.37.3", toFolder: currentBuild + "/newer/bin",
	patchedEtcd: currentBuild + "/patched/etcd", newEtcd: currentBuild + "/newer/bin/etcd",
}

// A cluster with a VIP gets its third control plane, and the others learn of it by gen apply. gen apply refuses what the
// cluster cannot take. Then it takes the three control planes and a worker from 1.36 to 1.37, and etcd from 3.6 over its patch
// to 3.7, while a service fails no request. The apt mirror keeps its URL. Its origin and label change as the publisher's do, and
// the new version has the earlier date. Before the mirror has that version, gen refuses.
func TestApply_Current(t *testing.T) {
	a := newHighlyAvailable(t, "cp2", "w1")
	a.upgrade = currentUpgrade
	a.system.kubectl = a.upgrade.toFolder + "/kubectl"
	refill := a.useFixedMirror()
	a.change(takesPods)
	a.setVersion(a.upgrade.from)
	a.gen()
	a.up("cp1", "cp2", "w1")
	third := a.machine("cp3")
	a.addNode("cp3")
	a.gen()
	a.part("AddControlPlane", a.addsControlPlane)
	if !third.running() { // -run has left it out, and the other parts need it
		a.addsControlPlane()
	}
	a.part("Refusals", a.refusesTogether)
	a.part("OldMirror", func() {
		defer a.saveSpec()()
		a.setVersion(a.upgrade.to)
		a.says(a.apply(3, "-yes"), `refused: .*kubeadm=1\.37`)
		a.hasSourceAndEtcd("v1.36", "3.6")
	})
	refill()
	a.part("Minor", func() {
		a.upgradesWithoutOutage()
		a.hasSourceAndEtcd("v1.37", "3.7")
		a.says(a.verdict("-pods"), "^note: cluster: not tested: IPv6.*\n$")
		a.judge()
	})
}

// useFixedMirror gives the site the images of both versions, and the packages of the older one until refill is called.
func (a *managed) useFixedMirror() (refill func()) {
	a.t.Helper()
	archives := []string{currentBuild + "/patched/etcd.tar"}
	for _, images := range []string{currentBuild + "/layer/opt/images", currentBuild + "/newer/layer/opt/images"} {
		archives = append(archives, images+"/node.tar", images+"/control-plane.tar")
	}
	site := http.NewServeMux()
	site.Handle("/v2/", registryOf(a.t, archives...))
	site.Handle("/", http.FileServer(http.Dir(currentBuild+"/mirror")))
	a.site.files = site
	a.system.layers = []string{a.site.trust, currentBuild + "/mirror/image", plainRoot}

	const fingerprint = "/mirror/kubernetes/FINGERPRINT"
	a.writeSpec(strings.NewReplacer(
		"https://pkgs.k8s.io/core:/stable:/"+anyMinor.FindString(olderVersion)+"/deb/", "https://"+mirror+"/kubernetes/",
		trimmed(a.t, applyBuild+fingerprint), trimmed(a.t, currentBuild+fingerprint),
	).Replace(read(a.t, a.spec())))
	return a.site.lose("/kubernetes/", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, currentBuild+"/mirror/kubernetes-older"+strings.TrimPrefix(r.URL.Path, "/kubernetes"))
	})
}

// hasSourceAndEtcd asks apt for the mirror's origin and label, and each member of etcd for the version of its cluster.
func (a *managed) hasSourceAndEtcd(minor, etcd string) {
	a.t.Helper()
	label := "isv:kubernetes:core:stable:" + minor
	a.everywhere("apt-cache policy", mirror+`/kubernetes +Packages\s+release o=\S+/`+label+"/deb,n=deb,l="+label)
	for _, name := range a.planes() {
		a.says(a.root(name, `cd /etc/kubernetes/pki/etcd
curl -fsS --cacert ca.crt --cert healthcheck-client.crt --key healthcheck-client.key https://127.0.0.1:2379/version`),
			`"etcdcluster":"`+etcd)
	}
}
