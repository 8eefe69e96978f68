// Package online asks publishers and mirrors, from this computer, for everything that the machines of a spec will fetch:
// keys, package lists, packages, container images, files and the cloud image. Like package mirror it reads the plans of
// the machines, and not the spec alone.
//
// An answer that proves a gap is an error. No answer is a warning. What cannot be asked for at all is a notice.
package online

import (
	"context"
	"crypto/x509"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"muster/internal/base/panics"
	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

// Limits say how much a check may cost.
type Limits struct {
	// IdleTimeout is the time for which a server may be silent, and Whole the time for the whole check.
	IdleTimeout, TotalTimeout time.Duration
	// RetryInterval is the pause before the second try at a server that is out of order. With 0 there is no second try.
	RetryInterval time.Duration
	// MaxListSize is the size of the largest list of packages that is read, in bytes.
	MaxListSize int64
}

// ThoroughLimits is for people who have asked for the check. Quick is for those who wait for something else.
var (
	ThoroughLimits = Limits{IdleTimeout: 20 * time.Second, TotalTimeout: 5 * time.Minute, RetryInterval: 2 * time.Second,
		MaxListSize: 16 << 20}
	QuickLimits = Limits{IdleTimeout: 4 * time.Second, TotalTimeout: 15 * time.Second, MaxListSize: 2 << 20}
)

// maxRequestsPerHost is the number of requests that one server gets at the same time.
const maxRequestsPerHost = 6

// Network is how this computer reaches servers. The zero value connects directly, and trusts the system's CAs.
type Network struct {
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Roots *x509.CertPool
	// Proxy is for the cloud image, and for machines whose spec names no proxy.
	Proxy func(*http.Request) (*url.URL, error)
}

// Checker asks the servers.
type Checker struct {
	Limits
	Network
	// Now is the time at which keys and lists have to be valid.
	Now time.Time
	// Progress is called after each request. all grows while answers lead to further requests.
	Progress func(done, all int)
}

// Summary counts what was found to be in order, and the notices and warnings of what was not checked.
type Summary struct{ Keys, Sources, Packages, Images, Files, Unchecked int }

// CheckSpec checks everything for all machines of a spec.
func (c Checker) CheckSpec(ctx context.Context, result *generate.Result, problems *problem.List) Summary {
	var all []BootingMachine
	for _, m := range result.Machines {
		all = append(all, BootingMachine{Machine: m})
	}
	return newCheckRun(c, result, problems, false).checkMachines(ctx, all)
}

// BootingMachine is a machine that is about to boot for the first time.
type BootingMachine struct {
	plan.Machine
	// CustomImage is true unless the machine is known to boot a publisher's image. Any other may have what is missing.
	CustomImage bool
}

// CheckBeforeBoot checks what some machines fetch, without the cloud image and the files that gen writes for a web server. It
// reports an error only if a machine is certain not to become Ready, and no notices.
func (c Checker) CheckBeforeBoot(ctx context.Context, result *generate.Result, machines []BootingMachine, problems *problem.List) {
	newCheckRun(c, result, problems, true).checkMachines(ctx, machines)
}

// checkRun is one check.
type checkRun struct {
	Checker
	*findingCollector
	result    *generate.Result
	positions mirror.SpecPositions
	// clusterHosts has the names and IP addresses of the cluster's own machines.
	clusterHosts map[string]bool
	// controlPlane is the first one. It stands for the one that installs the add-ons.
	controlPlane *machineCheck
	// allNodeImages and controlPlaneImages are the cluster's container images.
	allNodeImages, controlPlaneImages []mirror.Image

	// isPinning is true if answers are trusted, and not compared with a digest.
	isPinning bool

	// resultCache has what once has made.
	resultCache   sync.Map
	progressMutex sync.Mutex
	started, done int
}

func newCheckRun(c Checker, result *generate.Result, problems *problem.List, beforeBoot bool) *checkRun {
	r := &checkRun{Checker: c, findingCollector: newFindingCollector(problems, beforeBoot), result: result,
		positions:    mirror.IndexSpecPositions(result.Cluster),
		clusterHosts: collectClusterHosts(result.Cluster)}
	first := slices.IndexFunc(result.Machines, func(m plan.Machine) bool { return m.Target.IsControlPlane() }) // a spec has one
	r.controlPlane = r.newMachineCheck(BootingMachine{Machine: result.Machines[first]})
	r.allNodeImages, r.controlPlaneImages = mirror.ClusterImages(result.Machines[first])
	return r
}

func (r *checkRun) checkMachines(ctx context.Context, machines []BootingMachine) Summary {
	ctx, cancel := context.WithTimeout(ctx, r.TotalTimeout)
	defer cancel()
	var all []*machineCheck
	seen := map[string]bool{}
	for _, boot := range machines {
		m := r.newMachineCheck(boot)
		if kind := m.deduplicationKey(); !seen[kind] {
			seen[kind] = true
			all = append(all, m)
		}
	}
	forEachParallel(all, func(m *machineCheck) {
		runInParallel(
			func() { m.checkPackages(ctx) },
			func() { m.checkImages(ctx, m.images()) },
			func() { m.checkImages(ctx, r.controlPlane.imagesOfFetchedManifests(ctx)) },
			func() { m.checkFiles(ctx) },
			func() { m.checkCharts(ctx) },
			func() { m.checkCloudImage(ctx) },
		)
	})
	return r.finish()
}

// collectClusterHosts returns the hosts that lead to the cluster itself. A rehearsal must not take the real cluster's answers.
func collectClusterHosts(cluster *spec.Cluster) map[string]bool {
	hosts := map[string]bool{"localhost": true}
	if vip := cluster.Spec.Kubernetes.VirtualIP; vip.Set {
		hosts[vip.V.Parsed.String()] = true
	}
	for _, t := range cluster.Targets() {
		if t.Node == nil {
			continue
		}
		hosts[t.Name.V] = true
		if t.Node.Address.Set {
			hosts[t.Node.Address.V.Parsed.String()] = true
		}
	}
	return hosts
}

// memoize returns what get returns, and calls it only once for each key. Machines share their answers that way.
func memoize[T any](r *checkRun, key any, get func() (T, error)) (T, error) {
	shared, _ := r.resultCache.LoadOrStore(key, sync.OnceValues(get))
	return shared.(func() (T, error))()
}

// forEachParallel calls do for all items at the same time, and waits.
func forEachParallel[T any](items []T, do func(T)) {
	var running sync.WaitGroup
	for _, item := range items {
		running.Go(func() {
			defer panics.Catch()
			do(item)
		})
	}
	running.Wait()
}

func runInParallel(jobs ...func()) { forEachParallel(jobs, func(job func()) { job() }) }

// updateProgress adds to the requests that have started and that are done.
func (r *checkRun) updateProgress(started, done int) {
	r.progressMutex.Lock()
	defer r.progressMutex.Unlock()
	r.started += started
	r.done += done
	if r.Progress != nil {
		r.Progress(r.done, r.started)
	}
}
