package status

import (
	"cmp"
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

// FormatHealthTable returns a table with the last backup, certificate expiry and etcd state of each control plane that
// has joined. One line follows the table for each warning.
func (v ClusterView) FormatHealthTable() string {
	var rows, notes []string
	for _, h := range v.ControlPlanes {
		if !h.InCluster {
			continue
		}
		rows = append(rows, strings.Join([]string{h.Node, formatBackupCell(h), formatCertificateCell(h), formatEtcdCell(h.Etcd),
			formatDiskCell(h.Etcd)}, "\t"))
		for _, note := range v.controlPlaneWarnings(h) {
			notes = append(notes, h.Node+": "+note.Text)
		}
	}
	for _, name := range slices.DeleteFunc(slices.Sorted(maps.Keys(v.Silent)), v.isUnderMaintenance) {
		if v.refusesConnections(name) {
			notes = append(notes, name+": "+notListeningMessage)
		} else if v.Init.Committed != nil { // before kubeadm init is committed, the machine table shows the cause
			notes = append(notes, name+": "+v.Silent[name])
		}
	}
	var text strings.Builder
	if len(rows) > 0 {
		t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
		fmt.Fprintf(t, "CONTROL PLANE\tSCHEDULED BACKUP\tCERTIFICATES EXPIRE\tETCD\tFREE DISK\n%s\n", strings.Join(rows, "\n"))
		_ = t.Flush() // a strings.Builder never fails
	}
	for _, note := range notes {
		text.WriteString(terminal.Masked(note) + "\n")
	}
	return text.String()
}

func formatBackupCell(h rendezvous.Health) string {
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

func formatCertificateCell(h rendezvous.Health) string {
	ends := h.Certificate.NotAfter
	switch {
	case ends.IsZero():
		return "unknown"
	case ends.Before(h.Now):
		return ends.UTC().Format(time.DateOnly) + ", expired"
	}
	return fmt.Sprintf("%s, in %dd", ends.UTC().Format(time.DateOnly), int(ends.Sub(h.Now).Hours()/24))
}

func formatEtcdCell(e rendezvous.EtcdHealth) string {
	if e.External {
		return "external"
	}
	if e.Version == "" {
		return "no answer"
	}
	cell := FormatSize(e.Size)
	if e.Quota > 0 {
		cell += " of " + FormatSize(e.Quota)
	}
	if len(e.Alarms) == 0 {
		return cell + ", no alarm"
	}
	return cell + ", alarm " + strings.Join(slices.Compact(slices.Sorted(slices.Values(e.Alarms))), " ")
}

func formatDiskCell(e rendezvous.EtcdHealth) string {
	if e.DiskSize == 0 {
		return "unknown"
	}
	return FormatSize(e.DiskFree) + " of " + FormatSize(e.DiskSize)
}

// FormatSize formats a number of bytes in KiB, MiB or GiB.
func FormatSize(bytes int64) string {
	switch {
	case bytes >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30))
	case bytes >= 1<<20:
		return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
	}
	return fmt.Sprintf("%d KiB", (bytes+1023)>>10)
}

// These periods set how long before an expiry the warnings start. A CA needs more notice, because its replacement must
// reach every machine and client.
const (
	expiryWarningPeriod   = 30 * 24 * time.Hour
	caExpiryWarningPeriod = 365 * 24 * time.Hour
)

// firstBackupGracePeriod is how long a new control plane may have no backup. The backup timer waits for the first boot
// to finish, and the backup itself takes time.
const firstBackupGracePeriod = 30 * time.Minute

// isRecentlyBooted reports whether a machine reached its latest first-boot step within the given duration.
func (v ClusterView) isRecentlyBooted(name string, within time.Duration) bool {
	since := v.nodeRecord(name).Since
	return !since.IsZero() && v.Now.Sub(since) < within
}

// wasRemoved reports whether a control plane has booted from its old disk after gen remove or gen reopen.
func (v ClusterView) wasRemoved(h rendezvous.Health) bool {
	record := v.nodeRecord(h.Node)
	return h.InCluster && record.Reopened > 0 && record.Machine == "" && !record.Closed
}

const removedControlPlaneMessage = "it was removed from the cluster, and has started with its old disk; " +
	"wipe it, and boot it with a new boot config"

// certificateWarnings returns a warning if a certificate expires soon. With automatic renewal, it warns only after
// half of the renewal window has passed. renew-certificates.sh renews in the last 30 days, or in the last third of a
// shorter lifetime.
func (v ClusterView) certificateWarnings(c rendezvous.CertificateHealth, now time.Time) []code.Message {
	limit, advice := expiryWarningPeriod, `see docs/operate/certificates.md`
	if v.RenewsCertificates {
		limit = min(expiryWarningPeriod, c.NotAfter.Sub(c.NotBefore)/3) / 2
		advice = "its renewal is overdue, see journalctl -u muster-renew-certificates there"
	}
	if c.NotAfter.IsZero() || c.NotAfter.Sub(now) >= limit {
		return nil
	}
	return []code.Message{code.CertificateExpiring.Messagef("the cluster stops when %s expires on %s: %s", c.File,
		c.NotAfter.UTC().Format(time.DateOnly), advice)}
}

// classifyProblem assigns a code to a problem that a control plane reported as plain text.
func classifyProblem(reported string) code.Message {
	switch {
	case strings.HasPrefix(reported, rendezvous.APIUnreachablePrefix):
		return code.APIServerUnavailable.Message(reported)
	case strings.HasPrefix(reported, rendezvous.EtcdUnreachablePrefix):
		return code.EtcdUnavailable.Message(reported)
	}
	return code.ControlPlaneUnhealthy.Message(reported)
}

func (v ClusterView) controlPlaneWarnings(h rendezvous.Health) (notes []code.Message) {
	if v.wasRemoved(h) {
		return []code.Message{code.ControlPlaneRemoved.Message(removedControlPlaneMessage)}
	}
	for _, reported := range h.Problems {
		notes = append(notes, classifyProblem(reported))
	}
	b := h.Backups
	if b.Failure != "" {
		notes = append(notes, code.BackupFailed.Message("the last run for backups failed: "+strings.ReplaceAll(b.Failure, "\n", "; ")))
	} else if b.EveryHours > 0 && b.Last.IsZero() && !v.isRecentlyBooted(h.Node, firstBackupGracePeriod) {
		notes = append(notes, code.BackupMissing.Message("it has no backup yet: see systemctl status muster-backup there"))
	} else if b.EveryHours > 0 && !b.Last.IsZero() && h.Now.Sub(b.Last) > time.Duration(b.EveryHours+2)*time.Hour {
		notes = append(notes,
			code.BackupOverdue.Message("a backup is overdue: see systemctl status muster-backup.timer muster-backup.service there"))
	}
	ca := h.CA
	if !ca.NotAfter.IsZero() && ca.NotAfter.Sub(h.Now) < caExpiryWarningPeriod {
		notes = append(notes,
			code.CAExpiring.Messagef("the cluster stops when the CA %s expires on %s. No renewal or upgrade replaces it, and backups "+
				`have the same one: see "Manual Rotation of CA Certificates" in Kubernetes' documentation`, ca.File,
				ca.NotAfter.UTC().Format(time.DateOnly)))
	}
	if h.Certificate != ca {
		notes = append(notes, v.certificateWarnings(h.Certificate, h.Now)...)
	}
	return append(notes, etcdWarnings(h.Etcd)...)
}

const noQuorumMessage = "etcd has no quorum: power on more than half of the control planes"

// These thresholds trigger warnings about etcd's quota usage and free disk space.
const (
	maxQuotaUsedPercent = 80
	minDiskFreePercent  = 10
	// ampleFreeQuotas is the free space, in multiples of the quota, that is enough on a disk of any size. It leaves
	// room for the database to reach its quota, and for the copies of a defragmentation and a snapshot.
	ampleFreeQuotas = 4
	// defaultEtcdQuota is the default of quota-backend-bytes.
	defaultEtcdQuota = 2 << 30
)

func etcdWarnings(e rendezvous.EtcdHealth) (notes []code.Message) {
	if e.Version != "" && !e.HasLeader {
		notes = append(notes, code.EtcdNoQuorum.Message(noQuorumMessage))
	}
	if len(e.Alarms) > 0 {
		notes = append(notes,
			code.EtcdAlarm.Message("etcd refuses writes until its alarm is cleared: docs/operate/troubleshooting.md has the steps"))
	} else if e.Quota > 0 && e.Size*100 > e.Quota*maxQuotaUsedPercent {
		note := "etcd uses " + FormatSize(e.Size) + " of " + FormatSize(e.Quota)
		if e.InUse > 0 {
			note += ", of which " + FormatSize(e.InUse) + " is data"
		}
		notes = append(notes, code.EtcdQuotaLow.Message(note+": run etcdctl defrag, delete objects, or raise quota-backend-bytes"))
	}
	if e.DiskFree*100 < e.DiskSize*minDiskFreePercent && e.DiskFree < ampleFreeQuotas*cmp.Or(e.Quota, defaultEtcdQuota) {
		notes = append(notes, code.EtcdDiskLow.Message("the disk of etcd has only "+formatDiskCell(e)+
			" free: delete files, or enlarge the disk"))
	}
	return notes
}
