package change

import (
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/plan"
)

// On an installed machine, an account may have had one of the spec's SSH keys or groups before Muster. It keeps these
// when it is removed from the spec, because they may be the owner's only way to log in and to become root.

// InstallLedgerFile lists what install.sh has added to a machine. Only installed machines have it.
const InstallLedgerFile = "/var/lib/muster/install/ledger"

// addedPrefix, followed by the record key of an SSH key or group, records that gen apply has added it to an installed
// machine. Such a record key has no effect, so it causes no difference.
const addedPrefix = "added:"

func (m *MachineDiff) isInstalled() bool { return m.Observed[InstallLedgerFile] != "" }

// RecordAddedAccess notes in a record whether a difference gives an account an SSH key or group that it lacks.
func (m *MachineDiff) RecordAddedAccess(record Record, d Difference) {
	kind, name, _ := strings.Cut(d.Key, ":")
	user, group, _ := strings.Cut(name, ":")
	switch {
	case !m.isInstalled():
	case d.New == "":
		delete(record, addedPrefix+d.Key)
	case kind == "key" && len(m.SSHKeysFor(d.Key)) == 0, kind == "group" && !m.isInGroup(user, group):
		record[addedPrefix+d.Key] = "y"
	}
}

func (m *MachineDiff) isInGroup(user, group string) bool {
	return slices.Contains(strings.Fields(m.Observed["groups:"+user]), group)
}

// keepOwnersAccess takes the SSH keys and groups that Muster has not added to a removed user out of the record, so
// that the run leaves them alone. The keys then count as keys of unknown origin.
func (m *MachineDiff) keepOwnersAccess() {
	if !m.isInstalled() {
		return
	}
	isOwners := func(user, recordKey, ledgerEntry string) bool {
		return m.Desired["user:"+user] == "" && m.LastApplied[recordKey] != "" && m.LastApplied[addedPrefix+recordKey] == "" &&
			!m.Observed.HasLine(InstallLedgerFile, ledgerEntry)
	}
	for _, k := range m.SSHKeys() {
		if isOwners(k.User, k.RecordKey, "key "+k.User+" "+plan.ExtractPublicKey(k.Line)) {
			delete(m.LastApplied, k.RecordKey)
			m.LastApplied["stranger:"+strings.TrimPrefix(k.RecordKey, "key:")] = "y"
		}
	}
	for _, key := range sortedKeys(m.LastApplied) {
		kind, name, _ := strings.Cut(key, ":")
		user, group, _ := strings.Cut(name, ":")
		if kind == "group" && m.isInGroup(user, group) && isOwners(user, key, "group "+user+" "+group) {
			delete(m.LastApplied, key)
			m.Warnings = append(m.Warnings, code.Leftover.Messagef(
				"%s stays in the group %s, because Muster has no record of adding them: gpasswd -d %[1]s %[2]s removes them", user, group))
		}
	}
}

// fileWithOwnersKeyOptions returns the authorized_keys file in which a difference would replace options that the owner
// has given an SSH key, such as from= or command=. It returns "" if there is none.
func (m *MachineDiff) fileWithOwnersKeyOptions(d Difference) string {
	if !m.isInstalled() || !strings.HasPrefix(d.Key, "key:") || d.New == "" {
		return ""
	}
	planned := sshKeyOptions(m.PlannedSSHKey(d.Key).Line)
	for _, k := range m.SSHKeysFor(d.Key) {
		options := sshKeyOptions(k.Line)
		if options != unrestricted && options != planned && plan.ShortDigest(k.Line) != d.Old {
			return k.File
		}
	}
	return ""
}
