package session

import (
	"context"
	"errors"
	"net/http"
	"time"

	"muster/internal/base/panics"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
)

const (
	leases       = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
	leaseName    = rendezvous.OperationLeaseName
	leaseSeconds = 60
)

// lock keeps other runs, and the renewal of certificates, out of the cluster.
type lock struct {
	*Pacer
	api  *kubeapi.Client
	user string
	// stopRenewing is set while the run holds the Lease.
	stopRenewing func()
}

type lease struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		HolderIdentity       string
		LeaseDurationSeconds int
		RenewTime            time.Time
	}
}

// readLease returns an empty Lease if there is none.
func (k *lock) readLease(ctx context.Context) (l lease, err error) {
	err = k.api.Get(ctx, leases+"/"+leaseName, &l)
	if kubeapi.Is(err, http.StatusNotFound) {
		return l, nil
	}
	return l, err
}

// writeLease fails with a conflict if somebody else has written it since it was read.
func (k *lock) writeLease(ctx context.Context, read lease) error {
	body := object{"metadata": object{"name": leaseName, "resourceVersion": read.Metadata.ResourceVersion},
		"spec": object{"holderIdentity": k.user, "leaseDurationSeconds": leaseSeconds,
			"renewTime": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")}}
	if read.Metadata.ResourceVersion == "" {
		return k.api.Do(ctx, http.MethodPost, leases, body, nil)
	}
	return k.api.Do(ctx, http.MethodPut, leases+"/"+leaseName, body, nil)
}

// take waits for the Lease. A holder is dead if the API has shown the same Lease for its whole duration: clocks
// differ, and a holder cannot renew it while it restarts the only API server.
func (k *lock) take(ctx context.Context, lost context.CancelCauseFunc) error {
	var last lease
	for unchanged := 0; ; unchanged++ {
		l, err := k.readLease(ctx)
		if err != nil {
			return err
		}
		holder := l.Spec.HolderIdentity
		if holder == k.user {
			k.hold(ctx, lost)
			return nil
		}
		if l.Metadata.ResourceVersion != last.Metadata.ResourceVersion {
			unchanged = 0
		}
		if holder == "" || unchanged >= l.Spec.LeaseDurationSeconds || time.Since(l.Spec.RenewTime) > 24*time.Hour {
			err := k.writeLease(ctx, l)
			if err != nil && !kubeapi.Is(err, http.StatusConflict) {
				return err
			}
			continue
		}
		if holder != last.Spec.HolderIdentity {
			k.Progressf("  waiting for %s, which holds the Lease %s; if it was killed, that takes %d s", holder, leaseName,
				l.Spec.LeaseDurationSeconds)
		}
		last = l
		if err := kubeapi.Sleep(ctx, k.Pause); err != nil {
			return err
		}
	}
}

var errLost = errors.New("this run has lost the Lease " + leaseName + ", as when a computer sleeps")

// holds returns errLost unless the Lease is still this run's.
func (k *lock) holds(ctx context.Context) (lease, error) {
	l, err := k.readLease(ctx)
	if err == nil && l.Spec.HolderIdentity != k.user {
		return l, errLost
	}
	return l, err
}

// hold renews the Lease until unlock.
func (k *lock) hold(ctx context.Context, lost context.CancelCauseFunc) {
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() {
		defer panics.Catch()
		defer close(stopped)
		for kubeapi.Sleep(renewing, leaseSeconds/6*k.Pause) == nil {
			switch l, err := k.holds(renewing); {
			case errors.Is(err, errLost):
				lost(err)
			case err == nil:
				_ = k.writeLease(renewing, l) // the next round tries again, or finds it lost
			}
		}
	}()
	k.stopRenewing = func() {
		stop()
		<-stopped
	}
}

// unlock lets the Lease expire while a control plane is busy, so that no renewal restarts a second member of etcd.
func (k *lock) unlock(ctx context.Context, busy bool) error {
	if k.stopRenewing == nil {
		return nil
	}
	k.stopRenewing()
	if busy {
		k.Progressf("  the Lease %s stays until it expires, because a control plane may still work on its job", leaseName)
		return nil
	}
	_, err := k.holds(ctx)
	if errors.Is(err, errLost) {
		return nil
	}
	if err != nil {
		return err
	}
	return k.api.Delete(ctx, leases+"/"+leaseName)
}
