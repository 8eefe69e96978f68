package operate

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// ReissueBackup returns a copy of a backup that c can restore, even if the source cluster (from) has different
// secrets. With newCAs, the copy has new Kubernetes CAs. The copy's path begins with prefix. An existing copy is
// reused, because each new copy has a different checksum, and the control planes wait for one specific checksum. The
// caller must close the copy, and remove it after the restore.
func (c *Cluster) ReissueBackup(from *Cluster, b Backup, prefix string, newCAs bool) (Backup, error) {
	write := c.writeBackupCopy
	if newCAs {
		write = c.writeBackupWithNewCAs
		prefix += "-new-cas"
	}
	id := sha256.Sum256(fmt.Appendln(nil, b.sha256, c.bundle.Fingerprint(), c.controlPlaneNames()[0]))
	path := fmt.Sprintf("%s-%.4x.tar.gz.age", prefix, id)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := write(from, b, path); err != nil {
			return Backup{}, err
		}
	}
	copied, err := c.OpenBackup(path, "")
	copied.source = &backupSource{b, from}
	return copied, err
}

// backupSource pairs a backup with the cluster whose secrets decrypt it.
type backupSource struct {
	Backup
	owner *Cluster
}

// originalBackup returns the backup that the user has specified, rather than a reissued copy.
func (r *restoreRun) originalBackup() backupSource {
	if r.Backup.source != nil {
		return *r.Backup.source
	}
	return backupSource{r.Backup, r.Cluster}
}

// ReplacesCAs reports whether the user has requested new Kubernetes CAs for this backup. It is false for the copy that
// gen up restores: that copy has new CAs too, but no machine of the original cluster belongs to it.
func (b Backup) ReplacesCAs() bool { return b.source != nil && b.NewCAs }

// nextStepsWithNewCAs lists the manual steps after a restore with new CAs.
func (r *restoreRun) nextStepsWithNewCAs() []string {
	return []string{
		"no old worker can reconnect. Shut each one down, run this, and boot it with a blank OS disk: " +
			r.options.Hints.Command("reopen", "-force", "NAME"),
		"old kubeconfigs and service account tokens no longer work; to get a new kubeconfig: " + r.options.Hints.Command("kubeconfig"),
		"delete the bootstrap tokens, role bindings and workloads that you do not recognize, because the backup's objects are all back",
		`change the encryption key and the passwords in your Secrets: see docs/operate/rotate-secrets.md, "Issue new Kubernetes CAs"`,
	}
}

// backupKeyCommand returns the command that prints the key of the original backup.
func (r *restoreRun) backupKeyCommand() string {
	if owner := r.originalBackup().owner; owner != r.Cluster {
		return r.options.Hints.Command("backup", "-key", "-old-secrets", owner.options.Secrets)
	}
	return r.options.Hints.Command("backup", "-key")
}
