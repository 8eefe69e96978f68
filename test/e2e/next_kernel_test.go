//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const nextKernel = prebuilt + "/next-kernel" // what machines/prebuilt/next-kernel.sh made

// The worker is a whole machine with Debian's kernel and GRUB. gen apply -patch installs the kernel of Debian's security
// updates, and says that a reboot is due. With -reboot the machine is drained, and comes back with that kernel.
func TestPrebuiltVM_NextKernel(t *testing.T) {
	serve(t, nextKernel)
	c := newPrebuiltWithGuest(t)
	a := &managed{cluster: c, computer: c.dir}
	v := newVM(c, "k8s-node1")
	v.grub = true
	v.letIn()
	serveTime(t, gateway)
	c.boot("k8s-master")
	v.boot()
	v.done()
	c.ready(two...)

	before := strings.TrimSpace(v.tell("uname -r"))
	next := regexp.MustCompile(`Package: linux-image-(\d\S+)`).FindStringSubmatch(read(t, nextKernel+"/Packages"))[1]
	if before == next {
		t.Fatalf("Debian's security updates have no newer kernel than %s", before)
	}
	apply := func(flags ...string) *command { return a.startApply(append(flags, "-timeout", "20m")...) }
	a.part("Patch", func() {
		a.says(apply("-yes", "-patch").end(0), "(?s)k8s-node1 +2 updates: linux-image-"+next+".*a reboot is due on k8s-node1")
	})
	gen := apply("-yes", "-reboot")
	gen.until("the machine restarts", func() bool { return !v.running() }) // QEMU ends then
	v.boot()
	said := gen.end(0)
	a.says(said, "k8s-node1 +reboot, for the kernel "+next)
	a.lacks(said, "k8s-master: reboot")
	v.shows(look{"uname -r", "^" + next + "\n$"})
	v.shows(look{"ls /boot", "vmlinuz-" + before})
	c.ready(two...)
	a.cordoned("")
	a.lacks(apply("-patch", "-reboot", "-dry-run").end(0), "reboot, |is due|updates?:")
}

// newPrebuiltWithGuest is the cluster of prebuilt.yaml with Kubernetes in the machines' images, which spares an emulated
// worker the installation. Its only package source is the web server.
func newPrebuiltWithGuest(t *testing.T) *cluster {
	t.Helper()
	machines := debianWith(build + "/root")
	machines.layers[0] = prebuilt + "/layer"
	machines.kubectl = prebuilt + "/bin/kubectl"
	machines.whole.disk = prebuilt + "/disk"
	archive := func(file string) string {
		return fmt.Sprintf("{path: %s, sha256: %q}", file, digest(t, machines.find(t, file)))
	}

	writeCorefile(t)
	spec := parse(t, readSpec(t, "prebuilt.yaml")+otherCorefile)
	for _, block := range []string{"packages", "check", "nodes"} {
		remove(t, spec["spec"], block)
	}
	merge(spec["spec"], parse(t, `
packages: {preinstalled: true}
files: [{path: /etc/apt/sources.list, contents: "deb [trusted=yes] http://`+webAddress+`/ ./\n"}]
controlPlane: {images: {preload: [`+archive("/opt/images/node.tar")+`, `+archive("/opt/images/control-plane.tar")+`]}}
nodes:
  - {name: k8s-master, role: control-plane, address: 10.77.0.130, taints: []}
  - name: k8s-node1
    role: worker
    address: `+address+`
    system: {ntp: {servers: [10.77.0.1]}}
    users: [{name: reader, sshAuthorizedKeys: [`+placeholder+`]}]
    network: {interface: enp0s3}`))
	c := clusterOf(t, encode(t, spec))
	c.system = machines
	return c
}
