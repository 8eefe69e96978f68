package rendezvous

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"muster/internal/secrets/credential"
)

// abandonedClaimTimeout is how long an open claim's record must stay unchanged before the machine counts as gone. The
// machine's join token has long expired by then.
const abandonedClaimTimeout = 2 * MaxTokenTTL

// PoolRecord is the store's record of one pool.
type PoolRecord struct {
	Name string `json:"name"`
	// Members lists the node names that hold a slot in the pool. A machine that is gone keeps its slot until the pool
	// is full.
	Members []string `json:"members,omitempty"`
	Revoked bool     `json:"revoked,omitempty"`
	// Counted is true once the Nodes with the pool's label have been added to Members. A store that was recreated,
	// after a restore or after losing its data, has no other way to learn about these Nodes.
	Counted bool `json:"counted,omitempty"`
}

// State returns "open" or "revoked".
func (p *PoolRecord) State() string {
	if p.Revoked {
		return "revoked"
	}
	return "open"
}

// checkNotRevoked returns an error if the pool's credential is revoked.
func (p *PoolRecord) checkNotRevoked(pool string) error {
	if p.Revoked {
		return Errorf(CodeRevoked, "the credential of pool %s is revoked; `gen reopen %s` takes that back", pool, pool)
	}
	return nil
}

// add adds a name to Members, and reports whether the name is new.
func (p *PoolRecord) add(name string) bool {
	before := len(p.Members)
	p.Members = appendNew(p.Members, name)
	return len(p.Members) != before
}

// Remove removes a name from Members, and reports whether the name was present.
func (p *PoolRecord) Remove(name string) bool {
	before := len(p.Members)
	p.Members = slices.DeleteFunc(p.Members, func(m string) bool { return m == name })
	return len(p.Members) != before
}

// nodeNameState holds the store record and the Node object for a name that a machine wants to claim.
type nodeNameState struct {
	record  Node
	version int64
	object  NodeObject
	// takeover is true if the name's previous machine is gone, so the requesting pool machine may reuse the name.
	takeover bool
}

// inspectNodeName reads the state of a node name, and decides whether a pool machine may take the name over. It reads
// the record before the Node object. In the opposite order, a machine that joins between the two reads would appear to
// have joined and left.
func (s *Service) inspectNodeName(ctx context.Context, id Identity, name string, claim Claim) (nodeNameState, error) {
	record, version, err := load[Node](ctx, s.Store, nodePrefix+name)
	if err != nil {
		return nodeNameState{}, err
	}
	object, err := s.Cluster.Node(ctx, name)
	if err != nil {
		return nodeNameState{}, clusterError(err)
	}
	seen := nodeNameState{record: record, version: version, object: object}
	if id.Pool == nil || object.UID != "" || record.Revoked {
		return seen, nil
	}
	switch {
	case record.Pool != "" && record.Closed:
		seen.takeover = true
	case record.Pool != "":
		own := record.Pool == id.Name && record.Machine == claim.Machine
		seen.takeover = !own && s.isClaimAbandoned(name, version)
	case record.Closed && record.Machine == "" && record.Role == credential.Worker: // a record rebuilt from the cluster's Nodes
		_, inSpec := s.specAddresses()[name]
		seen.takeover = !inSpec
	}
	return seen, nil
}

func (s *Service) isClaimAbandoned(name string, version int64) bool {
	return s.silent(nodePrefix+name, version) >= abandonedClaimTimeout
}

// resetForTakeover clears the previous machine from the record. The caller must store the new claim in the same write,
// or every credential for the name would become valid again.
func (n *Node) resetForTakeover() {
	*n = Node{Name: n.Name, Role: n.Role, Tokens: n.Tokens, Reopened: n.Reopened}
}

// admitToPool gives a machine a slot in its pool. It checks the node name first, so that a refused name does not use
// up a slot.
func (s *Service) admitToPool(ctx context.Context, id Identity, name string, claim Claim, seen nodeNameState) error {
	if id.Pool == nil {
		return nil
	}
	if !seen.takeover {
		if err := seen.record.refused(); err != nil {
			return err
		}
		if err := seen.record.checkFree(id, name, claim, seen.object); err != nil {
			return err
		}
	}
	_, err := update(ctx, s.Store, poolPrefix+id.Name, func(p *PoolRecord, _ int64) (bool, error) {
		if seen.takeover {
			p.Remove(name) // This is a new machine, so joinUntil must apply.
		}
		return s.assignPoolSlot(ctx, p, id, name)
	})
	return err
}

// assignPoolSlot adds a name to the pool if maxNodes and joinUntil allow it, and reports whether the record changed.
// An existing member may return after joinUntil, for example after its machine was powered off.
func (s *Service) assignPoolSlot(ctx context.Context, p *PoolRecord, id Identity, name string) (bool, error) {
	if err := p.checkNotRevoked(id.Name); err != nil {
		return false, err
	}
	if slices.Contains(p.Members, name) {
		return false, nil
	}
	if !id.Pool.JoinUntil.IsZero() && s.now().After(id.Pool.JoinUntil) {
		return false, Errorf(CodeForbidden,
			"pool %s takes machines until %s only: write a later joinUntil, and boot with the new boot config",
			id.Name, id.Pool.JoinUntil.UTC().Format(time.RFC3339))
	}
	p.Name = id.Name
	if err := s.addLabelledNodes(ctx, p); err != nil {
		return false, err
	}
	limit := min(id.Pool.MaxNodes, MaxPool)
	if len(p.Members) >= limit {
		if err := s.freeStaleSlots(ctx, p); err != nil {
			return false, err
		}
	}
	if len(p.Members) >= limit {
		return false, Errorf(CodeForbidden, "pool %s is full: maxNodes is %d; a place is free when a machine's Node is deleted, "+
			"which `gen remove -off NODE` does for a machine that is gone", id.Name, limit)
	}
	p.add(name)
	return true, nil
}

// addLabelledNodes adds the Nodes with the pool's label to the pool's members. It does so only once per store.
func (s *Service) addLabelledNodes(ctx context.Context, p *PoolRecord) error {
	if p.Counted {
		return nil
	}
	marks, err := s.ReadNodeMarks(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(marks)) {
		if marks[name].Pool == p.Name {
			p.add(name)
		}
	}
	p.Counted = true
	return nil
}

// freeStaleSlots frees the slots of machines that are gone. Like inspectNodeName, it reads the records before the
// Nodes. It may drop a machine that was admitted but has not claimed its name yet; checkClaim then assigns a slot
// again.
func (s *Service) freeStaleSlots(ctx context.Context, p *PoolRecord) error {
	records, err := s.nodeRecords(ctx)
	if err != nil {
		return err
	}
	marks, err := s.ReadNodeMarks(ctx)
	if err != nil {
		return err
	}
	p.Members = slices.DeleteFunc(p.Members, func(name string) bool {
		n := records[name]
		if n.Machine != "" && n.Pool != p.Name {
			return true
		}
		_, exists := marks[name]
		return !exists && (n.Closed || n.Revoked || s.isClaimAbandoned(name, n.version))
	})
	return nil
}

// closeClaimWithoutSlot closes the claim of a machine that has lost its pool slot, so that the next machine can reuse
// the name immediately. The caller must have deleted the join token.
func (s *Service) closeClaimWithoutSlot(ctx context.Context, name, token string) {
	_, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		if n.Revoked || !slices.Equal(n.Tokens, []string{token}) {
			return false, nil
		}
		n.Close(s.now())
		n.setStep("refused", "", s.now())
		return true, nil
	})
	if err != nil {
		s.Log.Warn("the name of a refused machine stays taken for half an hour", "node", name, "error", err)
	}
}

// ensurePoolMember adds a machine that has joined to its pool's members, even if the machine was so slow that its slot
// was freed.
func (s *Service) ensurePoolMember(ctx context.Context, id Identity, name string) error {
	if id.Pool == nil {
		return nil
	}
	_, err := update(ctx, s.Store, poolPrefix+id.Name, func(p *PoolRecord, _ int64) (bool, error) {
		p.Name = id.Name
		return p.add(name), nil
	})
	return err
}

// versionedNode is a node's record with its version in the store.
type versionedNode struct {
	Node
	version int64
}

func (s *Service) nodeRecords(ctx context.Context) (map[string]versionedNode, error) {
	records, err := s.Store.List(ctx, nodePrefix)
	if err != nil {
		return nil, storeError(err)
	}
	nodes := map[string]versionedNode{}
	for _, r := range records {
		n := versionedNode{version: r.Version}
		if err := json.Unmarshal(r.Value, &n.Node); err != nil {
			return nil, Errorf(CodeInternal, "the record %s cannot be read: %w", r.Key, err)
		}
		nodes[strings.TrimPrefix(r.Key, nodePrefix)] = n
	}
	return nodes, nil
}

// poolCheckInterval is how often MaintainPools reads the pools.
const poolCheckInterval = time.Minute

// MaintainPools runs until ctx is canceled. It first adds PoolLabel to Nodes that joined through an earlier release.
// It then polls the open claims, so that abandonedClaimTimeout starts at a claim's last change. Without polling, the
// timeout would start only when another machine asks to join, and that machine would be refused and stop.
func (s *Service) MaintainPools(ctx context.Context) {
	labelled := false
	for {
		members, err := s.trackOpenClaims(ctx)
		if err == nil && !labelled && len(members) > 0 {
			err = s.labelPoolNodes(ctx, members)
			labelled = err == nil
		}
		if err != nil && CodeOf(err) != CodeUnavailable {
			s.Log.Warn("the machines of the pools were not looked at", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(poolCheckInterval):
		}
	}
}

// trackOpenClaims records the current version of each open pool claim, so that abandoned claims can be detected. It
// returns the records of the pool machines that have joined.
func (s *Service) trackOpenClaims(ctx context.Context) (joined []Node, err error) {
	pools, err := list[PoolRecord](ctx, s.Store, poolPrefix)
	if err != nil || len(pools) == 0 {
		return nil, err
	}
	records, err := s.nodeRecords(ctx)
	if err != nil {
		return nil, err
	}
	for name, n := range records {
		switch {
		case n.Pool != "" && n.Closed:
			joined = append(joined, n.Node)
		case n.Pool != "":
			s.silent(nodePrefix+name, n.version)
		}
	}
	for _, p := range pools {
		for _, name := range p.Members {
			// The machine got a slot, but its request was interrupted before the claim.
			if n := records[name]; n.Pool == "" && !n.Closed {
				s.silent(nodePrefix+name, n.version)
			}
		}
	}
	return joined, nil
}

func (s *Service) labelPoolNodes(ctx context.Context, members []Node) error {
	marks, err := s.ReadNodeMarks(ctx)
	if err != nil {
		return err
	}
	for _, n := range members {
		if m, exists := marks[n.Name]; !exists || m.Pool != "" {
			continue
		}
		err := s.Cluster.Label(ctx, n.Name, map[string]string{PoolLabel: n.Pool})
		if errors.Is(err, ErrRefused) {
			s.Log.Warn("the node lacks its pool's label, and will not count after a restore", "node", n.Name, "error", err)
		} else if err != nil {
			return clusterError(err)
		}
	}
	return nil
}
