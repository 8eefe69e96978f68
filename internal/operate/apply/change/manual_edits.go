package change

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/node"
	"muster/internal/plan"
)

// manualEdit is drift: a file or setting that is unchanged in the spec, but differs on the machine.
type manualEdit struct {
	Difference
	// overwriteName is the argument of -overwrite that reverts the edit. description explains how the machine differs.
	overwriteName, description string
}

const driftKeptSuffix = ", and this drift is kept"

// resolveManualEdits warns about each manual edit, or plans to revert the edit if -overwrite names it.
func (m *MachineDiff) resolveManualEdits() {
	var variables []string
	for _, key := range sortedKeys(m.LiveConf.assigned, m.Conf.assigned) {
		if part := "var:" + key; m.isUnchangedInSpec(part) && m.liveValue(part) != m.Desired[part] && m.classify(part).Class == Applied {
			variables = append(variables, key)
		}
	}
	if len(variables) > 0 {
		m.warnAboutDrift(strings.Join(variables, ", ") + " in " + plan.ConfFile + " was edited on the machine" + driftKeptSuffix)
	}
	for _, e := range m.findManualEdits() {
		if m.choices.overwrites(e.overwriteName) {
			m.Differences = append(m.Differences, e.Difference)
		} else {
			m.warnAboutDrift(e.description + driftKeptSuffix + "; to revert it, add -overwrite " + shell.QuoteIfNeeded(e.overwriteName))
		}
	}
}

func (m *MachineDiff) warnAboutDrift(text string) {
	m.Warnings = append(m.Warnings, code.DriftKept.Message(text))
}

func (m *MachineDiff) isUnchangedInSpec(key string) bool { return m.LastApplied[key] == m.Desired[key] }

func (m *MachineDiff) findManualEdits() (all []manualEdit) {
	for _, key := range sortedKeys(m.Desired) {
		if !m.isUnchangedInSpec(key) {
			continue
		}
		e := m.findManualEdit(key)
		if e.description == "" {
			continue
		}
		e.Key = key
		e.New = m.Desired[key]
		e.Effect = m.classify(key)
		switch {
		case e.Class == Applied && m.findObstacle(e.Difference) == nil:
			all = append(all, e)
		case e.Effect == effectVolumeKeys:
			m.warnAboutDrift(key + " " + volumeKeyMismatchWarning)
		case e.Class == Applied, e.Class == NotApplied && m.isUserFile(key):
			m.warnAboutDrift(e.description + driftKeptSuffix)
		}
	}
	return append(all, m.findAddedSSHKeys()...)
}

// findManualEdit compares one record key with the machine. The result has an empty description if the machine matches
// the spec, or if gen cannot tell.
func (m *MachineDiff) findManualEdit(key string) manualEdit {
	if path.IsAbs(key) {
		return manualEdit{Difference{Old: m.OnDisk[key]}, key, m.describeFileDrift(key)}
	}
	kind, name, _ := strings.Cut(key, ":")
	user, group, _ := strings.Cut(name, ":")
	differs := func(has, place, format string, args ...any) manualEdit {
		return manualEdit{Difference{Old: has}, place, fmt.Sprintf(format, args...)}
	}
	switch kind {
	case "user":
		if !m.HasUser(user) {
			return differs("", "/etc/passwd", "the user %s was deleted on the machine", user)
		}
	case "group":
		if m.willHaveUser(user) && !slices.Contains(strings.Fields(m.Observed["groups:"+user]), group) {
			return differs("", m.accountOverwriteName(user, "/etc/group"), "%s was taken out of the group %s on the machine", user, group)
		}
	case "password":
		if m.willHaveUser(user) && m.liveValue(key) != m.Desired[key] && m.hasPasswordHash(user) {
			return differs(m.liveValue(key), m.accountOverwriteName(user, "/etc/shadow"), "the password of %s was changed on the machine",
				user)
		}
	case "key":
		return m.findSSHKeyEdit(key, user)
	case "unit":
		state := m.Observed.TrimmedValue(key)
		isClear := slices.Contains([]string{"enabled", "disabled", "masked"}, state) && !strings.Contains(name, "@.")
		if isClear && state != m.Desired[key] {
			return differs(state, name, "%s was %s on the machine", name, state)
		}
	case "flag":
		hasSpaces := slices.ContainsFunc(strings.Fields(m.Desired[key]), func(word string) bool { return !strings.HasPrefix(word, "--") })
		if !hasSpaces && m.liveValue(key) != m.Desired[key] {
			return differs(m.liveValue(key), kubeletFlagsFile, "--%s in %s was edited on the machine", name, kubeletFlagsFile)
		}
	case "label", "taint":
		if m.liveLabelsAndTaints != nil && m.liveLabelsAndTaints[key] != m.Desired[key] && !isStartupTaint(key) {
			return differs(m.liveLabelsAndTaints[key], EffectLabelsAndTaints.Name, "the %s %s was changed or removed on the Node", kind,
				name)
		}
	}
	return manualEdit{}
}

// willHaveUser reports whether a user of the spec will have an account after this run.
func (m *MachineDiff) willHaveUser(user string) bool {
	return m.HasUser(user) || m.choices.overwrites("/etc/passwd")
}

// accountOverwriteName returns the -overwrite argument for an edit of a user's account. For a deleted user it is
// always /etc/passwd, so that one flag restores the user with their groups, password and keys.
func (m *MachineDiff) accountOverwriteName(user, place string) string {
	if !m.HasUser(user) {
		return "/etc/passwd"
	}
	return place
}

// hasPasswordHash reports whether the spec gives a user a password hash that begins with "$". The machine reports a
// digest only for such hashes.
func (m *MachineDiff) hasPasswordHash(user string) bool {
	for _, u := range m.Plan.Config.Users {
		if u.Name == user {
			return strings.HasPrefix(u.PasswordHash, "$")
		}
	}
	return false
}

func (m *MachineDiff) describeFileDrift(file string) string {
	has, planned := ParseFileMetadata(m.OnDisk[file]), ParseFileMetadata(m.Desired[file])
	isHardened := m.Conf.Text("HARDENING_SCRIPT") != "" && strings.HasPrefix(file, unitDir+kubeletService) && has.Mode == "600"
	switch {
	case has.Digest == "":
		return file + " was deleted on the machine"
	case has.Digest != planned.Digest:
		return file + " was edited on the machine"
	case has.Mode != planned.Mode && !isHardened:
		return fmt.Sprintf("%s was given the mode %s instead of %s on the machine", file, has.Mode, planned.Mode)
	case has.Owner != planned.Owner:
		return fmt.Sprintf("%s was given the owner %s instead of %s on the machine", file, has.Owner, planned.Owner)
	}
	return ""
}

func (m *MachineDiff) findSSHKeyEdit(key, user string) manualEdit {
	planned, found := m.PlannedSSHKey(key), m.SSHKeysFor(key)
	differs := func(k SSHKey) bool { return !m.isSSHKeyLinePlanned(k) }
	switch i := slices.IndexFunc(found, differs); {
	case !m.willHaveUser(user), m.describeUnreadableSSHKeys(user) != "", plan.ExtractPublicKey(planned.Line) == "":
	case len(found) == 0:
		return manualEdit{overwriteName: m.accountOverwriteName(user, m.authorizedKeysFile(user)),
			description: fmt.Sprintf("the %s was removed on the machine", planned)}
	case i >= 0:
		return manualEdit{Difference{Old: plan.ShortDigest(found[i].Line)}, found[i].File,
			fmt.Sprintf("the line of the %s was edited on the machine", planned)}
	}
	return manualEdit{}
}

// isSSHKeyLinePlanned reports whether the spec has the same SSH key, with the same options and comment. It ignores
// whitespace, which cloud-init changes.
func (m *MachineDiff) isSSHKeyLinePlanned(k SSHKey) bool {
	isSame := func(line string) bool { return slices.Equal(strings.Fields(line), strings.Fields(k.Line)) }
	return slices.ContainsFunc(m.Plan.Config.Users, func(u node.User) bool {
		return u.Name == k.User && slices.ContainsFunc(u.SSHAuthorizedKeys, isSame)
	})
}

// authorizedKeysFile returns the path of a user's authorized_keys file, which is also the argument for -overwrite and
// -keep.
func (m *MachineDiff) authorizedKeysFile(user string) string {
	for _, name := range sortedKeys(m.Observed) {
		if file, is := strings.CutPrefix(name, "keys:"+user+":"); is {
			return file
		}
	}
	return "~" + user + "/.ssh/authorized_keys"
}

// findAddedSSHKeys returns the SSH keys that were added manually to the accounts of the spec's users.
func (m *MachineDiff) findAddedSSHKeys() (all []manualEdit) {
	for _, k := range m.SSHKeys() {
		if m.isFromSnippet("key:" + plan.ExtractPublicKey(k.Line)) {
			continue
		}
		unknownKey := "stranger:" + strings.TrimPrefix(k.RecordKey, "key:")
		if m.Desired["user:"+k.User] != "" && m.Desired[k.RecordKey] == "" && m.LastApplied[k.RecordKey] == "" &&
			m.LastApplied[unknownKey] == "" {
			removal := Difference{Key: unknownKey, Old: "y", Effect: EffectUsers}
			all = append(all, manualEdit{removal, k.File, fmt.Sprintf("the %s was added on the machine", k)})
		}
	}
	return all
}

// describeUnreadableSSHKeys explains which authorized_keys file of a user cannot be read, and why. It returns "" if
// all are readable.
func (m *MachineDiff) describeUnreadableSSHKeys(user string) string {
	for _, name := range sortedKeys(m.Observed) {
		if file, is := strings.CutPrefix(name, "unread:"+user+":"); is {
			why := m.Observed.TrimmedValue(name)
			if why == "" {
				why = "no answer"
			}
			return fmt.Sprintf("%s cannot read %s (%s)", user, file, why)
		}
	}
	return ""
}

// reportUnreadableSSHKeys reports each current or former user of the spec whose SSH keys cannot be read. The keys stay
// in the record, so that a later run can delete the ones that were removed from the spec.
func (m *MachineDiff) reportUnreadableSSHKeys() {
	for _, key := range sortedKeys(m.LastApplied, m.Desired) {
		kind, name, _ := strings.Cut(key, ":")
		user, _, _ := strings.Cut(name, ":")
		if kind != "key" && kind != "stranger" {
			continue
		}
		if why := m.describeUnreadableSSHKeys(user); why != "" {
			unread := code.SSHKeysUnreadable.Messagef("the SSH keys of %s, because %s: fix the owner and mode of that file and its "+
				"directories, or delete it",
				user, why)
			m.NotApplied = append(pick.Without(m.NotApplied, []code.Message{unread}), unread)
		}
	}
}

// involvesUnreadableSSHKeys reports whether a difference concerns an SSH key of a user whose authorized_keys cannot be
// read.
func (m *MachineDiff) involvesUnreadableSSHKeys(d Difference) bool {
	kind, name, _ := strings.Cut(d.Key, ":")
	user, _, _ := strings.Cut(name, ":")
	return (kind == "key" || kind == "stranger") && m.describeUnreadableSSHKeys(user) != ""
}
