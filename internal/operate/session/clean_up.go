package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
)

const (
	clusterRoleBindingsPath = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
	runUserPrefix           = rendezvous.RunUserPrefix
)

// NewUserName returns a random Kubernetes user name for one run.
func NewUserName() string { return runUserPrefix + randomName() }

func randomName() string { return strings.ToLower(rand.Text()[:8]) }

// cleanUp deletes the run's pods and its ClusterRoleBinding, and releases the Lease. It also runs after Ctrl+C. If the
// run holds the Lease of a verified cluster, cleanUp also removes the leftovers of killed runs.
func (s *Session) cleanUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	s.Progressf("==> clean up")
	sweeps := s.CheckLease(ctx) == nil && s.verified
	selector := runLabel + "%3D" + s.user
	var failures []error
	busy := slices.ContainsFunc(s.Nodes().ControlPlanes(), func(n *Node) bool { return n.mayRunJob })
	if sweeps {
		busy = s.cleanUpMachines(ctx)
		selector = nameLabel + "%3D" + PodNamePrefix
		failures = append(failures, s.deleteOtherRunsBindings(ctx))
	}
	failures = append(failures, s.API.Delete(ctx, kubeapi.KubeSystemPath+"/pods?gracePeriodSeconds=0&labelSelector="+selector))
	failures = append(failures, s.lock.release(ctx, busy))
	failures = append(failures, s.API.Delete(ctx, clusterRoleBindingsPath+"/"+rendezvous.UserNamePrefix+s.user))
	if err := cmp.Or(failures...); err != nil {
		return fmt.Errorf("pods or rights of this run may be left, which the next gen apply removes: %w", err)
	}
	return nil
}

// cleanUpMachines deletes downloads from the machines, and reports whether a job may still be running on a control
// plane. A control plane that does not answer counts as busy, because it may be restarting its kubelet or etcd.
func (s *Session) cleanUpMachines(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	var busy atomic.Bool
	// Errors are ignored: only root can read the leftover files, and the next run tries again.
	_ = InParallel(func(ctx context.Context, n *Node) error {
		seen, err := s.Exec(ctx, n.pod, "clean_up", nil)
		if n.IsControlPlane && (err != nil || strings.HasPrefix(seen["state"], "running")) {
			busy.Store(true)
		}
		return err
	})(ctx, pick.Where(s.Nodes(), func(n *Node) bool { return n.hadPod }))
	return busy.Load()
}

// deleteOtherRunsBindings deletes the ClusterRoleBindings of other runs. A run that is still alive logs in again.
func (s *Session) deleteOtherRunsBindings(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second) // a failure must leave time for the run's own clean-up
	defer cancel()
	others, err := kubeapi.List[struct{ Metadata kubeapi.Metadata }](ctx, s.API, clusterRoleBindingsPath)
	for _, b := range others {
		id, ours := strings.CutPrefix(b.Metadata.Name, rendezvous.UserNamePrefix+runUserPrefix)
		if ours && len(id) == len(randomName()) && runUserPrefix+id != s.user {
			err = errors.Join(err, s.API.Delete(ctx, clusterRoleBindingsPath+"/"+b.Metadata.Name))
		}
	}
	return err
}
