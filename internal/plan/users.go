package plan

import (
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// sudoersFolder is where sudo looks for further rules.
const sudoersFolder = "/etc/sudoers.d/"

// addUsers plans who can log in. Rules of sudo are separate files, which both formats can write.
func (m *machine) addUsers() {
	var homes []string
	for _, u := range m.Users.Items {
		m.config.Users = append(m.config.Users, node.User{
			Name: u.Name.V, PasswordHash: u.Password(), SSHAuthorizedKeys: decode.Strings(u.SSHAuthorizedKeys),
			Groups: decode.Strings(u.Groups), Shell: "/bin/bash", At: u.At,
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

// passwordUsers returns the users whose passwords cloud-init may have locked.
func (m *machine) passwordUsers() []string {
	var names []string
	for _, u := range m.Users.Items {
		if u.Password() != "" && m.profile.Format.V == "cloud-init" {
			names = append(names, u.Name.V)
		}
	}
	return names
}
