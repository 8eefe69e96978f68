//go:build e2e

package e2e

import (
	"crypto/sha512"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"muster/test/support/qemutest"
)

// laptop is a computer with a cluster of gen up. The machines' addresses lead to the real cluster there, so only those
// checks of managed work that enter a machine.
type laptop struct {
	*managed
	guests []*containerGuest
	env    []string
	port   string // leads to nginx
}

// newLaptop makes room for the cluster of a spec. The port is free in the network namespace of the cases.
func newLaptop(t *testing.T, text, port string) *laptop {
	t.Helper()
	l := &laptop{managed: newManaged(t, "{}"), port: port}
	besideSpec(t, "corefile.yaml", trimmed(t, "machines/prebuilt/corefile.yaml"))
	spec := forContainers(t, text)
	name := spec["metadata"].(map[string]any)["name"].(string)
	l.writeSpec(encode(t, spec))
	must(t, os.Remove(l.dir+"/cluster.secrets"))

	home := t.TempDir()
	images := &cloudSite{image: home + "/image", files: l.site.files.(*http.ServeMux)}
	must(t, os.WriteFile(images.image, append(make([]byte, 510), 0x55, 0xaa), 0o644))
	images.serveImage("/images/cloud/bookworm/latest/", "debian-12-generic-amd64.qcow2", "SHA512SUMS", sha512.New())

	path := os.Getenv("PATH")
	bin := qemutest.QEMU{External: true}.Install(t)
	t.Setenv("PATH", path)
	must(t, os.Symlink(absolute(build+"/gen"), bin+"/gen"))
	must(t, os.Symlink(absolute(prebuilt+"/bin/kubectl"), bin+"/kubectl"))
	proxy := onlyByProxy(t)
	l.env = []string{"PATH=" + bin + ":" + path, "HOME=" + home, "QEMUTEST=" + os.Getenv("QEMUTEST"), "http_proxy=" + proxy,
		"https_proxy=" + proxy, "SSL_CERT_FILE=" + absolute(l.site.trust+"/etc/ssl/certs/ca-certificates.crt")}
	l.env = append(l.env, trustClone...)

	for _, entry := range spec["spec"].(map[string]any)["nodes"].([]any) {
		node := entry.(map[string]any)
		m := l.machine(node["name"].(string))
		folder := filepath.Join(home, ".local/state/muster", name, "machines", m.name)
		l.guests = append(l.guests, &containerGuest{machine: m, folder: folder})
		playRealMachine(t, node["address"].(string))
	}
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		l.holdIfFailed()
		must(t, l.bash("gen down -delete -cluster "+name).Run())
	})
	return l
}

// forContainers returns a spec with the system, the version and the settings of specs/apply.yaml.
func forContainers(t testing.TB, text string) map[string]any {
	t.Helper()
	fingerprint := trimmed(t, applyBuild+"/mirror/kubernetes/FINGERPRINT")
	settings := parse(t, strings.Replace(readSpec(t, "apply.yaml"), strings.Repeat("0", 40), fingerprint, 1))["spec"]
	for _, other := range []string{"users", "nodes", "kubernetes.networking"} {
		remove(t, settings, other)
	}
	spec := parse(t, text)
	merge(spec["spec"], settings)
	merge(spec["spec"], parse(t, "manifests: [./corefile.yaml]"))
	return spec
}

// onlyByProxy takes DNS from the host, and so from gen's machines. It returns the URL of a proxy for the site.
func onlyByProxy(t testing.TB) string {
	t.Helper()
	resolver := t.TempDir() + "/resolv.conf"
	must(t, os.WriteFile(resolver, []byte("nameserver 127.0.0.1\n"), 0o644))
	must(t, syscall.Mount(resolver, "/etc/resolv.conf", "", syscall.MS_BIND, "")) // in the mount namespace of the cases
	t.Cleanup(func() { must(t, syscall.Unmount("/etc/resolv.conf", syscall.MNT_DETACH)) })
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Port() != "443" || net.ParseIP(r.URL.Hostname()) != nil {
			t.Errorf("a request for the cluster has come to the proxy: %s %s", r.Method, r.URL)
		}
		tunnelToSite(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// playRealMachine fails the case if anything connects to a node's address in the host's network.
func playRealMachine(t testing.TB, address string) {
	t.Helper()
	run(t, "ip", "address", "add", address+"/32", "dev", "lo")
	t.Cleanup(func() { run(t, "ip", "address", "delete", address+"/32", "dev", "lo") })
	for _, port := range []string{"22", "2379", "2380", "6443", "7443", "7444", "10250"} {
		listener, err := net.Listen("tcp", net.JoinHostPort(address, port))
		must(t, err)
		t.Cleanup(func() { listener.Close() })
		go func() {
			if client, err := listener.Accept(); err == nil {
				t.Errorf("something has connected to the real machine at %s", listener.Addr())
				client.Close()
			}
		}()
	}
}

func (l *laptop) bash(line string) *exec.Cmd {
	bash := exec.Command("bash", "-ec", line)
	bash.Dir = l.dir
	bash.Env = l.env
	return bash
}

// shell runs a line next to the spec, demands its exit code, and returns its output.
func (l *laptop) shell(code int, line string) string {
	l.t.Helper()
	l.t.Logf("%s $ %s", time.Now().Format(time.TimeOnly), line)
	running := l.startCommand(l.bash(line), l.t.Output())
	for end := time.Now().Add(2 * patience); !running.over(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			l.t.Fatalf("%s does not end", line)
		}
		for _, g := range l.guests {
			g.obey(l.t)
		}
	}
	running.end(code)
	return running.said.String()
}

// genUp runs gen up, and then the command that it ends with.
func (l *laptop) genUp() string {
	l.t.Helper()
	said := l.shell(0, "gen up")
	l.says(said, kubectlLine.String())
	line := kubectlLine.FindStringSubmatch(said)
	l.env = append(l.env, "KUBECONFIG="+line[2])
	l.says(l.shell(0, line[1]), fmt.Sprintf(`(\n\S+ +Ready .*){%d}`, len(l.guests)))
	return said
}

const runtimeVersionField = "{.status.nodeInfo.containerRuntimeVersion}"

// describeSince notes the result of a cluster that has just become Ready. runtime is a node's runtimeVersionField.
func (l *laptop) describeSince(begin time.Time, runtime string) {
	l.result = result{Profiles: []string{"debian12-containerd"}, Kubernetes: olderVersion, Installed: true,
		Runtime: strings.Replace(debianSuffix.ReplaceAllString(runtime, ""), "://", " ", 1),
		Seconds: []int{int(time.Since(begin).Seconds())}}
}

// hasVersion asks the kernel which binaries run.
func (l *laptop) hasVersion(version string) {
	l.t.Helper()
	want := map[string]int{"kubelet " + version: len(l.guests), "kube-proxy " + version: len(l.guests)}
	for _, program := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		want[program+" "+version] = 1
	}
	count := prebuiltUpgrade.processCounter(l.t)
	l.wait(patience, fmt.Sprintf("these processes run: %v", want), func() string {
		is := count()
		return unless(maps.Equal(is, want), fmt.Sprint(is))
	})
}

// serves asks nginx through the forwarded port.
func (l *laptop) serves() {
	l.t.Helper()
	l.wait(patience, "nginx answers", func() string {
		_, err := fetch("http://127.0.0.1:" + l.port + "/")
		return unless(err == nil, fmt.Sprint(err))
	})
}

// realFilesStay returns a check that no file has appeared next to the spec, and that out/ and the secrets are the same.
func (l *laptop) realFilesStay() (check func()) {
	list := func() []string {
		out, err := l.bash(`ls -A; find out cluster.secrets -printf '%p %C@\n'`).Output()
		must(l.t, err)
		return slices.Sorted(strings.Lines(string(out)))
	}
	before := list()
	return func() {
		if diff := gocmp.Diff(before, list()); diff != "" {
			l.t.Errorf("files of the real cluster have changed (-before +now):\n%s", diff)
		}
	}
}

// changesNothing runs in a terminal that lacks the proxy's variables.
func (l *laptop) changesNothing() {
	defer l.realFilesStay()()
	untouched := l.unchanged(listServers + listFiles)
	l.says(l.shell(0, "env -u http_proxy -u https_proxy gen apply -local -yes"), "nothing to change")
	untouched()
}

// rehearsesUpgrade checks what comes before and after an upgrade, which returns its output.
func (l *laptop) rehearsesUpgrade(upgrade func() string) {
	defer l.realFilesStay()()
	l.setVersion(newerVersion)
	defer l.saveSpec()()
	l.change(`backup: {command: "cp {} /mnt/real-backups/"}`)
	l.says(l.genUp(), "has changed.*gen apply -local")
	l.says(l.shell(2, "gen apply -yes"), "-real.*-local")
	l.says(l.shell(1, "gen apply -local -dry-run"), "runs "+olderVersion+"; the spec says "+newerVersion)
	said := upgrade()
	l.says(said, "(?s)leaves backup.command out.*done in the virtual machines")
	l.hasVersion(newerVersion)
	l.serves()
	l.lacks(l.shell(0, "kubectl -n kube-system get clusterrolebindings,leases -o name | grep -v /system:"), "gen-apply|"+applyLease)
	l.everywhere("grep -rl real-backups /etc /usr/local/lib/muster || test $? = 1", "^$")
	backup := regexp.MustCompile(`\S+\.tar\.gz\.age`).FindString(said)
	l.shell(0, "gen backup -local -check "+backup)
	l.says(l.shell(3, "gen backup -real -check "+backup), "is a backup of the virtual machines")
}

func (l *laptop) returnsAfterDown() {
	defer l.realFilesStay()()
	const nodes = "kubectl get nodes -o custom-columns=UID:metadata.uid,VERSION:status.nodeInfo.kubeletVersion"
	before := l.shell(0, nodes)
	l.lacks(l.shell(0, "gen down"), "cutting the power")
	l.says(strings.Join(l.on(), " "), "^$")
	l.says(l.shell(3, "gen apply -local -yes"), "are off")
	l.lacks(l.genUp(), "has changed")
	l.says(l.shell(0, nodes), regexp.QuoteMeta(before))
	l.serves()
}
