// Package backup defines the backup file format, the directory in which a control plane keeps its backups, and the
// backup and restore settings in boot configs. Callers supply the data to back up. Start reading at Write and Read.
//
// A backup is a tar.gz archive encrypted with age, so that users can open it without gen. It is written and read as a
// stream, so no unencrypted data has to touch a disk. age does not authenticate the author, so the control plane signs
// the digests of all entries. docs/reference/backup-format.md lists the entries.
package backup

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"time"

	"filippo.io/age"

	"muster/internal/secrets/credential"
)

// FormatVersion is the version of the backup format. Increase it if earlier releases would restore new backups
// incorrectly.
const FormatVersion = 1

// These are the names of a backup's archive entries, in order. The shared certificates are stored under pkiDir.
const (
	descriptionEntry = "backup.json"
	pkiDir           = "pki/"
	encryptionEntry  = "encryption.yaml"
	snapshotEntry    = "snapshot.db"
	sumsEntry        = "SHA256SUMS"
	signerEntry      = "signer.crt"
	signatureEntry   = "SHA256SUMS.sig"
)

// Description is the metadata of a backup, stored as backup.json.
type Description struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	// Node is the control plane that created the backup, and Time is the creation time by that machine's clock.
	Node string    `json:"node"`
	Time time.Time `json:"time"`
	// Muster, Kubernetes and Etcd are the versions that ran on that control plane.
	Muster     string `json:"muster"`
	Kubernetes string `json:"kubernetes"`
	Etcd       string `json:"etcd"`
	// Leaderless is true if the local etcd member had no leader, so other members may have had newer data.
	Leaderless bool `json:"leaderless,omitempty"`
	// Alarms lists etcd's active alarms, such as NOSPACE and CORRUPT. EtcdCluster is etcd's cluster ID, which a
	// restore changes.
	Alarms      []string `json:"alarms,omitempty"`
	EtcdCluster string   `json:"etcdCluster,omitempty"`
	// Endpoint is the API's HOST:PORT. Addresses lists the IP addresses of the control planes in the machine's boot
	// config.
	Endpoint  string   `json:"endpoint"`
	Addresses []string `json:"addresses"`
	// Encryption is set if the API server uses encryption at rest.
	Encryption Encryption `json:"encryption,omitzero"`
	Networks   Networks   `json:"networks,omitzero"`
	// Revoked is nil if the revocations are unknown, as in backups from earlier releases.
	Revoked *RevokedNames `json:"revoked,omitempty"`
	// NewCAs is true in a copy of a backup that was made for gen up or gen restore -new-cas. The Kubernetes objects in
	// such a copy still refer to the original CAs.
	NewCAs bool `json:"newCAs,omitempty"`
}

// IsCorrupt reports whether etcd had raised the CORRUPT alarm, which means that its members' data differed.
func (d Description) IsCorrupt() bool { return slices.Contains(d.Alarms, "CORRUPT") }

// SuspectReason returns why the backup's data may be stale or wrong, or "". A suspect backup must not replace an older
// backup.
func (d Description) SuspectReason() string {
	switch {
	case d.IsCorrupt():
		return "etcd had the alarm CORRUPT, so its data may be wrong"
	case d.Leaderless:
		return "etcd had no leader, so other control planes may have had newer data"
	}
	return ""
}

// Networks holds the cluster's subnets and DNS domain, in the format of kubeadm's configuration. Unknown values are
// empty.
type Networks struct {
	PodSubnet     string `json:"podSubnet,omitempty"`
	ServiceSubnet string `json:"serviceSubnet,omitempty"`
	DNSDomain     string `json:"dnsDomain,omitempty"`
}

// RevokedNames lists the nodes and pools whose credentials were revoked.
type RevokedNames struct {
	Nodes []string `json:"nodes,omitempty"`
	Pools []string `json:"pools,omitempty"`
}

// Encryption locates the API server's configuration file for encryption at rest.
type Encryption struct {
	// Flag is the value of --encryption-provider-config, a path in the API server's container. Path is the same file's
	// path on the host.
	Flag string `json:"flag"`
	Path string `json:"path"`
}

// Contents is everything in a backup except the etcd snapshot.
type Contents struct {
	Description
	// PKI holds the certificates and keys that all control planes share, by path relative to kubeadm's PKI directory.
	PKI map[string]credential.Secret
	// EncryptionFile is the contents of the file that Description.Encryption names.
	EncryptionFile credential.Secret
	// Revision is etcd's latest revision. Read takes it from the snapshot, and Write ignores it.
	Revision int64
	// ZeroedPages is the number of all-zero pages that Read found inside etcd values. Such pages are either corruption
	// or a user's binary data.
	ZeroedPages int
}

// HistoryID identifies one incarnation of a cluster, within which etcd revisions are comparable. It combines etcd's
// cluster ID, which a restore changes, with the service account key, which differs in a new cluster at the same IP
// address. It returns "" if the cluster ID is unknown.
func (c Contents) HistoryID() string {
	if c.EtcdCluster == "" {
		return ""
	}
	return fmt.Sprintf("%s/%.8x", c.EtcdCluster, sha256.Sum256(c.PKI["sa.pub"].Reveal()))
}

// fileSuffix is the file name extension of backups.
const fileSuffix = ".tar.gz.age"

// timestampLayout is the time format in a backup's file name. It has no colon, because scp and rclone would parse the
// name as HOST:PATH.
const timestampLayout = "20060102T150405Z"

// FileName returns the backup's default file name. The names of one cluster's backups sort by time.
func (d Description) FileName() string {
	return d.Cluster + "_" + d.Time.UTC().Format(timestampLayout) + "_" + d.Node + fileSuffix
}

var fileNamePattern = regexp.MustCompile(`^.+_\d{8}T\d{6}Z_.+` + regexp.QuoteMeta(fileSuffix) + `$`)

// IsFileName reports whether name has the format of Description.FileName.
func IsFileName(name string) bool { return fileNamePattern.MatchString(name) }

// ParseIdentity parses the age private key that decrypts a cluster's backups.
func ParseIdentity(key credential.Secret) (*age.X25519Identity, error) {
	return age.ParseX25519Identity(string(key.Reveal()))
}
