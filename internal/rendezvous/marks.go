package rendezvous

import "context"

const (
	// PoolLabel is the Node label with the name of the node's pool. A kubelet cannot set it. It is stored in etcd, so
	// it survives the loss of the store.
	PoolLabel = "node-restriction.kubernetes.io/muster-pool"
	// BootConfigAnnotation holds the digest of the boot config with which a Node joined. gen apply replaces an
	// outdated or missing digest with BootConfigApplied.
	BootConfigAnnotation = "muster-boot-config"
	BootConfigApplied    = "applied"
	// CordonAnnotation marks a Node that gen has cordoned, until gen uncordons the Node.
	CordonAnnotation = "muster-apply-cordoned"
	// BaselineAnnotation is set on a Node before gen apply changes the machine, and removed when the machine is
	// healthy again. The value is JSON, whose "broken" key describes any failure that the change caused.
	BaselineAnnotation = "muster-apply-baseline"
	// EvictedAnnotation is set on a Node before a drain, and removed when the evicted pods have been replaced.
	EvictedAnnotation = "muster-apply-evicted"
	// MaintenanceAnnotation says since when gen drain has taken a machine out of service, and who has run it. It applies
	// only while the Node is cordoned and has no CordonAnnotation, because kubectl uncordon does not remove it.
	MaintenanceAnnotation = "muster-maintenance"
	// OperationLeaseName is the Lease in kube-system that gen apply and gen remove hold while they run. The
	// certificate renewal timers of all releases respect this Lease.
	OperationLeaseName = "muster-renew-certificates"
)

// NodeMarks holds the values of Muster's label and annotations on one Node.
type NodeMarks struct {
	Pool       string `json:"pool,omitempty"`
	BootConfig string `json:"bootConfig,omitempty"`
	Cordoned   bool   `json:"cordoned,omitempty"`
	// Maintenance is the value of MaintenanceAnnotation, if that applies.
	Maintenance string `json:"maintenance,omitempty"`
}

// MarksResponse is the HTTP response body that carries the NodeMarks of all Nodes. Earlier releases respond with a
// StatusReport instead, so Marks stays nil.
type MarksResponse struct {
	Marks map[string]NodeMarks `json:"marks"`
}

// ReadNodeMarks returns Muster's labels and annotations of all Nodes, by Node name.
func (s *Service) ReadNodeMarks(ctx context.Context) (map[string]NodeMarks, error) {
	marks, err := s.Cluster.Marks(ctx)
	if err != nil {
		return nil, clusterError(err)
	}
	return marks, nil
}
