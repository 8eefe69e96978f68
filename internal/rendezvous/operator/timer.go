package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"filippo.io/age"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
)

func (p *ControlPlane) backupDir() backup.Dir { return backup.Dir(p.Config.Backups()) }

// readBackupSettings returns the settings for automatic backups, or the zero value if the machine's boot config has
// none.
func (p *ControlPlane) readBackupSettings() (backup.Settings, error) {
	var s backup.Settings
	err := durable.ReadJSON(p.Config.Beside(backup.SettingsPath), &s)
	return s, err
}

// CommandRunner runs a bash command.
type CommandRunner func(ctx context.Context, command string) error

// RunLocalBackup creates a backup in this machine's backup directory, and runs the spec's command to copy it off the
// machine. If onlyDue is set and the last backup is recent, it only retries a failed copy. The hourly timer sets
// onlyDue.
func (p *ControlPlane) RunLocalBackup(ctx context.Context, onlyDue bool, run CommandRunner) error {
	s, err := p.readBackupSettings()
	if err != nil {
		return err
	}
	if s.Recipient == "" {
		return fmt.Errorf("%s is missing: docs/operate/backup.md says how a running cluster gets it", p.Config.Beside(backup.SettingsPath))
	}
	unlock, err := p.backupDir().Lock()
	if err != nil {
		return err
	}
	defer unlock()
	was, _ := p.backupDir().ReadLastRun() // A corrupt file must not prevent a backup.
	notes := backup.LastRun{Copied: was.Copied}
	newest, err := p.addBackup(ctx, s, onlyDue)
	if s.Command != "" && newest != "" && newest != notes.Copied {
		if failed := run(ctx, s.CommandFor(newest)); failed != nil {
			err = errors.Join(err, fmt.Errorf("backup.command failed: %w", failed))
		} else {
			notes.Copied = newest
			p.Log.Info("backup copied", "file", newest)
		}
	}
	if err != nil {
		notes.Failure = err.Error()
	}
	if notes == was {
		return err
	}
	return errors.Join(err, p.backupDir().WriteLastRun(notes))
}

// backupDueMargin makes a backup due slightly early, by half the timer's period. Without the margin, each backup would
// run an hour late.
const backupDueMargin = 30 * time.Minute

// addBackup creates a backup if needed, and returns the path of the newest backup. On error, it returns the path of
// the previous backup, if any.
func (p *ControlPlane) addBackup(ctx context.Context, s backup.Settings, onlyDue bool) (newest string, err error) {
	unlisted, err := p.unindexedBackups()
	if err != nil {
		return "", err
	}
	if err := p.backupDir().InitIndex(unlisted); err != nil {
		return "", err
	}
	last, err := p.lastBackup(s)
	young := p.Now().Sub(last.Time) < time.Duration(s.EveryHours)*time.Hour-backupDueMargin
	newest = last.Path
	if err != nil || (onlyDue && young && last.Recipient == s.Recipient) {
		return newest, err
	}
	//lint:ignore SA1019 the secrets file derives an X25519 key for backups
	recipient, err := age.ParseX25519Recipient(s.Recipient)
	if err != nil {
		return newest, err
	}
	contents, snapshot, err := p.collectBackupContents(ctx)
	if err != nil {
		return newest, err
	}
	defer snapshot.Close()
	// A backup from an etcd member that is corrupt, partitioned, or left over from a lost cluster must not replace
	// good backups.
	keep := s.Keep
	if doubt := contents.SuspectReason(); doubt != "" && onlyDue {
		return newest, fmt.Errorf("%s; the timer makes no such backup, gen backup takes it all the same", doubt)
	} else if doubt != "" {
		p.Log.Warn("no older backup is removed", "reason", doubt)
		keep = math.MaxInt
	}
	path, err := p.backupDir().Add(contents, s.Recipient, keep, func(w io.Writer) error {
		return backup.Write(w, recipient, p.Credential, contents, snapshot, snapshot.Size)
	})
	if path == "" {
		return newest, err
	}
	p.Log.Info("backup written", "file", path)
	return path, err
}

func (p *ControlPlane) unindexedBackups() ([]backup.LocalBackup, error) {
	return p.backupDir().FindUnindexed(p.Config.Cluster, p.Config.Node, p.Config.Done)
}

// lastBackup returns the newest local backup, or the zero value. It ignores backups with a time in the future, and
// backups that are encrypted for earlier cluster secrets.
func (p *ControlPlane) lastBackup(s backup.Settings) (last backup.LocalBackup, err error) {
	unlisted, unread := p.unindexedBackups()
	kept, err := p.backupDir().List()
	for _, k := range append(unlisted, kept...) {
		if !k.Time.After(p.Now()) && (k.Recipient == s.Recipient || k.Recipient == "" || s.Recipient == "") {
			last = k
		}
	}
	return last, errors.Join(unread, err)
}

func (p *ControlPlane) backupHealth() (h rendezvous.BackupHealth, err error) {
	s, err := p.readBackupSettings()
	if err != nil {
		return h, err
	}
	last, err := p.lastBackup(s)
	if err != nil {
		return h, err
	}
	notes, err := p.backupDir().ReadLastRun()
	return rendezvous.BackupHealth{EveryHours: s.EveryHours, Last: last.Time, Copied: last.Path != "" && notes.Copied == last.Path,
		Failure: notes.Failure}, err
}
