package rendezvous

import "context"

const (
	// PoolLabel has the pool of a Node. A kubelet cannot set it. It is in etcd, so it outlasts the store.
	PoolLabel = "node-restriction.kubernetes.io/muster-pool"
	// BootConfigAnnotation has the digest of the boot config from which a Node has joined. gen apply writes BootConfigApplied in
	// the place of one that is outdated or missing.
	BootConfigAnnotation = "muster-boot-config"
	BootConfigApplied    = "applied"
	// CordonAnnotation is on a Node that gen has cordoned, until gen uncordons it.
	CordonAnnotation = "muster-apply-cordoned"
	// BaselineAnnotation is on a Node from before gen apply changes it until it works again. It has JSON, whose key broken
	// says what a change has broken.
	BaselineAnnotation = "muster-apply-baseline"
	// EvictedAnnotation is on a Node from before its drain until the evicted pods are replaced.
	EvictedAnnotation = "muster-apply-evicted"
	// OperationLeaseName is the Lease in kube-system that gen apply and gen remove hold. The renewal timers of all releases heed it.
	OperationLeaseName = "muster-renew-certificates"
)

// NodeMarks are what PoolLabel and the annotations say of one Node.
type NodeMarks struct {
	Pool       string `json:"pool,omitempty"`
	BootConfig string `json:"bootConfig,omitempty"`
	Cordoned   bool   `json:"cordoned,omitempty"`
}

// MarksResponse is the answer to a request for the Marks. Earlier releases answer with a StatusReport, which has no such key.
type MarksResponse struct {
	Marks map[string]NodeMarks `json:"marks"`
}

// ReadNodeMarks returns the marks of all Nodes, by name.
func (s *Service) ReadNodeMarks(ctx context.Context) (map[string]NodeMarks, error) {
	marks, err := s.Cluster.Marks(ctx)
	if err != nil {
		return nil, clusterError(err)
	}
	return marks, nil
}
