// Package apply takes a running cluster to its spec. It reaches machines through short-lived pods, and gives each one
// jobs that the machine finishes or undoes alone. It keeps no state on this computer: each run derives its work from
// the records of the machines and of the cluster.
package apply

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/fault"
	"muster/internal/base/version"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
)

// Config is one run.
type Config struct {
	Spec *generate.Result
	// Release is that of this gen.
	Release version.Release
	// User is the run's name in the cluster, from NewUser. Login gives it its rights.
	User  string
	Login func(context.Context) (kubeapi.Access, error)
	// By names the person or the CI job for later runs, whose plans say whose change they take back.
	By string
	// Names are the nodes and pools to change. Without any, all are.
	Names []string
	// Pools has the pools of machines, by the names of their Nodes: as the rendezvous knows them, and in Assigned as
	// people have said.
	Pools, Assigned map[string]string
	change.Choices
	DryRun, Reboot, NoDrain bool
	// Patch installs the system's updates.
	Patch          bool
	MaxUnavailable Limit
	// Between is a command for this computer's shell. The run waits for its success before it disturbs a machine.
	Between string
	// Revoked are the nodes that the rendezvous refuses.
	Revoked []string
	// Unadmitted are the spec's control planes that a restored cluster refuses, and Admit ends that.
	Unadmitted []string
	Admit      func(ctx context.Context, name string) error
	// Evict has the pods without a controller that a drain may end, as NAMESPACE/NAME.
	Evict []string
	// Timeout is how long a machine may be unhealthy, and how long a drain may be blocked.
	Timeout time.Duration
	// Pause is the time between two looks at something that the run waits for. Shorter waits are multiples of it.
	Pause time.Duration
	// Salt is a secret of the cluster. It keeps people who read the digest of a chart's values from guessing these.
	Salt []byte
	// Backup fetches a backup. If it is nil, the run takes none.
	Backup func(context.Context) error
	// Show gets the plan. Confirm is called after it, if the run would change something.
	Show    func(*Plan)
	Confirm func(context.Context) error
	// Progress gets a line for each phase and step.
	Progress io.Writer
}

// ErrRefused says that the plan has refusals.
var ErrRefused = errors.New("nothing was changed, because of what the plan refuses")

// ErrNoAPI says that the run has got its rights, but cannot reach the API to use them or to give them back.
var ErrNoAPI = errors.New("open the port of the API for this computer, or name another address with -server HOST:PORT")

// run is the state of one call of Run.
type run struct {
	Config
	api     *kubeapi.Client
	version kube.Version
	wanted  []*change.Wanted
	plan    Plan
	// all are the cluster's Nodes, control planes first. machines are those that this run may change.
	all, machines []*machine
	cluster
	// stopRenewing is set while the run holds the Lease.
	stopRenewing func()
	// verified is true once a control plane has shown that it was made from the spec's secrets.
	verified bool
	printing sync.Mutex
	// recording guards the cluster's record and the plan while the machines of a batch work.
	recording sync.Mutex
	// forcesDrain is true if pods may end although they have no controller, or cannot be evicted.
	forcesDrain bool
	// peers are the Ready nodes outside of the present batch.
	peers      []string
	planeCheck planeCheck
}

// phase is a part of a run. Only phases with work are shown.
type phase struct {
	title  string
	needed bool
	do     func(context.Context) error
}

func (r *run) phases() []phase {
	of := func(title string, needs func(*machine) bool, do func(context.Context, []*machine) error) phase {
		chosen := where(r.machines, needs)
		return phase{title, len(chosen) > 0, func(ctx context.Context) error { return do(ctx, chosen) }}
	}
	batched := func(title string, needs, disturbs func(*machine) bool, do func(context.Context, *machine) error) phase {
		all := r.batches(where(r.machines, needs), disturbs, false)
		return phase{title, len(all) > 0, r.inBatches(all, together(do))}
	}
	// In an upgrade, kube-proxy and CoreDNS are done before the first drain. Otherwise they may need what machines get.
	upgrades := r.upgrades()
	proxy := batched("kube-proxy", func(m *machine) bool { return r.awaits(r.proxy.kind, m) }, always, r.restartProxy)
	addonsOfKubeadm := []phase{proxy, {"CoreDNS and kube-proxy", upgrades || r.writesKubeadmAddons(), r.awaitKubeadmAddons}}
	planes := []phase{
		{"kube-proxy's old settings", upgrades && len(r.proxyForBothVersions().Changed) > 0, r.dropProxySettings},
		batched("etcd", func(m *machine) bool { return m.etcdPatch != "" }, always, r.patchEtcd),
		batched("control planes", func(m *machine) bool { return m.runsKubeadm }, always, r.changeControlPlane),
	}
	// A worker tries the updates first, because the cluster can spare it more easily.
	visits := r.batches(where(r.machines, (*machine).isVisited), r.isDisturbed, r.Patch && !upgrades)
	machines := []phase{
		{"machines", len(visits) > 0, r.inBatches(visits, r.changeMachines)},
		batched("labels and taints", hasStage(change.OnNode), (*machine).getsEvictingTaint, r.changeNode),
	}
	changes := slices.Concat(planes, machines, addonsOfKubeadm)
	if r.kubeletsGoFirst() {
		changes = slices.Concat(machines, planes, addonsOfKubeadm)
	} else if upgrades {
		changes = slices.Concat(planes, addonsOfKubeadm, machines)
	}
	return slices.Concat([]phase{
		of("download", r.downloads, r.counted(r.download)),
		of("rendezvous", hasStage(change.OnRendezvous), inTurn(r.updateRendezvous)),
		{"backup", r.takesBackup(), r.Backup},
		{"records", true, r.saveRecords},
	}, changes, []phase{
		batched("the API's addresses", func(m *machine) bool { return r.awaits(newEndpoint, m) }, always, r.restartCallers),
		{"add-ons", len(r.addons) > 0, r.installAddons},
		of("notes on Nodes", r.hasOldBootDigest, r.counted(r.dropBootDigest)),
		{"admission", len(r.toAdmit()) > 0, r.admit},
		// Jobs that install packages fetch the keys themselves. So this is last, and its failure holds up nothing.
		of("package keys", func(m *machine) bool { return m.keyEnds != nil }, r.counted(r.renewKeys)),
	})
}

// Run looks at the cluster, shows the plan, and carries it out. It returns the plan if it came as far as showing one.
func Run(ctx context.Context, config Config) (*Plan, error) {
	r := &run{Config: config}
	if err := r.readSpec(); err != nil {
		return nil, err
	}
	return r.carryOut(ctx, r.look, r.phases)
}

// carryOut is what gen apply and gen remove share: the login, the lock, the question, and the cleanup.
func (r *run) carryOut(ctx context.Context, look func(context.Context) error, phases func() []phase) (_ *Plan, err error) {
	if r.api, err = kubeapi.New(ctx, r.Login, 15*r.Pause, r.Pause); err != nil {
		return nil, err
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if err := r.api.Get(ctx, system, nil); err != nil {
		if errors.As(err, new(*kubeapi.Status)) || errors.As(err, new(*tls.CertificateVerificationError)) {
			return nil, fmt.Errorf("%w: the credential has expired, lacks rights, or is for another cluster", err)
		}
		return nil, fmt.Errorf("%w: %w", err, ErrNoAPI)
	}
	r.api.Patience = r.patience()
	defer func() { err = errors.Join(err, r.cleanUp(ctx)) }()
	lock := func(ctx context.Context) error { return r.lock(ctx, abort) }
	if err := r.through(ctx, []phase{{"lock", !r.DryRun, lock}, {"look", true, look}}); err != nil {
		return nil, err
	}
	r.Show(&r.plan)
	if len(r.plan.Refusals) > 0 {
		return &r.plan, ErrRefused
	}
	if r.DryRun || len(r.plan.Changes) == 0 {
		return &r.plan, nil
	}
	if err := r.Confirm(ctx); err != nil {
		return &r.plan, err
	}
	return &r.plan, r.through(ctx, phases())
}

func (r *run) through(ctx context.Context, phases []phase) error {
	for _, p := range phases {
		if !p.needed {
			continue
		}
		r.say("==> %s", p.title)
		err := p.do(ctx)
		if ctx.Err() != nil {
			return fmt.Errorf("%w; a machine finishes or undoes its job alone, and the same command goes on", context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// patience is how long a machine or the API may be out of reach: until a step has failed, and the machine has undone it.
func (r *run) patience() time.Duration { return 3*r.Timeout + 300*r.Pause }

// UsualTimeout is the default of Config.Timeout.
const UsualTimeout = 5 * time.Minute

// stretched lets a longer timeout give slow machines more time for a short task too.
func (r *run) stretched(limit time.Duration) time.Duration {
	return time.Duration(float64(limit) * max(1, float64(r.Timeout)/float64(UsualTimeout)))
}

// await repeats a check until it succeeds. After the limit it returns the check's last error.
func (r *run) await(ctx context.Context, limit time.Duration, check func() error) error {
	begin, said := time.Now(), time.Now()
	for {
		err := check()
		if err == nil || time.Since(begin) >= limit || errors.As(err, new(final)) {
			return err
		}
		if time.Since(said) > 30*time.Second {
			said = time.Now()
			r.say("  waiting: %s", withoutAdvice(err))
		}
		if err := kubeapi.Sleep(ctx, r.Pause); err != nil {
			return err
		}
	}
}

// awaitProgress is await, but its limit begins again whenever the check has counted more than ever before.
func (r *run) awaitProgress(ctx context.Context, limit func() time.Duration, check func() (done int, err error)) error {
	most, since := 0, time.Now()
	return r.await(ctx, math.MaxInt64, func() error {
		done, err := check()
		if done > most {
			most = done
			since = time.Now()
		}
		if err != nil && time.Since(since) >= limit() {
			return final{err}
		}
		return err
	})
}

// final is an error that waiting does not mend.
type final struct{ error }

func (f final) Unwrap() error { return f.error }

// inTurn goes from one machine to the next, and stops at the first failure.
func inTurn(do func(context.Context, *machine) error) func(context.Context, []*machine) error {
	return func(ctx context.Context, machines []*machine) error {
		for _, m := range machines {
			if err := do(ctx, m); err != nil && !errors.Is(err, errGone) {
				return fmt.Errorf("%s: %w", m.name, err)
			}
		}
		return nil
	}
}

// atOnce works on some machines at a time, and returns all failures.
func atOnce(do func(context.Context, *machine) error) func(context.Context, []*machine) error {
	return upTo(16, do)
}

// together works on all machines of a batch at a time.
func together(do func(context.Context, *machine) error) func(context.Context, []*machine) error {
	return upTo(math.MaxInt32, do)
}

func upTo(limit int, do func(context.Context, *machine) error) func(context.Context, []*machine) error {
	return func(ctx context.Context, machines []*machine) error {
		failures := make([]error, len(machines))
		var group errgroup.Group
		group.SetLimit(min(limit, len(machines)))
		for i := range machines {
			group.Go(func() error {
				defer fault.Catch()
				failures[i] = inTurn(do)(ctx, machines[i:i+1])
				return nil
			})
		}
		_ = group.Wait() // errors are in failures
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return errors.Join(failures...)
	}
}

func where[T any](all []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !is(item) })
}
