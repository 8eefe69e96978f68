package apply

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"muster/internal/base/fault"
	"muster/internal/operate/apply/kubeapi"
	"muster/internal/rendezvous"
)

const (
	system   = "/api/v1/namespaces/kube-system"
	leases   = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
	bindings = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
	// leaseName is the Lease that the renewal timers of all releases heed.
	leaseName    = "muster-renew-certificates"
	leaseSeconds = 60
	userPrefix   = "gen-apply-"
)

type object = kubeapi.Object

// NewUser returns a name for one run.
func NewUser() string { return userPrefix + randomName() }

func randomName() string { return strings.ToLower(rand.Text()[:8]) }

type lease struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		HolderIdentity       string
		LeaseDurationSeconds int
		RenewTime            time.Time
	}
}

// readLease returns an empty Lease if there is none.
func (r *run) readLease(ctx context.Context) (l lease, err error) {
	err = r.api.Get(ctx, leases+"/"+leaseName, &l)
	if kubeapi.Is(err, http.StatusNotFound) {
		return l, nil
	}
	return l, err
}

// writeLease fails with a conflict if somebody else has written it since it was read.
func (r *run) writeLease(ctx context.Context, read lease) error {
	body := object{"metadata": object{"name": leaseName, "resourceVersion": read.Metadata.ResourceVersion},
		"spec": object{"holderIdentity": r.User, "leaseDurationSeconds": leaseSeconds,
			"renewTime": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")}}
	if read.Metadata.ResourceVersion == "" {
		return r.api.Do(ctx, http.MethodPost, leases, body, nil)
	}
	return r.api.Do(ctx, http.MethodPut, leases+"/"+leaseName, body, nil)
}

// lock waits for the Lease. A holder is dead if the API has shown the same Lease for its whole duration: clocks
// differ, and a holder cannot renew it while it restarts the only API server.
func (r *run) lock(ctx context.Context, lost context.CancelCauseFunc) error {
	var last lease
	for unchanged := 0; ; unchanged++ {
		l, err := r.readLease(ctx)
		if err != nil {
			return err
		}
		holder := l.Spec.HolderIdentity
		if holder == r.User {
			r.hold(ctx, lost)
			return nil
		}
		if l.Metadata.ResourceVersion != last.Metadata.ResourceVersion {
			unchanged = 0
		}
		if holder == "" || unchanged >= l.Spec.LeaseDurationSeconds || time.Since(l.Spec.RenewTime) > 24*time.Hour {
			err := r.writeLease(ctx, l)
			if err != nil && !kubeapi.Is(err, http.StatusConflict) {
				return err
			}
			continue
		}
		if holder != last.Spec.HolderIdentity {
			r.say("  waiting for %s, which holds the Lease %s; if it was killed, that takes %d s", holder, leaseName,
				l.Spec.LeaseDurationSeconds)
		}
		last = l
		if err := kubeapi.Sleep(ctx, r.Pause); err != nil {
			return err
		}
	}
}

var errLost = errors.New("this run has lost the Lease " + leaseName + ", as when a computer sleeps")

// holds returns errLost unless the Lease is still this run's.
func (r *run) holds(ctx context.Context) (lease, error) {
	l, err := r.readLease(ctx)
	if err == nil && l.Spec.HolderIdentity != r.User {
		return l, errLost
	}
	return l, err
}

// hold renews the Lease until unlock.
func (r *run) hold(ctx context.Context, lost context.CancelCauseFunc) {
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() {
		defer fault.Catch()
		defer close(stopped)
		for kubeapi.Sleep(renewing, leaseSeconds/6*r.Pause) == nil {
			switch l, err := r.holds(renewing); {
			case errors.Is(err, errLost):
				lost(err)
			case err == nil:
				_ = r.writeLease(renewing, l) // the next round tries again, or finds it lost
			}
		}
	}()
	r.stopRenewing = func() {
		stop()
		<-stopped
	}
}

// unlock lets the Lease expire while a control plane is busy, so that no renewal restarts a second member of etcd.
func (r *run) unlock(ctx context.Context, busy bool) error {
	if r.stopRenewing == nil {
		return nil
	}
	r.stopRenewing()
	if busy {
		r.say("  the Lease %s stays until it expires, because a control plane may still work on its job", leaseName)
		return nil
	}
	_, err := r.holds(ctx)
	if errors.Is(err, errLost) {
		return nil
	}
	if err != nil {
		return err
	}
	return r.api.Delete(ctx, leases+"/"+leaseName)
}

// cleanUp also runs after Ctrl+C. The holder of the Lease removes what killed runs have left too.
func (r *run) cleanUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	r.say("==> clean up")
	_, err := r.holds(ctx)
	sweeps := err == nil && r.verified
	selector := runLabel + "%3D" + r.User
	var failures []error
	busy := false
	if sweeps {
		busy = r.sweepMachines(ctx)
		selector = nameLabel + "%3D" + podName
		failures = append(failures, r.sweepRights(ctx))
	}
	failures = append(failures, r.api.Delete(ctx, system+"/pods?gracePeriodSeconds=0&labelSelector="+selector))
	failures = append(failures, r.unlock(ctx, busy))
	failures = append(failures, r.api.Delete(ctx, bindings+"/"+rendezvous.AccessPrefix+r.User))
	if err := cmp.Or(failures...); err != nil {
		return fmt.Errorf("pods or rights of this run may be left, which the next gen apply removes: %w", err)
	}
	return nil
}

// sweepMachines removes downloads, and reports whether a job may still run on a control plane. One that does not
// answer may be restarting its kubelet or etcd.
func (r *run) sweepMachines(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	var busy atomic.Bool
	_ = atOnce(func(ctx context.Context, m *machine) error { // only root can read what stays, and the next run tries again
		seen, err := r.exec(ctx, m.pod, "clean_up", nil)
		if m.isPlane && (err != nil || strings.HasPrefix(seen["state"], "running")) {
			busy.Store(true)
		}
		return err
	})(ctx, where(r.all, func(m *machine) bool { return m.entered && !m.gone }))
	return busy.Load()
}

// sweepRights removes the rights of other runs. One that lives logs in again.
func (r *run) sweepRights(ctx context.Context) error {
	others, err := kubeapi.List[struct{ Metadata kubeapi.Metadata }](ctx, r.api, bindings)
	for _, b := range others {
		id, ours := strings.CutPrefix(b.Metadata.Name, rendezvous.AccessPrefix+userPrefix)
		if ours && len(id) == len(randomName()) && userPrefix+id != r.User {
			err = errors.Join(err, r.api.Delete(ctx, bindings+"/"+b.Metadata.Name))
		}
	}
	return err
}
