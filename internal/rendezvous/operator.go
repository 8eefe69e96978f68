package rendezvous

import (
	"regexp"
	"time"
)

// UserCertificateLifetime is the validity period of the client certificate in a user's kubeconfig.
const UserCertificateLifetime = 30 * 24 * time.Hour

// UserNamePrefix is the prefix of a user's Kubernetes name, and of their ClusterRoleBinding's name. It prevents
// collisions with built-in Kubernetes users.
const UserNamePrefix = "muster:"

// AccessRequest asks a control plane to grant or revoke a user's cluster-admin rights.
type AccessRequest struct {
	// User is the user's name, without UserNamePrefix.
	User string `json:"user"`
	// Request is a certificate signing request in PEM. Its subject must contain the user's Kubernetes name and
	// AccessResponse.Group. So a client first calls with an empty Request, to learn the group.
	Request string `json:"request,omitempty"`
	// Revoke deletes the user's ClusterRoleBinding.
	Revoke bool `json:"revoke,omitempty"`
}

// AccessResponse is the response to an AccessRequest.
type AccessResponse struct {
	// Group is the subject of the user's ClusterRoleBinding. Each new binding gets a random group, so certificates
	// from before a revocation stay useless if the user gets access again. As a result, kubectl --as muster:NAME has
	// no rights.
	Group string `json:"group,omitempty"`
	// CA is the cluster's CA certificate, and Certificate is the user's client certificate. Both are in PEM.
	CA          string `json:"ca,omitempty"`
	Certificate string `json:"certificate,omitempty"`
}

var userPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._@-]{0,44}$`)

// CheckUserName returns an error for an invalid user name. The name must fit into the 64 characters of a certificate
// subject field, together with UserNamePrefix and the group's random suffix.
func CheckUserName(name string) error {
	if !userPattern.MatchString(name) {
		return Errorf(CodeInvalid, "user %.64q: write up to 45 lower-case letters, digits and . _ @ -, such as alice", name)
	}
	return nil
}

// BackupRequest asks a control plane for a new backup.
type BackupRequest struct {
	// Recipient is the age public key for which the backup is encrypted.
	Recipient string `json:"recipient"`
}

// ProbeRequest asks a control plane that is waiting for a backup whether the lost cluster is still running. The
// control plane does the probing, because the operator's computer may be outside the cluster's network.
type ProbeRequest struct {
	// CA is the cluster's CA in PEM.
	CA string `json:"ca"`
	// Addresses lists the former HOST:PORT addresses of the API. The machine also tries each control plane in its boot
	// config, on each port in Ports.
	Addresses []string `json:"addresses"`
	Ports     []int    `json:"ports"`
}

// ProbeResponse is the response to a ProbeRequest.
type ProbeResponse struct {
	// Found is the HOST:PORT at which an API server of the cluster responded, or empty.
	Found string `json:"found,omitempty"`
}

// FileKeyHeader is the HTTP header with the base64 file key of a backup that is uploaded for a restore. The key
// decrypts only that backup.
const FileKeyHeader = "Muster-File-Key"
