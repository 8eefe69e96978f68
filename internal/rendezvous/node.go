package rendezvous

import (
	"net/netip"
	"time"
)

// Node is the record of one node: which machine it is, how far it is, and whether its credential is still valid.
type Node struct {
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Pool is the pool whose credential the node used, empty for a node of the spec.
	Pool   string `json:"pool,omitempty"`
	Serial string `json:"serial,omitempty"`
	// Machine is the machine that claimed the name. It is empty before the first claim, and after the node was
	// reopened.
	Machine string `json:"machine,omitempty"`
	// From says where a machine enrolled last. The first release drops it, and commit 9495d7a0 leaves it as it is.
	From Origin `json:"from,omitzero"`
	// Baseline is the Node object that existed before the claim. The node has joined when the cluster shows another
	// one.
	Baseline NodeObject `json:"baseline,omitzero"`
	// Tokens are the ids of bootstrap tokens that may still exist. The secrets are never written down.
	Tokens []string `json:"tokens,omitempty"`
	// Closed is true when the node has joined. It gets no more tokens then.
	Closed bool `json:"closed,omitempty"`
	// Revoked is true when the operator has revoked the credential.
	Revoked bool `json:"revoked,omitempty"`
	// Reopened counts how often the operator reopened the node.
	Reopened int `json:"reopened,omitempty"`
	// FormerPool is what Pool was when the node was reopened last. It is nil if that is not known: a store that is made
	// from the cluster has no pools, and earlier releases drop the key.
	FormerPool *string `json:"formerPool,omitempty"`
	// Step is what the node does, and Since when that began, by the clock of the control plane that was told.
	Step  string    `json:"step,omitempty"`
	Since time.Time `json:"since,omitzero"`
	// Error is the error that the node reported last. It stays while the node tries again.
	Error string `json:"error,omitempty"`
	// Refused is the last refusal that the operator should see, such as a second machine with the same name.
	Refused string `json:"refused,omitempty"`
}

// WorkerLabel is the label from which kubectl get nodes takes the role worker.
const WorkerLabel = "node-role.kubernetes.io/worker"

// NodeObject is the part of a Kubernetes Node object that shows whether a machine has joined since. It is zero if
// there is no object.
type NodeObject struct {
	UID    string `json:"uid,omitempty"`
	BootID string `json:"bootID,omitempty"`
	Ready  bool   `json:"ready,omitempty"`
	// IsFailing is true if the kubelet itself reports that the node is not Ready, so the machine is running.
	IsFailing bool `json:"-"`
}

// Origin is a machine and the address from which it enrolled. For a control plane, that is the one in its certificate.
type Origin struct {
	Machine string     `json:"machine"`
	Address netip.Addr `json:"address"`
}

// Claim is a machine's request to be a certain node.
type Claim struct {
	// Name is the host name. A machine of a pool has to send it. Others may leave it out.
	Name    string `json:"name,omitempty"`
	Machine string `json:"machine"`
}

// Enrolment is the request for a bootstrap token. A control plane adds the proof that it holds the join lease.
type Enrolment struct {
	Claim
	Held *Held `json:"held,omitempty"`
}

// OperatorRequest names the node or the pool that an operator's call is about.
type OperatorRequest struct {
	Node string `json:"node,omitempty"`
	Pool string `json:"pool,omitempty"`
	// Force takes the node out of the cluster even if it is Ready. The first release refuses requests with this key.
	Force bool `json:"force,omitempty"`
}

// State returns open, joined or revoked.
func (n *Node) State() string {
	switch {
	case n.Revoked:
		return "revoked"
	case n.Closed:
		return "joined"
	}
	return "open"
}

// refused returns an error if the node has joined or its credential is revoked.
func (n *Node) refused() error {
	switch {
	case n.Revoked:
		return Revoked(n.Name)
	case n.Closed:
		return Errorf(CodeClosed, "%s has joined and its enrolment is closed; `gen reopen %s` opens it again", n.Name, n.Name)
	}
	return nil
}

// Claim gives the name to a machine. token is the id of the token that the machine will get. It is written down before
// the token exists, so that the token can be deleted whatever happens. before is the present Node object with that
// name.
//
// A node of the spec goes to the newest machine, because a machine that failed halfway may be installed again, with
// another machine-id. In a pool the first machine keeps the name: the pool's credential does not contain names, so
// another machine could take it away.
func (n *Node) Claim(id Identity, name string, c Claim, before NodeObject, token string, now time.Time) error {
	n.Name, n.Role = name, id.Role
	if err := n.refused(); err != nil {
		return err
	}
	if err := n.checkFree(id, name, c, before); err != nil {
		return err
	}
	if n.Machine != "" && n.Machine != c.Machine {
		n.Error = "" // it was the other machine's
		n.Refused = clip("claimed by a second machine at " + now.UTC().Format(time.RFC3339) +
			": if nobody reinstalled it, its document was copied")
	}
	if n.Machine == "" {
		n.Baseline = before // only at the first claim: at a later one the machine may have joined already
		n.Refused = ""
	}
	n.Pool = poolOf(id)
	n.Serial = id.Serial
	n.Machine = c.Machine
	if len(id.Addresses) > 0 {
		n.From = Origin{Machine: c.Machine, Address: id.Addresses[0]}
	}
	n.Tokens = appendNew(n.Tokens, token)
	n.setStep("joining", n.Error, now)
	return nil
}

// checkFree returns an error if the machine may not have the name, because it is taken.
func (n *Node) checkFree(id Identity, name string, c Claim, before NodeObject) error {
	switch pool := poolOf(id); {
	case n.Machine != "" && n.Pool != pool:
		return Errorf(CodeForbidden, "the name %s is claimed with another credential; give this machine another host name, or "+
			"free it with `gen reopen %s`", name, name)
	case n.Machine != "" && n.Machine != c.Machine && pool != "":
		return Errorf(CodeForbidden, "the name %s is claimed by another machine; give this one another host name, or free it "+
			"with `gen reopen %s`", name, name)
	case n.Machine == "" && pool != "" && before.UID != "":
		return Errorf(CodeForbidden, "a node %s is in the cluster already; give this machine another host name", name)
	}
	return nil
}

// poolOf returns the pool of an identity, or "" for a node of the spec.
func poolOf(id Identity) string {
	if id.Pool == nil {
		return ""
	}
	return id.Name
}

// Progress writes down what the node does, and the error that it reports.
func (n *Node) Progress(step, failure string, now time.Time) error {
	if n.Revoked {
		return n.refused()
	}
	n.setStep(clip(step), clip(failure), now)
	return nil
}

func (n *Node) setStep(step, failure string, now time.Time) {
	if n.Step != step || n.Error != failure || n.Since.IsZero() {
		n.Step = step
		n.Error = failure
		n.Since = now
	}
}

// Joined reports whether the node has joined since its claim. object is its present Node object. A machine that joins
// again may keep its Node object, but then has another boot id.
func (n *Node) Joined(object NodeObject) bool {
	return object.UID != "" && (object.UID != n.Baseline.UID || object.BootID != n.Baseline.BootID)
}

// Close closes the enrolment, because the node has joined.
func (n *Node) Close(now time.Time) {
	n.Closed, n.Tokens = true, nil
	n.setStep("joined", "", now)
}

// Reopen lets any machine enrol once more with the credential. The caller has deleted the node's tokens before.
func (n *Node) Reopen(now time.Time) {
	if !n.Closed && !n.Revoked && n.Machine == "" {
		return // a repeated call
	}
	if n.Machine != "" {
		n.FormerPool = new(n.Pool)
	}
	n.Closed = false
	n.Revoked = false
	n.Machine = ""
	n.Serial = ""
	n.Refused = ""
	n.Pool = ""
	n.Baseline = NodeObject{}
	n.From = Origin{}
	n.Reopened++
	n.setStep("reopened", "", now)
}

// Revoke revokes the credential.
func (n *Node) Revoke(now time.Time) {
	n.Revoked = true
	n.setStep("revoked", "", now)
}
