// Package online implements gen check -online. It checks, from this computer, that upstream servers and mirrors have
// everything that the machines will download: keys, package lists, packages, container images, files and the cloud
// image. Like package mirror, it reads the machines' plans and not only the spec.
//
// A response that proves that something is missing is an error. A server that does not respond is a warning. Anything
// that cannot be checked from this computer is a notice.
//
// The same readers of indexes and registries list every file that gen mirror must download. The registry client is
// our own, so that every request follows one rule for proxies, redirects and logins, and a mirror's URL can have any
// path.
//
// Start reading at Checker.CheckSpec, or at Checker.TakeInventory.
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

// Limits bounds the duration and the download sizes of a check.
type Limits struct {
	// IdleTimeout is how long a server may send no data. TotalTimeout is the time limit for the whole check.
	IdleTimeout, TotalTimeout time.Duration
	// RetryInterval is the delay before the single retry after a transient failure. Zero disables the retry.
	RetryInterval time.Duration
	// MaxListSize is the size limit for downloading a package list, in bytes.
	MaxListSize int64
}

// ThoroughLimits apply when the user explicitly requests the check. QuickLimits apply when the check delays another
// command.
var (
	ThoroughLimits = Limits{IdleTimeout: 20 * time.Second, TotalTimeout: 5 * time.Minute, RetryInterval: 2 * time.Second,
		MaxListSize: 16 << 20}
	QuickLimits = Limits{IdleTimeout: 4 * time.Second, TotalTimeout: 15 * time.Second, MaxListSize: 2 << 20}
)

// maxRequestsPerHost is the maximum number of concurrent requests to one server.
const maxRequestsPerHost = 6

// Network configures how this computer connects to servers. The zero value connects directly, and trusts the CAs of
// the OS.
type Network struct {
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Roots *x509.CertPool
	// Proxy is used for the cloud image, and for machines that have no proxy in the spec.
	Proxy func(*http.Request) (*url.URL, error)
}

// Checker checks that servers have the files, packages and images that machines download.
type Checker struct {
	Limits
	Network
	// Now is the time at which keys and package indexes must be valid.
	Now time.Time
	// Progress is called as requests start and finish. The total, all, grows as responses lead to further requests.
	Progress func(done, all int)
}

// Summary counts the items that passed the check. Unchecked counts the notices and warnings about items that were not
// checked.
type Summary struct{ Keys, Sources, Packages, Images, Files, Unchecked int }

// CheckSpec checks all downloads of all machines in a spec.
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
	// CustomImage is true unless the machine is known to boot an upstream OS image. A custom image may already contain
	// a download that is missing.
	CustomImage bool
}

// CheckBeforeBoot checks the downloads of the given machines, except for the cloud image and the generated files that
// the user uploads. It reports an error only if a machine certainly cannot become Ready, and reports no notices.
// Another image, or the spec's own units and commands, may provide what a server lacks. check.accept does not silence
// these problems, because every offline command would report such an entry as unused.
func (c Checker) CheckBeforeBoot(ctx context.Context, result *generate.Result, machines []BootingMachine, problems *problem.List) {
	newCheckRun(c, result, problems, true).checkMachines(ctx, machines)
}

// checkRun holds the state that all machines share during one check.
type checkRun struct {
	Checker
	*findingCollector
	result    *generate.Result
	positions mirror.SpecPositions
	// clusterHosts is the set of host names and IP addresses that belong to the cluster's machines.
	clusterHosts map[string]bool
	// controlPlane is the first control plane. It represents whichever control plane installs the add-ons.
	controlPlane *machineCheck
	// allNodeImages are the container images that every node pulls. controlPlaneImages are pulled only by control
	// planes.
	allNodeImages, controlPlaneImages []mirror.Image

	// isPinning is true during gen pin, which trusts downloads in order to compute their digests.
	isPinning bool

	// answerForMirror, if set, answers the requests of machines in place of the network.
	answerForMirror func(context.Context, httpRequest) (httpResponse, *noAnswerError)

	// resultCache holds the results of memoize.
	resultCache   sync.Map
	progressMutex sync.Mutex
	started, done int
}

func newCheckRun(c Checker, result *generate.Result, problems *problem.List, beforeBoot bool) *checkRun {
	r := &checkRun{Checker: c, findingCollector: newFindingCollector(problems, beforeBoot), result: result,
		positions:    mirror.IndexSpecPositions(result.Cluster),
		clusterHosts: collectClusterHosts(result.Cluster)}
	// A valid spec always has a control plane.
	first := slices.IndexFunc(result.Machines, func(m plan.Machine) bool { return m.Target.IsControlPlane() })
	r.controlPlane = r.newMachineCheck(BootingMachine{Machine: result.Machines[first]})
	r.allNodeImages, r.controlPlaneImages = mirror.ClusterImages(result.Machines[first])
	return r
}

func (r *checkRun) checkMachines(ctx context.Context, machines []BootingMachine) Summary {
	ctx, cancel := context.WithTimeout(ctx, r.TotalTimeout)
	defer cancel()
	if r.result.Cluster.Spec.Mirror.Known() && !r.beforeBoot && r.checkMirrorLock(ctx) {
		return r.finish()
	}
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

// collectClusterHosts returns the host names and IP addresses of the cluster itself. The check skips these hosts, so
// that a rehearsal in VMs does not rely on responses from the real cluster.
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

// memoize calls get once per key and caches the result, so that machines share their responses.
func memoize[T any](r *checkRun, key any, get func() (T, error)) (T, error) {
	shared, _ := r.resultCache.LoadOrStore(key, sync.OnceValues(get))
	return shared.(func() (T, error))()
}

// forEachParallel calls do for all items concurrently, and waits for the calls to return.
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

// updateProgress increments the counts of started and finished requests, and calls Progress.
func (r *checkRun) updateProgress(started, done int) {
	r.progressMutex.Lock()
	defer r.progressMutex.Unlock()
	r.started += started
	r.done += done
	if r.Progress != nil {
		r.Progress(r.done, r.started)
	}
}
