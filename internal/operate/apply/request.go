package apply

import (
	"cmp"
	"fmt"
	"slices"

	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
)

// request is what people ask for. It does not change during the run.
type request struct {
	Config
	version  kube.Version
	wanted   []*change.DesiredState
	jobMaker session.JobFactory
	// stored is read before anything else. rotation is nil in an ordinary run.
	stored   secretsRecord
	rotation *Rotation
	// ownSalt is derived from the spec's secrets, whereas Salt becomes the cluster's.
	ownSalt []byte
}

func newRequest(config Config) (*request, error) {
	r := &request{Config: config, ownSalt: config.Salt}
	for _, planned := range r.Spec.Machines {
		w, err := change.Want(planned, r.Spec.Input)
		if err != nil {
			return nil, err
		}
		r.wanted = append(r.wanted, w)
		r.version = planned.Version
	}
	if !r.version.SupportsGenApply() {
		return nil, fmt.Errorf("gen apply needs Kubernetes 1.31 or later, and the spec has %s: see docs/by-hand.md",
			r.version)
	}
	r.jobMaker = session.NewJobFactory(r.Common, r.Spec.Cluster, r.version)
	return r, r.checkFormatFlag()
}

// wantedFor returns the plan of a node or of a pool, or nil.
func (r *request) wantedFor(name string, pool bool) *change.DesiredState {
	for _, w := range r.wanted {
		if w.Plan.Config.Name == name && w.Plan.Config.Pool == pool {
			return w
		}
	}
	return nil
}

// names reports whether the command line means a machine. One whose pool is unknown may be in any pool that it names.
func (r *request) names(m *nodeState) bool {
	if len(r.Names) == 0 || slices.Contains(r.Names, m.Name) {
		return true
	}
	pool := r.Pools[m.Name]
	if m.machine != nil {
		pool = m.machine.Desired["pool"]
	}
	return r.wantedFor(m.Name, false) == nil && slices.ContainsFunc(r.Names, func(name string) bool {
		return r.wantedFor(name, true) != nil && cmp.Or(pool, name) == name
	})
}
