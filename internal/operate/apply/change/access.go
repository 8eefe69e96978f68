package change

import (
	"path"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/plan"
)

// Access is one way to log in to a machine, or to gain privileges on it. The script removed-access.sh derives
// the same Name and Variant at a first boot.
type Access struct {
	// Name is the argument of -overwrite that allows a run to give the access back. It contains no secret.
	Name string
	// Variant tells apart the passwords, the sudo rules or the SSH key options that have the same Name. It is derived
	// from a secret for a password. In a removal, it is empty if the access ends in all its variants. A changed sudo
	// rule counts as removed, because gen cannot tell which of two rules grants more.
	Variant string
	// Title is the display name.
	Title string
	// recordKey is the record key that grants the access.
	recordKey string
}

const (
	sudoersPrefix      = "/etc/sudoers.d/muster-"
	kubeconfigUsersKey = "var:KUBECONFIG_USERS"
	// unrestricted is the Variant of an SSH key without options, and of an access that has no variants.
	unrestricted = "unrestricted"
)

// AnyVariant returns the access in the form that stands for all its variants.
func (a Access) AnyVariant() Access {
	a.Variant = ""
	return a
}

func (a Access) covers(other Access) bool {
	return a.Name == other.Name && (a.Variant == "" || a.Variant == other.Variant)
}

// accessIn returns the access that a value of a record key grants. sshKey is the line of authorized_keys, if the
// record key is that of an SSH key.
func accessIn(key, value string, sshKey SSHKey) (all []Access) {
	if value == "" {
		return nil
	}
	kind, name, _ := strings.Cut(key, ":")
	add := func(name, variant, title string) { all = append(all, Access{name, variant, title, key}) }
	switch {
	case kind == "key", kind == "stranger":
		key = "key:" + name
		add(key, sshKeyOptions(sshKey.Line), "the "+sshKey.String())
	case kind == "user":
		add(key, unrestricted, "the user "+name)
	case kind == "password":
		add(key, value, "a former password of "+name)
	case kind == "group":
		add(key, unrestricted, strings.Replace(name, ":", " in the group ", 1))
	case key == kubeconfigUsersKey:
		for _, user := range ParseBashValues(value) {
			add("kubeconfig:"+user, unrestricted, "the kubeconfig of "+user)
		}
	case strings.HasPrefix(key, sudoersPrefix):
		user := strings.ReplaceAll(strings.TrimPrefix(key, sudoersPrefix), ":", ".")
		add("sudo:"+user, ParseFileMetadata(value).Digest, "a former sudo rule of "+user)
	case path.Dir(key) == path.Dir(sudoersPrefix), path.IsAbs(key) && strings.Contains(key, "/authorized_keys"):
		add(key, unrestricted, "the file "+key) // an edit of such a file may just as well remove a line
	}
	return all
}

// sshKeyOptions returns the options that restrict a line of authorized_keys, such as from= and command=.
func sshKeyOptions(line string) string {
	words := strings.Fields(line)
	keyType := slices.Index(words, plan.ExtractPublicKey(line)) - 1
	if keyType <= 0 {
		return unrestricted
	}
	return strings.Join(words[:keyType], " ")
}

// plannedAccess returns the access that the spec grants with a record key. A locked password grants none.
func (w *DesiredState) plannedAccess(key string) []Access {
	for _, u := range w.Plan.Config.Users {
		if key == "password:"+u.Name && strings.IndexAny(u.PasswordHash, "!*") == 0 {
			return nil
		}
	}
	return accessIn(key, w.entries[key], w.PlannedSSHKey(key))
}

// currentAccess returns the access that the machine has before a difference is applied.
func (m *MachineDiff) currentAccess(d Difference) []Access {
	var sshKey SSHKey
	if d.Effect == EffectUsers {
		if found := m.SSHKeysFor(d.Key); len(found) > 0 {
			sshKey = found[0]
		}
	}
	return accessIn(d.Key, d.Old, sshKey)
}

// Grants reports whether the spec gives an access to this node or pool.
func (w *DesiredState) Grants(a Access) bool {
	return slices.ContainsFunc(w.plannedAccess(a.recordKey), a.covers)
}

// AllAccess returns all access that the spec gives to this node or pool.
func (w *DesiredState) AllAccess() (all []Access) {
	for _, key := range sortedKeys(w.entries) {
		all = append(all, w.plannedAccess(key)...)
	}
	return all
}

// Access returns the access that an SSH key grants.
func (k SSHKey) Access() Access { return accessIn(k.RecordKey, "y", k)[0] }

// UnknownSSHKeys returns the SSH keys of unknown origin that stay on the machine, and that -keep has not accepted.
func (m *MachineDiff) UnknownSSHKeys() []SSHKey {
	return pick.Where(m.SSHKeys(), func(k SSHKey) bool {
		stranger := "stranger:" + strings.TrimPrefix(k.RecordKey, "key:")
		return m.LastApplied[stranger] != "" && !m.ChangesKey(stranger)
	})
}

// GrantedAccess returns the access that the machine gains through a difference.
func (m *MachineDiff) GrantedAccess(d Difference) []Access {
	if d.New == "" {
		return nil
	}
	before := m.currentAccess(d)
	return pick.Where(m.plannedAccess(d.Key), func(a Access) bool { return !slices.ContainsFunc(before, a.covers) })
}

// RemovedAccess returns the access that the machine loses through a difference.
func (m *MachineDiff) RemovedAccess(d Difference) (removed []Access) {
	var after []Access
	if d.New != "" {
		after = m.plannedAccess(d.Key)
	}
	for _, a := range m.currentAccess(d) {
		i := slices.IndexFunc(after, a.AnyVariant().covers)
		switch {
		case i >= 0 && (after[i].Variant == a.Variant || after[i].Variant == unrestricted):
		case i >= 0, strings.HasPrefix(a.Name, "password:"): // a new password is not the one that was removed
			removed = append(removed, a)
		default:
			removed = append(removed, a.AnyVariant())
		}
	}
	return removed
}
