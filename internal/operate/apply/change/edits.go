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

// edit is a part that the spec does not change, and that the machine does not have as the spec says.
type edit struct {
	Difference
	// place is what -overwrite takes, and what says how the machine differs.
	place, what string
}

const driftIsKept = ", and this drift is kept"

// settleEdits names each edit by hand, or takes it back if -overwrite names its place.
func (m *Machine) settleEdits() {
	var variables []string
	for _, key := range keysOf(m.LiveConf.assigned, m.Conf.assigned) {
		if part := "var:" + key; m.isSettled(part) && m.live(part) != m.Desired[part] && m.effectOf(part).Class == Applied {
			variables = append(variables, key)
		}
	}
	if len(variables) > 0 {
		m.warnOfDrift(strings.Join(variables, ", ") + " in " + plan.ConfFile + " was edited on the machine" + driftIsKept)
	}
	for _, e := range m.edits() {
		if m.choices.overwrites(e.place) {
			m.Differences = append(m.Differences, e.Difference)
		} else {
			m.warnOfDrift(e.what + driftIsKept + "; to revert it, add -overwrite " + shell.QuoteIfNeeded(e.place))
		}
	}
}

func (m *Machine) warnOfDrift(text string) {
	m.Warnings = append(m.Warnings, code.DriftKept.Message(text))
}

func (m *Machine) isSettled(key string) bool { return m.LastApplied[key] == m.Desired[key] }

func (m *Machine) edits() (all []edit) {
	for _, key := range keysOf(m.Desired) {
		if !m.isSettled(key) {
			continue
		}
		e := m.editOf(key)
		if e.what == "" {
			continue
		}
		e.Key = key
		e.Is = m.Desired[key]
		e.Effect = m.effectOf(key)
		switch {
		case e.Class == Applied && m.obstacle(e.Difference) == "":
			all = append(all, e)
		case e.Effect == volumeKeys:
			m.warnOfDrift(key + " " + otherVolumeKey)
		case e.Class == Applied, e.Class == NotApplied && m.isUsers(key):
			m.warnOfDrift(e.what + driftIsKept)
		}
	}
	return append(all, m.addedKeys()...)
}

// editOf returns an edit without a text if the machine has a part as planned, or if that cannot be seen.
func (m *Machine) editOf(key string) edit {
	if path.IsAbs(key) {
		return edit{Difference{Was: m.OnDisk[key]}, key, m.editOfFile(key)}
	}
	kind, name, _ := strings.Cut(key, ":")
	user, group, _ := strings.Cut(name, ":")
	differs := func(has, place, format string, args ...any) edit {
		return edit{Difference{Was: has}, place, fmt.Sprintf(format, args...)}
	}
	switch kind {
	case "user":
		if !m.HasUser(user) {
			return differs("", "/etc/passwd", "the user %s was deleted on the machine", user)
		}
	case "group":
		if m.getsUser(user) && !slices.Contains(strings.Fields(m.Observed["groups:"+user]), group) {
			return differs("", m.placeOfAccount(user, "/etc/group"), "%s was taken out of the group %s on the machine", user, group)
		}
	case "password":
		if m.getsUser(user) && m.live(key) != m.Desired[key] && m.hasHash(user) {
			return differs(m.live(key), m.placeOfAccount(user, "/etc/shadow"), "the password of %s was changed on the machine", user)
		}
	case "key":
		return m.editOfKey(key, user)
	case "unit":
		state := m.Observed.Word(key)
		isClear := slices.Contains([]string{"enabled", "disabled", "masked"}, state) && !strings.Contains(name, "@.")
		if isClear && state != m.Desired[key] {
			return differs(state, name, "%s was %s on the machine", name, state)
		}
	case "flag":
		hasSpaces := slices.ContainsFunc(strings.Fields(m.Desired[key]), func(word string) bool { return !strings.HasPrefix(word, "--") })
		if !hasSpaces && m.live(key) != m.Desired[key] {
			return differs(m.live(key), flagsFile, "--%s in %s was edited on the machine", name, flagsFile)
		}
	case "label", "taint":
		if m.marks != nil && m.marks[key] != m.Desired[key] && !isStartupTaint(key) {
			return differs(m.marks[key], OnTheNode.Name, "the %s %s was changed or removed on the Node", kind, name)
		}
	}
	return edit{}
}

// getsUser reports whether a user of the spec has an account after this run.
func (m *Machine) getsUser(user string) bool {
	return m.HasUser(user) || m.choices.overwrites("/etc/passwd")
}

// placeOfAccount lets a deleted user come back with all that the spec gives them.
func (m *Machine) placeOfAccount(user, place string) string {
	if !m.HasUser(user) {
		return "/etc/passwd"
	}
	return place
}

// hasHash reports whether the spec has a password of the form whose digest the machine tells.
func (m *Machine) hasHash(user string) bool {
	for _, u := range m.Plan.Config.Users {
		if u.Name == user {
			return strings.HasPrefix(u.PasswordHash, "$")
		}
	}
	return false
}

func (m *Machine) editOfFile(file string) string {
	has, planned := Describe(m.OnDisk[file]), Describe(m.Desired[file])
	isHardened := m.Conf.Text("HARDENING_SCRIPT") != "" && strings.HasPrefix(file, units+kubeletService) && has.Mode == "600"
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

func (m *Machine) editOfKey(key, user string) edit {
	planned, found := m.PlannedKey(key), m.KeysOf(key)
	differs := func(k Key) bool { return !m.plansLine(k) }
	switch i := slices.IndexFunc(found, differs); {
	case !m.getsUser(user), m.unreadKeys(user) != "", plan.ExtractPublicKey(planned.Line) == "":
	case len(found) == 0:
		return edit{place: m.placeOfAccount(user, m.keyFile(user)), what: fmt.Sprintf("the %s was removed on the machine", planned)}
	case i >= 0:
		return edit{Difference{Was: plan.ShortDigest(found[i].Line)}, found[i].File,
			fmt.Sprintf("the line of the %s was edited on the machine", planned)}
	}
	return edit{}
}

// plansLine reports whether the spec has a key with the same options and comment. cloud-init changes its spaces.
func (m *Machine) plansLine(k Key) bool {
	isSame := func(line string) bool { return slices.Equal(strings.Fields(line), strings.Fields(k.Line)) }
	return slices.ContainsFunc(m.Plan.Config.Users, func(u node.User) bool {
		return u.Name == k.User && slices.ContainsFunc(u.SSHAuthorizedKeys, isSame)
	})
}

// keyFile returns the name by which people decide about a user's keys.
func (m *Machine) keyFile(user string) string {
	for _, name := range keysOf(m.Observed) {
		if file, is := strings.CutPrefix(name, "keys:"+user+":"); is {
			return file
		}
	}
	return "~" + user + "/.ssh/authorized_keys"
}

// addedKeys returns the keys with which the spec's users can log in although no spec had them.
func (m *Machine) addedKeys() (all []edit) {
	for _, k := range m.Keys() {
		if m.isFromSnippet("key:" + plan.ExtractPublicKey(k.Line)) {
			continue
		}
		unknownKey := "stranger:" + strings.TrimPrefix(k.Fact, "key:")
		if m.Desired["user:"+k.User] != "" && m.Desired[k.Fact] == "" && m.LastApplied[k.Fact] == "" && m.LastApplied[unknownKey] == "" {
			removal := Difference{Key: unknownKey, Was: "y", Effect: Users}
			all = append(all, edit{removal, k.File, fmt.Sprintf("the %s was added on the machine", k)})
		}
	}
	return all
}

// unreadKeys says which file with a user's SSH keys cannot be read, and why. It is empty if all can.
func (m *Machine) unreadKeys(user string) string {
	for _, name := range keysOf(m.Observed) {
		if file, is := strings.CutPrefix(name, "unread:"+user+":"); is {
			why := m.Observed.Word(name)
			if why == "" {
				why = "no answer"
			}
			return fmt.Sprintf("%s cannot read %s (%s)", user, file, why)
		}
	}
	return ""
}

// settleUnreadKeys names each user of the spec, or of an earlier one, whose keys are unknown. Their keys stay in the
// record, so that a later run removes those that have left the spec.
func (m *Machine) settleUnreadKeys() {
	for _, key := range keysOf(m.LastApplied, m.Desired) {
		kind, name, _ := strings.Cut(key, ":")
		user, _, _ := strings.Cut(name, ":")
		if kind != "key" && kind != "stranger" {
			continue
		}
		if why := m.unreadKeys(user); why != "" {
			unread := code.SSHKeysUnreadable.Messagef("the SSH keys of %s, because %s: fix the owner and mode of that file and its "+
				"directories, or delete it",
				user, why)
			m.NotApplied = append(pick.Without(m.NotApplied, []code.Message{unread}), unread)
		}
	}
}

// waitsForKeys reports whether a difference is about a user's keys that cannot be read.
func (m *Machine) waitsForKeys(d Difference) bool {
	kind, name, _ := strings.Cut(d.Key, ":")
	user, _, _ := strings.Cut(name, ":")
	return (kind == "key" || kind == "stranger") && m.unreadKeys(user) != ""
}
