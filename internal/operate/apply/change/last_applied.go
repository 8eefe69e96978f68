package change

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/plan"
)

// recordFormatVersion marks the records that gen apply has written. The record of a first boot has no version, and
// lacks the entries that can be derived from the machine's files.
const recordFormatVersion = "1"

// loadLastApplied sets LastApplied from the machine's record. If there is no record, or only the partial one that the
// first boot writes, it derives the remaining entries from the machine's files.
func (m *MachineDiff) loadLastApplied() error {
	record, damaged := parseRecord(m.Observed[RecordFile])
	if format := record["format"]; format != recordFormatVersion && format != "" {
		return fmt.Errorf("%s is of a newer gen: use that one", RecordFile)
	}
	first, err := base64.StdEncoding.DecodeString(record["conf"])
	if damaged || err != nil {
		return fmt.Errorf("%s is damaged: delete it, and gen apply writes a new one", RecordFile)
	}
	m.LastApplied = record
	m.LacksRecord = len(record) == 0
	if record["format"] == recordFormatVersion {
		return nil
	}
	conf, err := ParseNodeConf(cmp.Or(string(first), m.Observed[plan.ConfFile]))
	if err != nil {
		return err
	}
	delete(m.LastApplied, "conf")
	m.LastApplied["format"] = recordFormatVersion
	if m.LacksRecord {
		m.inferLastApplied()
	} else {
		m.LastApplied[nodeCopyKey] = nodeCopyMissing
	}
	m.LastApplied.addNodeConf(conf)
	file, kind := m.Observed.registrationConfig()
	m.LastApplied.addRegistration(decode.Free{V: FindYAMLDocument([]byte(m.Observed[file]), kind)})
	m.LastApplied["rendezvousPorts"] = m.Desired["rendezvousPorts"] // fallback for a machine whose rendezvous was removed
	m.LastApplied.addRendezvousPorts([]byte(m.Observed[rendezvousConfigFile]))
	return nil
}

// inferLastApplied reconstructs LastApplied for a machine that has no record. It cannot find files that an earlier
// spec has written and the current spec lacks, except for Muster's sudoers files.
func (m *MachineDiff) inferLastApplied() {
	for key, wanted := range m.entries {
		kind, name, _ := strings.Cut(key, ":")
		switch {
		case path.IsAbs(key):
			m.LastApplied[key] = m.OnDisk[key]
			if e := m.classify(key); ParseFileMetadata(m.OnDisk[key]).Digest == ParseFileMetadata(wanted).Digest ||
				(e.Name == "network" && !m.isUserFile(key)) {
				m.LastApplied[key] = wanted
			}
		case kind == "unit":
			m.LastApplied[key] = wanted
			if state := m.Observed.TrimmedValue(key); slices.Contains([]string{"", "not-found", "enabled", "disabled", "masked"}, state) {
				m.LastApplied[key] = strings.TrimPrefix(state, "not-found")
			}
		case key == plan.FirewallFactsKey: // the machine's table may differ from the planned one
		case kind == "user" && m.HasUser(name), name == "":
			m.LastApplied[key] = wanted
		case kind == "group":
			user, group, _ := strings.Cut(name, ":")
			if slices.Contains(strings.Fields(m.Observed["groups:"+user]), group) {
				m.LastApplied[key] = wanted
			}
		case kind == "password":
			m.LastApplied[key] = m.liveValue(key)
		}
	}
	for _, k := range m.SSHKeys() {
		if m.entries[k.RecordKey] != "" {
			m.LastApplied[k.RecordKey] = plan.ShortDigest(k.Line)
		} else {
			m.LastApplied["stranger:"+strings.TrimPrefix(k.RecordKey, "key:")] = "y"
		}
	}
	m.inferFormerUsers()
	if had := m.OnDisk[plan.SnippetsFile]; had != "" {
		m.LastApplied[plan.SnippetsFile] = had
	}
	ran := slices.Concat(m.LiveConf.List("COMMANDS_BEFORE_MOUNTS"), m.LiveConf.List("COMMANDS_BEFORE"), m.LiveConf.List("COMMANDS_AFTER"))
	if len(pick.Without(m.Plan.Target.Commands.Texts(), ran)) > 0 {
		m.LastApplied["commands"] = "other"
	}
	if m.Firewall().hasAllowList() {
		m.LastApplied[firewallModeKey] = "ports"
	}
	for _, file := range plan.FirewallFiles() {
		if m.OnDisk[file] != "" && m.entries[file] == "" {
			m.LastApplied[file] = m.OnDisk[file]
		}
	}
}

// inferFormerUsers adds the users of an earlier spec to LastApplied. It finds them in node.conf and in Muster's
// sudoers files.
func (m *MachineDiff) inferFormerUsers() {
	users := slices.Concat(m.LiveConf.List("PASSWORD_USERS"), m.LiveConf.List("KUBECONFIG_USERS"))
	for file, value := range m.OnDisk {
		if name, is := strings.CutPrefix(file, "/etc/sudoers.d/muster-"); is && m.entries[file] == "" {
			m.LastApplied[file] = value
			users = append(users, strings.ReplaceAll(name, ":", "."))
		}
	}
	for _, user := range users {
		if m.HasUser(user) {
			m.LastApplied["user:"+user] = "y"
		}
	}
	for _, user := range m.LiveConf.List("PASSWORD_USERS") {
		if live := m.liveValue("password:" + user); live != "" {
			m.LastApplied["password:"+user] = live
		}
	}
}

// HasOwnPassword reports whether a user's password differs from the one that the spec has set, whose digest is applied.
func (m *MachineDiff) HasOwnPassword(user, applied string) bool {
	live := m.liveValue("password:" + user)
	return live != "" && live != applied
}

// recordRemovedUsersSSHKeys records the SSH keys with which a user who was removed from the spec can still log in.
// Every later run then reports these keys.
func (m *MachineDiff) recordRemovedUsersSSHKeys() {
	for _, k := range m.SSHKeys() {
		if m.LastApplied["user:"+k.User] != "" && m.Desired["user:"+k.User] == "" && m.LastApplied[k.RecordKey] == "" {
			m.LastApplied["stranger:"+strings.TrimPrefix(k.RecordKey, "key:")] = "y"
		}
	}
}

// HasUser reports whether the machine has an account with this name. System accounts do not count.
func (m *MachineDiff) HasUser(name string) bool {
	_, has := m.Observed["groups:"+name]
	return has
}

// SSHKey is one line of an authorized_keys file on a machine.
type SSHKey struct{ User, File, Line, RecordKey string }

// disabledLoginPattern matches the copy of the cloud's SSH key that cloud-init writes for root. It only prints a hint.
// Source: DISABLE_USER_OPTS in cloud-init's ssh_util.py.
var disabledLoginPattern = regexp.MustCompile(`^no-port-forwarding,no-agent-forwarding,no-X11-forwarding,` +
	`command="echo 'Please login as the user [\w\\". -]+';echo;sleep 10(;exit 142)?" `)

func (k SSHKey) allowsLogin() bool { return !disabledLoginPattern.MatchString(k.Line) }

// SSHKeys returns the authorized SSH keys of all users of the machine.
func (m *MachineDiff) SSHKeys() (all []SSHKey) {
	for _, name := range sortedKeys(m.Observed) {
		rest, is := strings.CutPrefix(name, "keys:")
		if !is {
			continue
		}
		user, file, _ := strings.Cut(rest, ":")
		for line := range strings.Lines(m.Observed[name]) {
			if line = strings.TrimSpace(line); plan.ExtractPublicKey(line) != "" && line[0] != '#' {
				all = append(all, SSHKey{user, file, line, plan.SSHKeyFactName(user, line)})
			}
		}
	}
	return all
}

// String identifies an SSH key by its last characters, its comment and its user.
func (k SSHKey) String() string {
	key := plan.ExtractPublicKey(k.Line)
	_, comment, _ := strings.Cut(k.Line, key)
	return fmt.Sprintf("SSH key ...%s%s of %s", key[max(len(key)-8, 0):], comment, k.User)
}

// SSHKeysFor returns the machine's authorized_keys lines that match a record key with the prefix "key:" or
// "stranger:".
func (m *MachineDiff) SSHKeysFor(part string) []SSHKey {
	_, name, _ := strings.Cut(part, ":")
	return slices.DeleteFunc(m.SSHKeys(), func(k SSHKey) bool { return k.RecordKey != "key:"+name })
}

// PlannedSSHKey returns the spec's authorized_keys line for a record key with the prefix "key:".
func (w *DesiredState) PlannedSSHKey(part string) SSHKey {
	for _, u := range w.Plan.Config.Users {
		for _, line := range slices.Backward(u.SSHAuthorizedKeys) {
			if plan.SSHKeyFactName(u.Name, line) == part {
				return SSHKey{User: u.Name, Line: strings.TrimSpace(line), RecordKey: part}
			}
		}
	}
	return SSHKey{}
}
