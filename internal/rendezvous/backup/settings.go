package backup

import (
	"regexp"
	"time"
)

// Files in the documents of control planes. They are not a part of the rendezvous' configuration, because programs of
// earlier releases refuse unknown keys there.
const (
	// SettingsPath has the Settings. It is missing if the spec switches the timer off, and on machines of earlier releases.
	SettingsPath = "/etc/muster/rendezvous/backup.json"
	// RestoreMarkerPath has the Mark. Only gen restore writes documents with it.
	RestoreMarkerPath = "/etc/muster/rendezvous/restore.json"
)

// Settings say how a control plane makes backups by itself.
type Settings struct {
	// Recipient is the public key for which backups are encrypted.
	Recipient string `json:"recipient"`
	// EveryHours is the time between two backups, and Keep the number of those that stay on the machine.
	EveryHours int `json:"everyHours"`
	Keep       int `json:"keep"`
	// Command is a command of bash that copies a backup off the machine. {} stands for the file.
	Command string `json:"command,omitempty"`
}

// placeholderPattern matches {}, and as a whole the action of find that has a {} of its own.
var placeholderPattern = regexp.MustCompile(`\s-(exec|execdir|ok|okdir)\s(?s:.*?)(\\;|';'|";"|\{\}['"]?\s+\+)|\{\}`)

// CommandFor returns the Command for one backup. The path gets no quotes, because the command may have its own around
// {}. It needs none: it is made of the names of the cluster and of the node, never of what is in the folder.
func (s Settings) CommandFor(path string) string {
	return placeholderPattern.ReplaceAllStringFunc(s.Command, func(found string) string {
		if found == "{}" {
			return path
		}
		return found
	})
}

// RestoreMarker makes a blank control plane wait for one backup. Such a machine never makes an empty cluster.
type RestoreMarker struct {
	// SHA256 and Size are those of the backup's file.
	SHA256 string `json:"sha256"`
	Size   int64  `json:"size"`
	// Began is the time at which the restore began, in seconds since 1970. It tells the restored cluster from the lost
	// one, and from those of other restores.
	Began int64 `json:"began"`
	// PeerURL is where other members reach this machine's etcd. It differs from one document to the next.
	PeerURL string `json:"peerURL"`
	// Encryption has the backup's Flag, and the Path that the spec gives this flag on the machine. The backup's file of
	// encryption at rest is written there, and nowhere else.
	Encryption Encryption `json:"encryption,omitzero"`
}

// Time returns Began as a time.
func (m RestoreMarker) Time() time.Time { return time.Unix(m.Began, 0) }
