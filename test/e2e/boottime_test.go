//go:build e2e

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

var (
	bootRounds = flag.Int("rounds", 3, "how often BenchmarkBoot boots in each way that it compares with the script")
	bootWays   = flag.String("ways", "", "the ways in which BenchmarkBoot boots, in place of those of each scenario")
	lastGen    = flag.String("released", "", "gen of the last release, which make bench-boot builds")
)

// bootScenario is a cluster and a link, and the ways to boot it that BenchmarkBoot compares.
type bootScenario struct {
	name   string
	mbit   float64 // 0 is unlimited, and without a delay
	ways   string
	rounds int
	nodes  []string
	cilium bool
	// replays is the number of imitated workers. If there are any, all machines share the link.
	replays int
	// site is set by compare if the machines share the link.
	site *sharedSite
}

// BenchmarkBoot times a cluster from power-on until a pod on the worker resolves a name. The machines boot from a script with
// kubeadm's commands, from Muster's user-data, from that of the last release, or from an image of gen image. The ways take
// turns, so that a slow minute of the host does not hit only one of them. The baking is not counted.
//
// Behind a shared uplink, Muster also boots from a filled mirror, and the script from filled caches. ReplayCheck has one more
// real machine than SharedUplink, and one replay less, so the script should take as long in both.
func BenchmarkBoot(b *testing.B) {
	must(b, preferThisRun())
	serveNames(b, gateway)
	threePlanes := []string{"k8s-master", "k8s-master2", "k8s-master3"}
	for _, scenario := range []bootScenario{
		{name: "100Mbit", mbit: 100, ways: "script muster release baked", rounds: *bootRounds, nodes: two},
		{name: "Unlimited", ways: "script muster", rounds: *bootRounds, nodes: two},
		{name: "Cilium", mbit: 100, ways: "release muster", rounds: 1, nodes: two, cilium: true},
		{name: "ThreeControlPlanes", mbit: 100, ways: "release muster", rounds: *bootRounds, nodes: threePlanes},
		{name: "SharedUplink", mbit: 100, ways: "script caches muster mirror baked", rounds: *bootRounds, nodes: two, replays: 3},
		{name: "ReplayCheck", mbit: 100, ways: "script", rounds: 1, nodes: three, replays: 2},
	} {
		b.Run(scenario.name, scenario.compare)
	}
}

func (s bootScenario) compare(b *testing.B) {
	var delay time.Duration
	if s.mbit > 0 {
		delay = 50 * time.Millisecond
	}
	downloads := useLink(b, s.mbit, delay)
	var layers []string
	if s.replays > 0 {
		s.site = newSharedSite(b, downloads, s.replays)
		layers = []string{s.site.trust, s.site.stockImage, plainRoot}
	} else {
		layers = []string{s.serve(b), prebuilt + "/mirror/image", plainRoot}
	}
	blank := func(b *testing.B) *cluster {
		c := clusterOf(b, s.spec(b))
		c.system.layers = layers
		c.system.kubectl = prebuilt + "/bin/kubectl"
		return c
	}
	ways := strings.Fields(cmp.Or(*bootWays, s.ways))
	if s.site == nil && (slices.Contains(ways, "mirror") || slices.Contains(ways, "caches")) {
		b.Fatal("the ways mirror and caches need a shared uplink: choose the scenario SharedUplink")
	}
	preparation := blank(b)
	var builder *machine
	if slices.Contains(ways, "baked") {
		builder, _ = preparation.bake("builder", "k8s-master")
	}
	if slices.Contains(ways, "mirror") {
		s.site.startMirror(preparation)
	}
	timelines := map[string][]timeline{}
	order := slices.Clone(ways)
	for round := range s.rounds {
		for _, way := range order {
			passed := b.Run(fmt.Sprint(way, round+1), func(b *testing.B) {
				c := blank(b)
				switch way {
				case "script":
					c.writeScripts(s.nodes)
				case "caches":
					c.writeScripts(s.nodes)
					s.site.useCaches(b)
				case "mirror":
					s.site.useMirror(c)
				case "baked":
					c.useImage(builder, s.nodes...)
				case "release":
					c.useLastRelease()
				case "muster":
				default:
					b.Fatalf("there is no way %s: write script, caches, muster, mirror, release or baked", way)
				}
				begin := time.Now()
				times := c.timeBoot(s.nodes, s.milestones())
				if s.site == nil {
					c.countDownloads(downloads, times)
				} else {
					times[mbUplink] = s.site.uplink.megabytesSince(begin)
					times[mbSite] = s.site.lan.megabytesSince(begin)
				}
				timelines[way] = append(timelines[way], times)
				b.ReportMetric(times[s.goal()], "s")
				b.ReportMetric(0, "ns/op")
			})
			if !passed {
				return
			}
		}
		slices.Reverse(order) // a boot may suffer from the one before it
	}
	s.print(ways, timelines)
}

var prebuiltImages = []string{prebuilt + "/layer/opt/images/node.tar", prebuilt + "/layer/opt/images/control-plane.tar"}

// serve serves the packages and images of Prebuilt, and those of Cilium. It returns a layer that trusts the server.
func (s bootScenario) serve(b *testing.B) string {
	files := map[string]string{"debian": prebuilt + "/mirror/debian", "kubernetes": prebuilt + "/mirror/kubernetes"}
	archives := slices.Clone(prebuiltImages)
	if s.cilium {
		files["helm.tar.gz"] = applyBuild + "/mirror/helm.tar.gz"
		files["cilium.tgz"] = ciliumChart(b)
		archives = append(archives, productionBuild+"/served/cilium.tar")
	}
	site := b.TempDir()
	for name, target := range files {
		must(b, os.Symlink(absolute(target), filepath.Join(site, name)))
	}
	return serveDownloads(b, site, plainRoot, archives...)
}

// bootTimeSettings give CoreDNS the Corefile that timeBoot creates. Muster does not shorten the readiness probe of a CoreDNS
// that the spec patches, so the patch does that, for the script too.
const bootTimeSettings = `
platform: libvirt
controlPlane:
  kubernetes: {patches: {InitConfiguration: {patches: {directory: /etc/kubeadm-patches}}}}
  files:
    - path: /etc/kubeadm-patches/corednsdeployment.yaml
      contents: "spec: {template: {spec: {volumes: [{name: config-volume, configMap: {name: corefile}}],
        containers: [{name: coredns, readinessProbe: {periodSeconds: 1}}]}}}"
`

const threePlanesSettings = `
nodes:
  - {name: k8s-master, role: control-plane, address: 10.77.0.130}
  - {name: k8s-master2, role: control-plane, address: 10.77.0.131}
  - {name: k8s-master3, role: control-plane, address: 10.77.0.132}
`

// spec returns prebuilt.yaml, adapted to the scenario.
func (s bootScenario) spec(b *testing.B) string {
	fingerprint := trimmed(b, prebuilt+"/mirror/kubernetes/FINGERPRINT")
	text := strings.Replace(readSpec(b, "prebuilt.yaml"), strings.Repeat("0", 40), fingerprint, 1)
	if slices.Contains(s.nodes, "k8s-node2") {
		text += "    - {name: k8s-node2, role: worker, address: 10.77.0.129}\n"
	}
	whole := parse(b, text)
	spec := whole["spec"]
	remove(b, spec, "manifests")
	remove(b, spec, "check")
	spec = merge(spec, parse(b, bootTimeSettings))
	if s.onlyControlPlanes() {
		remove(b, spec, "nodes")
		spec = merge(spec, parse(b, threePlanesSettings))
	}
	if s.cilium {
		digests := strings.NewReplacer("HELM", digest(b, applyBuild+"/mirror/helm.tar.gz"), "CILIUM", digest(b, ciliumChart(b)))
		production := parse(b, digests.Replace(readSpec(b, "production.yaml")))["spec"].(map[string]any)
		remove(b, production, "cni.cilium.version")
		for _, key := range []string{"cni", "kubernetes.proxy", "kubernetes.patches.KubeProxyConfiguration"} {
			remove(b, spec, key)
		}
		spec = merge(spec, map[string]any{"helm": production["helm"], "cni": production["cni"]})
		spec = merge(spec, parse(b, "kubernetes: {proxy: {mode: none}}"))
	}
	whole["spec"] = spec
	return encode(b, whole)
}

func (s bootScenario) onlyControlPlanes() bool { return !slices.Contains(s.nodes, "k8s-node1") }

// timeline has the seconds from power-on to each milestone, and the megabytes of the downloads.
type timeline map[string]float64

const (
	initEnded    = "kubeadm init has ended"
	workerJoined = "kubeadm join has a certificate"
	nameResolved = "a pod resolves a name"
	mbBefore     = "MB of the founder before kubeadm"
	mbAfter      = "MB of all machines after kubeadm"
	mbUplink     = "MB through the uplink"
	mbSite       = "MB from the mirror or the caches"

	// These are followed by the name of a milestone, and describe the first control plane.
	cpuUntil = "CPU seconds until "
	mbUntil  = "MB until "
)

// milestone is observed from outside, which takes none of the machines' CPU time.
type milestone struct {
	name    string
	reached func(*cluster) bool
}

func on(name string, reached func(*machine) bool) func(*cluster) bool {
	return func(c *cluster) bool { return reached(c.machine(name)) }
}

func onAtLeast(count int, reached func(*machine) bool) func(*cluster) bool {
	return func(c *cluster) bool {
		return len(slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return !reached(m) })) >= count
	}
}

// milestones returns the milestones in their usual order. The last one is the goal.
func (s bootScenario) milestones() []milestone {
	ranKubeadm := finishedStep("bootstrap control-plane")
	list := []milestone{
		{"cloud-init runs the commands", on("k8s-master", wrote("var/lib/cloud/instances/*/sem/config_scripts_user"))},
		{"the packages are installed", on("k8s-master", finishedStep("prepare packages-apt"))},
		{"kubeadm init has its images", onAtLeast(1, wrote(kubeadmCA))},
		{initEnded, onAtLeast(1, ranKubeadm)},
	}
	agentStarts := wrote("var/log/pods/kube-flannel_*/kube-flannel/0.log")
	if s.cilium {
		agentStarts = wrote("var/log/pods/kube-system_cilium-*/cilium-agent/0.log")
	}
	if s.onlyControlPlanes() {
		return append(list,
			milestone{"the second one has joined", onAtLeast(2, ranKubeadm)},
			milestone{"the third one has joined", onAtLeast(3, ranKubeadm)},
			milestone{"the CNI plugin runs on all three", onAtLeast(3, agentStarts)})
	}
	resolved := func(m *machine) bool { return strings.Contains(m.podLog("default", "lookup"), "Address: 10.96.0.1\n") }
	list = append(list,
		milestone{workerJoined, on("k8s-node1", wrote("etc/kubernetes/kubelet.conf"))},
		milestone{"the CNI plugin runs on the worker", on("k8s-node1", agentStarts)},
		milestone{"the pod starts", on("k8s-node1", wrote("var/log/pods/default_lookup_*/lookup/0.log"))},
		milestone{nameResolved, on("k8s-node1", resolved)})
	if s.site == nil {
		return list
	}
	return append(list, milestone{"all machines are ready", func(c *cluster) bool {
		return on("k8s-node1", resolved)(c) && onAtLeast(len(s.nodes), agentStarts)(c) && !s.site.isReplaying()
	}})
}

func (s bootScenario) goal() string {
	all := s.milestones()
	return all[len(all)-1].name
}

func wrote(pattern string) func(*machine) bool {
	return func(m *machine) bool {
		files, _ := filepath.Glob(m.path(pattern)) // the patterns are valid
		return len(files) > 0
	}
}

func finishedStep(name string) func(*machine) bool {
	return func(m *machine) bool {
		return slices.ContainsFunc(m.stepsDone(), func(s step) bool { return s.name == name })
	}
}

// lookups does not wait for an answer before it asks again, because a lost packet would cost five seconds.
const lookups = "while :; do busybox nslookup -type=a kubernetes.default.svc.cluster.local & busybox usleep 250000; done"

const onFirstWorker = `--overrides={"spec": {"nodeSelector": {"kubernetes.io/hostname": "k8s-node1"}}}`

// timeBoot boots the machines with one core's time each. It creates CoreDNS's ConfigMap after the init, and the pod while the
// worker joins.
func (c *cluster) timeBoot(nodes []string, milestones []milestone) timeline {
	c.t.Helper()
	writeCorefile(c.t)
	for _, name := range nodes {
		must(c.t, limitToOneCore(groupOfAll+"/"+name))
	}
	syscall.Sync() // or else the machines would wait for what was written before they started
	begin := time.Now()
	c.boot(nodes...)
	times := timeline{}
	pending := map[string][]string{ // kubectl's arguments, by the milestone after which it runs
		initEnded:    {"create", "--filename=" + filepath.Join(c.dir, "corefile.yaml")},
		workerJoined: {"run", "lookup", "--image=" + c.system.nginx, onFirstWorker, "--command", "--", "sh", "-c", lookups},
	}
	var refusal error
	var samples []usage
	first := c.machine(nodes[0])
	for reached := 0; reached < len(milestones); time.Sleep(100 * time.Millisecond) {
		used := first.usage(c.t)
		samples = append(samples, used)
		if time.Since(begin) > patience {
			c.t.Fatalf("after %v the machines have only come to %v; the last error of kubectl: %v", patience, times, refusal)
		}
		for _, m := range milestones {
			if times[m.name] == 0 && m.reached(c) {
				times[m.name] = time.Since(begin).Seconds()
				times[cpuUntil+m.name] = used.cpuSeconds
				times[mbUntil+m.name] = used.megabytes
				reached++
			}
		}
		for after, args := range pending {
			if times[after] == 0 {
				continue
			}
			if _, refusal = c.kubectl(args...); refusal == nil { // a new cluster refuses pods until they have a service account
				delete(pending, after)
			}
		}
	}
	first.writeProfile(c.t, samples)
	for _, m := range c.machines {
		run(c.t, "cp", "-r", m.path("var/log/pods"), m.path("var/log/cloud-init.log"), m.kept)
	}
	return times
}

// countDownloads adds the megabytes that the machine with the first CA had downloaded by then, and those that the machines
// requested after their kubeadm had ended.
func (c *cluster) countDownloads(l *link, times timeline) {
	c.t.Helper()
	var first time.Time
	for _, m := range c.machines {
		address := regexp.MustCompile(`10\.77\.0\.1\d\d`).FindString(read(c.t, filepath.Join(m.seed, "network-config")))
		begin, end, err := m.kubeadmPeriod()
		must(c.t, err)
		if first.IsZero() || begin.Before(first) {
			first = begin
			finished := slices.DeleteFunc(l.downloadsOf(address, m.booted, begin), func(d download) bool { return d.end.After(begin) })
			times[mbBefore] = float64(totalBytes(finished)) / 1e6
		}
		times[mbAfter] += float64(totalBytes(l.downloadsOf(address, end, time.Now()))) / 1e6
	}
}

func medianOf(timelines []timeline, milestone string) float64 {
	var all []float64
	for _, times := range timelines {
		all = append(all, times[milestone])
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

func (s bootScenario) print(ways []string, timelines map[string][]timeline) {
	row := func(title, format string, cell func(way string) any) {
		fmt.Printf("%-34s", title)
		for _, way := range ways {
			fmt.Printf(format, cell(way))
		}
		fmt.Println()
	}
	medians := func(name string) { row(name, "%14.1f", func(way string) any { return medianOf(timelines[way], name) }) }
	row("median seconds after power-on", "%14s", func(way string) any { return way })
	for _, m := range s.milestones() {
		medians(m.name)
	}
	row("the fastest and the slowest round", "%14s", func(way string) any {
		byGoal := func(a, b timeline) int { return cmp.Compare(a[s.goal()], b[s.goal()]) }
		sorted := slices.SortedFunc(slices.Values(timelines[way]), byGoal)
		return fmt.Sprintf("%.0f to %.0f", sorted[0][s.goal()], sorted[len(sorted)-1][s.goal()])
	})
	first := medianOf(timelines[ways[0]], s.goal())
	row("times as long as "+ways[0], "%14.2f", func(way string) any { return medianOf(timelines[way], s.goal()) / first })
	for _, name := range []string{mbBefore, mbAfter, mbUplink, mbSite} {
		if _, isCounted := timelines[ways[0]][0][name]; isCounted {
			medians(name)
		}
	}
	row("the control plane's CPU s, and MB", "%14s", func(way string) any { return way })
	for _, m := range s.milestones() {
		row(m.name, "%14s", func(way string) any {
			return fmt.Sprintf("%.1f %5.0f", medianOf(timelines[way], cpuUntil+m.name), medianOf(timelines[way], mbUntil+m.name))
		})
	}
}

// useLastRelease renders again with gen of the last release, which may not read what a later gen has written.
func (c *cluster) useLastRelease() {
	c.t.Helper()
	if *lastGen == "" {
		c.t.Fatal("name gen of the last release with -released, or run make bench-boot")
	}
	must(c.t, os.RemoveAll(filepath.Join(c.dir, "out")))
	must(c.t, os.Remove(filepath.Join(c.dir, "cluster.secrets")))
	c.otherGen = *lastGen
	c.gen()
}

// writeScripts replaces the machines' user-data by the script. It gets gen's configuration files, so that it makes the same
// cluster. The seed still sets each machine's name and network.
func (c *cluster) writeScripts(nodes []string) {
	c.t.Helper()
	version := strings.TrimPrefix(anyVersion.FindString(read(c.t, c.spec())), "version: v")
	for _, name := range nodes {
		files := []string{"etc/hosts", "etc/containerd/config.toml", "etc/apt/sources.list.d/kubernetes.list",
			"etc/systemd/network/05-muster-pods.network", "etc/systemd/network/50-muster-flannel.link"}
		if name == "k8s-master" {
			files = append(files, "etc/muster/kubeadm-init.yaml", "etc/muster/manifests/flannel.yaml",
				"etc/kubeadm-patches/corednsdeployment.yaml")
		}
		seed := filepath.Join(c.dir, "out/nodes", name)
		text := fmt.Appendf(nil, "#!/bin/bash\nVERSION=%s KEY_URL=https://%s/kubernetes/Release.key\n", version, mirror)
		text = fmt.Appendf(text, "WORKER_IMAGES='%s'\n", strings.Join(c.workerImages(), " "))
		for _, file := range files {
			contents := strings.TrimSuffix(read(c.t, filepath.Join(seed, "files", file)), "\n")
			text = fmt.Appendf(text, "mkdir -p /%s\ncat >/%s <<'END-OF-FILE'\n%s\nEND-OF-FILE\n", filepath.Dir(file), file, contents)
		}
		text = append(text, read(c.t, "machines/prebuilt/script.sh")...)
		must(c.t, os.WriteFile(filepath.Join(seed, "user-data"), text, 0o600))
	}
}

// workerImages returns the images of Kubernetes and flannel that the worker runs.
func (c *cluster) workerImages() []string {
	c.t.Helper()
	conf := read(c.t, filepath.Join(c.dir, "out/nodes/k8s-node1/files/etc/muster/node.conf"))
	images := strings.Fields(regexp.MustCompile(`NEEDED_IMAGES=\((.*)\)`).FindStringSubmatch(conf)[1])
	flannel := read(c.t, filepath.Join(c.dir, "out/nodes/k8s-master/files/etc/muster/manifests/flannel.yaml"))
	images = append(images, regexp.MustCompile(`ghcr\.io/flannel-io/[\w:.-]+`).FindAllString(flannel, -1)...)
	slices.Sort(images)
	return slices.Compact(images)
}

// BenchmarkBootWithoutRouter boots Debian 12 with a static network and no router of IPv6: as gen writes it, and then without the setting
// that keeps networkd from waiting for one. It prints the seconds until the control plane's first step is done, and until all are Ready.
func BenchmarkBootWithoutRouter(b *testing.B) {
	for _, way := range []string{"muster", "waiting"} {
		b.Run(way, func(b *testing.B) {
			for b.Loop() {
				c := newCluster(b, debian)
				if way == "waiting" {
					for _, name := range three {
						run(b, "sed", "-i", "/ignore-carrier:/d", filepath.Join(c.dir, "out/nodes", name, "network-config"))
					}
				}
				c.boot(three...)
				c.wait(patience, "all nodes are Ready", func() string { return c.notReady(three) })
				master := c.machine("k8s-master")
				b.ReportMetric(master.stepsDone()[0].at.Seconds(), "1-start")
				b.ReportMetric(c.readySince().Sub(master.booted).Seconds(), "ready")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// readySince returns when the last node became Ready.
func (c *cluster) readySince() time.Time {
	c.t.Helper()
	times, err := c.nodes(`{.status.conditions[?(@.type=="Ready")].lastTransitionTime}`)
	must(c.t, err)
	var last time.Time
	for _, text := range times {
		at, err := time.Parse(time.RFC3339, text)
		must(c.t, err)
		if at.After(last) {
			last = at
		}
	}
	return last
}
