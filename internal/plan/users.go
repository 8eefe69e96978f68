package plan

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// sudoersFolder is where sudo looks for further rules.
const sudoersFolder = "/etc/sudoers.d/"

// addUsers plans who can log in. Rules of sudo are separate files, which both formats can write.
func (m *machine) addUsers() {
	var homes []string
	for _, u := range m.Users.Items {
		m.config.Users = append(m.config.Users, node.User{
			Name: u.Name.V, PasswordHash: u.Password(), SSHAuthorizedKeys: u.AuthorizedKeys(),
			Groups: m.planGroups(u), NoOwnGroup: m.groupTaken(u.Name.V), Shell: "/bin/bash", At: u.At,
		})
		if u.Sudo.Set {
			file := strings.ReplaceAll(u.Name.V, ".", ":") // sudo skips files with a dot in their names
			m.addFile(node.File{Path: sudoersFolder + "muster-" + file, Mode: 0o440,
				Contents: []byte(u.Name.V + " " + u.Sudo.V + "\n"), At: u.Sudo.At})
		}
		if u.Kubeconfig.V && m.IsControlPlane() && u.Name.V != "root" {
			homes = append(homes, u.Name.V)
		}
	}
	m.conf.setList("KUBECONFIG_USERS", homes)
	m.conf.setList("PASSWORD_USERS", m.passwordUsers())
}

// groupTaken reports whether a user gets no group of the same name, because the image has one. useradd would make no
// user then. The image's group is not used in its place: it may have rights, as admin has in sudoers. If only some
// images have the group, and a file needs it, the spec is taken to be for the others.
func (m *machine) groupTaken(user string) bool {
	needed := slices.ContainsFunc(m.Files.Items, func(f spec.File) bool { return strings.HasSuffix(f.Owner.V, ":"+user) })
	certain := slices.Contains(decode.Strings(m.profile.Groups), user)
	return user != "root" && (certain || (m.profile.MayHaveGroup(user) && !needed))
}

// planGroups returns the groups that useradd gives a user. It sees only /etc/group. So a group of the system that is
// listed elsewhere is copied there by a command, which also adds the user.
func (m *machine) planGroups(u spec.User) (groups []string) {
	all, local := decode.Strings(m.profile.Groups), decode.Strings(m.profile.LocalGroups)
	for _, group := range decode.Strings(u.Groups) {
		if len(local) == 0 || slices.Contains(local, group) || !slices.Contains(all, group) {
			groups = append(groups, group)
			continue
		}
		m.commandsBefore = append(m.commandsBefore, fmt.Sprintf("{ grep -q '^%[1]s:' /etc/group || getent group %[1]s >>/etc/group; } && "+
			"usermod --append --groups %[1]s %[2]s", group, u.Name.V))
	}
	return groups
}

// passwordUsers returns the users whose passwords cloud-init may have locked. On an installed machine, only
// the owner locks passwords.
func (m *machine) passwordUsers() []string {
	var names []string
	for _, u := range m.Users.Items {
		if u.Password() != "" && m.profile.Format.V == "cloud-init" && !m.IsInstalled() {
			names = append(names, u.Name.V)
		}
	}
	return names
}
