// Package backup owns the files of backups: their format, the folder in which a control plane keeps them, and what
// documents say about making and restoring them. It does not know where their contents come from.
//
// A backup is a tar.gz that is encrypted with age, so that people can open it without gen. It is written and read as a
// stream, and nothing in it has to be on a disk unencrypted. age does not say who wrote a file, so the control plane
// signs the digests of all entries. docs/backup.md lists the entries.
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

// FormatVersion is the version of the format. It is raised if earlier releases would restore a backup wrongly.
const FormatVersion = 1

// The entries of a backup, in their order. The shared certificates come after the description, below pkiDir.
const (
	descriptionEntry = "backup.json"
	pkiDir           = "pki/"
	encryptionEntry  = "encryption.yaml"
	snapshotEntry    = "snapshot.db"
	sumsEntry        = "SHA256SUMS"
	signerEntry      = "signer.crt"
	signatureEntry   = "SHA256SUMS.sig"
)

// Description says what a backup is of.
type Description struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	// Node is the control plane that made the backup, and Time is when, by its clock.
	Node string    `json:"node"`
	Time time.Time `json:"time"`
	// Muster, Kubernetes and Etcd are the versions that ran there.
	Muster     string `json:"muster"`
	Kubernetes string `json:"kubernetes"`
	Etcd       string `json:"etcd"`
	// Leaderless is true if the machine's etcd had no leader. Other members may have had newer data then.
	Leaderless bool `json:"leaderless,omitempty"`
	// Alarms are those of etcd, such as NOSPACE and CORRUPT, and EtcdCluster is its cluster ID, which a restore changes.
	Alarms      []string `json:"alarms,omitempty"`
	EtcdCluster string   `json:"etcdCluster,omitempty"`
	// Endpoint is HOST:PORT of the API, and Addresses are those of the control planes in the machine's document.
	Endpoint  string   `json:"endpoint"`
	Addresses []string `json:"addresses"`
	// Encryption is set if the API server encrypts at rest.
	Encryption Encryption `json:"encryption,omitzero"`
	Networks   Networks   `json:"networks,omitzero"`
	// Revoked is nil if it is not known what was revoked, as in the backups of earlier releases.
	Revoked *RevokedNames `json:"revoked,omitempty"`
	// NewCAs is true in a copy for gen up or gen restore -new-cas. Its objects know only the original's CAs.
	NewCAs bool `json:"newCAs,omitempty"`
}

// IsCorrupt reports whether etcd had found that its members have different data.
func (d Description) IsCorrupt() bool { return slices.Contains(d.Alarms, "CORRUPT") }

// SuspectReason says why the data may be old or wrong, or is empty. Such a backup must not take the place of another one.
func (d Description) SuspectReason() string {
	switch {
	case d.IsCorrupt():
		return "etcd had the alarm CORRUPT, so its data may be wrong"
	case d.Leaderless:
		return "etcd had no leader, so other control planes may have had newer data"
	}
	return ""
}

// Networks are the cluster's networks as kubeadm's configuration writes them. What is not known is empty.
type Networks struct {
	PodSubnet     string `json:"podSubnet,omitempty"`
	ServiceSubnet string `json:"serviceSubnet,omitempty"`
	DNSDomain     string `json:"dnsDomain,omitempty"`
}

// RevokedNames has the names of the nodes and pools whose credentials were revoked.
type RevokedNames struct {
	Nodes []string `json:"nodes,omitempty"`
	Pools []string `json:"pools,omitempty"`
}

// Encryption says where the configuration of encryption at rest is.
type Encryption struct {
	// Flag is the value of the API server's flag, which is a path in its container. Path is the file on the machine.
	Flag string `json:"flag"`
	Path string `json:"path"`
}

// Contents is everything in a backup but etcd's snapshot.
type Contents struct {
	Description
	// PKI has the certificates and keys that all control planes share, by their path in kubeadm's folder.
	PKI map[string]credential.Secret
	// EncryptionFile is the file of Description.Encryption.
	EncryptionFile credential.Secret
	// Revision is etcd's latest revision. Read finds it in the snapshot, and Write ignores it.
	Revision int64
	// ZeroedPages counts the pages of zeros inside values, which Read finds. They are damage, or somebody's binary data.
	ZeroedPages int
}

// HistoryID tells the lives of a cluster apart, in which etcd counts its revisions. A restore changes etcd's cluster ID. A
// new cluster at the same address has the same ID, but another key of service accounts. It is empty if the ID is not known.
func (c Contents) HistoryID() string {
	if c.EtcdCluster == "" {
		return ""
	}
	return fmt.Sprintf("%s/%.8x", c.EtcdCluster, sha256.Sum256(c.PKI["sa.pub"].Reveal()))
}

// fileSuffix ends the names of backups.
const fileSuffix = ".tar.gz.age"

// timestampLayout is the form of the time in such a name. It has no colon, which scp and rclone would take for a host.
const timestampLayout = "20060102T150405Z"

// FileName returns the usual name of the backup's file. Names of one cluster sort by time.
func (d Description) FileName() string {
	return d.Cluster + "_" + d.Time.UTC().Format(timestampLayout) + "_" + d.Node + fileSuffix
}

var fileNamePattern = regexp.MustCompile(`^.+_\d{8}T\d{6}Z_.+` + regexp.QuoteMeta(fileSuffix) + `$`)

// IsFileName reports whether a file's name has the form of Description.FileName.
func IsFileName(name string) bool { return fileNamePattern.MatchString(name) }

// ParseIdentity reads the key that opens the backups of a cluster.
func ParseIdentity(key credential.Secret) (*age.X25519Identity, error) {
	return age.ParseX25519Identity(string(key.Reveal()))
}
