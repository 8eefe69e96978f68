package apply

import (
	"cmp"
	"fmt"
	"slices"

	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
)

// runRequest is the user's Config, together with the desired states that are derived from the spec. It does not change
// once planning has begun.
type runRequest struct {
	Config
	version  kube.Version
	desired  []*change.DesiredState
	jobMaker session.JobFactory
	// storedSecrets is read from the cluster before anything else. rotation is nil unless the run rotates the secrets.
	storedSecrets secretsRecord
	rotation      *Rotation
	// specSalt is the salt derived from the spec's secrets. In contrast, Config.Salt is replaced with the salt that
	// the cluster has stored.
	specSalt []byte
}

func newRunRequest(config Config) (*runRequest, error) {
	r := &runRequest{Config: config, specSalt: config.Salt}
	for _, planned := range r.Spec.Machines {
		w, err := change.NewDesiredState(planned, r.Spec.Input)
		if err != nil {
			return nil, err
		}
		r.desired = append(r.desired, w)
		r.version = planned.Version
	}
	if !r.version.SupportsGenApply() {
		return nil, fmt.Errorf("gen apply needs Kubernetes 1.31 or later, and the spec has %s: see docs/reference/by-hand.md",
			r.version)
	}
	r.jobMaker = session.NewJobFactory(r.Common, r.Spec.Cluster, r.version)
	return r, r.checkFormatFlag()
}

// desiredStateFor returns the desired state of a node or a pool, or nil if the spec has no such name.
func (r *runRequest) desiredStateFor(name string, pool bool) *change.DesiredState {
	for _, w := range r.desired {
		if w.Plan.Config.Name == name && w.Plan.Config.Pool == pool {
			return w
		}
	}
	return nil
}

// isSelected reports whether the command line selects a machine. A machine whose pool is unknown is selected by any
// pool name, because it may belong to that pool.
func (r *runRequest) isSelected(m *nodeState) bool {
	if len(r.Names) == 0 || slices.Contains(r.Names, m.Name) {
		return true
	}
	pool := r.Pools[m.Name]
	if m.machine != nil {
		pool = m.machine.Desired["pool"]
	}
	return r.desiredStateFor(m.Name, false) == nil && slices.ContainsFunc(r.Names, func(name string) bool {
		return r.desiredStateFor(name, true) != nil && cmp.Or(pool, name) == name
	})
}
