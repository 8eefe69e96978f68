package advice

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

var sshAccessRules = []func(*checker, plan.Machine){ruleSSHAdmitsUsers}

const sshdConfig = "/etc/ssh/sshd_config"

// Sources: sshd_config(5), and allowed_user in auth.c of OpenSSH 9.2. Keywords ignore letter case, and names do not.
var (
	sshdLine = regexp.MustCompile(`^(\w+)[ \t=]+(.*?)(?:[ \t]#.*)?$`)
	// accessInCommand finds a setting in commands such as echo 'AllowUsers deploy' >>FILE.
	accessInCommand = regexp.MustCompile(`(?i)((?:allow|deny)(?:users|groups))[ \t=]+([^'"\n>|;/\\]+)`)
)

// accessList has the patterns of all lines with one keyword, such as AllowUsers, and the place of the first line.
type accessList struct {
	patterns []string
	at       problem.At
}

// sshAccess has the lists by their keywords, in lower case.
type sshAccess map[string]*accessList

// Rule: AllowUsers, AllowGroups, DenyUsers and DenyGroups of the SSH server lock out no user of the spec (a notice).
func ruleSSHAdmitsUsers(c *checker, m plan.Machine) {
	access := sshAccessOf(m)
	for _, setting := range []struct{ keyword, instead string }{
		{"DenyUsers", "remove the user from that setting"},
		{"AllowUsers", "add the user to that setting, with a space between names"},
		{"DenyGroups", "remove the group from that setting, or from users[].groups"},
		{"AllowGroups", "add one of its groups to users[].groups"},
	} {
		keyword := strings.ToLower(setting.keyword)
		list := access[keyword]
		if list == nil {
			continue
		}
		var names []string
		for _, user := range m.Config.Users {
			canLogIn := len(user.SSHAuthorizedKeys) > 0 || user.PasswordHash != ""
			if canLogIn && list.locksOut(keyword, user, m) {
				names = append(names, user.Name)
			}
		}
		if len(names) > 0 {
			c.notice(list.at, setting.instead, "%s cannot log in to %s with SSH, because of %s", strings.Join(names, ", "),
				m.Config.Name, setting.keyword)
		}
	}
}

func (l *accessList) locksOut(keyword string, user node.User, m plan.Machine) bool {
	switch keyword {
	case "denyusers":
		return l.matches(user.Name)
	case "allowusers":
		return !l.matches(user.Name)
	case "denygroups":
		return l.matches(groupsOf(user, m)...)
	}
	return !l.matches(groupsOf(user, m)...) && !mayJoinOtherGroups(user.Name, m)
}

func (l *accessList) matches(names ...string) bool {
	for _, pattern := range l.patterns {
		// sshd knows only * and ?, and the names have no slash.
		literal := strings.NewReplacer(`\`, `\\`, "[", `\[`).Replace(pattern)
		for _, name := range names {
			if matched, _ := path.Match(literal, name); matched { // the pattern is well formed
				return true
			}
		}
	}
	return false
}

// groupsOf returns the user's primary group, and the groups in the spec.
func groupsOf(user node.User, m plan.Machine) []string {
	groups := []string{user.Name}
	if user.NoOwnGroup {
		groups = []string{"users"}
	}
	for _, written := range m.Target.Users.Items {
		if written.Name.V == user.Name {
			groups = append(groups, decode.Strings(written.Groups)...)
		}
	}
	return groups
}

// mayJoinOtherGroups reports whether the image, a command or a snippet may add a user to groups that the spec lacks.
func mayJoinOtherGroups(user string, m plan.Machine) bool {
	if m.Profile.Format.V == "ignition" && user == "core" {
		return true
	}
	name := `\b` + regexp.QuoteMeta(user) + `\b`
	joins := regexp.MustCompile(`\b(usermod|gpasswd|adduser|addgroup|groupmems|groupmod|groupadd)\b.*` + name)
	if slices.ContainsFunc(textsOf(m), joins.MatchString) {
		return true
	}
	return slices.ContainsFunc(m.Config.Snippets, func(s node.Snippet) bool {
		return slices.ContainsFunc(decode.Objects(s.Contents), func(config map[string]any) bool {
			groups, set := config["groups"]
			return set && regexp.MustCompile(name).MatchString(fmt.Sprint(groups))
		})
	})
}

// textsOf returns the commands, files and units of the spec and its snippets.
func textsOf(m plan.Machine) []string {
	return m.Target.AllTexts(func(f spec.File) string { return contentsAt(m, f.Path.V) })
}

// sshAccessOf reads the settings from the SSH server's files, and from commands that edit those files.
func sshAccessOf(m plan.Machine) sshAccess {
	access := sshAccess{}
	readsDropIns := !m.Profile.OldKernel() // OpenSSH 7.4 of CentOS 7 has no Include
	for _, f := range m.Target.AllFiles() {
		if f.Path.V == sshdConfig && !m.Target.FromSnippets.IsAppended(f) {
			readsDropIns = strings.Contains(contentsAt(m, sshdConfig), "sshd_config.d")
		}
	}
	for _, f := range m.Target.AllFiles() {
		isDropIn := path.Dir(f.Path.V) == sshdConfig+".d" && path.Ext(f.Path.V) == ".conf"
		if f.Path.V == sshdConfig || (isDropIn && readsDropIns) {
			access.read(contentsAt(m, f.Path.V), f.Path.At)
		}
	}
	for _, command := range m.Target.AllCommands() {
		if !strings.Contains(command.V, sshdConfig) {
			continue
		}
		for _, found := range accessInCommand.FindAllStringSubmatch(command.V, -1) {
			access.add(strings.ToLower(found[1]), found[2], command.At)
		}
	}
	return access
}

// read adds the settings of one file. A Match block applies only to some logins: it may admit a user, and never
// locks one out for certain.
func (a sshAccess) read(text string, at problem.At) {
	inMatch := false
	for line := range strings.Lines(text) {
		found := sshdLine.FindStringSubmatch(strings.TrimSpace(line))
		if found == nil {
			continue
		}
		keyword := strings.ToLower(found[1])
		switch {
		case keyword == "match":
			inMatch = !strings.EqualFold(strings.TrimSpace(found[2]), "all")
		case !inMatch:
			a.add(keyword, found[2], at)
		case strings.HasPrefix(keyword, "allow"):
			a.add(keyword, "*", at)
		}
	}
}

// add notes the patterns of a line. USER@HOST admits the user, but denies only some of the user's logins.
func (a sshAccess) add(keyword, patterns string, at problem.At) {
	if a[keyword] == nil {
		a[keyword] = &accessList{at: at}
	}
	allows := strings.HasPrefix(keyword, "allow")
	for word := range strings.FieldsSeq(patterns) {
		pattern, host, hasHost := strings.Cut(strings.Trim(word, `"'`), "@")
		if allows && strings.ContainsAny(pattern, "$`") { // a command computes the name
			pattern = "*"
		}
		if allows || !hasHost || host == "*" {
			a[keyword].patterns = append(a[keyword].patterns, pattern)
		}
	}
}
