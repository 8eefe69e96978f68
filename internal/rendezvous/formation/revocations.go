package formation

import (
	"context"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"sync"
	"time"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
)

const (
	// revocationPollInterval is how often the list of revoked nodes is read from the store. Decisions read the store
	// directly, not this cached list.
	revocationPollInterval = 3 * time.Second
	// memberRemovalTimeout is how long a revoked control plane may delay its removal from the store before its
	// connections are refused anyway.
	memberRemovalTimeout = 10 * time.Second
)

// RevocationTracker tracks the revoked nodes whose connections this machine refuses. In a two-member store, a member
// must vote for its own removal. So a revoked node is refused only after its member is removed, or after
// memberRemovalTimeout.
//
// The list is saved to a file for the next start of the service. Without the file, a restarted member would accept a
// revoked control plane, which could then delete its revocation from the store.
type RevocationTracker struct {
	file string
	log  *slog.Logger

	mu          sync.Mutex
	refused     []string // sorted
	written     bool     // the file matches refused
	writeFailed bool     // the last write of the file failed
	known       map[string]revokedNode
	// status is the last credential status read from the store, or nil. It is saved in a separate file, because
	// earlier releases read the file of refused nodes.
	status            *rendezvous.CredentialStatus
	savedStatus       *rendezvous.CredentialStatus // the contents of statusFile
	statusWriteFailed bool                         // the last write of statusFile failed
	admitted          rendezvous.AdmittedControlPlanes
}

// revokedNode tracks the removal of a node that is revoked in the store.
type revokedNode struct {
	since        time.Time // when this machine first saw the revocation
	removed      bool      // the node is not a member of the store
	removalError string    // why the last removal failed
}

// LoadRevocationTracker loads the list of refused nodes from the given file, and the saved credential status from a
// second file. If the list is missing, the status is ignored too, so a user can reset both by deleting the list.
func LoadRevocationTracker(file string, log *slog.Logger) (*RevocationTracker, error) {
	r := &RevocationTracker{file: file, log: log}
	err := durable.ReadJSON(file, &r.refused)
	slices.Sort(r.refused)
	if _, missing := os.Stat(file); err == nil && missing == nil {
		err = durable.ReadJSON(r.statusFile(), &r.savedStatus)
	}
	r.status = r.savedStatus
	if r.status != nil {
		r.admitted = r.status.Admitted
	}
	return r, err
}

func (r *RevocationTracker) statusFile() string { return r.file + ".json" }

// AdmitOnly refuses all control planes except the named ones, until the store's list of admitted control planes is
// read. It is called at the start of a restore.
func (r *RevocationTracker) AdmitOnly(names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status == nil {
		r.admitted = names
	}
}

// IsUnadmitted reports whether a control plane is refused only because the cluster was restored without it, and not
// because it is revoked.
func (r *RevocationTracker) IsUnadmitted(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.isRevoked(name) && r.admitted.Excludes(name)
}

// LastKnown returns the revocations that were last read from the store, or nil if this machine has never read them.
func (r *RevocationTracker) LastKnown() *rendezvous.Revocations {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status == nil {
		return nil
	}
	return &r.status.Revocations
}

// IsRefused reports whether this machine refuses a control plane, either as revoked or as not admitted.
func (r *RevocationTracker) IsRefused(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isRevoked(name) || r.admitted.Excludes(name)
}

func (r *RevocationTracker) isRevoked(name string) bool {
	_, refused := slices.BinarySearch(r.refused, name)
	return refused
}

// Watch polls the store's revocations until ctx is canceled, and calls refused after each poll. The revocations are
// unreadable while the store is being rebuilt, has lost data or has no leader. The last known list then stays in
// effect, because a revoked node may be the reason why there is no leader.
func (r *RevocationTracker) Watch(ctx context.Context, service *rendezvous.Service, refused func()) {
	for {
		if status, err := service.ReadCredentialStatus(ctx); err == nil {
			r.trackRevoked(status.Nodes)
			r.saveStatus(status)
		}
		r.updateRefused()
		refused()
		if !pause(ctx, revocationPollInterval) {
			return
		}
	}
}

// saveStatus stores the credential status in memory, and saves it to disk for backups and for the next start.
func (r *RevocationTracker) saveStatus(status rendezvous.CredentialStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status, r.admitted = &status, status.Admitted
	if reflect.DeepEqual(r.status, r.savedStatus) {
		return
	}
	err := durable.WriteJSON(r.statusFile(), status)
	if err == nil {
		r.savedStatus = r.status
	} else if !r.statusWriteFailed {
		r.log.Warn("the revocations cannot be saved: the timer's backups have an older list", "error", err)
	}
	r.statusWriteFailed = err != nil
}

// trackRevoked replaces the tracked nodes with the store's list of revoked nodes, and keeps the removal state of nodes
// that are already tracked.
func (r *RevocationTracker) trackRevoked(names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := map[string]revokedNode{}
	for _, name := range names {
		known[name] = r.known[name]
		if known[name].since.IsZero() {
			known[name] = revokedNode{since: time.Now()}
		}
	}
	r.known = known
}

// updateRefused recomputes and saves the list of refused nodes. If saving fails, no name is removed from the list.
// Otherwise, after a restart, this member would refuse a node that the other members allow to vote.
func (r *RevocationTracker) updateRefused() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known == nil {
		return // the store has not been read yet
	}
	var names []string
	for name, node := range r.known {
		if r.isRevoked(name) || node.removed || time.Since(node.since) >= memberRemovalTimeout {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if r.written && slices.Equal(names, r.refused) {
		return
	}
	err := durable.WriteJSON(r.file, names)
	if err != nil {
		if !r.writeFailed {
			r.log.Warn("the revoked nodes are not written down: after a restart they are let in for a moment", "error", err)
		}
		names = append(names, r.refused...)
		slices.Sort(names)
		names = slices.Compact(names)
	}
	r.refused = names
	r.written = err == nil
	r.writeFailed = err != nil
}

// RemoveRevokedMembers removes revoked nodes from the store's members until ctx is canceled. It is the fallback for
// revoke calls that did not remove the member.
func (r *RevocationTracker) RemoveRevokedMembers(ctx context.Context, members rendezvous.Members) {
	for pause(ctx, revocationPollInterval) {
		for _, name := range r.pendingRemovals() {
			if members.CanRemove(name) == nil {
				r.recordRemoval(name, members.Remove(ctx, name))
			}
		}
	}
}

// pendingRemovals returns the revoked nodes that may still be members of the store. It skips nodes that were just
// revoked, because the revoke call also removes the member.
func (r *RevocationTracker) pendingRemovals() (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, node := range r.known {
		if !node.removed && time.Since(node.since) >= revocationPollInterval {
			names = append(names, name)
		}
	}
	return names
}

// recordRemoval records the result of removing a member. It logs an error only if the error has changed.
func (r *RevocationTracker) recordRemoval(name string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	node, revoked := r.known[name]
	if !revoked {
		return // the node was reopened in the meantime
	}
	if err != nil && err.Error() != node.removalError {
		node.removalError = err.Error()
		r.log.Info("a revoked control plane was not removed from the store's members", "node", name, "why", err)
	}
	node.removed = err == nil
	r.known[name] = node
}
