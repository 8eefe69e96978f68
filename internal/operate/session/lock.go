package session

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"muster/internal/base/panics"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
)

const (
	leasesPath   = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
	leaseName    = rendezvous.OperationLeaseName
	leaseSeconds = 60
)

// leaseLock is a cluster-wide lock, based on a Kubernetes Lease. It excludes other runs of gen, and the automatic
// certificate renewal.
type leaseLock struct {
	*Poller
	api  *kubeapi.Client
	user string
	// run is stored on the Lease, so that others can see who holds it.
	run rendezvous.Run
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

// describeHolder returns the command and the user of the run that holds the Lease. It returns only the holder's
// identity for a certificate renewal, and for a run of an earlier release.
func (l lease) describeHolder() string {
	if run, found := rendezvous.ParseLeaseHolder(l.Spec.HolderIdentity, l.Metadata.Annotations); found {
		return run.String()
	}
	return l.Spec.HolderIdentity
}

// describeActiveRun describes the run that holds the Lease, or returns "" if no run has renewed the Lease in time.
func (k *leaseLock) describeActiveRun(ctx context.Context) (string, error) {
	l, err := k.readLease(ctx)
	isRenewed := time.Since(l.Spec.RenewTime) < time.Duration(l.Spec.LeaseDurationSeconds)*k.Second
	if err != nil || !isRenewed || !strings.HasPrefix(l.Spec.HolderIdentity, rendezvous.RunUserPrefix) {
		return "", err
	}
	stored, err := k.api.ReadConfigMap(ctx, rendezvous.LastRunName)
	last, _ := rendezvous.ParseRun(stored.Data[rendezvous.LastRunKey])
	holder, _ := rendezvous.ParseLeaseHolder(l.Spec.HolderIdentity, l.Metadata.Annotations)
	if err != nil || last.IsEndOf(holder) {
		return "", err
	}
	return l.describeHolder(), nil
}

// readLease reads the Lease, and returns the zero value if it does not exist.
func (k *leaseLock) readLease(ctx context.Context) (l lease, err error) {
	err = k.api.Get(ctx, leasesPath+"/"+leaseName, &l)
	if kubeapi.HasStatusCode(err, http.StatusNotFound) {
		return l, nil
	}
	return l, err
}

// writeLease creates or renews the Lease for this run. It fails with a conflict if another client has written the
// Lease since it was read.
func (k *leaseLock) writeLease(ctx context.Context, read lease) error {
	body := object{
		"metadata": object{"name": leaseName, "resourceVersion": read.Metadata.ResourceVersion,
			"annotations": object{rendezvous.RunAnnotation: k.run.Encode()}},
		"spec": object{"holderIdentity": k.user, "leaseDurationSeconds": leaseSeconds,
			"renewTime": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")}}
	if read.Metadata.ResourceVersion == "" {
		return k.api.Do(ctx, http.MethodPost, leasesPath, body, nil)
	}
	return k.api.Do(ctx, http.MethodPut, leasesPath+"/"+leaseName, body, nil)
}

// acquire waits for the Lease, and starts renewing it. It takes over the Lease if the API has returned it unchanged
// for the whole Lease duration, or if renewTime is over a day old. An expired renewTime alone is not enough, because
// clocks differ, and the holder cannot renew while it restarts the only API server.
func (k *leaseLock) acquire(ctx context.Context, lost context.CancelCauseFunc) error {
	var last lease
	for unchanged := 0; ; unchanged++ {
		l, err := k.readLease(ctx)
		if err != nil {
			return err
		}
		holder := l.Spec.HolderIdentity
		if holder == k.user {
			k.startRenewing(ctx, lost)
			return nil
		}
		if l.Metadata.ResourceVersion != last.Metadata.ResourceVersion {
			unchanged = 0
		}
		if holder == "" || unchanged >= l.Spec.LeaseDurationSeconds || time.Since(l.Spec.RenewTime) > 24*time.Hour {
			err := k.writeLease(ctx, l)
			if err != nil && !kubeapi.HasStatusCode(err, http.StatusConflict) {
				return err
			}
			continue
		}
		if holder != last.Spec.HolderIdentity {
			k.Progressf("  waiting for %s, which holds the Lease %s; if it was killed, that takes %d s", l.describeHolder(),
				leaseName, l.Spec.LeaseDurationSeconds)
		}
		last = l
		if err := kubeapi.Sleep(ctx, k.PollInterval); err != nil {
			return err
		}
	}
}

var errLeaseLost = errors.New("this run has lost the Lease " + leaseName + ", as when a computer sleeps")

// readHeldLease reads the Lease, and returns errLeaseLost unless this run still holds it.
func (k *leaseLock) readHeldLease(ctx context.Context) (lease, error) {
	l, err := k.readLease(ctx)
	if err == nil && l.Spec.HolderIdentity != k.user {
		return l, errLeaseLost
	}
	return l, err
}

// startRenewing renews the Lease in the background until release is called. If the Lease is lost, it calls lost.
func (k *leaseLock) startRenewing(ctx context.Context, lost context.CancelCauseFunc) {
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() {
		defer panics.Catch()
		defer close(stopped)
		for kubeapi.Sleep(renewing, leaseSeconds/6*k.Second) == nil {
			switch l, err := k.readHeldLease(renewing); {
			case errors.Is(err, errLeaseLost):
				lost(err)
			case err == nil:
				_ = k.writeLease(renewing, l) // the next iteration retries, or detects the lost Lease
			}
		}
	}()
	k.stopRenewing = func() {
		stop()
		<-stopped
	}
}

// release deletes the Lease. If a control plane is still busy, release lets the Lease expire instead, so that a
// certificate renewal cannot restart a second etcd member at the same time.
func (k *leaseLock) release(ctx context.Context, busy bool) error {
	if k.stopRenewing == nil {
		return nil
	}
	k.stopRenewing()
	if busy {
		k.Progressf("  the Lease %s stays until it expires, because a control plane may still work on its job", leaseName)
		return nil
	}
	_, err := k.readHeldLease(ctx)
	if errors.Is(err, errLeaseLost) {
		return nil
	}
	if err != nil {
		return err
	}
	return k.api.Delete(ctx, leasesPath+"/"+leaseName)
}
