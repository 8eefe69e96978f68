package backup

import (
	"regexp"
	"time"
)

// These files are written by the boot configs of control planes. They are separate from the rendezvous configuration
// file, because earlier releases reject unknown keys in that file.
const (
	// SettingsPath is the file with the Settings. It is missing if the spec disables the backup timer, and on machines
	// set up by earlier releases.
	SettingsPath = "/etc/muster/rendezvous/backup.json"
	// RestoreMarkerPath is the file with the RestoreMarker. Only the boot configs from gen restore contain it.
	RestoreMarkerPath = "/etc/muster/rendezvous/restore.json"
)

// Settings configures the automatic backups of a control plane.
type Settings struct {
	// Recipient is the public key for which backups are encrypted.
	Recipient string `json:"recipient"`
	// EveryHours is the interval between backups. Keep is the number of backups to keep on the machine.
	EveryHours int `json:"everyHours"`
	Keep       int `json:"keep"`
	// Command is a bash command that copies a backup off the machine. {} stands for the backup's path.
	Command string `json:"command,omitempty"`
}

// placeholderPattern matches the {} placeholder in Command. It also matches a whole find action, such as -exec, so
// that find's {} is not replaced.
var placeholderPattern = regexp.MustCompile(`\s-(exec|execdir|ok|okdir)\s(?s:.*?)(\\;|';'|";"|\{\}['"]?\s+\+)|\{\}`)

// CommandFor returns Command with {} replaced by path. The path is not quoted, because the command may already quote
// {}. No quoting is needed, because the path is built from the cluster and node names, never from the directory's
// contents.
func (s Settings) CommandFor(path string) string {
	return placeholderPattern.ReplaceAllStringFunc(s.Command, func(found string) string {
		if found == "{}" {
			return path
		}
		return found
	})
}

// RestoreMarker makes a blank control plane wait for a specific backup, instead of creating an empty cluster.
type RestoreMarker struct {
	// SHA256 and Size identify the backup file.
	SHA256 string `json:"sha256"`
	Size   int64  `json:"size"`
	// Began is the Unix time at which the restore started. It distinguishes the restored cluster from the lost
	// cluster, and from other restores.
	Began int64 `json:"began"`
	// PeerURL is the URL at which other etcd members reach this machine. It differs for each control plane.
	PeerURL string `json:"peerURL"`
	// Encryption holds the backup's Flag, and the host Path that the spec maps the flag to. The backup's encryption
	// configuration is written only to this Path.
	Encryption Encryption `json:"encryption,omitzero"`
}

// Time returns Began as a time.Time.
func (m RestoreMarker) Time() time.Time { return time.Unix(m.Began, 0) }
