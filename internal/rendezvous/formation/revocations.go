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
	// revocationPollInterval is how often the list of revoked nodes is read. Decisions read the store itself.
	revocationPollInterval = 3 * time.Second
	// memberRemovalTimeout is how long a revoked control plane may delay its own removal from the store's members.
	memberRemovalTimeout = 10 * time.Second
)

// RevocationTracker are the revoked nodes that this machine refuses. One of two members has to agree to its own removal, so a
// node is refused only after its member was removed, or if it delays that.
//
// A file keeps the list for the next start of the service. A member that starts without it would let a revoked control
// plane in, and that one could remove its own revocation from the store.
type RevocationTracker struct {
	file string
	log  *slog.Logger

	mu          sync.Mutex
	refused     []string // sorted
	written     bool     // the file has the refused nodes
	writeFailed bool     // the file could not be written
	known       map[string]revokedNode
	// status is what the store said last, or nil. It has a file of its own, because earlier releases read the other.
	status            *rendezvous.CredentialStatus
	savedStatus       *rendezvous.CredentialStatus // what that file has
	statusWriteFailed bool                         // that file could not be written
	admitted          rendezvous.AdmittedControlPlanes
}

// revokedNode is what is known of a node that is revoked in the store.
type revokedNode struct {
	since        time.Time // when it was seen first
	removed      bool      // it is no member
	removalError string    // why it could not be removed
}

// LoadRevocationTracker reads the files of the last start. People who remove file remove all that this machine refuses.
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

// AdmitOnly refuses all other control planes until the store says who is admitted. A restore begins like this.
func (r *RevocationTracker) AdmitOnly(names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status == nil {
		r.admitted = names
	}
}

// IsUnadmitted reports whether this machine refuses a control plane only because the cluster was restored without it.
func (r *RevocationTracker) IsUnadmitted(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.isRevoked(name) && r.admitted.Excludes(name)
}

// LastKnown returns what the store said last, or nil if this machine has never read it.
func (r *RevocationTracker) LastKnown() *rendezvous.Revocations {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status == nil {
		return nil
	}
	return &r.status.Revocations
}

// IsRefused reports whether this machine refuses a control plane.
func (r *RevocationTracker) IsRefused(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isRevoked(name) || r.admitted.Excludes(name)
}

func (r *RevocationTracker) isRevoked(name string) bool {
	_, refused := slices.BinarySearch(r.refused, name)
	return refused
}

// Watch follows the list in the store until ctx ends, and calls refused after each look. A store that is being made
// again, has lost data or has no leader has no list. Then the last known one counts, because a revoked node may be the
// reason that there is no leader.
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

// saveStatus takes over the Standing, and writes it down for backups and for the next start.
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

// trackRevoked takes over the list from the store.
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

// updateRefused updates the refused nodes. If the file cannot be written, no name leaves them, because after a restart this
// member would refuse a node that the others let vote.
func (r *RevocationTracker) updateRefused() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known == nil {
		return // the store was not read yet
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

// RemoveRevokedMembers removes the members of revoked nodes until ctx ends, if the call that revoked them did not.
func (r *RevocationTracker) RemoveRevokedMembers(ctx context.Context, members rendezvous.Members) {
	for pause(ctx, revocationPollInterval) {
		for _, name := range r.pendingRemovals() {
			if members.CanRemove(name) == nil {
				r.recordRemoval(name, members.Remove(ctx, name))
			}
		}
	}
}

// pendingRemovals returns the nodes whose member has to be removed. It leaves out nodes that were revoked a moment ago, because the
// call that revokes a node also removes its member.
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

// recordRemoval writes down whether a member was removed. It logs each reason once.
func (r *RevocationTracker) recordRemoval(name string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	node, revoked := r.known[name]
	if !revoked {
		return // it was reopened meanwhile
	}
	if err != nil && err.Error() != node.removalError {
		node.removalError = err.Error()
		r.log.Info("a revoked control plane was not removed from the store's members", "node", name, "why", err)
	}
	node.removed = err == nil
	r.known[name] = node
}
