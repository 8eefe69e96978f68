package operate

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// ReissueBackup returns a copy of a backup that c can restore, although from may have other secrets. With newCAs the copy has
// new Kubernetes CAs. Its path begins with prefix. Every copy has other bytes, and control planes wait for exactly one,
// so an existing copy is reused. The caller closes it, and removes it after the restore.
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

// backupSource is a backup with the cluster whose secrets decrypt it.
type backupSource struct {
	Backup
	owner *Cluster
}

// originalBackup returns the backup that the user has named.
func (r *restoreRun) originalBackup() backupSource {
	if r.Backup.source != nil {
		return *r.Backup.source
	}
	return backupSource{r.Backup, r.Cluster}
}

// replacesCAs reports whether the user has asked for new CAs. The copy of gen up has them too, but no machine of
// the original cluster belongs to it.
// ReplacesCAs reports whether the backup is a copy that has new Kubernetes CAs.
func (b Backup) ReplacesCAs() bool { return b.source != nil && b.NewCAs }

// nextStepsWithNewCAs lists what the user has to do after a restore with new CAs.
func (r *restoreRun) nextStepsWithNewCAs() []string {
	return []string{
		"no old worker can reconnect. Shut each one down, run this, and boot it with a blank OS disk: " +
			r.options.Hints.Command("reopen", "-force", "NAME"),
		"old kubeconfigs and service account tokens no longer work; to get a new kubeconfig: " + r.options.Hints.Command("kubeconfig"),
		"delete the bootstrap tokens, role bindings and workloads that you do not recognize, because the backup's objects are all back",
		`change the encryption key and the passwords in your Secrets: see docs/rotate-secrets.md, "Issue new Kubernetes CAs"`,
	}
}

// backupKeyCommand returns the command that prints the key of the original backup.
func (r *restoreRun) backupKeyCommand() string {
	if owner := r.originalBackup().owner; owner != r.Cluster {
		return r.options.Hints.Command("backup", "-key", "-old-secrets", owner.options.Secrets)
	}
	return r.options.Hints.Command("backup", "-key")
}
