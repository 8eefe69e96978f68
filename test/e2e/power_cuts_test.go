//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Each machine loses its power nine times during its first boot: once before cloud-init, twice in it, three times while
// it prepares, twice in kubeadm, and once after it. One worker has its packages and images in its image. The other
// machines download them, and lose their power meanwhile: the control plane during the first pulls, and the worker while
// dpkg unpacks containerd, and kubectl, which kubeadm's package needs.
// A seed, which is new for each release, chooses the exact moments. When the cluster is finished, all its machines lose
// their power, then its control plane, and then a worker. Another machine with the user-data of a worker is refused.
// A worker whose disk was replaced stays out until the operator lets it in again.
func TestDebian12_PowerCuts(t *testing.T) {
	seed := newSeed(t)
	c := newPartlyPreinstalled(t)
	c.boot(three...)
	var cutters sync.WaitGroup // a cut takes time, in which another machine would pass its moment
	for i, m := range c.machines {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		cutters.Go(func() {
			t.Run(m.name, func(t *testing.T) { (&cutter{machine: m, random: random}).cutAll(t) })
		})
	}
	cutters.Wait()
	if t.Failed() {
		return
	}
	c.ready(three...)
	c.hasUndoneInit()
	for _, names := range [][]string{three, {"k8s-master"}, {"k8s-node1"}} {
		c.restart((*machine).cut, names...)
		c.ready(three...)
	}
	c.oneInit()
	c.noTokens()
	c.nginx(2)

	c.part("Refusals", func() {
		c.refusesCopyOf("k8s-node1")
		c.machine("k8s-node2").stop(c.t)
		c.ready("k8s-master", "k8s-node1")
		c.reinstall("k8s-node2", three...)
	})
}

const preinstalledWorker = "k8s-node2"

// newPartlyPreinstalled returns the tutorial's shape, in which only preinstalledWorker has packages and images before its boot.
func newPartlyPreinstalled(t *testing.T) *cluster {
	t.Helper()
	const mirrored = prebuilt + "/mirror"
	useLink(t, 100, 0) // a faster link gets no head start
	trust := serveSites(t, mirrored, build+"/layer", plainRoot)
	whole := parse(t, withRecipes(t, debian, ""))
	spec := whole["spec"].(map[string]any)
	worker := spec["nodes"].([]any)[slices.Index(three, preinstalledWorker)].(map[string]any)
	for _, key := range []string{"packages", "images"} {
		worker[key] = spec[key]
		remove(t, spec, key)
	}
	remove(t, spec, "controlPlane")
	c := clusterOf(t, encode(t, merge(whole, withKubernetesKey(t, mirrored, read(t, "specs/"+debian)))))
	preinstalled := c.system
	c.system.layers = []string{trust, mirrored + "/image", plainRoot}
	for _, name := range three {
		c.machine(name)
	}
	c.machine(preinstalledWorker).system = preinstalled
	return c
}

// cutter cuts the power of one machine again and again. A founder keeps its machine-id, so it gets its lease back at once.
type cutter struct {
	*machine
	random  *rand.Rand
	started time.Time // the last time
}

// cutWindow is a part of the first boot. The cut comes a random time after its beginning, and at the latest when it is over.
type cutWindow struct {
	name        string
	longest     time.Duration
	begun, over func() bool
}

func (c *cutter) windows() []cutWindow {
	kubeadmTakes := time.Second
	if c.name == "k8s-master" {
		kubeadmTakes = 8 * time.Second
	}
	isOn := func() bool { return time.Since(c.started) > time.Second }
	isKnown := c.exists("var/lib/cloud/data/instance-id")
	hasFiles := c.exists("etc/muster/node.conf")
	kubeadmBegun := func() bool { return c.inKubeadm() || c.afterKubeadm() }
	kubeletStarts := func() bool { return c.hasWritten("../kubelet/config.yaml") || c.afterKubeadm() }

	windows := []cutWindow{
		{"before cloud-init", 2 * time.Second, isOn, isKnown},
		{"before cloud-init writes files", time.Second, isKnown, hasFiles},
		{"later in cloud-init", 2 * time.Second, hasFiles, func() bool { return c.hasPrepared(0) }},
	}
	for third := range 3 {
		share := (float64(third) + c.random.Float64()) / 3
		if third == 1 && c.name != preinstalledWorker { // the packages' step is in the second third
			windows = append(windows, c.packageWindows()...)
		}
		begun := func() bool { return c.hasPrepared(share) }
		windows = append(windows, cutWindow{fmt.Sprintf("at %.0f %% of the prepare steps", 100*share), time.Second, begun, kubeadmBegun})
	}
	return append(windows,
		cutWindow{"early in kubeadm", kubeadmTakes / 2, func() bool { return c.hasPrepared(1) && kubeadmBegun() }, kubeletStarts},
		cutWindow{"when kubeadm starts the kubelet", kubeadmTakes, kubeletStarts, c.afterKubeadm},
		cutWindow{"after kubeadm", kubeadmTakes / 2, c.afterKubeadm, c.exists("var/lib/muster/bootstrap.done")})
}

// packageWindows are in the packages' step. After a cut in dpkg, no images are pulled early, so the machines share the windows.
func (c *cutter) packageWindows() []cutWindow {
	if c.name == "k8s-master" {
		pulls := c.exists("../containerd/io.containerd.content.v1.content/blobs")
		return []cutWindow{{"during the first pulls", 2 * time.Second, pulls, c.exists("usr/bin/kubeadm")}}
	}
	return []cutWindow{
		{"while dpkg unpacks containerd", time.Second, c.exists("usr/bin/containerd.dpkg-new"), c.exists("usr/bin/containerd")},
		{"while dpkg unpacks kubectl", 100 * time.Millisecond, c.exists("usr/bin/kubectl.dpkg-new"), c.exists("usr/bin/kubectl")},
	}
}

// exists returns a condition for a window.
func (c *cutter) exists(file string) func() bool { return func() bool { return c.has(file) } }

// cutAll cuts once in each window, and leaves the machine on. Only the last cut may be too late for the first boot.
func (c *cutter) cutAll(t *testing.T) {
	windows := c.windows()
	hitKubeadm := false
	c.started = c.booted
	for i, w := range windows {
		// A worker waits for all starts of the control plane.
		if !within(2*patience, func() bool { return w.begun() || w.over() }) {
			t.Fatalf("not after %v: the moment %s", 2*patience, w.name)
		}
		within(time.Duration(c.random.Int64N(int64(w.longest))), w.over)
		c.cut(t)
		t.Logf("cut %s, %.1f s after the last start; kubeadm is unfinished: %t", w.name, time.Since(c.started).Seconds(), c.inKubeadm())
		hitKubeadm = hitKubeadm || c.inKubeadm()
		if c.has("var/lib/muster/done") && i < len(windows)-1 {
			t.Fatal("the machine had finished: the cut shows nothing")
		}
		c.started = time.Now()
		c.boot(t)
		time.Sleep(time.Second) // the next window may be open already, and the cut has to hit the machine, not nspawn
	}
	if !hitKubeadm {
		t.Error("no cut has hit kubeadm")
	}
}

// hasPrepared reports whether the last start has passed a share of the prepare steps, whichever these are.
func (c *cutter) hasPrepared(share float64) bool {
	return slices.ContainsFunc(c.stepsDone(), func(s step) bool {
		return s.at > c.started.Sub(c.booted) && strings.HasPrefix(s.name, "prepare ") && s.share >= share
	})
}

// hasWritten reports whether a file is from the last start.
func (c *cutter) hasWritten(file string) bool {
	info, err := os.Stat(c.path(file))
	return err == nil && info.ModTime().After(c.started)
}

// inKubeadm looks for the files that a machine keeps so that it can undo kubeadm.
func (c *cutter) inKubeadm() bool { return c.has("var/lib/muster/kept") && !c.afterKubeadm() }

func (c *cutter) afterKubeadm() bool {
	return c.has("var/lib/muster/init.done") || c.has("var/lib/muster/join.done")
}

// bootUntil boots a machine, and cuts its power as soon as it has come so far.
func (c *cluster) bootUntil(name string, reached func(*machine) bool) {
	c.t.Helper()
	m := c.machine(name)
	m.boot(c.t)
	if !within(patience, func() bool { return reached(m) }) {
		c.t.Fatalf("not after %v: the moment to cut the power of %s", patience, name)
	}
	m.cut(c.t)
	c.t.Logf("%s: cut after %.1f s", name, time.Since(m.booted).Seconds())
}

// within reports whether something happens in time. It looks often, so the question has to be cheap.
func within(limit time.Duration, happened func() bool) bool {
	for end := time.Now().Add(limit); !happened(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func (c *cluster) hasUndoneInit() {
	c.t.Helper()
	if missing := c.machine("k8s-master").hasSaid("undoing what an unfinished kubeadm left"); missing != "" {
		c.t.Errorf("no cut has hit kubeadm init on k8s-master: %s", missing)
	}
}
