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

// abandonedClaimTimeout is how long the record of a claim has to stay unchanged until its machine counts as gone. Its token has
// long expired by then.
const abandonedClaimTimeout = 2 * MaxTokenTTL

// PoolRecord is the record of one pool.
type PoolRecord struct {
	Name string `json:"name"`
	// Members are the names that have a place. A machine that is gone stays among them until the pool is full.
	Members []string `json:"members,omitempty"`
	Revoked bool     `json:"revoked,omitempty"`
	// Counted is true when the Nodes with the pool's label were added to Members. A store that was made after a restore,
	// or after the loss of the earlier one, does not know them otherwise.
	Counted bool `json:"counted,omitempty"`
}

// State returns open or revoked.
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

// add gives a name a place, and reports whether it had none.
func (p *PoolRecord) add(name string) bool {
	before := len(p.Members)
	p.Members = appendNew(p.Members, name)
	return len(p.Members) != before
}

// Remove frees the place of a name.
func (p *PoolRecord) Remove(name string) bool {
	before := len(p.Members)
	p.Members = slices.DeleteFunc(p.Members, func(m string) bool { return m == name })
	return len(p.Members) != before
}

// nodeNameState is what is known about a name when a machine asks for it.
type nodeNameState struct {
	record  Node
	version int64
	object  NodeObject
	// takeover is true if the name's earlier machine is gone, and the pool's machine that asks may have the name.
	takeover bool
}

// inspectNodeName reads the record before the Node object. In the other order, a machine that joins between the two reads
// would look like one that has joined and left.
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
	case record.Closed && record.Machine == "" && record.Role == credential.Worker: // made from the cluster's Nodes
		_, inSpec := s.specAddresses()[name]
		seen.takeover = !inSpec
	}
	return seen, nil
}

func (s *Service) isClaimAbandoned(name string, version int64) bool {
	return s.silent(nodePrefix+name, version) >= abandonedClaimTimeout
}

// resetForTakeover prepares a takeover. The claim has to follow in the same write, or any credential for the name would be
// valid again.
func (n *Node) resetForTakeover() {
	*n = Node{Name: n.Name, Role: n.Role, Tokens: n.Tokens, Reopened: n.Reopened}
}

// admitToPool gives a machine a place in its pool. It checks the name first, so that a refused name takes no place.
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
			p.Remove(name) // the machine is a new one, so joinUntil applies
		}
		return s.assignPoolSlot(ctx, p, id, name)
	})
	return err
}

// assignPoolSlot adds a name to the pool if maxNodes and joinUntil allow it. It returns whether the record has to be written.
// A name that the pool already has may come back after joinUntil, for example after its machine was off.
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

// addLabelledNodes adds the Nodes with the pool's label to its members, once in each store.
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

// freeStaleSlots frees the places of machines that are gone. It reads the records before the Nodes, as inspectNodeName does. It may
// drop a machine that was admitted and has not claimed its name yet; checkClaim then looks for a place again.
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

// closeClaimWithoutSlot closes the claim of a machine that has lost its place in the pool, so that the next machine may take the
// name over at once. The caller has deleted the token.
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

// ensurePoolMember counts a machine that has joined, also if it was so slow that its place was freed.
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

// poolCheckInterval is the time between two looks at the pools.
const poolCheckInterval = time.Minute

// MaintainPools labels the Nodes of pools that joined through an earlier release, and then watches the open claims until ctx
// ends. So abandonedClaimTimeout begins with a claim's last change, and not with the next machine, which stops at a refusal.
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

// trackOpenClaims notes the versions of the pools' open claims. It returns the records of the machines that have joined.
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
			if n := records[name]; n.Pool == "" && !n.Closed { // admitted, and then its request broke off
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
