//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
)

// The checks of the machine Apply. They ask the kernel and the running programs, and not gen.

const (
	webURL     = "http://10.77.0.11:30080/" // of machines/apply/web.yaml
	applyLease = "muster-renew-certificates"
	applyPods  = "app.kubernetes.io/name=muster-apply"
)

// healthy waits until the machines that are on are Ready, and their pods too.
func (a *managed) healthy() {
	a.t.Helper()
	for _, name := range a.planes() {
		a.wait(soon, "the API server of "+name+" is ready", func() string {
			return unless(a.answering(nodeAddress(name), []string{name}) == name, "it is not")
		})
	}
	a.wait(soon, "all nodes are Ready", func() string { return a.notReady(a.on()) })
	a.await(soon, `^(\S+=True\s*)+$`, "get", "pods", "-A", "-l", "app.kubernetes.io/name!=muster-apply,!job-name", "-o",
		`jsonpath={range .items[*]}{.metadata.name}={.status.conditions[?(@.type=="Ready")].status} {end}`)
	a.wait(soon, "the service answers", func() string {
		_, err := fetch(a.web)
		return unless(err == nil, fmt.Sprint(err))
	})
}

// runs checks that the cluster works, and that each process and package of Kubernetes has a version.
func (a *managed) runs(version string) {
	a.t.Helper()
	a.await(soon, "^("+version+" ?)+$", "get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
	a.query("-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=15s")
	a.healthy()
	want := map[string]int{"kubelet " + version: len(a.on()), "kube-proxy " + version: len(a.on())}
	for _, program := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		want[program+" "+version] = len(a.planes())
	}
	count := a.upgrade.processCounter(a.t)
	a.wait(time.Minute, fmt.Sprintf("these processes run: %v", want), func() string {
		is := count()
		return unless(maps.Equal(is, want), fmt.Sprint(is))
	})
	for _, name := range a.on() {
		a.says(a.root(name, "kubeadm version -o short; kubectl version --client"), "^"+version+"\nClient Version: "+version)
		a.says(a.root(name, "curl -fsS 127.0.0.1:10249/configz"), `(?i)"syncPeriod":"47s"`)
		if !a.system.ignition {
			a.says(a.root(name, `dpkg --audit; dpkg-query --show --showformat '${Status} v${Version},' kubeadm kubelet kubectl`),
				"^(hold ok installed "+version+"-1.1,){3}$")
		}
	}
	a.cordoned("")
	a.query("exec", "deployment/web", "--", "busybox", "wget", "-q", "-O-", "http://web.default.svc.cluster.local/")
}

// processCounter returns a function that counts the servers on all machines, by names such as "kubelet v1.34.3". It
// knows a binary by its size. etcd has the version of the Kubernetes that brings it, or "patched".
func (u minorUpgrade) processCounter(t testing.TB) func() map[string]int {
	t.Helper()
	files := map[string]string{"etcd patched": u.patchedEtcd}
	for version, folder := range map[string]string{u.from: u.fromFolder, u.to: u.toFolder} {
		for _, program := range []string{"etcd", "kubelet", "kube-proxy", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
			files[program+" "+version] = folder + "/" + program
		}
	}
	files["etcd "+u.to] = u.newEtcd
	names := map[int64]string{}
	for name, file := range files {
		info, err := os.Stat(file)
		must(t, err)
		names[info.Size()] = name
	}
	if len(names) != len(files) {
		t.Fatalf("two binaries have the same size: %v", files)
	}
	return func() map[string]int {
		counts := map[string]int{}
		for process, line := range commandLines() {
			info, err := os.Stat(process + "/exe")
			if err == nil && names[info.Size()] != "" && !strings.Contains(line, "--version") {
				counts[names[info.Size()]]++
			}
		}
		return counts
	}
}

// commandLines returns the arguments of the processes of this case, by their folders in /proc.
func commandLines() map[string]string {
	lines := map[string]string{}
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		if line, err := os.ReadFile(process + "/cmdline"); err == nil {
			lines[process] = string(line)
		}
	}
	return lines
}

// watch repeats a check in the background until stop is called or the test ends. Each different fault fails the test.
func (a *managed) watch(pause time.Duration, fault func() string) (stop func()) {
	t := a.t
	ctx, cancel := context.WithCancel(t.Context())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		seen := map[string]bool{"": true}
		for ctx.Err() == nil {
			if text := fault(); !seen[text] {
				seen[text] = true
				t.Errorf("%s: %s", time.Now().Format(time.TimeOnly), text)
			}
			time.Sleep(pause)
		}
	})
	stop = func() {
		cancel()
		watcher.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// watchService demands an answer to each request, without a second try.
func (a *managed) watchService() (stop func()) {
	return a.watch(100*time.Millisecond, func() string {
		_, err := fetch(a.web)
		return unless(err == nil, fmt.Sprint("a request has failed: ", err))
	})
}

// watchOrder demands that no kubelet is newer than an API server, and that all of etcd is patched before its next version starts.
func (a *managed) watchOrder() {
	count := a.upgrade.processCounter(a.t)
	members := len(a.planes())
	patched := false
	a.watch(500*time.Millisecond, func() string {
		is := count()
		patched = patched || is["etcd patched"] == members
		switch {
		case is["kubelet "+a.upgrade.to] > 0 && is["kube-apiserver "+a.upgrade.from] > 0:
			return "a kubelet is newer than an API server"
		case is["etcd "+a.upgrade.to] > 0 && !patched:
			return "etcd has a new minor version before all members had the patch"
		}
		return ""
	})
}

// watchCordons demands that at most one node is cordoned at a time. end checks that exactly these were, once each.
func (a *managed) watchCordons() (end func(names ...string)) {
	a.t.Helper()
	client := a.apiClient()
	var now, all []string
	stop := a.watch(200*time.Millisecond, func() string {
		names, err := cordonedNodes(client)
		if err != nil {
			return "" // the API server restarts
		}
		for _, name := range names {
			if !slices.Contains(now, name) {
				all = append(all, name)
			}
		}
		now = names
		return unless(len(now) < 2, fmt.Sprint("cordoned at once: ", now))
	})
	return func(names ...string) {
		a.t.Helper()
		stop()
		slices.Sort(all)
		if !slices.Equal(all, slices.Sorted(slices.Values(names))) {
			a.t.Errorf("these nodes were cordoned: %v, want %v", all, names)
		}
	}
}

// apiClient is an administrator's client, for questions that are too frequent for kubectl.
func (a *managed) apiClient() *http.Client {
	a.t.Helper()
	pki := a.machine("cp1").path("etc/kubernetes/pki")
	pair, err := tls.LoadX509KeyPair(pki+"/apiserver-kubelet-client.crt", pki+"/apiserver-kubelet-client.key")
	must(a.t, err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(trimmed(a.t, pki+"/ca.crt")))
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: config}}
	_, err = cordonedNodes(client)
	must(a.t, err)
	return client
}

func cordonedNodes(client *http.Client) (names []string, err error) {
	response, err := client.Get("https://" + nodeAddress("cp1") + ":6443/api/v1/nodes?fieldSelector=spec.unschedulable=true")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New(response.Status)
	}
	var list struct {
		Items []struct{ Metadata struct{ Name string } }
	}
	if err := json.NewDecoder(response.Body).Decode(&list); err != nil {
		return nil, err
	}
	for _, node := range list.Items {
		names = append(names, node.Metadata.Name)
	}
	return names, nil
}

func (a *managed) cordoned(names string) {
	a.t.Helper()
	a.says(a.query("get", "nodes", "--field-selector=spec.unschedulable=true", "-o", "jsonpath={.items[*].metadata.name}"), "^"+names+"$")
}

// Commands for unchanged. The controller manager and the scheduler are left out, because they end by themselves when
// a busy host lets their Lease expire.
const (
	listContainers = "pgrep -lx 'etcd|kube-apiserver|kube-proxy|flanneld|web'\n"
	listServers    = listContainers + "systemctl show -p Id -p InvocationID kubelet containerd\n"
	listFiles      = "find /etc/{kubernetes,muster,containerd,sysctl.d} /var/lib/kubelet/{config.yaml,kubeadm-flags.env} " +
		"$(command -v kubelet) -type f -printf '%p %T@\\n' | sort\n"
)

// unchanged runs commands on all machines. check demands that they still print the same.
func (a *managed) unchanged(commands string) (check func()) {
	a.t.Helper()
	before := map[string]string{}
	for _, name := range a.on() {
		before[name] = a.root(name, commands)
	}
	return func() {
		a.t.Helper()
		for name, was := range before {
			if diff := gocmp.Diff(was, a.root(name, commands)); diff != "" {
				a.t.Errorf("%s has changed (-before +now):\n%s", name, diff)
			}
		}
	}
}

// everywhere demands that the output of commands matches on all machines.
func (a *managed) everywhere(commands, pattern string) {
	a.t.Helper()
	for _, name := range a.on() {
		if out := a.root(name, commands); !regexp.MustCompile(pattern).MatchString(out) {
			a.t.Errorf("on %s, %s does not say %q:\n%s", name, commands, pattern, out)
		}
	}
}

func (a *managed) lacks(text, pattern string) {
	a.t.Helper()
	if line := regexp.MustCompile(".*(" + pattern + ").*").FindString(text); line != "" {
		a.t.Errorf("this should not be there: %s", line)
	}
}

func (a *managed) kubeletConfig(name string) string {
	a.t.Helper()
	return a.query("get", "--raw", "/api/v1/nodes/"+name+"/proxy/configz")
}

func (a *managed) kubeadmConfig() string {
	a.t.Helper()
	return a.query("-n", "kube-system", "get", "configmap", "kubeadm-config", "-o", "jsonpath={.data.ClusterConfiguration}")
}

// nothingLeft looks for the pods, rights, lock and files of a run. kubeadm's copy of etcd has every Secret.
func (a *managed) nothingLeft() {
	a.t.Helper()
	a.await(time.Minute, "^$", "-n", "kube-system", "get", "pods", "-l", applyPods, "-o", "name")
	a.lacks(a.query("-n", "kube-system", "get", "clusterrolebindings,leases", "-o", "name"), "gen-apply|"+applyLease)
	a.lacks(a.query("get", "nodes", "-o", "yaml"), "muster-apply-cordoned")
	a.everywhere("shopt -s nullglob; echo /var/lib/muster/apply/job* /etc/kubernetes/tmp/kubeadm-backup-etcd* "+
		"/etc/systemd/system/*.wants/muster-apply*", "^$")
}

// nightly runs the check that cluster and spec agree, and demands its answer.
func (a *managed) nightly(agrees bool) {
	a.t.Helper()
	gen := a.genCommand("apply", "-dry-run", "-json")
	gen.Stderr = a.t.Output()
	out, exit := gen.Output()
	var report struct {
		Agrees  bool
		Changes []any
	}
	if err := json.Unmarshal(out, &report); err != nil {
		a.t.Fatalf("%v, and no JSON: %v\n%s", exit, err, out)
	}
	code := 1
	if agrees {
		code = 0
	}
	if gen.ProcessState.ExitCode() != code || report.Agrees != agrees || (len(report.Changes) == 0) != agrees {
		a.t.Fatalf("exit code %d, want %d and agrees: %v\n%s", gen.ProcessState.ExitCode(), code, agrees, out)
	}
}

// agrees demands that a run changes nothing, and says so.
func (a *managed) agrees() {
	a.t.Helper()
	check := a.unchanged(listServers + listFiles)
	a.says(a.apply(0, "-yes"), "nothing to change")
	check()
}
