//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"
)

// One gen apply brings a machine a new user, passwords, a file from a URL, an image archive, time servers, a feature of
// its NIC, backups and another flannel. The machine takes back a sysctl and a setting of containerd that break it.
func TestApply_System(t *testing.T) {
	a := newManaged(t, takesPods+"backup: {keep: 0}")
	a.gen()
	a.up("cp1")
	a.part("Many", a.takesManyChanges)
	a.part("Effects", a.filesTakeEffect)
	a.part("BadSysctl", a.undoesBadSysctl)
	a.part("BadRuntime", a.undoesBadRuntime)
	a.part("Agrees", a.agrees)
}

func (a *managed) takesManyChanges() {
	const (
		hash    = "$5$onlyfortests$HDwkfvP7F8x1.n5XryIG6UadhWdV1m6nlQNk6mVjsS6" // of only-for-tests
		archive = applyBuild + "/patched/etcd.tar"
		asCarol = `echo only-for-tests | runuser -u nobody -- su carol -c 'id -nG; sudo -n id -u' 2>&1 || true`
	)
	a.site.lose("/preload.tar", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, archive) })
	a.site.lose("/manifests/v0.28.5", func(w http.ResponseWriter, r *http.Request) { // one binary plays both versions
		r.URL.Path = strings.Replace(r.URL.Path, "v0.28.5", "v0.28.4", 1)
		a.site.files.ServeHTTP(w, r)
	})
	fetched := digest(a.t, applyBuild+"/mirror/debian/tree.deb")
	a.change(`users: [{name: carol, passwordHash: "`+hash+`", groups: [adm], sudo: "ALL=(ALL) NOPASSWD:ALL",
  sshAuthorizedKeys: [`+trimmed(a.t, a.dir+"/carol.pub")+`]}]
files: [{path: /opt/fetched, owner: carol, mode: "0640", source: "https://`+mirror+`/debian/tree.deb", sha256: "`+fetched+`"}]
images: {preload: [{url: "https://`+mirror+`/preload.tar", sha256: "`+digest(a.t, archive)+`"}]}
system: {ntp: {servers: [`+gateway+`]}, modules: [dummy], offload: [{interfaces: [host0], features: {tso: false}}]}
backup: {keep: 2, command: "cp {} /var/backups/"}
cni: {flannel: {version: v0.28.5, image: `+mirror+`/own/flannel}}`, "backup")
	workloads := a.unchanged("pgrep -lx 'etcd|kube-apiserver|web'")
	a.lacks(a.apply(0, "-yes"), hash[len(hash)-20:])
	workloads()
	a.says(a.query("-n", "kube-flannel", "get", "pods", "-o", "jsonpath={.items[*].spec.containers[0].image} {.items[*].status.phase}"),
		"^"+mirror+"/own/flannel:v0.28.5 Running$")
	a.everywhere(asCarol, "carol adm\n(.*\n)?0$")
	a.says(a.carolLogsIn(), "^carol")
	a.everywhere("stat -c '%U %a' /opt/fetched; sha256sum /opt/fetched", "^carol 640\n"+fetched)
	a.everywhere("ctr -n k8s.io images ls -q", "etcd:3.5.32")
	a.everywhere("ethtool -k host0", "tcp-segmentation-offload: off")
	// The clock and the modules of a container are the host's, so systemd only shows what it would read.
	a.everywhere("systemd-analyze cat-config systemd/timesyncd.conf modules-load.d", "(?s)\nNTP="+gateway+".*\ndummy")
	a.everywhere("systemctl is-active muster-backup.timer; systemctl start muster-backup; ls /var/backups",
		`(?s)^active.*cp1\.tar\.gz\.age`)

	a.removeBob() // and Carol
	a.change("backup: {keep: 0}", "backup", "files")
	a.apply(0, "-yes")
	a.everywhere(asCarol, "Authentication failure")
	a.says(a.carolLogsIn(), "Permission denied")
	a.everywhere("id -nG carol; sudo -lU carol; ls -d /home/carol; find /opt -name fetched", "(?s)^carol\n.*not allowed.*/home/carol$")
	a.everywhere("systemctl is-active muster-backup.timer || ls /var/lib/muster/backups", `(?s)^inactive.*cp1\.tar\.gz\.age`)
}

// filesTakeEffect adds a CA that a download of the same run needs, a link, a held package and a port of sshd, and takes
// them away again.
func (a *managed) filesTakeEffect() {
	const (
		private = mirror + ":8443"
		reaches = "curl -so /dev/null https://" + private + "/tree.deb && echo trusted || echo curl says $?"
		listens = "(: </dev/tcp/127.0.0.1/2222) 2>/dev/null && echo open || echo closed"
	)
	restore := a.saveSpec()
	packages := applyBuild + "/mirror/debian"
	stop := serveMirror(a.t, gateway+":8443", a.dir+"/private-ca.crt", http.FileServer(http.Dir(packages)), applyBuild+"/patched/etcd.tar")
	defer stop()
	a.everywhere(reaches, "^curl says 60$")
	workloads := a.unchanged("pgrep -lx 'etcd|kube-apiserver|web'")
	a.change(`trustedCAs: [./private-ca.crt]
packages: {extra: ["tree=2.*"]}
files:
  - {path: /opt/private.deb, source: "https://` + private + `/tree.deb", sha256: "` + digest(a.t, packages+"/tree.deb") + `"}
  - {path: /opt/links/release, link: ../../etc/debian_version}
  - {path: /etc/ssh/sshd_config.d/port.conf, contents: "Port 22\nPort 2222\n"}`)
	a.says(a.apply(0, "-yes"), "ssh.service restarts")
	workloads()
	a.everywhere(reaches, "^trusted$")
	a.everywhere("cat /opt/links/release", `^12\.`)
	a.everywhere("apt-mark showhold", "(?m)^tree$")
	a.everywhere(listens, "^open$")
	a.query("run", "private", "--image="+private+"/own/etcd:3.5.32-0", "--image-pull-policy=Always", "--restart=Never",
		"--command", "--", "etcd", "--version")
	a.await(soon, "Successfully pulled", "get", "events", "--field-selector=involvedObject.name=private")
	a.query("delete", "pod", "private")

	restore()
	a.apply(0, "-yes")
	a.everywhere(reaches, "^curl says 60$")
	a.everywhere("find /opt -path /opt/links/release -o -name private.deb; apt-mark showhold", "^kubeadm\nkubectl\nkubelet$")
	a.everywhere(listens, "^closed$")
}

func (a *managed) carolLogsIn() string {
	out, _ := a.sshAs("carol", "carol", "cp1", "id -un") // the output says how it ended
	return out
}

// undoesBadSysctl leaves the machine no port from which it could make a connection.
func (a *managed) undoesBadSysctl() {
	defer a.saveSpec()()
	same := a.unchanged("cat /etc/sysctl.d/kubernetes.conf; sysctl net.ipv4.ip_local_reserved_ports; ethtool -k host0; pgrep -lx web")
	a.change(`system: {sysctl: {net.ipv4.ip_local_reserved_ports: 1024-65535}, offload: [{interfaces: [host0], features: {sg: false}}]}`)
	a.says(a.apply(3, "-yes", "-timeout", "30s"), "health failed.*has rolled back the change")
	same()
	a.healthy()
}

// undoesBadRuntime leaves containerd running and the node Ready, but no pod can start.
func (a *managed) undoesBadRuntime() {
	defer a.saveSpec()()
	same := a.unchanged(listContainers + "sha256sum " + runtimeConfig)
	a.change("containerd: {config: {plugins: {io.containerd.grpc.v1.cri: {containerd: {runtimes: {runc: " +
		"{options: {BinaryName: /usr/bin/missing}}}}}}}}")
	a.says(a.apply(3, "-yes", "-timeout", "60s"), "confirm failed.*has rolled back the change")
	same()
	a.healthy()
}
