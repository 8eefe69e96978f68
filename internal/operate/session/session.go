// Package session is what each operation on a running cluster stands on: the login, the Lease, the plan, and the
// cleanup. It reaches machines through short-lived pods, and gives them jobs that they finish or undo alone.
package session

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"muster/internal/base/hint"
	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous/health"
	"muster/internal/spec"
)

// Config is what all operations are told.
type Config struct {
	// User is the run's name in the cluster, from NewUserName. Login gives it its rights.
	User  string
	Login func(context.Context) (kubeapi.ClientConfig, error)
	// Findings says what does not work in the cluster. With an error, it returns the findings that it could read. It is
	// nil for a run that changes nothing.
	Findings func(context.Context) ([]health.Finding, error)
	// Overview makes the checks of a large cluster cheaper. It may be nil, or return nil.
	Overview func(context.Context) *health.Overview
	// AcceptUnknown lists the checks without whose result the run may continue.
	AcceptUnknown []CheckName
	// DryRun takes no Lease, and ends with the plan.
	DryRun bool
	// Timeout is how long a machine may be unhealthy, and how long a drain may be blocked.
	Timeout time.Duration
	// PollInterval is the time between two looks at something that the run waits for. Shorter waits are multiples of it.
	PollInterval time.Duration
	// Show gets the plan. Confirm is called after it, if the run would change something.
	Show    func(*Plan)
	Confirm func(context.Context) error
	// Hints formats the commands that messages suggest.
	Hints hint.Formatter
	// Progress gets a line for each phase and step.
	Progress io.Writer
}

// DefaultTimeout is the default of Config.Timeout.
const DefaultTimeout = 5 * time.Minute

// ErrPlanRefused says that the plan has refusals.
var ErrPlanRefused = errors.New("nothing was changed, because the plan has refused changes")

// ErrAPIUnreachable says that the run has got its rights, but cannot reach the API to use them or to give them back.
var ErrAPIUnreachable = errors.New("allow this computer to reach the API port, or pass another address with -server HOST:PORT")

type object = kubeapi.Object

// Operation looks at the cluster, in which it creates only pods, and returns what it would do.
type Operation func(context.Context, *Session) (Work, error)

// Work is the result of a look.
type Work struct {
	Plan *Plan
	// Phases is called only if the plan has changes and no refusals, and people have said yes.
	Phases func() []Phase
	// Check is the operation's own part of the final check. It may be nil.
	Check func(context.Context) error
}

// Phase is a part of a run. Only phases with work are shown.
type Phase struct {
	title  string
	needed bool
	do     func(context.Context) error
}

// NewPhase returns a phase, which is left out unless it is needed.
func NewPhase(title string, needed bool, do func(context.Context) error) Phase {
	return Phase{title, needed, do}
}

// Session is one run's way into the cluster and its machines.
type Session struct {
	*Poller
	API    *kubeapi.Client
	DryRun bool
	// Kubeadm is the ClusterConfiguration as the run has found it.
	Kubeadm  decode.Free
	user     string
	lock     *leaseLock
	nodes    Nodes
	health   healthTracker
	overview func(context.Context) *health.Overview
	// acceptUnknown is that of Config, and warnedUnknown has the checks about which Unknown has warned.
	acceptUnknown []CheckName
	warnedUnknown sync.Map
	// verified is false while this may be another cluster, in which the run cleans up only what it has made itself.
	verified bool
}

// Run logs in, takes the Lease, lets an operation look, shows its plan, asks, carries the plan out, and cleans up. It
// returns the plan if it came as far as showing one.
func Run(ctx context.Context, config Config, cluster *spec.Cluster, operation Operation) (_ *Plan, err error) {
	s, err := connect(ctx, config)
	if err != nil {
		return nil, err
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	defer func() { err = errors.Join(err, s.cleanUp(ctx)) }()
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
	config.Show(work.Plan)
	if len(work.Plan.Refusals) > 0 {
		return work.Plan, ErrPlanRefused
	}
	if s.DryRun || len(work.Plan.Changes) == 0 {
		return work.Plan, nil
	}
	if err := config.Confirm(ctx); err != nil {
		return work.Plan, err
	}
	return work.Plan, s.executeWork(ctx, work)
}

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
	poller := &Poller{Timeout: config.Timeout, PollInterval: config.PollInterval, Hints: config.Hints, progress: config.Progress}
	api.RetryTimeout = poller.UnreachableTimeout()
	return &Session{Poller: poller, API: api, DryRun: config.DryRun, user: config.User,
		health:   healthTracker{readFindings: config.Findings},
		overview: config.Overview, acceptUnknown: config.AcceptUnknown, lock: &leaseLock{Poller: poller, api: api, user: config.User}}, nil
}

func (s *Session) readCluster(ctx context.Context, cluster *spec.Cluster) (err error) {
	if s.nodes, err = readNodes(ctx, s.API, cluster); err != nil {
		return err
	}
	s.Kubeadm.V, _, err = s.API.ReadComponentConfig(ctx, "kubeadm-config", "ClusterConfiguration", "ClusterConfiguration")
	s.verified = err == nil
	return err
}

// VerifyCluster is for an operation whose login does not prove that this is the spec's cluster. If its check fails, the
// cleanup leaves machines and other runs alone.
func (s *Session) VerifyCluster(check func() error) error {
	err := check()
	s.verified = err == nil
	return err
}

// CheckLease comes before a step that no two runs may take.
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
