//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
)

// takesPods is the setting of a cluster whose control plane runs pods.
const takesPods = "controlPlane: {taints: []}\n"

// gen apply gives a single machine new settings of Kubernetes, and then a flag that stops its API server. Two runs and
// a renewal wait for each other. An upgrade stops at gaps in the mirror.
func TestApply_Single(t *testing.T) {
	a := newManaged(t, takesPods+"kubernetes: {renewCertificates: true}")
	a.gen()
	a.up("cp1")
	a.part("Fresh", a.agrees)
	a.part("Settings", a.takesSettings)
	a.part("BadFlag", a.undoesBadFlag)
	a.part("OtherCluster", a.refusesOtherCluster)
	a.part("Lock", a.waitsForLock)
	a.part("MirrorGaps", a.stopsAtGaps)
}

// The upgrade of a single machine loses power seven times: in a pull, in etcd's patch, twice in dpkg, twice in kubeadm, and
// after the last step. Each time the machine undoes its job alone. After Ctrl+C in a job, a last run finishes.
func TestApply_PowerCuts(t *testing.T) {
	a := newManaged(t, takesPods+"kubernetes: {renewCertificates: true}")
	a.gen()
	a.up("cp1")
	a.part("Upgrade", a.survivesPowerCuts)
}

func (a *managed) takesSettings() {
	a.change(`kubernetes:
  apiServer: {certSANs: [api.example.com], extraArgs: {service-node-port-range: 20000-32767}}
  kubelet: {maxPods: 77, config: {containerLogMaxFiles: 7}}
  audit: Metadata
  podSecurity: baseline`)
	untouched := a.unchanged(listServers + listFiles)
	a.nightly(false)
	a.apply(2) // nobody has said yes
	untouched()

	cordons := a.watchCordons()
	workloads := a.unchanged("pgrep -lx 'etcd|web'")
	a.apply(0, "-yes")
	cordons()
	workloads()
	a.mustKubectl("create", "service", "nodeport", "low-port", "--tcp=80", "--node-port=20080", "--dry-run=server")
	a.mustKubectl("get", "--raw", "/readyz", "--tls-server-name=api.example.com")
	a.says(a.kubeletConfig("cp1"), `"containerLogMaxFiles":7,`)
	a.await(time.Minute, "^77$", "get", "node", "cp1", "-o", "jsonpath={.status.capacity.pods}")
	a.root("cp1", "grep -q low-port /var/log/kubernetes/audit/audit.log")
	_, err := a.kubectl("run", "privileged", "--image="+a.system.nginx, "--privileged", "--dry-run=server")
	a.says(fmt.Sprint(err), "violates PodSecurity")
	a.hasBackup()
	a.nightly(true)
}

func (a *managed) hasBackup() {
	a.t.Helper()
	backups, err := filepath.Glob(a.computer + "/.local/state/muster/*/real-backups/*.tar.gz.age")
	must(a.t, err)
	if len(backups) == 0 {
		a.t.Fatal("there is no backup in the state directory")
	}
	a.operator(0, "backup", "-check", backups[0])
}

func (a *managed) undoesBadFlag() {
	const badFlag = "etcd-certfile=/etc/kubernetes/pki/ca.crt" // it does not fit its key, which gen check cannot know
	restore := a.saveSpec()
	before := a.kubeadmConfig()
	workloads := a.unchanged("pgrep -lx web")
	a.change("kubernetes: {apiServer: {extraArgs: {" + strings.Replace(badFlag, "=", ": ", 1) + "}}}")
	gen := a.startApply("-yes", "-timeout", "90s")
	gen.until("the flag has stopped the API server", func() bool {
		return a.machine("cp1").fileHas(apiManifest, badFlag) && a.answering(nodeAddress("cp1"), a.planes()) == ""
	})
	gen.kill()
	a.undoesAlone()
	a.lacks(a.root("cp1", "pgrep -ax kube-apiserver"), badFlag)
	workloads()

	restore()
	a.apply(0, "-yes")
	if diff := gocmp.Diff(parse(a.t, before), parse(a.t, a.kubeadmConfig())); diff != "" {
		a.t.Errorf("kubeadm-config is not restored (-before +now):\n%s", diff)
	}
}

// refusesOtherCluster has the same spec with other secrets, and this cluster's kubeconfig.
func (a *managed) refusesOtherCluster() {
	kubeconfig := absolute(a.dir + "/admin.kubeconfig")
	a.operator(0, "kubeconfig", kubeconfig)
	a.says(a.apply(0, "-yes", "-kubeconfig", kubeconfig), "nothing to change")
	untouched := a.unchanged(listServers + listFiles)
	a.otherComputer("cluster.yaml")
	a.startCommand(a.genCommand("-spec", "cluster.yaml", "-out", "out"), io.Discard).end(0)
	a.says(a.apply(3, "-yes", "-kubeconfig", kubeconfig), "secrets")
	untouched()
}

// otherComputer lets the rest of a part run in a folder with only these files.
func (a *managed) otherComputer(files ...string) {
	a.t.Helper()
	a.computer = a.t.TempDir()
	a.t.Cleanup(func() { a.computer = a.dir })
	for _, file := range files {
		run(a.t, "cp", "-p", filepath.Join(a.dir, file), a.computer)
	}
}

func (a *managed) waitsForLock() {
	holder := []string{"-n", "kube-system", "get", "lease", applyLease, "--ignore-not-found", "-o", "jsonpath={.spec.holderIdentity}"}
	admin := a.machine("cp1").path("etc/kubernetes/admin.conf")
	before := digest(a.t, admin)
	a.change(`system: {sysctl: {net.ipv4.tcp_fin_timeout: "41"}}`)
	first := a.startApply("-yes")
	first.reach("==> lock.*==> ")
	var second *command
	first.meanwhile(func() {
		owner := a.query(holder...)
		a.says(owner, ".")
		second = a.startApply("-yes")
		a.root("cp1", "systemd-run --collect --unit=renew-now bash /usr/local/lib/muster/renew-certificates.sh now")
		time.Sleep(25 * time.Second) // a run's Lease lasts a minute
		a.says(a.query(holder...), "^"+regexp.QuoteMeta(owner)+"$")
		a.lacks(second.text(), "==> machines")
		if second.over() || digest(a.t, admin) != before {
			a.t.Error("the second run or the renewal has not waited")
		}
	})
	first.end(0)
	second.end(0)
	a.wait(patience, "the renewal ends", func() string {
		return a.root("cp1", "systemctl list-units --no-legend renew-now.service")
	})
	if digest(a.t, admin) == before {
		a.t.Errorf("the renewal never got its turn:\n%s", a.root("cp1", "journalctl -u renew-now"))
	}
	a.everywhere("sysctl -n net.ipv4.tcp_fin_timeout", "^41$")
	a.healthy()
	a.nothingLeft()
}

func (a *managed) stopsAtGaps() {
	defer a.saveSpec()()
	a.setVersion(newerVersion)
	untouched := a.unchanged(listServers + listFiles +
		"kubeadm version; cat /etc/apt/sources.list.d/*; ls /var/tmp /run | grep -c gaps || :")
	lists := a.unchanged("ls -l /var/lib/apt/lists; ctr -n k8s.io images ls -q")
	a.lacks(a.apply(1, "-dry-run"), "only the download")

	restore := a.saveSpec()
	a.change(`packages: {extra: [tree, no-such-package]}
files: [{path: /opt/lost, source: "https://` + mirror + `/lost.tar", sha256: ` + strings.Repeat("a", 64) + `}]
kubernetes: {networking: {podSubnet: 10.200.0.0/16}}`)
	fillImage := a.site.lose("kube-proxy/manifests/"+newerVersion, http.NotFound)
	a.t.Cleanup(fillImage)
	a.says(a.apply(3, "-yes"),
		`(?s)refused: .*podSubnet.*refused: .* lack the package no-such-package, the file lost.tar, the image \S+/kube-proxy:\S+: copy`)
	fillImage()
	restore()

	fillSource := a.site.lose("/v1.34/deb/", http.NotFound)
	a.t.Cleanup(fillSource)
	a.says(a.apply(3, "-dry-run"), "refused: .* lack the package kubelet=.*kubeadm=.*kubectl=")
	fillSource()
	lists()

	// Only the download notices that a mirror lists a package whose file it lacks.
	a.t.Cleanup(a.site.lose("kubelet_"+newerVersion[1:], http.NotFound))
	a.says(a.apply(3, "-yes"), "(?s)==> download.*kubelet")
	untouched()
	a.says(a.kubeadmConfig(), "kubernetesVersion: "+olderVersion)
}
