// Package session provides the parts that all operations on a running cluster share: the login, the Lease, the plan,
// and the cleanup. It runs commands on machines through short-lived privileged pods. It also sends jobs, which a
// machine completes or rolls back without gen. Start reading at Run.
package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/hint"
	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
	"muster/internal/spec"
)

// Config holds the settings that all operations share.
type Config struct {
	// User is the run's Kubernetes user name, from NewUserName. Login grants this user its permissions, and returns
	// the credential.
	User  string
	Login func(context.Context) (kubeapi.ClientConfig, error)
	// Command describes the run, and By identifies the user or CI job that has started it. gen status and later runs
	// print them.
	Command, By string
	// Strict refuses a plan that has warnings.
	Strict bool
	// Findings returns the cluster's health problems. With an error, it returns the findings that it could read.
	// Findings is nil for a run that changes nothing.
	Findings func(context.Context) ([]health.Finding, error)
	// Overview returns a summary that makes the checks of a large cluster cheaper. The function may be nil, or return
	// nil.
	Overview func(context.Context) *health.Overview
	// AcceptUnknown lists the checks that may be inconclusive without stopping the run.
	AcceptUnknown []CheckName
	// DryRun stops the run after it has shown the plan. A dry run does not take the Lease.
	DryRun bool
	// Timeout is how long a machine may be unhealthy, and how long a drain may be blocked.
	Timeout time.Duration
	// PollInterval is the time between two attempts of a wait. Short timeouts are multiples of this interval.
	PollInterval time.Duration
	// Second is the length of a second in the cluster, for the Lease, grace periods and fixed waits. Zero
	// means time.Second. Only a fake cluster has shorter ones.
	Second time.Duration
	// Show displays the plan. Confirm is called afterwards to ask the user, if the plan has changes.
	Show    func(*Plan)
	Confirm func(context.Context) error
	// BackupRefusal may be nil. It ends a run that would take a backup, before any change.
	BackupRefusal error
	// Hints formats the commands that messages suggest.
	Hints hint.Formatter
	// Progress receives a line for each phase and step.
	Progress io.Writer
}

// DefaultTimeout is the default of Config.Timeout.
const DefaultTimeout = 5 * time.Minute

// ErrPlanRefused means that the run has changed nothing, because the plan has refusals.
var ErrPlanRefused = errors.New("nothing was changed, because the plan has refused changes")

// ErrAPIUnreachable means that the login has succeeded, but this computer cannot reach the Kubernetes API. The run can
// then neither use nor delete its ClusterRoleBinding.
var ErrAPIUnreachable = errors.New("allow this computer to reach the API port, or pass another address with -server HOST:PORT")

type object = kubeapi.Object

// Operation inspects the cluster, and returns the work that a run would do. It must not change the cluster, apart from
// creating gen's pods.
type Operation func(context.Context, *Session) (Work, error)

// Work holds the plan of an Operation, and the phases that execute the plan.
type Work struct {
	Plan *Plan
	// Phases is called only if the plan has changes and no refusals, and the user has confirmed it.
	Phases func() []Phase
	// Check is the operation's own part of the final check. It may be nil.
	Check func(context.Context) error
}

// Phase is a titled part of a run. Only needed phases are run and printed. Phases are a list of functions and not a
// type each, because a reader looks for their order.
type Phase struct {
	title  string
	needed bool
	do     func(context.Context) error
}

// NewPhase returns a phase, which is skipped unless needed is true.
func NewPhase(title string, needed bool, do func(context.Context) error) Phase {
	return Phase{title, needed, do}
}

func (p Phase) isBackup() bool { return p.title == "backup" }

// Session gives one run access to the cluster's API and its machines.
type Session struct {
	*Poller
	API    *kubeapi.Client
	DryRun bool
	// Kubeadm is the cluster's ClusterConfiguration at the start of the run.
	Kubeadm decode.Free
	// KubeletRoots lists the default root directory of the kubelet, and those that the spec sets.
	KubeletRoots []string
	user         string
	lock         *leaseLock
	nodes        Nodes
	health       healthTracker
	overview     func(context.Context) *health.Overview
	// acceptUnknown is Config.AcceptUnknown. warnedUnknown holds the checks about which ReportInconclusive has already
	// warned.
	acceptUnknown []CheckName
	warnedUnknown sync.Map
	// verified is true once the cluster is known to be the spec's cluster. Until then, cleanUp removes only the
	// objects that this run has created.
	verified bool
	// otherRun describes the run that held the Lease when this dry run began. It is empty if there was none.
	otherRun string
	// podKey is the random key from which the nonces of this run's pods are derived.
	podKey []byte
}

// Run logs in, takes the Lease, calls the operation, shows its plan, asks for confirmation, executes the plan, and
// cleans up. It returns the plan if the plan was shown, even if a later step fails.
func Run(ctx context.Context, config Config, cluster *spec.Cluster, operation Operation) (shown *Plan, err error) {
	s, err := connect(ctx, config)
	if err != nil {
		return nil, err
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	defer func() {
		err = errors.Join(err, s.cleanUp(ctx))
		s.copyWarningsTo(shown)
	}()
	var work Work
	lock := func(ctx context.Context) error { return s.lock.acquire(ctx, abort) }
	look := func(ctx context.Context) (err error) {
		if err := s.readCluster(ctx, cluster); err != nil {
			return err
		}
		work, err = operation(ctx, s)
		return err
	}
	if err := s.runPhases(ctx, []Phase{{"lock", !s.DryRun, lock}, {"look", true, look}}); err != nil {
		return nil, err
	}
	s.warnOfProblems(ctx, work.Plan)
	if s.IsOtherRunActive() {
		work.Plan.Warnings.Addf(code.RunInProgress, "", "this plan may already be outdated, because a run is in progress: %s", s.otherRun)
	}
	if config.Strict {
		work.Plan.refuseWarnings()
	}
	config.Show(work.Plan)
	if len(work.Plan.Refusals) > 0 {
		s.recordEnd(ctx, work.Plan, ErrPlanRefused)
		return work.Plan, ErrPlanRefused
	}
	if s.DryRun || len(work.Plan.Changes) == 0 {
		s.recordEnd(ctx, work.Plan, nil)
		return work.Plan, nil
	}
	if err := config.Confirm(ctx); err != nil {
		return work.Plan, err
	}
	phases := pick.Where(work.Phases(), func(p Phase) bool { return p.needed })
	if config.BackupRefusal != nil && slices.ContainsFunc(phases, Phase.isBackup) {
		return work.Plan, config.BackupRefusal
	}
	err = s.executeWork(ctx, work, phases)
	s.recordEnd(ctx, work.Plan, err)
	return work.Plan, err
}

// IsOtherRunActive reports whether another run holds the Lease. Only a dry run can meet one, because it does not wait
// for the Lease.
func (s *Session) IsOtherRunActive() bool { return s.otherRun != "" }

func connect(ctx context.Context, config Config) (*Session, error) {
	api, err := kubeapi.New(ctx, config.Login, 15*config.PollInterval, config.PollInterval)
	if err != nil {
		return nil, err
	}
	if err := api.Get(ctx, kubeapi.KubeSystemPath, nil); err != nil {
		if errors.As(err, new(*kubeapi.StatusError)) || errors.As(err, new(*tls.CertificateVerificationError)) {
			return nil, fmt.Errorf("%w: the credential has expired, lacks rights, or is for another cluster", err)
		}
		return nil, fmt.Errorf("%w: %w", err, ErrAPIUnreachable)
	}
	poller := &Poller{Timeout: config.Timeout, PollInterval: config.PollInterval, Second: cmp.Or(config.Second, time.Second),
		Hints: config.Hints, progress: config.Progress}
	api.RetryTimeout = poller.UnreachableTimeout()
	lock := &leaseLock{Poller: poller, api: api, user: config.User,
		run: rendezvous.Run{Command: config.Command, By: config.By, Started: time.Now()}}
	return &Session{Poller: poller, API: api, DryRun: config.DryRun, user: config.User, podKey: []byte(rand.Text()),
		health:   healthTracker{readFindings: config.Findings},
		overview: config.Overview, acceptUnknown: config.AcceptUnknown, lock: lock}, nil
}

func (s *Session) readCluster(ctx context.Context, cluster *spec.Cluster) (err error) {
	if s.DryRun {
		if s.otherRun, err = s.lock.describeActiveRun(ctx); err != nil {
			return err
		}
	}
	if s.nodes, err = readNodes(ctx, s.API, cluster); err != nil {
		return err
	}
	s.KubeletRoots = []string{"/var/lib/kubelet"}
	for _, target := range cluster.Targets() {
		if root, isSet := target.Kubernetes.Kubelet.ExtraArgs.Get("root-dir"); isSet && !slices.Contains(s.KubeletRoots, root.V) {
			s.KubeletRoots = append(s.KubeletRoots, root.V)
		}
	}
	s.Kubeadm.V, _, err = s.API.ReadComponentConfig(ctx, "kubeadm-config", "ClusterConfiguration", "ClusterConfiguration")
	s.verified = err == nil
	return err
}

// VerifyCluster runs a check that this is the spec's cluster, for an operation whose login does not prove that. If the
// check fails, the cleanup touches neither the machines nor the objects of other runs.
func (s *Session) VerifyCluster(check func() error) error {
	err := check()
	s.verified = err == nil
	return err
}

// CheckLease returns an error unless this run still holds the Lease. Call it before any step that two runs must not
// perform concurrently.
func (s *Session) CheckLease(ctx context.Context) error {
	_, err := s.lock.readHeldLease(ctx)
	return err
}

const resumeAdvice = "A job that has started finishes or rolls back automatically. To resume, run the same command again"

func (s *Session) runPhases(ctx context.Context, phases []Phase) error {
	for _, p := range phases {
		if !p.needed {
			continue
		}
		s.Progressf("==> %s", p.title)
		err := p.do(ctx)
		if ctx.Err() != nil {
			return fmt.Errorf("%w\n%s", context.Cause(ctx), resumeAdvice)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
