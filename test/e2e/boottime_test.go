//go:build e2e

package e2e

import (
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
	bootRounds = flag.Int("rounds", 3, "how often BenchmarkBoot boots in each way")
	bootWays   = flag.String("ways", "script tuned release muster release-baked baked", "the ways in which BenchmarkBoot boots")
	lastGen    = flag.String("released", "", "gen of the last release, which make bench-boot builds")
)

// BenchmarkBoot times a control plane and a worker from power-on until a pod on the worker resolves a name. They boot from a
// script with kubeadm's commands, from that script tuned with Muster's flannel and burst, from Muster's user-data, and from
// that with an image of gen image. The last two ways also run with gen of the last release. The ways take turns, so that a slow
// minute of the host does not hit only one of them. The baking is not counted.
func BenchmarkBoot(b *testing.B) {
	const mirrored = build + "/plain/mirror"
	must(b, preferThisRun())
	image := serveSites(b, mirrored, build+"/debian13/layer", plainRoot)
	spec := strings.Replace(readSpec(b, "boot-time.yaml"), strings.Repeat("0", 40), trimmed(b, mirrored+"/kubernetes/FINGERPRINT"), 1)
	blank := func(b *testing.B) *cluster {
		c := clusterOf(b, spec)
		c.system.layers = []string{image, mirrored + "/image", plainRoot}
		c.system.kubectl = withContainerd1.kubectl
		return c
	}
	ways := strings.Fields(*bootWays)
	var builder, oldBuilder *machine
	baker := blank(b)
	if slices.Contains(ways, "baked") {
		builder, _ = baker.bake("builder", "k8s-master")
	}
	if slices.Contains(ways, "release-baked") {
		baker.useLastRelease()
		oldBuilder, _ = baker.bake("old-builder", "k8s-master")
	}
	timelines := map[string][]timeline{}
	order := slices.Clone(ways)
	for round := range *bootRounds {
		for _, way := range order {
			passed := b.Run(fmt.Sprint(way, round+1), func(b *testing.B) {
				c := blank(b)
				switch way {
				case "script":
					c.usePublishedFlannel()
					c.useDefaultBurst()
					c.writeScripts()
				case "tuned":
					c.writeScripts()
				case "baked":
					c.useImage(builder, two...)
				case "release":
					c.useLastRelease()
				case "release-baked":
					c.useLastRelease()
					c.useImage(oldBuilder, two...)
				case "muster":
				default:
					b.Fatalf("there is no way %s: write script, tuned, muster, baked, release or release-baked", way)
				}
				times := c.timeBoot()
				timelines[way] = append(timelines[way], times)
				b.ReportMetric(times[nameResolved], "s")
				b.ReportMetric(0, "ns/op")
			})
			if !passed {
				return
			}
		}
		slices.Reverse(order) // a boot may suffer from the one before it
	}
	printTimelines(ways, timelines)
}

// timeline has the seconds from power-on to each milestone.
type timeline map[string]float64

const (
	workerJoined = "kubeadm join has a certificate"
	nameResolved = "a pod resolves a name"
)

// milestones are seen from outside, so looking for them takes none of the machines' processor time.
var milestones = []struct {
	name, machine string
	reached       func(*machine) bool
}{
	{"cloud-init runs the commands", "k8s-master", wrote("var/lib/cloud/instances/*/sem/config_scripts_user")},
	{"the packages are installed", "k8s-master", finishedStep("prepare packages-apt")},
	{"kubeadm init has its images", "k8s-master", wrote("etc/kubernetes/pki/ca.crt")},
	{"kubeadm init has ended", "k8s-master", finishedStep("bootstrap control-plane")},
	{workerJoined, "k8s-node1", wrote("etc/kubernetes/kubelet.conf")},
	{"flannel starts on the worker", "k8s-node1", wrote("var/log/pods/kube-flannel_*/kube-flannel/0.log")},
	{"the pod starts", "k8s-node1", wrote("var/log/pods/default_lookup_*/lookup/0.log")},
	{nameResolved, "k8s-node1", func(m *machine) bool { return strings.Contains(m.podLog("default", "lookup"), "Address: 10.96.0.1\n") }},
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

// timeBoot boots the machines with one core's time each, and creates the pod while the worker joins.
func (c *cluster) timeBoot() timeline {
	c.t.Helper()
	for _, name := range two {
		must(c.t, limitToOneCore(groupOfAll+"/"+name))
	}
	syscall.Sync() // or else the machines would wait for what was written before they started
	begin := time.Now()
	c.boot(two...)
	times := timeline{}
	var refusal error
	for created := false; len(times) < len(milestones); time.Sleep(100 * time.Millisecond) {
		if time.Since(begin) > patience {
			c.t.Fatalf("after %v the machines have only come to %v; the error of creating the pod: %v", patience, times, refusal)
		}
		for _, m := range milestones {
			if times[m.name] == 0 && m.reached(c.machine(m.machine)) {
				times[m.name] = time.Since(begin).Seconds()
			}
		}
		if times[workerJoined] > 0 && !created { // a new cluster refuses pods until it has made their service account
			_, refusal = c.kubectl("run", "lookup", "--image="+c.system.nginx, "--command", "--", "sh", "-c", lookups)
			created = refusal == nil
		}
	}
	for _, m := range c.machines {
		run(c.t, "cp", "-r", m.path("var/log/pods"), m.path("var/log/cloud-init.log"), m.kept)
	}
	return times
}

func medianOf(timelines []timeline, milestone string) float64 {
	var all []float64
	for _, times := range timelines {
		all = append(all, times[milestone])
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

func printTimelines(ways []string, timelines map[string][]timeline) {
	row := func(title, format string, cell func(way string) any) {
		fmt.Printf("%-34s", title)
		for _, way := range ways {
			fmt.Printf(format, cell(way))
		}
		fmt.Println()
	}
	row("median seconds after power-on", "%14s", func(way string) any { return way })
	for _, m := range milestones {
		row(m.name, "%14.1f", func(way string) any { return medianOf(timelines[way], m.name) })
	}
	first := medianOf(timelines[ways[0]], nameResolved)
	row("times as long as "+ways[0], "%14.2f", func(way string) any { return medianOf(timelines[way], nameResolved) / first })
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

// usePublishedFlannel replaces gen's manifest by that of flannel's release, with the tag that the registry has of its plugin.
func (c *cluster) usePublishedFlannel() {
	c.t.Helper()
	file := filepath.Join(c.dir, "out/nodes/k8s-master/files/etc/muster/manifests/flannel.yaml")
	plugin := regexp.MustCompile(`flannel-cni-plugin:[\w.-]+`)
	published := plugin.ReplaceAllString(read(c.t, build+"/kube-flannel.yml"), plugin.FindString(read(c.t, file)))
	must(c.t, os.WriteFile(file, []byte(published), 0o600))
}

// useDefaultBurst gives the controller manager the rate limit that it has with kubeadm alone.
func (c *cluster) useDefaultBurst() {
	c.t.Helper()
	file := filepath.Join(c.dir, "out/nodes/k8s-master/files/etc/muster/kubeadm-init.yaml")
	burst := regexp.MustCompile(`(name: kube-api-burst\s+value: )"\d+"`)
	must(c.t, os.WriteFile(file, []byte(burst.ReplaceAllString(read(c.t, file), `$1"30"`)), 0o600))
}

// writeScripts replaces the machines' user-data by the script. It gets gen's configuration files, so that it makes the same
// cluster. The seed still sets each machine's name and network.
func (c *cluster) writeScripts() {
	c.t.Helper()
	version := strings.TrimPrefix(anyVersion.FindString(read(c.t, c.spec())), "version: v")
	for _, name := range two {
		files := []string{"etc/hosts", "etc/containerd/config.toml", "etc/apt/sources.list.d/kubernetes.list",
			"etc/systemd/network/05-muster-pods.network", "etc/systemd/network/50-muster-flannel.link"}
		if name == "k8s-master" {
			files = append(files, "etc/muster/kubeadm-init.yaml", "etc/muster/manifests/flannel.yaml")
		}
		seed := filepath.Join(c.dir, "out/nodes", name)
		text := fmt.Appendf(nil, "#!/bin/bash\nVERSION=%s KEY_URL=https://%s/kubernetes/Release.key\n", version, mirror)
		for _, file := range files {
			contents := read(c.t, filepath.Join(seed, "files", file))
			text = fmt.Appendf(text, "mkdir -p /%s\ncat >/%s <<'END-OF-FILE'\n%sEND-OF-FILE\n", filepath.Dir(file), file, contents)
		}
		text = append(text, read(c.t, "machines/plain/script.sh")...)
		must(c.t, os.WriteFile(filepath.Join(seed, "user-data"), text, 0o600))
	}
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
