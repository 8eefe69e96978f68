package rendezvous

import "time"

// Health is what one control plane sees by itself, without the store.
type Health struct {
	Node string `json:"node"`
	// InCluster is true if kubeadm has ended on this machine. Without it only Restore and Readmits are set.
	InCluster bool `json:"inCluster"`
	// Restore is set if the machine's document was written by gen restore.
	Restore RestoreHealth `json:"restore,omitzero"`
	Backups BackupHealth  `json:"backups,omitzero"`
	// Certificate is the one of kubeadm's certificates that ends first.
	Certificate CertificateHealth `json:"certificate,omitzero"`
	// CA is the one of the cluster's CAs that expires first. Earlier releases do not send it.
	CA   CertificateHealth `json:"ca,omitzero"`
	Etcd EtcdHealth        `json:"etcd,omitzero"`
	// Kubernetes is the version of this machine's API server. Earlier releases do not send it.
	Kubernetes string `json:"kubernetes,omitempty"`
	// Ready says of each Node object whether it is Ready. It is nil if the API does not answer.
	Ready map[string]bool `json:"ready,omitempty"`
	// Readmits says that a join token ends the policy RemovalPolicyName. Earlier releases do not do that.
	Readmits bool `json:"readmits,omitempty"`
	// Problems say what could not be found out.
	Problems []string `json:"problems,omitempty"`
	// Now is the time on this machine.
	Now time.Time `json:"now"`
}

// The beginnings of two of Health.Problems, in all releases.
const (
	APIUnreachablePrefix  = "the API server does not answer"
	EtcdUnreachablePrefix = "etcd does not answer"
)

// HealthResponse is the answer to a request for Health. Earlier releases answer with a StatusReport, which has no such key.
type HealthResponse struct {
	Machine *Health `json:"machine"`
}

// RestoreHealth says how far a machine is with a restore.
type RestoreHealth struct {
	// Began is that of backup.RestoreMarker.
	Began int64 `json:"began"`
	// WaitsForBackup is true until the machine has the backup.
	WaitsForBackup bool `json:"waits"`
}

// BackupHealth is about the backups that a control plane makes by itself.
type BackupHealth struct {
	// EveryHours is 0 if it makes none.
	EveryHours int       `json:"everyHours"`
	Last       time.Time `json:"last,omitzero"`
	// Copied is true if the spec's command has copied the last backup off the machine.
	Copied bool `json:"copied"`
	// Failure says why the last run failed.
	Failure string `json:"failure,omitempty"`
}

// CertificateHealth names a certificate and its end.
type CertificateHealth struct {
	File     string    `json:"file"`
	NotAfter time.Time `json:"ends"`
	// NotBefore is zero for a CA, and from earlier releases.
	NotBefore time.Time `json:"begins,omitzero"`
}

// EtcdHealth is what the machine's member of etcd says about itself.
type EtcdHealth struct {
	Version string `json:"version"`
	// Size is that of the database in bytes. At Quota etcd refuses writes. Quota is 0 if it is not known.
	Size      int64 `json:"size"`
	Quota     int64 `json:"quota,omitempty"`
	HasLeader bool  `json:"hasLeader"`
	// ClusterID is in hexadecimal, as etcdctl shows it.
	ClusterID string `json:"clusterID,omitempty"`
	// Alarms are such as NOSPACE and CORRUPT.
	Alarms []string `json:"alarms,omitempty"`

	// Earlier releases do not send the following keys.

	// InUse is the part of Size that has data. The rest is freed by a defragmentation.
	InUse int64 `json:"inUse,omitempty"`
	// DiskFree and DiskSize are the bytes of the file system with the data. DiskSize is 0 if they are not known.
	DiskFree int64 `json:"diskFree,omitempty"`
	DiskSize int64 `json:"diskSize,omitempty"`
	// Members are nil without a leader.
	Members []EtcdMemberHealth `json:"members,omitempty"`
	// External is true if the API server uses an etcd on other machines. Nothing else is set then.
	External bool `json:"external,omitempty"`
}

// EtcdMemberHealth is one member of etcd.
type EtcdMemberHealth struct {
	// Name is empty until the member has started.
	Name    string `json:"name"`
	Learner bool   `json:"learner,omitempty"`
}
