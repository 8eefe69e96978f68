package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/terminal"
	"muster/internal/rendezvous"
)

// Health returns a table with the last backup, the certificates and etcd of each control plane that is in the cluster.
// Below it is one line for everything that needs a person.
func (v View) Health() string {
	var rows, notes []string
	for _, h := range v.ControlPlanes {
		if !h.InCluster {
			continue
		}
		rows = append(rows, strings.Join([]string{h.Node, backupCell(h), certificateCell(h), etcdCell(h.Etcd), diskCell(h.Etcd)}, "\t"))
		for _, note := range v.notesOf(h) {
			notes = append(notes, h.Node+": "+note.Text)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.Silent)) {
		if v.refuses(name) {
			notes = append(notes, name+": "+notListening)
		} else if v.Init.Committed != nil { // before that, the table of machines says enough
			notes = append(notes, name+": "+v.Silent[name])
		}
	}
	var text strings.Builder
	if len(rows) > 0 {
		t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
		fmt.Fprintf(t, "CONTROL PLANE\tLAST BACKUP\tCERTIFICATES EXPIRE\tETCD\tFREE DISK\n%s\n", strings.Join(rows, "\n"))
		_ = t.Flush() // a Builder never fails
	}
	for _, note := range notes {
		text.WriteString(terminal.Masked(note) + "\n")
	}
	return text.String()
}

func backupCell(h rendezvous.Health) string {
	switch b := h.Backups; {
	case b.Last.IsZero() && b.EveryHours == 0:
		return "off"
	case b.Last.IsZero():
		return "none yet"
	case b.Copied:
		return rendezvous.Age(h.Now, b.Last) + " ago, copied"
	default:
		return rendezvous.Age(h.Now, b.Last) + " ago, only on this machine"
	}
}

func certificateCell(h rendezvous.Health) string {
	ends := h.Certificate.Ends
	switch {
	case ends.IsZero():
		return "unknown"
	case ends.Before(h.Now):
		return ends.UTC().Format(time.DateOnly) + ", expired"
	}
	return fmt.Sprintf("%s, in %dd", ends.UTC().Format(time.DateOnly), int(ends.Sub(h.Now).Hours()/24))
}

func etcdCell(e rendezvous.EtcdHealth) string {
	if e.External {
		return "external"
	}
	if e.Version == "" {
		return "no answer"
	}
	cell := Size(e.Size)
	if e.Quota > 0 {
		cell += " of " + Size(e.Quota)
	}
	if len(e.Alarms) == 0 {
		return cell + ", no alarm"
	}
	return cell + ", alarm " + strings.Join(slices.Compact(slices.Sorted(slices.Values(e.Alarms))), " ")
}

func diskCell(e rendezvous.EtcdHealth) string {
	if e.DiskSize == 0 {
		return "unknown"
	}
	return Size(e.DiskFree) + " of " + Size(e.DiskSize)
}

// Size is a number of bytes for people.
func Size(bytes int64) string {
	switch {
	case bytes >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30))
	case bytes >= 1<<20:
		return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
	}
	return fmt.Sprintf("%d KiB", (bytes+1023)>>10)
}

// The times before a certificate expires from which people are told. A new CA has to reach every machine and client.
const (
	soon   = 30 * 24 * time.Hour
	soonCA = 365 * 24 * time.Hour
)

// firstBackupTime is how long the timer may wait for the end of a first boot, and then take for a backup.
const firstBackupTime = 30 * time.Minute

// isNew reports whether a machine has made the last step of its first boot within some time.
func (v View) isNew(name string, within time.Duration) bool {
	since := v.record(name).Since
	return !since.IsZero() && v.Now.Sub(since) < within
}

// wasRemoved reports whether a control plane has started with its old disk after gen remove or gen reopen.
func (v View) wasRemoved(h rendezvous.Health) bool {
	record := v.record(h.Node)
	return h.InCluster && record.Reopened > 0 && record.Machine == "" && !record.Closed
}

const noteRemoved = "it was removed from the cluster, and has started with its old disk; wipe it, and boot it with a new boot config"

// noteOnCertificate leaves the timer half of its time: renew-certificates.sh begins in the last 30 days, or in the
// last third of a shorter life.
func (v View) noteOnCertificate(c rendezvous.CertificateHealth, now time.Time) []code.Message {
	limit, advice := soon, `see docs/certificates.md`
	if v.Renews {
		limit = min(soon, c.Ends.Sub(c.Begins)/3) / 2
		advice = "its renewal is overdue, see journalctl -u muster-renew-certificates there"
	}
	if c.Ends.IsZero() || c.Ends.Sub(now) >= limit {
		return nil
	}
	return []code.Message{code.CertificateExpiring.Messagef("the cluster stops when %s expires on %s: %s", c.File,
		c.Ends.UTC().Format(time.DateOnly), advice)}
}

// withCode classifies a problem that a control plane reports as text.
func withCode(reported string) code.Message {
	switch {
	case strings.HasPrefix(reported, rendezvous.APISilent):
		return code.APIServerUnavailable.Message(reported)
	case strings.HasPrefix(reported, rendezvous.EtcdSilent):
		return code.EtcdUnavailable.Message(reported)
	}
	return code.ControlPlaneUnhealthy.Message(reported)
}

func (v View) notesOf(h rendezvous.Health) (notes []code.Message) {
	if v.wasRemoved(h) {
		return []code.Message{code.ControlPlaneRemoved.Message(noteRemoved)}
	}
	for _, reported := range h.Problems {
		notes = append(notes, withCode(reported))
	}
	b := h.Backups
	if b.Failure != "" {
		notes = append(notes, code.BackupFailed.Message("the last run for backups failed: "+strings.ReplaceAll(b.Failure, "\n", "; ")))
	} else if b.EveryHours > 0 && b.Last.IsZero() && !v.isNew(h.Node, firstBackupTime) {
		notes = append(notes, code.BackupMissing.Message("it has no backup yet: see systemctl status muster-backup there"))
	} else if b.EveryHours > 0 && !b.Last.IsZero() && h.Now.Sub(b.Last) > time.Duration(b.EveryHours+2)*time.Hour {
		notes = append(notes,
			code.BackupOverdue.Message("a backup is overdue: see systemctl status muster-backup.timer muster-backup.service there"))
	}
	ca := h.CA
	if strings.HasSuffix(h.Certificate.File, "ca.crt") { // earlier releases name a CA only here
		ca = h.Certificate
	}
	if !ca.Ends.IsZero() && ca.Ends.Sub(h.Now) < soonCA {
		notes = append(notes,
			code.CAExpiring.Messagef("the cluster stops when the CA %s expires on %s. No renewal or upgrade replaces it, and backups "+
				`have the same one: see "Manual Rotation of CA Certificates" in Kubernetes' documentation`, ca.File,
				ca.Ends.UTC().Format(time.DateOnly)))
	}
	if h.Certificate != ca {
		notes = append(notes, v.noteOnCertificate(h.Certificate, h.Now)...)
	}
	return append(notes, notesOfEtcd(h.Etcd)...)
}

const noteNoQuorum = "etcd has no quorum: power on more than half of the control planes"

// People are told when etcd has filled this much of its quota, and when this much of its disk is left.
const (
	fullPercent = 80
	freePercent = 10
)

func notesOfEtcd(e rendezvous.EtcdHealth) (notes []code.Message) {
	if e.Version != "" && !e.Leader {
		notes = append(notes, code.EtcdNoQuorum.Message(noteNoQuorum))
	}
	if len(e.Alarms) > 0 {
		notes = append(notes,
			code.EtcdAlarm.Message("etcd refuses writes until its alarm is cleared: docs/troubleshooting.md has the steps"))
	} else if e.Quota > 0 && e.Size*100 > e.Quota*fullPercent {
		note := "etcd uses " + Size(e.Size) + " of " + Size(e.Quota)
		if e.InUse > 0 {
			note += ", of which " + Size(e.InUse) + " is data"
		}
		notes = append(notes, code.EtcdQuotaLow.Message(note+": run etcdctl defrag, delete objects, or raise quota-backend-bytes"))
	}
	if e.DiskFree*100 < e.DiskSize*freePercent {
		notes = append(notes, code.EtcdDiskLow.Message("the disk of etcd has only "+diskCell(e)+" free: delete files, or enlarge the disk"))
	}
	return notes
}
