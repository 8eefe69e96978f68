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

var sshAccessRules = []func(*checker, plan.Machine){ruleNoUsersLockedOutOfSSH}

const sshdConfigFile = "/etc/ssh/sshd_config"

// These patterns parse sshd's settings. Keywords are case-insensitive, and user and group names are case-sensitive.
// Sources: sshd_config(5), and allowed_user in auth.c of OpenSSH 9.2.
var (
	sshdLinePattern = regexp.MustCompile(`^(\w+)[ \t=]+(.*?)(?:[ \t]#.*)?$`)
	// sshAccessInCommandPattern matches an sshd access setting in commands such as echo 'AllowUsers deploy' >>FILE.
	sshAccessInCommandPattern = regexp.MustCompile(`(?i)((?:allow|deny)(?:users|groups))[ \t=]+([^'"\n>|;/\\]+)`)
)

// sshAccessList holds the name patterns from all lines with one sshd keyword, such as AllowUsers, and the position of
// the first line.
type sshAccessList struct {
	patterns []string
	at       problem.At
}

// sshAccessLists maps each lowercase sshd keyword to its list.
type sshAccessLists map[string]*sshAccessList

// Rule: The sshd settings AllowUsers, AllowGroups, DenyUsers and DenyGroups should not lock out any user that the spec
// defines (a notice).
func ruleNoUsersLockedOutOfSSH(c *checker, m plan.Machine) {
	access := parseSSHAccessLists(m)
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

func (l *sshAccessList) locksOut(keyword string, user node.User, m plan.Machine) bool {
	switch keyword {
	case "denyusers":
		return l.matches(user.Name)
	case "allowusers":
		return !l.matches(user.Name)
	case "denygroups":
		return l.matches(userGroups(user, m)...)
	}
	return !l.matches(userGroups(user, m)...) && !mayJoinOtherGroups(user.Name, m)
}

func (l *sshAccessList) matches(names ...string) bool {
	for _, pattern := range l.patterns {
		// Escape everything except * and ?, which are sshd's only wildcards. User and group names contain no slash.
		literal := strings.NewReplacer(`\`, `\\`, "[", `\[`).Replace(pattern)
		for _, name := range names {
			if matched, _ := path.Match(literal, name); matched { // the pattern is well formed
				return true
			}
		}
	}
	return false
}

// userGroups returns the user's primary group, and the groups that the spec lists for the user.
func userGroups(user node.User, m plan.Machine) []string {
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

// mayJoinOtherGroups reports whether the image, a command or a snippet may add the user to groups that the spec does
// not list.
func mayJoinOtherGroups(user string, m plan.Machine) bool {
	if m.Profile.Format.V == "ignition" && user == "core" {
		return true
	}
	name := `\b` + regexp.QuoteMeta(user) + `\b`
	joins := regexp.MustCompile(`\b(usermod|gpasswd|adduser|addgroup|groupmems|groupmod|groupadd)\b.*` + name)
	if slices.ContainsFunc(allSpecTexts(m), joins.MatchString) {
		return true
	}
	return slices.ContainsFunc(m.Config.Snippets, func(s node.Snippet) bool {
		return slices.ContainsFunc(decode.Objects(s.Contents), func(config map[string]any) bool {
			groups, set := config["groups"]
			return set && regexp.MustCompile(name).MatchString(fmt.Sprint(groups))
		})
	})
}

// allSpecTexts returns the text of all commands, files and units in the spec and its snippets.
func allSpecTexts(m plan.Machine) []string {
	return m.Target.AllTexts(func(f spec.File) string { return fileContents(m, f.Path.V) })
}

// parseSSHAccessLists collects the access settings from sshd's configuration files, and from commands that edit those
// files.
func parseSSHAccessLists(m plan.Machine) sshAccessLists {
	access := sshAccessLists{}
	readsDropIns := !m.Profile.OldKernel() // OpenSSH 7.4 of CentOS 7 has no Include
	for _, f := range m.Target.AllFiles() {
		if f.Path.V == sshdConfigFile && !m.Target.FromSnippets.IsAppended(f) {
			readsDropIns = strings.Contains(fileContents(m, sshdConfigFile), "sshd_config.d")
		}
	}
	for _, f := range m.Target.AllFiles() {
		isDropIn := path.Dir(f.Path.V) == sshdConfigFile+".d" && path.Ext(f.Path.V) == ".conf"
		if f.Path.V == sshdConfigFile || (isDropIn && readsDropIns) {
			access.addFromConfig(fileContents(m, f.Path.V), f.Path.At)
		}
	}
	for _, command := range m.Target.AllCommands() {
		if !strings.Contains(command.V, sshdConfigFile) {
			continue
		}
		for _, found := range sshAccessInCommandPattern.FindAllStringSubmatch(command.V, -1) {
			access.addPatterns(strings.ToLower(found[1]), found[2], command.At)
		}
	}
	return access
}

// addFromConfig adds the settings of one sshd configuration file. A Match block applies only to some logins, so its
// Allow settings are assumed to admit everyone, and its Deny settings are ignored.
func (a sshAccessLists) addFromConfig(text string, at problem.At) {
	inMatch := false
	for line := range strings.Lines(text) {
		found := sshdLinePattern.FindStringSubmatch(strings.TrimSpace(line))
		if found == nil {
			continue
		}
		keyword := strings.ToLower(found[1])
		switch {
		case keyword == "match":
			inMatch = !strings.EqualFold(strings.TrimSpace(found[2]), "all")
		case !inMatch:
			a.addPatterns(keyword, found[2], at)
		case strings.HasPrefix(keyword, "allow"):
			a.addPatterns(keyword, "*", at)
		}
	}
}

// addPatterns adds the name patterns of one line. USER@HOST counts in Allow settings, but not in Deny settings, where
// it blocks only some of the user's logins.
func (a sshAccessLists) addPatterns(keyword, patterns string, at problem.At) {
	if a[keyword] == nil {
		a[keyword] = &sshAccessList{at: at}
	}
	allows := strings.HasPrefix(keyword, "allow")
	for word := range strings.FieldsSeq(patterns) {
		pattern, host, hasHost := strings.Cut(strings.Trim(word, `"'`), "@")
		if allows && strings.ContainsAny(pattern, "$`") { // the shell computes the name, so it could be any user
			pattern = "*"
		}
		if allows || !hasHost || host == "*" {
			a[keyword].patterns = append(a[keyword].patterns, pattern)
		}
	}
}
