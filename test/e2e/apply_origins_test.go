//go:build e2e

package e2e

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The first release has made a cluster, and each later one has added a worker. The last release changes two workers.
// gen apply takes that back, and upgrades all machines and the rendezvous. Edits by hand stay, no worker gets its
// credential back, and the default firewall and certificate renewal arrive.
func TestApply_Releases(t *testing.T) {
	releases := releasedCommits(t)
	names := []string{"cp1"}
	for i := range releases[1:] {
		names = append(names, fmt.Sprint("w", i+1))
	}
	a := newManaged(t, "", names[1:]...)
	must(t, os.Remove(a.dir+"/cluster.secrets"))
	for i, release := range releases {
		a.renderWith(release, names[i])
	}
	a.up(names...)
	// The first rendezvous gives nobody access to the cluster.
	kubeconfig := absolute(a.dir + "/admin.conf")
	run(t, "cp", a.machine("cp1").path("etc/kubernetes/admin.conf"), kubeconfig)
	a.part("LastRelease", func() { a.changeWith(releases[len(releases)-1], kubeconfig, names[len(names)-2:]) })
	a.part("Minor", func() {
		a.watchOrder()
		a.adopt("-kubeconfig", kubeconfig, "-max-unavailable", "2")
		a.hasBackup()
		a.everywhere("find /etc -name team.txt", "^$")
		a.lacks(a.query("get", "nodes", "--show-labels"), "disk=fast")
		a.newOutside().checkClusterPorts(false)
		a.hasRenewalTimer()
	})
}

// releasedCommits returns the releases whose programs make builds, the oldest first.
func releasedCommits(t testing.TB) []string {
	t.Helper()
	list := regexp.MustCompile(`(?m)^RENDEZVOUS_RELEASED := .*,([0-9a-f ]+)\)$`).FindStringSubmatch(read(t, "../../mk/rendezvous.mk"))
	if list == nil {
		t.Fatal("mk/rendezvous.mk has no list RENDEZVOUS_RELEASED")
	}
	return strings.Fields(list[1])
}

func releasedGen(release string) string {
	return absolute(filepath.Join(applyBuild, "released", release, "gen"))
}

// changeWith lets an earlier release give some workers a file and a label, of which only its records know afterwards.
func (a *managed) changeWith(release, kubeconfig string, workers []string) {
	defer a.saveSpec()()
	a.change("worker: {labels: {disk: fast}, files: [{path: /etc/team.txt, contents: released}]}")
	gen := a.genCommand(append([]string{"apply", "-yes", "-kubeconfig", kubeconfig}, workers...)...)
	gen.Path = releasedGen(release)
	a.says(a.startCommand(gen, a.t.Output()).end(1), "not applied: .*all control planes take part")
	a.query("-n", "kube-system", "get", "configmap", "muster-applied")
	for _, name := range workers {
		a.says(a.root(name, "cat /etc/team.txt"), "^released$")
		a.says(a.query("get", "node", name, "--show-labels"), "disk=fast")
	}
}

// A machine of an earlier release is upgraded with the commands of docs/reference/by-hand.md, and keeps its own settings. Its
// files then name the wrong version. gen apply refuses the old spec as a downgrade, and brings it a setting with the new one.
func TestApply_UpgradedByHand(t *testing.T) {
	a := newManaged(t, takesPods)
	a.change("controlPlane: {kubernetes: {kubelet: {config: {containerLogMaxFiles: 11}}}}")
	must(t, os.Remove(a.dir+"/cluster.secrets"))
	a.renderWith("a035e59e", "cp1")
	a.up("cp1")
	a.upgradeByHand()
	a.root("cp1", "rm -r /etc/kubernetes/tmp/kubeadm-backup-etcd-*") // the page's last step
	a.runs(newerVersion)
	a.says(a.kubeletConfig("cp1"), `"containerLogMaxFiles":11,`)
	a.says(a.root("cp1", "pgrep -ax etcd"), "--heartbeat-interval=300")
	a.part("OldSpec", func() { a.says(a.apply(3, "-yes"), `refused: .*1\.33`) })
	a.part("NewSpec", func() {
		workloads := a.unchanged("pgrep -lx web")
		a.adopt()
		workloads()
	})
}

// renderWith gives a machine the boot config of an earlier release.
func (a *managed) renderWith(release, name string) {
	a.t.Helper()
	out := filepath.Join(a.dir, "out-"+release)
	run(a.t, releasedGen(release), "-spec", a.spec(), "-out", out)
	a.machine(name).seed = absolute(filepath.Join(out, "nodes", name))
}

// adopt is the first run on machines without a record. Their administrator keeps what they have edited, and lets gen
// overwrite the other files that it asks about.
func (a *managed) adopt(flags ...string) {
	a.addCarol()
	a.everywhere("echo '# edited by hand' >>"+runtimeConfig, "^$")
	edits := a.unchanged("sha256sum " + runtimeConfig + "; find /etc/muster /var/lib/muster -name grant")
	a.setVersion(newerVersion)
	a.change("kubernetes: {kubelet: {maxPods: 88}}")
	flags = append(flags, "-yes")
	refusal := a.apply(3, flags...)
	a.says(refusal, runtimeConfig)
	flags = append(flags, "-keep", runtimeConfig, "-keep", adminKeys)
	for _, match := range regexp.MustCompile(`-overwrite (/[\w./@-]*\w)`).FindAllStringSubmatch(refusal, -1) {
		if path := match[1]; !slices.Contains(flags, path) {
			flags = append(flags, "-overwrite", path)
		}
	}
	a.apply(0, flags...)
	a.query("-n", "kube-flannel", "rollout", "status", "daemonset/kube-flannel-ds", "--timeout=15s") // it has a newer manifest
	a.runs(newerVersion)
	edits()
	for _, name := range a.on() {
		a.mustSSH("carol", name, "true")
		a.says(a.kubeletConfig(name), `"maxPods":88,`)
	}
	a.hasCurrentRendezvous()
	a.agrees()
}

// hasCurrentRendezvous demands that cp1 runs the binary that gen carries.
func (a *managed) hasCurrentRendezvous() {
	a.t.Helper()
	rendezvous, err := a.genCommand("rendezvous", "amd64").Output()
	must(a.t, err)
	a.says(a.root("cp1", "sha256sum /proc/$(systemctl show --value -p MainPID muster-rendezvous)/exe"),
		fmt.Sprintf("^%x ", sha256.Sum256(rendezvous)))
}

// gen apply upgrades a machine in Flatcar's shape, which has no packages and a read-only /usr, and takes an SSH key away
// that Ignition has written. The site has no registry by then, so the new images come from archives. Before that,
// gen status tests its pods with a bash that has no /dev/tcp.
func TestApply_Flatcar(t *testing.T) {
	a := newManaged(t, takesPods)
	besideSpec(t, flatcarProfile, flatcarWithBothVersions(t))
	a.change("profile: "+flatcarProfile, "packages")
	a.system.layers = []string{a.site.trust, applyBuild + "/flatcar/root"}
	a.system.ignition = true
	a.gen()
	a.up("cp1")
	a.part("Fresh", a.agrees)
	a.part("Pods", func() {
		a.root("cp1", "bash -c ': </dev/tcp/127.0.0.1/6443' 2>&1 | grep 'No such file'")
		a.says(a.verdict("-pods"), "^(note: .*\n)+$")
	})
	a.part("Minor", func() {
		const people = "grep -rhoE '(alice|bob)$' /home/admin/.ssh | sort -u"
		a.everywhere(people, "^alice\nbob$")
		a.removeBob()
		a.preloadNewerImages()
		a.site.lose("/v2/", http.NotFound)
		a.setVersion(newerVersion)
		a.watchOrder()
		a.apply(0, "-yes")
		a.runs(newerVersion)
		a.everywhere(people, "^alice$")
		a.agrees()
	})
}

func (a *managed) preloadNewerImages() {
	a.t.Helper()
	for i, file := range newerImages {
		a.change(fmt.Sprintf(`images: {preload: [{url: "https://%s/images/%d.tar", sha256: %q}]}`, mirror, i, digest(a.t, file)))
	}
}

// flatcarWithBothVersions returns Flatcar's profile with the binaries of the test's site, which has no crictl.
func flatcarWithBothVersions(t testing.TB) string {
	t.Helper()
	binary := func(path, url, file string) any {
		source := map[string]string{"url": "https://" + mirror + url, "sha256": digest(t, file)}
		return map[string]any{"path": path, "extract": strings.HasSuffix(file, ".tgz"), "sources": map[string]any{"amd64": source}}
	}
	binaries := map[string][]any{}
	for version, folder := range binariesOf {
		for _, name := range []string{"/kubeadm", "/kubelet", "/kubectl"} {
			binaries[version] = append(binaries[version], binary("/opt/bin"+name, "/release/"+version+name, folder+name))
		}
		const plugins = "/flatcar/cni-plugins.tgz"
		binaries[version] = append(binaries[version], binary("/opt/cni/bin", plugins, applyBuild+plugins))
	}
	profile := builtinProfile(t, "flatcar-containerd")
	profile["binaries"] = binaries
	merge(profile["kubernetes"], map[string]any{"min": anyMinor.FindString(olderVersion)[1:], "default": olderVersion})
	return encode(t, profile)
}
