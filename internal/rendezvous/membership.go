package rendezvous

// Membership is what a control plane says about itself while the store is being formed.
type Membership struct {
	// Node is the control plane that answers.
	Node string `json:"node"`
	// Holds is true if it has data of a store, which it founded or joined.
	Holds bool `json:"holds"`
	// UID is the store that it holds.
	UID string `json:"uid,omitempty"`
	// Confirmed is true if it promised, on its disk, never to give that store up by itself.
	Confirmed bool `json:"confirmed,omitempty"`
	// Known are the names of all control planes that the machine knows, with the address of each one's store: those of
	// its document, and those that were added to the spec later.
	Known map[string]string `json:"known,omitempty"`
	// InCluster is true if the machine is a control plane of a running Kubernetes cluster.
	InCluster bool `json:"inCluster,omitempty"`
	// Restored is the time of the restore for which the machine's document was written, in seconds since 1970.
	Restored int64 `json:"restored,omitempty"`
}

// Admission is a control plane's request to become a member of a store.
type Admission struct {
	Node    string `json:"-"`       // from the credential
	UID     string `json:"uid"`     // the store that it wants to join
	ID      uint64 `json:"id"`      // its id as a member, new with every empty disk
	Address string `json:"address"` // host:port at which its store listens
}

// Confirmation asks a member to promise that it keeps its store.
type Confirmation struct {
	UID string `json:"uid"`
}

// ControlPlanes are the names of control planes, in the order of the spec. The order decides who founds the store.
type ControlPlanes []string

// Majority is the smallest number that is more than half of them.
func (c ControlPlanes) Majority() int { return len(c)/2 + 1 }

// Enough is how many control planes that are not revoked have to promise to keep a store: a majority of all control
// planes, or every one that is not revoked if these are fewer. So a machine that knows of a revocation and one that
// does not never confirm two stores: either a control plane is in both groups, or the other group is made of revoked
// ones.
func (c ControlPlanes) Enough(revoked func(name string) bool) int {
	left := 0
	for _, name := range c {
		if !revoked(name) {
			left++
		}
	}
	return min(left, c.Majority())
}

// Decision is what a control plane without a store may do now.
type Decision int

// The decisions.
const (
	Wait  Decision = iota
	Found          // make a new store
	Join           // become a member of the one that Verdict.From holds
)

// Verdict is a decision with its reason.
type Verdict struct {
	Decision Decision
	// From is the control plane whose store is to be joined.
	From Membership
	// Missing are the control planes that have to answer first, or the founder if all have answered.
	Missing []string
}

// Decide decides what a control plane without a store may do, from its own Membership and the answers of the others:
//
//   - If another one holds a store, it joins that one.
//   - Otherwise one control plane founds a store: the first of the spec or, if some are in a running cluster whose
//     store was lost, the first of those. It does so when a majority, itself included, has answered.
//   - A control plane that founded a store before (foundedBefore) has lost its data. It founds again only when every
//     control plane has answered, and only if the cluster runs on it or there is no other control plane.
//
// Decide ignores revoked control planes. A revoked one may be the only one that knew of a cluster, so the conditions
// of foundedBefore hold also when there is one.
func (c ControlPlanes) Decide(self Membership, foundedBefore bool, answers []Membership, revoked func(name string) bool) Verdict {
	heard := map[string]Membership{self.Node: self}
	best := Membership{}
	for _, a := range answers {
		if revoked(a.Node) {
			continue
		}
		heard[a.Node] = a
		if a.Holds && (!best.Holds || (a.Confirmed && !best.Confirmed)) {
			best = a
		}
	}
	if best.Holds {
		return Verdict{Decision: Join, From: best}
	}
	verdict := Verdict{Decision: Wait}
	founder := ""
	running := false
	empty := 0
	for _, name := range c {
		if revoked(name) {
			foundedBefore = true
			continue
		}
		a, ok := heard[name]
		if ok {
			empty++
		} else {
			verdict.Missing = append(verdict.Missing, name)
		}
		if founder == "" || (a.InCluster && !running) {
			founder, running = name, a.InCluster
		}
	}
	again := len(verdict.Missing) == 0 && (self.InCluster || len(c) == 1)
	if founder == self.Node && (again || (!foundedBefore && empty >= c.Majority())) {
		return Verdict{Decision: Found}
	}
	if len(verdict.Missing) == 0 {
		verdict.Missing = []string{founder}
	}
	return verdict
}
