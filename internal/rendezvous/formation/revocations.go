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
	// revocationsEvery is how often the list of revoked nodes is read. Decisions read the store itself.
	revocationsEvery = 3 * time.Second
	// removalPatience is how long a revoked control plane may delay its own removal from the store's members.
	removalPatience = 10 * time.Second
)

// Revocations are the revoked nodes that this machine refuses. One of two members has to agree to its own removal, so a
// node is refused only after its member was removed, or if it delays that.
//
// A file keeps the list for the next start of the service. A member that starts without it would let a revoked control
// plane in, and that one could remove its own revocation from the store.
type Revocations struct {
	file string
	log  *slog.Logger

	mu      sync.Mutex
	refused []string // sorted
	written bool     // the file has the refused nodes
	failing bool     // the file could not be written
	known   map[string]revocation
	// standing is what the store said last, or nil. It has a file of its own, because earlier releases read the other.
	standing *rendezvous.CredentialStatus
	noted    *rendezvous.CredentialStatus // what that file has
	unnoted  bool                         // that file could not be written
	admitted rendezvous.Admitted
}

// revocation is what is known of a node that is revoked in the store.
type revocation struct {
	since   time.Time // when it was seen first
	removed bool      // it is no member
	why     string    // why it could not be removed
}

// LoadRevocations reads the files of the last start. People who remove file remove all that this machine refuses.
func LoadRevocations(file string, log *slog.Logger) (*Revocations, error) {
	r := &Revocations{file: file, log: log}
	err := durable.ReadJSON(file, &r.refused)
	slices.Sort(r.refused)
	if _, missing := os.Stat(file); err == nil && missing == nil {
		err = durable.ReadJSON(r.standingFile(), &r.noted)
	}
	r.standing = r.noted
	if r.standing != nil {
		r.admitted = r.standing.Admitted
	}
	return r, err
}

func (r *Revocations) standingFile() string { return r.file + ".json" }

// AdmitOnly refuses all other control planes until the store says who is admitted. A restore begins like this.
func (r *Revocations) AdmitOnly(names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.standing == nil {
		r.admitted = names
	}
}

// Unadmitted reports whether this machine refuses a control plane only because the cluster was restored without it.
func (r *Revocations) Unadmitted(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.has(name) && r.admitted.Refuses(name)
}

// Last returns what the store said last, or nil if this machine has never read it.
func (r *Revocations) Last() *rendezvous.Revocations {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.standing == nil {
		return nil
	}
	return &r.standing.Revocations
}

// Has reports whether this machine refuses a control plane.
func (r *Revocations) Has(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.has(name) || r.admitted.Refuses(name)
}

func (r *Revocations) has(name string) bool {
	_, refused := slices.BinarySearch(r.refused, name)
	return refused
}

// Watch follows the list in the store until ctx ends, and calls refused after each look. A store that is being made
// again, has lost data or has no leader has no list. Then the last known one counts, because a revoked node may be the
// reason that there is no leader.
func (r *Revocations) Watch(ctx context.Context, service *rendezvous.Service, refused func()) {
	for {
		if standing, err := service.Standing(ctx); err == nil {
			r.see(standing.Nodes)
			r.keep(standing)
		}
		r.refuse()
		refused()
		if !pause(ctx, revocationsEvery) {
			return
		}
	}
}

// keep takes over the Standing, and writes it down for backups and for the next start.
func (r *Revocations) keep(standing rendezvous.CredentialStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.standing, r.admitted = &standing, standing.Admitted
	if reflect.DeepEqual(r.standing, r.noted) {
		return
	}
	err := durable.WriteJSON(r.standingFile(), standing)
	if err == nil {
		r.noted = r.standing
	} else if !r.unnoted {
		r.log.Warn("the revocations cannot be saved: the timer's backups have an older list", "error", err)
	}
	r.unnoted = err != nil
}

// see takes over the list from the store.
func (r *Revocations) see(names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := map[string]revocation{}
	for _, name := range names {
		known[name] = r.known[name]
		if known[name].since.IsZero() {
			known[name] = revocation{since: time.Now()}
		}
	}
	r.known = known
}

// refuse updates the refused nodes. If the file cannot be written, no name leaves them, because after a restart this
// member would refuse a node that the others let vote.
func (r *Revocations) refuse() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known == nil {
		return // the store was not read yet
	}
	var names []string
	for name, node := range r.known {
		if r.has(name) || node.removed || time.Since(node.since) >= removalPatience {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if r.written && slices.Equal(names, r.refused) {
		return
	}
	err := durable.WriteJSON(r.file, names)
	if err != nil {
		if !r.failing {
			r.log.Warn("the revoked nodes are not written down: after a restart they are let in for a moment", "error", err)
		}
		names = append(names, r.refused...)
		slices.Sort(names)
		names = slices.Compact(names)
	}
	r.refused = names
	r.written = err == nil
	r.failing = err != nil
}

// Remove removes the members of revoked nodes until ctx ends, if the call that revoked them did not.
func (r *Revocations) Remove(ctx context.Context, members rendezvous.Members) {
	for pause(ctx, revocationsEvery) {
		for _, name := range r.due() {
			if members.CanRemove(name) == nil {
				r.note(name, members.Remove(ctx, name))
			}
		}
	}
}

// due returns the nodes whose member has to be removed. It leaves out nodes that were revoked a moment ago, because the
// call that revokes a node also removes its member.
func (r *Revocations) due() (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, node := range r.known {
		if !node.removed && time.Since(node.since) >= revocationsEvery {
			names = append(names, name)
		}
	}
	return names
}

// note writes down whether a member was removed. It logs each reason once.
func (r *Revocations) note(name string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	node, revoked := r.known[name]
	if !revoked {
		return // it was reopened meanwhile
	}
	if err != nil && err.Error() != node.why {
		node.why = err.Error()
		r.log.Info("a revoked control plane was not removed from the store's members", "node", name, "why", err)
	}
	node.removed = err == nil
	r.known[name] = node
}
