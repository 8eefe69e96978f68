package rendezvous

import (
	"context"
	"errors"
	"slices"
	"time"

	"muster/internal/secrets/credential"
)

// seedRevocations writes the known revocations into a new store: the spec's list, and the revocations that this
// machine saved from the previous store. A store makes no decisions until it is formed, so these credentials are never
// accepted.
func (s *Service) seedRevocations(ctx context.Context) error {
	record, _, err := load[StoreRecord](ctx, s.Store, keyCluster)
	if err != nil || record.UID != "" {
		return err // The store is already formed, and the operator may have reopened some of the names.
	}
	if err := s.applyRevocations(ctx, s.Listed); err != nil || s.Remembered == nil {
		return err
	}
	if remembered := s.Remembered(); remembered != nil {
		return s.applyRevocations(ctx, *remembered)
	}
	return nil
}

// ApplySpecRevocations applies the spec's revocations to a store that another machine formed, or that is older than the spec's
// list. It retries until it succeeds or ctx is canceled.
func (s *Service) ApplySpecRevocations(ctx context.Context) {
	lastError := ""
	for {
		err := s.tryApplySpecRevocations(ctx)
		if err == nil {
			return
		}
		if CodeOf(err) == CodeConflict && err.Error() != lastError { // Other errors are expected while the store starts.
			lastError = err.Error()
			s.Log.Warn("a name in the spec's list is not revoked yet", "why", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryStore):
		}
	}
}

func (s *Service) tryApplySpecRevocations(ctx context.Context) error {
	status, err := s.ReadCredentialStatus(ctx)
	if err != nil {
		return err
	}
	var failures []error
	revoke := func(prefix string, listed, revoked []string, call func(context.Context, Identity, string) error) {
		for _, name := range listed {
			if slices.Contains(revoked, name) {
				continue
			}
			reopened, _, err := load[bool](ctx, s.Store, reopenedPrefix+prefix+name)
			if err == nil && !reopened {
				err = call(ctx, Identity{Role: credential.Operator}, name)
			}
			failures = append(failures, err)
		}
	}
	revoke(nodePrefix, s.Listed.Nodes, status.Nodes, s.RevokeNode)
	revoke(poolPrefix, s.Listed.Pools, status.Pools, s.RevokePool)
	return errors.Join(failures...)
}

// recordReopened records that the operator is reopening a revoked node or pool. This stops a control plane with an
// outdated revocation list from revoking the name again. Call it before clearing the revocation.
func (s *Service) recordReopened(ctx context.Context, key string) error {
	record, _, err := load[struct{ Revoked bool }](ctx, s.Store, key)
	if err != nil || !record.Revoked {
		return err
	}
	_, err = update(ctx, s.Store, reopenedPrefix+key, func(reopened *bool, version int64) (bool, error) {
		*reopened = true
		return version == 0, nil
	})
	return err
}
