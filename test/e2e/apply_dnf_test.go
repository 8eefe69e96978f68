//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// machines/apply/machine.mk reads the versions, and makes the folder.
const (
	dnfBuild = build + "/dnf"
	dnfFrom  = "v1.31.4"
	dnfTo    = "v1.32.3"
)

// A machine with the profile of Enterprise Linux 9 installs Kubernetes 1.31 from a mirror with dnf. gen apply changes
// settings of the API server and the kubelet, and then upgrades it to 1.32. A second run changes nothing, and dnf upgrade
// never takes the mirror's later patch. The machine is Debian 12 with its rpm and dnf.
func TestApply_Dnf(t *testing.T) {
	a := newManaged(t, takesPods)
	a.change("profile: el9-containerd", "packages.repositories")
	a.useRPMMirror()
	a.setVersion(dnfFrom)
	a.system.layers = []string{a.site.trust, dnfBuild + "/image", plainRoot}
	a.system.kubectl = dnfBuild + "/" + dnfTo + "/bin/kubectl"
	a.gen()
	a.bootWithService("cp1")
	a.part("Fresh", func() {
		a.runsRPMs(dnfFrom)
		a.agrees()
	})
	a.part("Settings", a.takesSettings)
	a.part("Minor", func() {
		settings := a.unchanged(`pgrep -ax kube-apiserver | grep -oE -- '--(service|audit|admission)-\S+'
			sed -nE 's/.*((containerLogMaxFiles|max-?[pP]ods)[:= ]+[0-9]+).*/\1/p' /var/lib/kubelet/{config.yaml,kubeadm-flags.env}`)
		a.setVersion(dnfTo)
		a.apply(0, "-yes")
		a.runsRPMs(dnfTo)
		settings()
		a.agrees()
	})
}

// useRPMMirror gives the site the RPMs and images of both versions, and writes its repositories into the spec.
func (a *managed) useRPMMirror() {
	a.t.Helper()
	var archives []string
	for _, version := range []string{dnfFrom, dnfTo} {
		images := dnfBuild + "/" + version + "/layer/opt/images"
		archives = append(archives, images+"/node.tar", images+"/control-plane.tar")
	}
	site := http.NewServeMux()
	site.Handle("/v2/", registryOf(a.t, archives...))
	site.Handle("/stable:/", http.StripPrefix("/stable:", http.FileServer(http.Dir(dnfBuild+"/mirror"))))
	a.site.files = site
	a.setRPMSources(dnfBuild+"/mirror", dnfFrom)
}

// setRPMSources writes the repositories that machines/apply/rpms.sh has made in a folder into the spec.
func (a *managed) setRPMSources(folder, version string) {
	a.t.Helper()
	const url = "https://" + mirror + "/stable:/"
	key := fmt.Sprintf("{url: %q, fingerprint: %q}", url+"KEY", trimmed(a.t, folder+"/FINGERPRINT"))
	for _, source := range [][2]string{{"baseos", "baseos"}, {"docker-ce", "docker-ce"}, {"kubernetes", anyMinor.FindString(version)}} {
		a.change(fmt.Sprintf("packages: {repositories: [{name: %s, baseURL: %q, gpgKeys: [%s]}]}", source[0], url+source[1]+"/", key))
	}
}

// runsRPMs checks that the cluster works, and that each process and package of Kubernetes has a version, also after an
// upgrade of the system.
func (a *managed) runsRPMs(version string) {
	a.t.Helper()
	a.await(soon, "^"+version+"$", "get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
	a.query("-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=15s")
	a.healthy()
	a.wait(time.Minute, "five servers have "+version, func() string {
		is := a.root("cp1", "for id in $(pgrep '^kube(let|-)'); do /proc/$id/exe --version || echo ended; done")
		return unless(is+"\n" == strings.Repeat("Kubernetes "+version+"\n", 5), is)
	})
	a.everywhere("dnf -q --disableexcludes=all list --upgrades", `kubelet\S* +`+anyMinor.FindString(version)[1:]+`\.99-`)
	a.root("cp1", "dnf -y upgrade; rpm --verify --noconfig kubeadm kubelet kubectl")
	a.everywhere("rpm -q --qf 'v%{VERSION},' kubeadm kubelet kubectl", "^("+version+",){3}$")
	a.cordoned("")
	a.query("exec", "deployment/web", "--", "busybox", "wget", "-q", "-O-", "http://web.default.svc.cluster.local/")
}
