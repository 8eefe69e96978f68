//go:build e2e

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// soon limits each wait for something that needs seconds, such as a pod that starts.
const soon = 2 * time.Minute

// patience limits each wait for something that needs minutes, such as a Ready cluster. The default leaves room for a busy host.
var patience time.Duration

func init() {
	flag.DurationVar(&patience, "patience", 20*time.Minute, "how long a case waits for each thing that containers have to do")
}

// cluster is a spec, the files that gen wrote for it, and the machines that boot from them.
type cluster struct {
	t        testing.TB
	dir      string // of the spec, the output and the machines' disks
	kept     string
	started  time.Time
	system   system
	web      *webServer // nil where machines fetch nothing
	machines []*machine
	result   result
	otherGen string // runs in place of the gen under test
	apiPort  string // "" for the default

	heldBoot, heldFailure bool // the moments of -hold that have passed
}

// newCluster takes a spec of test/e2e/specs and runs gen on it.
func newCluster(t testing.TB, example string) *cluster {
	t.Helper()
	return clusterOf(t, readSpec(t, example))
}

// onFullDisk has settings for the kubelet of a container. Its disk is the host's, of which only a small part may be free.
const onFullDisk = "evictionHard: {nodefs.available: 100Mi, imagefs.available: 100Mi}, imageGCHighThresholdPercent: 100"

// readSpec returns a spec of test/e2e/specs for this host. The kubelet of a container gets onFullDisk, unless the spec has
// thresholds of its own. It has the host's version of control groups, and starts with v1 only if it is told to.
func readSpec(t testing.TB, name string) string {
	t.Helper()
	const ofContainers = "failSwapOn: false"
	text := read(t, filepath.Join("specs", name))
	settings := ofContainers
	if !cgroupV2 {
		settings += ", failCgroupV1: false"
	}
	if !strings.Contains(text, "evictionHard:") {
		settings += ", " + onFullDisk
	}
	return strings.Replace(text, ofContainers, settings, 1)
}

// clusterOf runs gen on a spec.
func clusterOf(t testing.TB, text string) *cluster {
	t.Helper()
	must(t, checkRoom())
	c := &cluster{t: t, dir: filepath.Join(runs, t.Name()), kept: filepath.Join(last, t.Name()), started: time.Now()}
	must(t, os.RemoveAll(c.kept))
	must(t, os.MkdirAll(c.dir, 0o755))
	t.Cleanup(func() {
		c.keepResult()
		if t.Failed() {
			t.Logf("the machines' consoles and journals are in %s", absolute(c.kept))
		}
	})
	c.system = systemOf(t, text)
	if c.system.served != "" {
		c.web = serve(t, c.system.served)
	}
	if c.system.ignition {
		writeProfile(t, c.dir, c.system.served)
	}
	c.writeSpec(c.system.complete(t, text))
	// A render that creates the secrets pins them in the spec, and many cases replace them.
	run(t, build+"/gen", "secrets", "-secrets", filepath.Join(c.dir, "cluster.secrets"))
	c.gen()
	return c
}

// besideSpec writes a file that the case's spec names, before gen runs.
func besideSpec(t testing.TB, name, text string) {
	t.Helper()
	folder := filepath.Join(runs, t.Name())
	must(t, os.MkdirAll(folder, 0o755))
	must(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644))
}

func (c *cluster) spec() string { return filepath.Join(c.dir, "cluster.yaml") }

func (c *cluster) writeSpec(text string) {
	c.t.Helper()
	must(c.t, os.WriteFile(c.spec(), []byte(text), 0o644))
}

// gen runs gen on the present spec.
func (c *cluster) gen(args ...string) string {
	c.t.Helper()
	command := exec.Command(cmp.Or(c.otherGen, build+"/gen"), append(args, "-spec", c.spec())...)
	if len(args) == 0 {
		command.Args = append(command.Args, "-out", filepath.Join(c.dir, "out"))
	}
	out, err := command.CombinedOutput()
	if err != nil {
		c.t.Fatalf("gen %s: %v\n%s", strings.Join(command.Args[1:], " "), err, out)
	}
	return string(out)
}

// systemOf returns a machine's system, which follows from the profile at its node or of the cluster.
func (c *cluster) systemOf(name string) system {
	c.t.Helper()
	spec, err := os.ReadFile(c.spec())
	must(c.t, err)
	own := regexp.MustCompile(`(?m)^    - \{name: ` + regexp.QuoteMeta(name) + `, .*\bprofile: ([^,}]+)`)
	if match := own.FindSubmatch(spec); match != nil {
		return systemFor(c.t, string(match[1]))
	}
	return c.system
}

// machine returns the machine of that name, and makes it at the first call.
func (c *cluster) machine(name string) *machine {
	c.t.Helper()
	for _, m := range c.machines {
		if m.name == name {
			return m
		}
	}
	m := newMachine(c.t, c.systemOf(name), name, filepath.Join(c.dir, "out/nodes", name), filepath.Join(c.dir, name),
		filepath.Join(c.kept, name))
	c.machines = append(c.machines, m)
	c.t.Cleanup(c.holdIfFailed) // it runs before the cleanup of newMachine, which cuts the power
	return m
}

// boot switches machines on, in that order, at once.
func (c *cluster) boot(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.machine(name).boot(c.t)
	}
}

// bootInOrder is boot, after which kubectl still asks the control planes in the order of their names. Between them, the
// cases with three control planes start these in all six orders.
func (c *cluster) bootInOrder(names ...string) {
	c.t.Helper()
	for _, name := range slices.Sorted(slices.Values(names)) {
		c.machine(name)
	}
	c.boot(names...)
}

// restart switches machines off in one of two ways, and on again. It waits until the cluster has seen their new
// start, because the API server reports their old state for a while.
func (c *cluster) restart(off func(*machine, testing.TB), names ...string) {
	c.t.Helper()
	before, err := c.nodes("{.status.nodeInfo.bootID}")
	must(c.t, err)
	for _, name := range names {
		off(c.machine(name), c.t)
	}
	c.boot(names...)
	c.wait(patience, "all nodes report a new boot", func() string {
		now, err := c.nodes("{.status.nodeInfo.bootID}")
		if err != nil {
			return err.Error()
		}
		for _, name := range names {
			if now[name] == before[name] {
				return name + " has reported none"
			}
		}
		return ""
	})
}

// edit replaces text that is in the spec once, and runs gen again.
func (c *cluster) edit(old, new string) {
	c.t.Helper()
	text, err := os.ReadFile(c.spec())
	must(c.t, err)
	if n := strings.Count(string(text), old); n != 1 {
		c.t.Fatalf("%q stands %d times in the spec", old, n)
	}
	c.writeSpec(strings.Replace(string(text), old, new, 1))
	c.gen()
}

// initialised returns the control planes that finished kubeadm init and could commit it.
func (c *cluster) initialised() []string {
	var names []string
	for _, m := range c.machines {
		if m.has("var/lib/muster/init.done") {
			names = append(names, m.name)
		}
	}
	return names
}

// oneInit fails unless the cluster was made exactly once.
func (c *cluster) oneInit() {
	c.t.Helper()
	if names := c.initialised(); len(names) != 1 {
		c.t.Fatalf("kubeadm init was committed by %v: exactly one control plane should have", names)
	}
}

// kubectl runs on the host, with the admin kubeconfig of a control plane that is on.
func (c *cluster) kubectl(args ...string) (string, error) {
	c.t.Helper()
	for _, m := range c.machines {
		if !m.running() || !m.has("etc/kubernetes/admin.conf") {
			continue
		}
		hosts := m.path("etc/hosts")
		command := exec.Command("unshare", append([]string{"--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hosts,
			c.system.kubectl, "--kubeconfig", m.path("etc/kubernetes/admin.conf"), "--request-timeout", "20s"}, args...)...)
		var stderr strings.Builder
		command.Stderr = &stderr
		out, err := command.Output()
		if err != nil {
			return "", fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, stderr.String())
		}
		return string(out), nil
	}
	return "", fmt.Errorf("no machine that is on has an admin kubeconfig yet")
}

func (c *cluster) mustKubectl(args ...string) string {
	c.t.Helper()
	out, err := c.kubectl(args...)
	must(c.t, err)
	return out
}

// ready waits until exactly these nodes are Ready in Kubernetes, and each of the machines says that it is done.
func (c *cluster) ready(names ...string) {
	c.t.Helper()
	c.awaitReady(names...)
	c.holdAfterBoot()
}

// awaitReady is ready for a case that prepares more before it calls holdAfterBoot.
func (c *cluster) awaitReady(names ...string) {
	c.t.Helper()
	begin := time.Now()
	c.wait(patience, "all nodes are Ready", func() string { return c.missing(names) })
	c.t.Logf("Ready after %.0f s: %s", time.Since(begin).Seconds(), strings.Join(names, " "))
	c.describe()
}

// missing returns what ready still waits for. It looks at the machines' files first, because each run of kubectl
// takes processor time from the machines.
func (c *cluster) missing(names []string) string {
	c.t.Helper()
	for _, name := range names {
		m := c.machine(name)
		if !m.running() {
			c.t.Fatalf("%s went off by itself; see %s", name, m.kept)
		}
		if !m.has("var/lib/muster/done") {
			return name + " does not say that it is done"
		}
	}
	return c.notReady(names)
}

// notReady returns "" if exactly these nodes are Ready in Kubernetes.
func (c *cluster) notReady(names []string) string {
	c.t.Helper()
	is, err := c.nodes(`{.status.conditions[?(@.type=="Ready")].status}`)
	if err != nil {
		return err.Error()
	}
	for name, status := range is {
		if wanted := slices.Contains(names, name); wanted != (status == "True") {
			return fmt.Sprintf("which nodes are Ready: %v", is)
		}
	}
	if len(is) < len(names) {
		return fmt.Sprintf("which nodes are Ready: %v", is)
	}
	return ""
}

// nodes asks for one field of every node.
func (c *cluster) nodes(field string) (map[string]string, error) {
	c.t.Helper()
	text, err := c.kubectl("get", "nodes", "-o", "jsonpath={range .items[*]}{.metadata.name}="+field+"{\"\\n\"}{end}")
	if err != nil {
		return nil, err
	}
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		fields[name] = value
	}
	return fields, nil
}

// wait repeats a question until the answer is empty. After the limit it fails with the last answer.
func (c *cluster) wait(limit time.Duration, what string, missing func() string) {
	c.t.Helper()
	end := time.Now().Add(limit)
	left := ""
	for {
		if left = missing(); left == "" {
			return
		}
		if time.Now().After(end) {
			break
		}
		time.Sleep(3 * time.Second)
	}
	pods, err := c.kubectl("get", "nodes,pods", "-A", "-o", "wide")
	if err != nil {
		pods = err.Error()
	}
	c.t.Fatalf("not after %v: %s: %s\n%s", limit, what, left, pods)
}

// nginx does the last step of the tutorial: a deployment, a NodePort service, and a request to every node's address.
// Most of these nodes have no pod of nginx, so the answers come through the pod network. Each answer names its pod.
func (c *cluster) nginx(replicas int) {
	c.t.Helper()
	c.mustKubectl("create", "deployment", "nginx", "--image="+c.system.nginx)
	c.mustKubectl("scale", "deployment", "nginx", fmt.Sprintf("--replicas=%d", replicas))
	c.mustKubectl("expose", "deployment", "nginx", "--port=80", "--type=NodePort")
	c.nginxAnswers(replicas)
	machines := strings.Fields(c.mustKubectl("get", "pods", "--selector=app=nginx", "-o", "jsonpath={.items[*].spec.nodeName}"))
	slices.Sort(machines)
	if len(slices.Compact(machines)) != replicas {
		c.t.Fatalf("the pods of nginx run on %v: the pod network between machines has not been tried", machines)
	}
}

// nginxAnswers waits until every pod of nginx has answered by every node's address.
func (c *cluster) nginxAnswers(replicas int) {
	c.t.Helper()
	port := c.mustKubectl("get", "service", "nginx", "-o", "jsonpath={.spec.ports[0].nodePort}")
	nodes := strings.Fields(c.mustKubectl("get", "nodes", "-o", `jsonpath={.items[*].status.addresses[?(@.type=="InternalIP")].address}`))
	for _, node := range nodes {
		pods := map[string]bool{}
		c.wait(soon, fmt.Sprintf("nginx answers on %s:%s", node, port), func() string {
			pod, err := fetch("http://" + node + ":" + port + "/")
			if err != nil {
				return err.Error()
			}
			pods[pod] = true
			if len(pods) < replicas {
				return fmt.Sprintf("of %d pods these have answered: %v", replicas, pods)
			}
			return ""
		})
	}
	c.t.Logf("nginx answers on port %s of %s, from %d pods", port, strings.Join(nodes, " "), replicas)
}

// fetch returns the first word of a page. Each request has its own connection, so that the service may choose another
// pod.
func fetch(url string) (string, error) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return "", err
	}
	if response.StatusCode != http.StatusOK || len(page) == 0 {
		return "", fmt.Errorf("%s: %s", url, response.Status)
	}
	pod, _, _ := strings.Cut(string(page), " ")
	return pod, nil
}

// table prints when each machine finished each step, in seconds since its start.
func (c *cluster) table() {
	times := map[string]map[string]time.Duration{}
	first := map[string]time.Duration{}
	for _, m := range c.machines {
		for _, s := range m.stepsDone() {
			if times[s.name] == nil {
				times[s.name] = map[string]time.Duration{}
				first[s.name] = s.at
			}
			times[s.name][m.name] = s.at
			first[s.name] = min(first[s.name], s.at)
		}
	}
	names := slices.SortedFunc(maps.Keys(times), func(a, b string) int { return cmp.Compare(first[a], first[b]) })
	var b strings.Builder
	fmt.Fprintf(&b, "seconds after power-on at which each step was done:\n%-28s", "")
	for _, m := range c.machines {
		fmt.Fprintf(&b, " %12s", m.name)
	}
	for _, name := range names {
		fmt.Fprintf(&b, "\n%-28s", name)
		for _, m := range c.machines {
			cell := ""
			if at, ok := times[name][m.name]; ok {
				cell = fmt.Sprintf("%.1f", at.Seconds())
			}
			fmt.Fprintf(&b, " %12s", cell)
		}
	}
	c.t.Log(b.String())
}
