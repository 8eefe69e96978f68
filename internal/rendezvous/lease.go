package rendezvous

import (
	"slices"
	"time"
)

// Lease is the record of one lease, which says who may run kubeadm now. Its methods change only the value in memory,
// and say whether it has to be written. The conditional write of the store then decides between writers.
//
// A lease passes on when its record was not written for LeaseTTL: two reads that far apart, on one monotonic clock,
// saw the same version. Wall clocks are never compared, because at first boot they may be years apart.
type Lease struct {
	// Epoch grows by one with every grant. Requests that name an older epoch are refused.
	Epoch int64 `json:"epoch"`
	// Holder is the node that holds the lease, empty if none does.
	Holder string `json:"holder,omitempty"`
	// Machine and Run are the holder's machine and the run of its agent. Another machine may have the same credential.
	Machine string `json:"machine,omitempty"`
	Run     string `json:"run,omitempty"`
	// Attempt is the number of the holder's latest request for the lease. An older request that arrives late is
	// refused.
	Attempt int64 `json:"attempt,omitempty"`
	// Renewals counts renewals, so that each one changes the record.
	Renewals int64 `json:"renewals,omitempty"`
	// Since is the time of the grant, for people only: it is from the clock of the control plane that granted the
	// lease.
	Since time.Time `json:"since,omitzero"`
	// Leftover are earlier holders that may have left an unfinished member in etcd. It would block the next join.
	Leftover []string `json:"leftover,omitempty"`
	// Committed is the committed init, nil until there is one.
	Committed *Commit `json:"committed,omitempty"`
}

// Commit says which node's kubeadm init made the cluster.
type Commit struct {
	Node    string    `json:"node"`
	Machine string    `json:"machine"`
	Epoch   int64     `json:"epoch"`
	At      time.Time `json:"at"` // for people only, like Lease.Since
}

// Ask is a node's request for a lease.
type Ask struct {
	Node    string `json:"-"` // from the credential
	Machine string `json:"machine"`
	Run     string `json:"run"`
	Attempt int64  `json:"attempt"`
	// Seen is the epoch that this run saw last, 0 at first. The lease is granted only if that is its present epoch. So
	// a request that arrives after its run has ended cannot take the lease from the next run.
	Seen int64 `json:"seen"`
}

func (a Ask) check() error {
	if err := checkMachine(a.Machine); err != nil {
		return err
	}
	if !runPattern.MatchString(a.Run) {
		return Errorf(CodeInvalid, "run: 16 to 64 hexadecimal digits are expected, new for every run of the agent")
	}
	if a.Attempt < 1 {
		return Errorf(CodeInvalid, "attempt: a number from 1 on is expected, higher for every request of a run")
	}
	return nil
}

// Acquire gives the lease to the node that asks, or says why not. silent is the time for which nobody wrote the
// record.
//
// If the holder's run asks again, it keeps its epoch. A new run on the holder's machine gets the lease at once, with a
// new epoch, so the old run is refused from then on. Another machine with the holder's credential waits like any other
// node.
func (l *Lease) Acquire(ask Ask, silent time.Duration, now time.Time) error {
	switch {
	case l.Committed != nil:
		return l.refuse(CodeCommitted, "kubeadm init is committed by %s: join it", l.Committed.Node)
	case l.Holder == ask.Node && l.Run == ask.Run:
		if ask.Attempt <= l.Attempt {
			return l.refuse(CodeSuperseded, "a later request of this run was answered")
		}
		l.Attempt = ask.Attempt
		l.Renewals++
	case ask.Seen != l.Epoch:
		return l.refuse(CodeConflict, "the lease is at epoch %d: ask again with it", l.Epoch)
	case l.Holder == "", l.Holder == ask.Node && l.Machine == ask.Machine:
		l.grant(ask, now)
	case silent >= LeaseTTL:
		if l.Holder != ask.Node {
			l.Leftover = appendNew(l.Leftover, l.Holder)
		}
		l.grant(ask, now)
	case l.Holder == ask.Node:
		return l.refuse(CodeHeld, "another machine holds this lease with the credential of %s: one of the two has the "+
			"wrong document", ask.Node)
	default:
		return l.refuse(CodeHeld, "%s holds the lease; it passes on when %s has not renewed it for %s", l.Holder, l.Holder, LeaseTTL)
	}
	return nil
}

func (l *Lease) grant(ask Ask, now time.Time) {
	l.Epoch++
	l.Holder = ask.Node
	l.Machine = ask.Machine
	l.Run = ask.Run
	l.Attempt = ask.Attempt
	l.Renewals, l.Since = 0, now
}

// Held proves that a node holds a lease: it names the run and the epoch that the lease was granted to.
type Held struct {
	Node  string `json:"-"` // from the credential
	Run   string `json:"run"`
	Epoch int64  `json:"epoch"`
}

func (l *Lease) holds(h Held) error {
	if l.Holder != h.Node || l.Run != h.Run || l.Epoch != h.Epoch {
		return l.refuse(CodeSuperseded, "this run does not hold the lease with epoch %d: stop kubeadm, reset it, and ask again", h.Epoch)
	}
	return nil
}

// Renew notes that the holder is alive, and returns whether the record has to be written. A node that lost the lease
// learns it here. If the holder's own init is committed, Renew succeeds: the answer to the commit may have been lost,
// and the holder must not stop then.
func (l *Lease) Renew(h Held) (bool, error) {
	if l.Committed != nil {
		if l.committedBy(h) {
			return false, nil
		}
		return false, l.refuse(CodeCommitted, "kubeadm init is committed by %s: reset and join it", l.Committed.Node)
	}
	if err := l.holds(h); err != nil {
		return false, err
	}
	l.Renewals++
	return true, nil
}

func (l *Lease) committedBy(h Held) bool {
	return l.Committed.Node == h.Node && l.Committed.Epoch == h.Epoch && l.Run == h.Run
}

// Commit makes the holder's init the cluster's, for ever, and returns whether the record has to be written. The holder
// may repeat it, because the first answer may have been lost. The second call changes nothing.
func (l *Lease) Commit(h Held, now time.Time) (bool, error) {
	if l.Committed != nil {
		_, err := l.Renew(h)
		return false, err
	}
	if err := l.holds(h); err != nil {
		return false, err
	}
	l.Committed = &Commit{Node: h.Node, Machine: l.Machine, Epoch: h.Epoch, At: now}
	return true, nil
}

// Release gives the lease back, and returns whether the record has to be written. If the node does not hold the lease,
// Release changes nothing: this may be a repeated call. The holder becomes a Leftover, because its kubeadm may have
// failed.
func (l *Lease) Release(h Held) bool {
	if l.Committed != nil || l.holds(h) != nil {
		return false
	}
	l.Leftover = appendNew(l.Leftover, l.Holder)
	l.Holder = ""
	l.Machine = ""
	l.Run = ""
	l.Attempt = 0
	l.Renewals = 0
	return true
}

func (l *Lease) refuse(code Code, format string, args ...any) *Error {
	e := Errorf(code, format, args...)
	seen := *l
	e.Lease = &seen
	if code == CodeHeld {
		return e.retryAfter(retryKubeadm)
	}
	return e
}

func appendNew(list []string, name string) []string {
	if slices.Contains(list, name) {
		return list
	}
	return append(list, name)
}
