package rendezvous

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"muster/internal/secrets/credential"
)

// Enrol makes a bootstrap token for a node, and returns the kubeconfig with which the node finds the cluster. It
// deletes the tokens of the node's earlier requests. A control plane has to hold the join lease.
func (s *Service) Enrol(ctx context.Context, id Identity, claim Claim, held *Held) ([]byte, error) {
	discovery, err := s.enrol(ctx, id, claim, held)
	if id.Pool != nil { // a node of the spec is missed by its name
		s.recordEnrolmentResult(clip(claim.Name), err)
	}
	return discovery, err
}

func (s *Service) enrol(ctx context.Context, id Identity, claim Claim, held *Held) ([]byte, error) {
	name, err := s.checkEnrolment(ctx, id, claim)
	if err != nil {
		return nil, err
	}
	if _, err := s.Committed(ctx); err != nil {
		return nil, err
	}
	if err := s.checkJoinLease(ctx, id, held); err != nil {
		return nil, err
	}
	if err := s.pace(name); err != nil {
		return nil, err
	}
	if err := s.checkChosenName(id, name); err != nil {
		return nil, err
	}
	seen, err := s.inspectNodeName(ctx, id, name, claim)
	if err != nil {
		return nil, err
	}
	if id.Role == credential.Worker && id.Pool == nil {
		if err := s.closeIfJoinedSinceBackup(ctx, name, seen.object); err != nil {
			return nil, err
		}
	}
	if err := s.admitToPool(ctx, id, name, claim, seen); err != nil {
		return nil, s.refusal(ctx, name, err)
	}
	if err := s.denyBefore(ctx, name, claim, seen); err != nil {
		return nil, err
	}
	token, err := newToken()
	if err != nil {
		return nil, Errorf(CodeInternal, "%w", err)
	}
	node, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, version int64) (bool, error) {
		if seen.takeover {
			if version != seen.version {
				return false, Errorf(CodeConflict, "the enrolment of %s was changed meanwhile: ask again", name)
			}
			n.resetForTakeover()
		}
		return true, n.Claim(id, name, claim, seen.object, token.ID, s.now())
	})
	if err != nil {
		s.decided("enrolment", Identity{Name: name}, err)
		return nil, s.refusal(ctx, name, err)
	}
	if err := s.recordEnrolmentAddress(ctx, id, name, claim.Machine); err != nil {
		s.Log.Warn("the address of a node was not noted: its serving certificate may need an approval by hand", "node", name, "error", err)
	}
	if err := s.dropTokens(ctx, name, slices.DeleteFunc(node.Tokens, func(t string) bool { return t == token.ID })); err != nil {
		return nil, err
	}
	if err := s.makeToken(ctx, id, name, token); err != nil {
		return nil, err
	}
	s.decided("enrolment: token minted", Identity{Name: name}, nil)
	discovery, err := s.Cluster.Discovery(ctx, token)
	if err != nil {
		return nil, clusterError(err)
	}
	return discovery, nil
}

// checkChosenName returns an error if a machine of a pool chose a name at which clients look for something else.
func (s *Service) checkChosenName(id Identity, name string) error {
	if id.Pool == nil {
		return nil
	}
	api, err := s.Cluster.APIServer()
	if err != nil {
		return clusterError(err)
	}
	if err := api.checkReservedName(name); err != nil {
		return Errorf(CodeForbidden, "%w; give this machine another host name", err)
	}
	return nil
}

// denyBefore denies the waiting requests for serving certificates of the machine that had the name before this claim.
// Otherwise they would be approved for its successor.
func (s *Service) denyBefore(ctx context.Context, name string, claim Claim, seen nodeNameState) error {
	node := seen.record
	unused := node.Machine == "" && node.Reopened == 0
	if !seen.takeover && (unused || node.Machine == claim.Machine) {
		return nil
	}
	return s.denyServing(ctx, name)
}

func (s *Service) denyServing(ctx context.Context, name string) error {
	if err := s.Cluster.DenyServing(ctx, name, Errorf(CodeRevoked, "%s is another machine now", name)); err != nil {
		return clusterError(err)
	}
	return nil
}

// pace refuses a node that asked for a token less than EnrolEvery ago, because each token costs writes in the store
// and in the cluster.
func (s *Service) pace(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	maps.DeleteFunc(s.enrolled, func(_ string, at time.Time) bool { return now.Sub(at) >= s.EnrolEvery })
	if _, just := s.enrolled[name]; just {
		return Errorf(CodeConflict, "%s asked for a token a moment ago: ask again", name).retryAfter(time.Second)
	}
	if s.enrolled == nil {
		s.enrolled = map[string]time.Time{}
	}
	s.enrolled[name] = now
	return nil
}

// makeToken makes the token of a claim, and deletes it again if the claim no longer holds. A token may exist although
// CreateToken failed. Its id is written down, so the node's next request deletes it.
func (s *Service) makeToken(ctx context.Context, id Identity, name string, token Token) error {
	ctx, cancel := detached(ctx)
	defer cancel()
	createError := s.Cluster.CreateToken(ctx, token, s.tokenTTL(), name)
	if err := s.checkClaim(ctx, id, name, token.ID); err != nil {
		if left := s.deleteToken(ctx, token.ID); left != nil {
			s.Log.Warn("a token could not be deleted, and stays until it expires", "node", name, "token", token.ID, "error", left)
		} else if CodeOf(err) == CodeForbidden {
			s.closeClaimWithoutSlot(ctx, name, token.ID)
		}
		return err
	}
	if createError != nil {
		return clusterError(createError)
	}
	return nil
}

// deleteToken repeats the deletion until it succeeds or ctx ends. The records have forgotten this token, so no later
// request would delete it.
func (s *Service) deleteToken(ctx context.Context, id string) error {
	for {
		err := s.Cluster.DeleteToken(ctx, id)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}

// detached returns a context that goes on if the client hangs up, because a change of tokens has to be finished. Each
// call to the cluster has a shorter timeout of its own.
func detached(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
}

// checkClaim returns an error if the claim that a token was made for no longer holds: the operator revoked the
// credential, or another request closed the enrolment, deleted the token's id or took the place in the pool. That
// request may have looked for the token before it existed, so the caller has to delete it. checkClaim writes the records
// even if they are unchanged, because a read alone may be stale.
func (s *Service) checkClaim(ctx context.Context, id Identity, name, token string) error {
	_, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		if err := n.refused(); err != nil {
			return false, err
		}
		if !slices.Contains(n.Tokens, token) {
			return false, Errorf(CodeConflict, "the enrolment of %s was changed meanwhile: ask again", name)
		}
		return true, nil
	})
	if err != nil || id.Pool == nil {
		return err
	}
	_, err = update(ctx, s.Store, poolPrefix+id.Name, func(p *PoolRecord, _ int64) (bool, error) {
		_, err := s.assignPoolSlot(ctx, p, id, name)
		return true, err
	})
	return err
}

// checkEnrolment makes the checks that need no call to the cluster: whether the request is well formed, the store may
// decide, and the node's enrolment is open. It returns the name of the node.
func (s *Service) checkEnrolment(ctx context.Context, id Identity, claim Claim) (string, error) {
	name, err := s.nodeName(id, claim.Name)
	if err != nil {
		return "", err
	}
	if err := checkMachine(claim.Machine); err != nil {
		return "", err
	}
	if err := s.checkStore(ctx); err != nil {
		return "", err
	}
	err = s.checkOpen(ctx, name)
	if id.Pool != nil && CodeOf(err) == CodeClosed {
		return name, nil // the name's machine may be gone, which only the cluster knows
	}
	return name, err
}

// checkJoinLease returns an error if a control plane does not hold the join lease. Workers need none.
func (s *Service) checkJoinLease(ctx context.Context, id Identity, held *Held) error {
	if id.Role == credential.Worker {
		return nil
	}
	if held == nil {
		return Errorf(CodeForbidden, "held: a control plane has to send the run and the epoch of its join lease")
	}
	_, err := s.RenewJoin(ctx, id, *held)
	return err
}

// refusal writes a refusal into the node's record if the operator should see it, and returns the refusal.
func (s *Service) refusal(ctx context.Context, name string, refused error) error {
	if CodeOf(refused) != CodeForbidden {
		return refused
	}
	_, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, version int64) (bool, error) {
		text := clip(refused.Error())
		if version == 0 || n.Refused == text {
			return false, nil // no new records: refused machines could fill the store with names
		}
		n.Refused = text
		return true, nil
	})
	if err != nil {
		s.Log.Warn("a refusal was not noted", "node", name, "error", err)
	}
	return refused
}

// dropTokens deletes tokens, then removes their ids from the node's record, and then deletes the tokens once more. So
// an id is written down for as long as its token may exist. The second deletion is for a slower request that made its
// token after the first one. If that token is made even later, checkClaim misses its id, and the token is deleted
// there. The second deletion also follows a failed write, which may have removed the ids all the same.
func (s *Service) dropTokens(ctx context.Context, name string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	for _, id := range ids {
		if err := s.Cluster.DeleteToken(ctx, id); err != nil {
			return clusterError(err)
		}
	}
	ctx, cancel := detached(ctx)
	defer cancel()
	_, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		before := len(n.Tokens)
		n.Tokens = slices.DeleteFunc(slices.Clone(n.Tokens), func(t string) bool { return slices.Contains(ids, t) })
		return len(n.Tokens) != before, nil
	})
	for _, id := range ids { // all of them, also if one deletion fails
		if left := s.deleteToken(ctx, id); left != nil {
			err = clusterError(left)
		}
	}
	return err
}

// Done closes the enrolment of a node that has joined the cluster, after it has deleted the node's tokens. When Done
// has succeeded, the node may delete its credential. A second call succeeds as well.
func (s *Service) Done(ctx context.Context, id Identity, claim Claim) error {
	name, err := s.nodeName(id, claim.Name)
	if err != nil {
		return err
	}
	if err := checkMachine(claim.Machine); err != nil {
		return err
	}
	if err := s.checkStore(ctx); err != nil {
		return err
	}
	node, _, err := load[Node](ctx, s.Store, nodePrefix+name)
	if err != nil {
		return err
	}
	if node.Closed && !node.Revoked && node.Machine == "" {
		return nil // the store was made again from the cluster, which does not know the machine's id
	}
	if err := checkMachineOf(node, id, name, claim); err != nil {
		return err
	}
	if node.Closed {
		return nil
	}
	if err := s.checkPool(ctx, id); err != nil {
		return err
	}
	object, err := s.Cluster.Node(ctx, name)
	if err != nil {
		return clusterError(err)
	}
	if !node.Joined(object) {
		return waiting(retryJoined, "the cluster has not seen %s since its claim", name)
	}
	if err := s.dropTokens(ctx, name, node.Tokens); err != nil {
		return err
	}
	if err := s.ensurePoolMember(ctx, id, name); err != nil {
		return err
	}
	if node.Role == credential.Worker {
		labels := map[string]string{WorkerLabel: ""}
		maps.Copy(labels, id.Labels)
		if id.Pool != nil {
			labels[PoolLabel] = id.Name
		}
		if err := s.Cluster.Label(ctx, name, labels); err != nil {
			if !errors.Is(err, ErrRefused) {
				return clusterError(err) // the worker reports again
			}
			s.Log.Warn("the node has no role: kubectl label node sets it", "node", name, "labels", labels, "error", err)
		}
	}
	_, err = update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		if err := checkMachineOf(*n, id, name, claim); err != nil || n.Closed {
			return false, err
		}
		if len(n.Tokens) > 0 {
			return false, Errorf(CodeConflict, "a token of %s was made meanwhile: report again", name)
		}
		n.Close(s.now())
		return true, nil
	})
	s.decided("enrolment closed", Identity{Name: name}, err)
	if s.Joined != nil { // also after an error, because the write may have succeeded
		s.Joined()
	}
	return err
}

// checkPool returns an error if the machine is of a pool whose credential is revoked.
func (s *Service) checkPool(ctx context.Context, id Identity) error {
	if id.Pool == nil {
		return nil
	}
	pool, _, err := load[PoolRecord](ctx, s.Store, poolPrefix+id.Name)
	if err != nil {
		return err
	}
	return pool.checkNotRevoked(id.Name)
}

// checkMachineOf returns an error if the request is not from the machine that claimed the node's name.
func checkMachineOf(n Node, id Identity, name string, claim Claim) error {
	switch {
	case n.Revoked:
		return Revoked(name)
	case n.Machine == "":
		return Errorf(CodeForbidden, "%s has not claimed its name: enrol first", name)
	case n.Machine != claim.Machine, (n.Pool != "") != (id.Pool != nil), id.Pool != nil && n.Pool != id.Name:
		return Errorf(CodeForbidden, "another machine has claimed the name %s", name)
	}
	return nil
}

// Report is what a node says about itself.
type Report struct {
	Claim
	Step  string `json:"step"`
	Error string `json:"error,omitempty"`
}

// Progress writes down what a node does. A node of the spec may report before it has claimed its name, a machine of a
// pool only after that.
func (s *Service) Progress(ctx context.Context, id Identity, report Report) error {
	name, err := s.nodeName(id, report.Name)
	if err != nil {
		return err
	}
	if report.Step == "" {
		return Errorf(CodeInvalid, "step: send a text that says what the node does")
	}
	if err := s.checkStore(ctx); err != nil {
		return err
	}
	if err := s.checkPool(ctx, id); err != nil {
		return err
	}
	if id.Role == credential.Worker && s.RestoredNodes != nil {
		if _, err := s.Committed(ctx); err != nil {
			return err // until then a restore does not know who was revoked
		}
	}
	_, err = update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		if id.Pool != nil || n.Pool != "" {
			if err := checkMachineOf(*n, id, name, report.Claim); err != nil {
				return false, err
			}
		}
		if n.Closed && id.Role == credential.Worker {
			return false, n.refused() // after the join a leaked credential must not be worth anything, not even for a text
		}
		n.Name, n.Role = name, id.Role
		return true, n.Progress(report.Step, report.Error, s.now())
	})
	return err
}

// Reopen lets a machine enrol once more with the credential of a node. It first removes what the node has in the
// cluster: its tokens, its Node object and, for a control plane, its members of etcd and of the store. So it works
// only on a control plane that is in the cluster. It refuses a node whose kubelet still reports, because its pods and
// data are in use. force removes such a node too. In a restored cluster it also admits the name as a control plane's.
func (s *Service) Reopen(ctx context.Context, id Identity, name string, force bool) error {
	node, err := s.nodeToReopen(ctx, id, name)
	if CodeOf(err) == CodeNotFound {
		node, err = s.unrecordedNode(ctx, id, name)
	}
	if CodeOf(err) == CodeNotFound {
		if added, err := s.admitControlPlane(ctx, name); added || err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	object, err := s.Cluster.Node(ctx, name)
	if err != nil {
		return clusterError(err)
	}
	if object.Ready && !force {
		return Errorf(CodeConflict, "%s is Ready in the cluster, and would be taken out of it: switch the machine off and wait until its "+
			"Node is NotReady, or use -force", name)
	}
	if object.IsFailing && !force {
		return Errorf(CodeWaiting, "the kubelet of %s still reports, so its machine is running: power it off, or run gen remove %[1]s",
			name)
	}
	if node.Role == credential.ControlPlane {
		if err := s.checkRemoval(ctx, name); err != nil {
			return err // before anything is changed
		}
	}
	if err := s.dropTokens(ctx, name, node.Tokens); err != nil {
		return err
	}
	if node.Role == credential.ControlPlane {
		if err := s.removeControlPlane(ctx, name); err != nil {
			return err
		}
	}
	if object.UID != "" {
		if err := s.Cluster.DeleteNode(ctx, name, object.UID); err != nil {
			return clusterError(err)
		}
	}
	if node.Pool != "" {
		if _, err := update(ctx, s.Store, poolPrefix+node.Pool,
			func(p *PoolRecord, _ int64) (bool, error) { return p.Remove(name), nil }); err != nil {
			return err
		}
	}
	if err := s.recordReopened(ctx, nodePrefix+name); err != nil {
		return err
	}
	_, err = update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		if len(n.Tokens) > 0 {
			return false, Errorf(CodeConflict, "a token of %s was made meanwhile: reopen it again", name)
		}
		n.Reopen(s.now())
		return true, nil
	})
	s.decided("reopened by the operator", Identity{Name: name}, err)
	if err != nil {
		return err
	}
	// A worker that is reinstalled needs no admission. One that becomes a control plane is reopened once more.
	if node.Role != credential.Worker || node.State() == "open" {
		if _, err := s.admitControlPlane(ctx, name); err != nil {
			return err
		}
	}
	return s.denyServing(ctx, name)
}

// unrecordedNode is nodeToReopen for a name without a record, which may be a worker that a restored cluster has forgotten.
// Only the API tells such a worker from a new control plane, which would be admitted.
func (s *Service) unrecordedNode(ctx context.Context, id Identity, name string) (Node, error) {
	restored, err := s.wasRestored(ctx)
	if err != nil {
		return Node{}, err
	}
	if restored {
		object, err := s.Cluster.Node(ctx, name)
		if err != nil {
			return Node{}, clusterError(err)
		}
		if err := s.closeIfJoinedSinceBackup(ctx, name, object); err != nil {
			return Node{}, err
		}
	}
	return s.nodeToReopen(ctx, id, name)
}

// checkRemoval returns an error if this control plane cannot take a node out of the store, or must not.
func (s *Service) checkRemoval(ctx context.Context, name string) error {
	if err := s.Members.CanRemove(name); err != nil {
		return err
	}
	return s.Members.CheckQuorum(ctx, name)
}

func (s *Service) removeControlPlane(ctx context.Context, name string) error {
	if err := s.removeFromEtcd(ctx, name); err != nil {
		return err
	}
	if err := s.Members.Remove(ctx, name); err != nil {
		return storeError(err)
	}
	return nil
}

func (s *Service) removeFromEtcd(ctx context.Context, name string) error {
	members, err := s.Cluster.EtcdMembers(ctx)
	if err != nil {
		return clusterError(err)
	}
	for _, m := range members {
		if m.Name != name {
			continue
		}
		if len(members) == 1 {
			return Errorf(CodeForbidden, "%s is the only etcd member: removing it would end the cluster", name)
		}
		if err := s.Cluster.RemoveEtcdMember(ctx, m.ID); err != nil {
			return clusterError(err)
		}
	}
	return nil
}

// RevokeNode revokes the credential of a node. A node that has joined stays in the cluster until the operator deletes
// its Node object with kubectl. If that was done before, RevokeNode removes what else the node had, see removeRest.
//
// If this control plane cannot remove the node from the members of the store, RevokeNode writes nothing. The others
// would refuse a revoked member, although they may need its vote to remove it, or for their quorum.
func (s *Service) RevokeNode(ctx context.Context, id Identity, name string) error {
	if err := s.checkOperator(ctx, id, name); err != nil {
		return err
	}
	if err := s.checkRemoval(ctx, name); err != nil {
		return err
	}
	lease, _, err := load[Lease](ctx, s.Store, keyInit) // read first: without the removed member the store may have no majority
	if err != nil {
		return err
	}
	node, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		n.Name = name // the record is new if the node has never asked for anything
		n.Revoke(s.now())
		return true, nil
	})
	s.decided("revoked by the operator", Identity{Name: name}, err)
	if err != nil {
		return err
	}
	if node.Role != credential.Worker {
		if err := s.Members.Remove(ctx, name); err != nil {
			return storeError(err)
		}
	}
	if err := s.dropTokens(ctx, name, node.Tokens); err != nil || lease.Committed == nil {
		return err
	}
	return s.removeRest(ctx, node)
}

// removeRest removes what a revoked node still has after its Node object was deleted: the place in its pool, or a
// control plane's member of etcd. A broken machine cannot remove its member itself, and etcd may refuse new members
// while it has a dead one.
func (s *Service) removeRest(ctx context.Context, node Node) error {
	if node.Role == credential.Worker && node.Pool == "" {
		return nil
	}
	object, err := s.Cluster.Node(ctx, node.Name)
	switch {
	case errors.Is(err, ErrNoCluster):
		return nil // the cluster is lost, or this control plane has still to join; then the operator may revoke the node again
	case err != nil:
		return clusterError(err)
	case object.UID != "":
		return nil
	}
	if node.Pool != "" {
		_, err := update(ctx, s.Store, poolPrefix+node.Pool, func(p *PoolRecord, _ int64) (bool, error) { return p.Remove(node.Name), nil })
		return err
	}
	return s.removeFromEtcd(ctx, node.Name)
}

// RevokePool revokes the credential of a pool. Its nodes that have joined stay in the cluster.
func (s *Service) RevokePool(ctx context.Context, id Identity, pool string) error {
	if err := s.checkOperator(ctx, id, pool); err != nil {
		return err
	}
	_, err := update(ctx, s.Store, poolPrefix+pool, func(p *PoolRecord, _ int64) (bool, error) {
		p.Name, p.Revoked = pool, true // the record is new if no machine of the pool has enrolled yet
		return true, nil
	})
	s.decided("pool revoked by the operator", Identity{Name: pool}, err)
	if err != nil {
		return err
	}
	nodes, err := s.nodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.Pool == pool {
			if err := s.dropTokens(ctx, n.Name, n.Tokens); err != nil {
				return err
			}
		}
	}
	return nil
}

// ReopenPool makes the credential of a revoked pool valid again. The machines that the pool has still count.
func (s *Service) ReopenPool(ctx context.Context, id Identity, pool string) error {
	if err := s.checkOperator(ctx, id, pool); err != nil {
		return err
	}
	if err := s.recordReopened(ctx, poolPrefix+pool); err != nil {
		return err
	}
	_, err := update(ctx, s.Store, poolPrefix+pool, func(p *PoolRecord, version int64) (bool, error) {
		if version == 0 {
			return false, Errorf(CodeNotFound, "pool %s has had no machine yet and is not revoked: its document is still valid", pool)
		}
		write := p.Revoked
		p.Revoked = false
		return write, nil
	})
	s.decided("pool reopened by the operator", Identity{Name: pool}, err)
	return err
}

func (s *Service) checkOperator(ctx context.Context, id Identity, name string) error {
	if id.Role != credential.Operator {
		return Errorf(CodeForbidden, "this call is for the operator")
	}
	if err := checkName(name); err != nil {
		return err
	}
	return s.checkStore(ctx)
}

func (s *Service) nodeToReopen(ctx context.Context, id Identity, name string) (Node, error) {
	if err := s.checkOperator(ctx, id, name); err != nil {
		return Node{}, err
	}
	node, version, err := load[Node](ctx, s.Store, nodePrefix+name)
	if err == nil && version == 0 {
		err = Errorf(CodeNotFound, "no machine has used the credential of %s yet: its document is still valid", name)
	}
	return node, err
}
