package operate

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/operate/status"
	"muster/internal/outdir/layout"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets/credential"
)

// BackupKey returns the age key that decrypts all backups of the cluster.
func (c *Cluster) BackupKey() credential.Secret { return c.authority.BackupKey() }

// Backup is a verified backup file: it is complete, a control plane of the cluster has signed it, and its etcd
// database was checked.
type Backup struct {
	backup.Contents
	Path string
	// Warnings lists problems that the user should know of before relying on the backup.
	Warnings []string

	file   *os.File
	sha256 string
	size   int64
	// source is the original backup if ReissueBackup has created this copy, and nil otherwise.
	source *backupSource
}

// String returns a summary line, followed by details that identify the backup and its cluster.
func (b Backup) String() string {
	first := fmt.Sprintf("a backup of %s with Kubernetes %s, made by %s at %s (%s)", b.Cluster, b.Kubernetes, b.Node,
		formatLocalTime(b.Time),
		status.FormatSize(b.size))
	if doubt := b.SuspectReason(); doubt != "" {
		first += ". Its " + doubt
	}
	etcd := fmt.Sprintf("revision %d", b.Revision)
	if b.EtcdCluster != "" {
		etcd += ", cluster ID " + b.EtcdCluster
	}
	if len(b.Alarms) > 0 {
		etcd += ", alarm " + strings.Join(b.Alarms, " ")
	}
	lines := []string{first, "  cluster:  " + b.describeOrigin(), "  etcd:     " + etcd, "  revoked:  " + b.describeRevoked(),
		"  SHA-256:  " + b.sha256}
	for i, line := range lines {
		lines[i] = terminal.Masked(line)
	}
	return strings.Join(lines, "\n")
}

func formatLocalTime(t time.Time) string { return t.Local().Format(time.DateTime + " MST") }

// describeOrigin returns the fingerprints of the CA and the service account key, which distinguish two clusters that
// were created from the same spec. The spec may supply the CA, but kubeadm init always generates the service account
// key.
func (b Backup) describeOrigin() string {
	ca := "no CA"
	if block, _ := pem.Decode(b.PKI["ca.crt"].Reveal()); block != nil {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			ca = fmt.Sprintf("CA %.8x of %s", sha256.Sum256(block.Bytes), formatLocalTime(certificate.NotBefore))
		}
	}
	return fmt.Sprintf("%s, service account key %.8x", ca, sha256.Sum256(b.PKI["sa.pub"].Reveal()))
}

func (b Backup) isSameCluster(other Backup) bool {
	return slices.Equal(b.PKI["sa.pub"].Reveal(), other.PKI["sa.pub"].Reveal())
}

// restoreRevisionGap is the jump in the etcd revision that indicates a restore. A restore adds more than this, and
// normal writes between two backups add less.
const restoreRevisionGap = 500_000_000

// precedesRestoreOf reports whether the cluster was restored between this backup and a later backup. In that case, a
// higher revision does not mean newer data. Earlier releases do not record etcd's cluster ID, so a large revision gap
// also counts as a restore.
func (b Backup) precedesRestoreOf(later Backup) bool {
	if b.EtcdCluster != "" && later.EtcdCluster != "" && b.EtcdCluster != later.EtcdCluster {
		return true
	}
	return later.Revision-b.Revision > restoreRevisionGap
}

// IsSuspect reports whether the backup may contain corrupt data, although the file is complete.
func (b Backup) IsSuspect() bool { return b.IsCorrupt() || b.ZeroedPages > 0 }

func (b Backup) describeRevoked() string {
	if b.Revoked == nil {
		return "not recorded"
	}
	var names []string
	for _, name := range b.Revoked.Nodes {
		names = append(names, layout.MachineDir(false, name))
	}
	for _, name := range b.Revoked.Pools {
		names = append(names, layout.MachineDir(true, name))
	}
	if len(names) == 0 {
		return "nothing"
	}
	return problem.Names(names)
}

func (b Backup) newReader() io.Reader { return io.NewSectionReader(b.file, 0, b.size) }

// Close closes the file of a backup that OpenBackup has returned.
func (b Backup) Close() error { return b.file.Close() }

// maxClockSkew is how far in the future a backup's timestamp may be before gen warns.
const maxClockSkew = 10 * time.Minute

// verifyBackup reads and verifies a whole backup file. It writes no decrypted data to disk.
func (c *Cluster) verifyBackup(file *os.File) (b Backup, err error) {
	identity, err := backup.ParseIdentity(c.BackupKey())
	if err != nil {
		return b, err
	}
	info, err := file.Stat()
	if err != nil {
		return b, err
	}
	if !info.Mode().IsRegular() {
		return b, errors.New("name the file of one backup")
	}
	b.Path = file.Name()
	b.file = file
	b.size = info.Size()
	sum := sha256.New()
	b.Contents, err = backup.Read(io.TeeReader(b.newReader(), sum), identity, c.trust, io.Discard)
	b.sha256 = hex.EncodeToString(sum.Sum(nil))
	if b.Time.Sub(c.options.Now()) > maxClockSkew {
		b.Warnings = append(b.Warnings, "its time is in the future: the clock of "+b.Node+" or of this computer is wrong, or it is forged")
	}
	if b.ZeroedPages > 0 {
		b.Warnings = append(b.Warnings, fmt.Sprintf("etcd's database has pages of zeros inside its objects (%d). Unless these are your "+
			"own binary data, the disk of %s has lost them: keep an older backup, or one of another control plane", b.ZeroedPages, b.Node))
	}
	return b, err
}

// CheckAlarms returns an error if etcd had reported possible data corruption when the backup was taken.
func (b Backup) CheckAlarms() error {
	if !b.IsCorrupt() {
		return nil
	}
	return fmt.Errorf("%s: %s: keep an older backup, or one from another control plane. gen restore still accepts this one",
		b.Path, b.SuspectReason())
}

// findLatestBackupInDir returns the path and time of the cluster's latest backup in the same directory as b. The
// result is only used for a warning, so unreadable files are skipped.
func (c *Cluster) findLatestBackupInDir(b Backup) (path string, made time.Time) {
	path, made = b.Path, b.Time
	identity, err := backup.ParseIdentity(c.BackupKey())
	if err != nil {
		return path, made
	}
	dir := filepath.Dir(b.Path)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		file, err := os.Open(filepath.Join(dir, e.Name()))
		if err != nil {
			continue
		}
		d, err := backup.PeekDescription(file, identity)
		_ = file.Close() // the file was only read
		if err == nil && d.Time.After(made) {
			path, made = file.Name(), d.Time
		}
	}
	return path, made
}

// OpenBackup opens and verifies a backup. The backup must be signed by a control plane of the spec, or by the node
// named in signer. The caller must close the backup.
func (c *Cluster) OpenBackup(path, signer string) (Backup, error) {
	file, err := os.Open(path)
	if err != nil {
		return Backup{}, err
	}
	b, err := c.verifyBackup(file)
	switch {
	case err == nil && (b.Node == signer || slices.Contains(c.controlPlaneNames(), b.Node)):
		return b, nil
	case err == nil:
		err = fmt.Errorf("its signer %s is not a control plane of the spec, and anyone with that machine's user-data can forge a backup "+
			"with any time. If that never leaked, add -signer %[1]s. The file claims to be %s", b.Node, b)
	case errors.Is(err, backup.ErrWrongKey):
		err = fmt.Errorf("%w; the key comes from %s and metadata.name, so both have to be those of the backup's cluster. "+
			"For a backup from before a rotation, add -old-secrets FILE. For one from after a rotation, that file is "+
			"retired: get the current one", err, c.options.Secrets)
	case errors.Is(err, backup.ErrDamaged):
		err = fmt.Errorf("%w: copy it again in binary mode, or use another backup", err)
	case errors.Is(err, backup.ErrDatabaseDamaged):
		err = fmt.Errorf("%w. It was already damaged on %s: use a backup from another control plane, or an older one", err, b.Node)
	}
	return b, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
}
