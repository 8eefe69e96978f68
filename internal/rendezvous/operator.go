package rendezvous

import (
	"regexp"
	"time"
)

// UserCertificateLifetime is how long the certificate in a person's kubeconfig lasts.
const UserCertificateLifetime = 30 * 24 * time.Hour

// UserNamePrefix begins a person's name in Kubernetes, and the name of their ClusterRoleBinding. It keeps the names of
// Kubernetes' own users out.
const UserNamePrefix = "muster:"

// AccessRequest gives a person the rights of an administrator, or ends them.
type AccessRequest struct {
	// User is the person's name, without UserNamePrefix.
	User string `json:"user"`
	// Request is a request for a certificate in PEM. Its subject has the user's name in Kubernetes and Access.Group. So a
	// client first calls without it, to learn the group.
	Request string `json:"request,omitempty"`
	// Revoke deletes the person's ClusterRoleBinding.
	Revoke bool `json:"revoke,omitempty"`
}

// AccessResponse is the answer to an AccessRequest.
type AccessResponse struct {
	// Group is the subject of the person's ClusterRoleBinding. Each new binding has another one, so certificates from before a
	// revocation stay worthless when the person gets new rights.
	Group string `json:"group,omitempty"`
	// CA is the cluster's CA, and Certificate the person's, in PEM.
	CA          string `json:"ca,omitempty"`
	Certificate string `json:"certificate,omitempty"`
}

var userPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._@-]{0,44}$`)

// CheckUserName refuses what cannot be the name of a person. With prefix and suffix it has to fit the 64 characters of a
// certificate's subject.
func CheckUserName(name string) error {
	if !userPattern.MatchString(name) {
		return Errorf(CodeInvalid, "user %.64q: write up to 45 lower-case letters, digits and . _ @ -, such as alice", name)
	}
	return nil
}

// BackupRequest asks a control plane for a new backup.
type BackupRequest struct {
	// Recipient is the public key of age for which the backup is encrypted.
	Recipient string `json:"recipient"`
}

// ProbeRequest asks a control plane that waits for a backup whether the lost cluster still runs. The machine is in the
// cluster's network, which the operator's computer may not be.
type ProbeRequest struct {
	// CA is the cluster's CA in PEM.
	CA string `json:"ca"`
	// Addresses are HOST:PORT at which the API was. The machine adds the control planes of its user-data, with each of Ports.
	Addresses []string `json:"addresses"`
	Ports     []int    `json:"ports"`
}

// ProbeResponse is the answer to a ProbeRequest.
type ProbeResponse struct {
	// Found is HOST:PORT at which the cluster's API answers, or empty.
	Found string `json:"found,omitempty"`
}

// FileKeyHeader has the key of the backup that is sent for a restore, in base64. It opens no other backup.
const FileKeyHeader = "Muster-File-Key"
