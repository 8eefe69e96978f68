package snippet

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/spec"
	"muster/profiles"
)

// Teams often share a snippet with machines that are not Kubernetes nodes. Muster therefore ignores the parts of a
// snippet that set the host name or reboot at the end, and prints these messages.

const (
	ignoredHostNameMessage = "Muster ignores this, because a node's host name comes from nodes[].name, or in a pool from the platform"
	adviceRemoveOrAccept   = "remove it, or accept this warning if other machines use the snippet"
	adviceRebootInSpec     = "if nodes need the reboot, set commands: {before: [reboot]} in the spec"
)

// ignoredHostNameKeys returns the cloud-config keys to ignore because they would change the name under which a machine
// joins.
func ignoredHostNameKeys(t spec.Target, profile *profiles.Profile) []string {
	keys := []string{"hostname", "fqdn", "preserve_hostname"}
	if t.Node != nil {
		keys = append(keys, "create_hostname_file")
	}
	if plan.PreferFQDN(t, profile) != nil {
		keys = append(keys, "prefer_fqdn_over_hostname")
	}
	return keys
}

// isIgnoredKey reports whether a top-level key of the snippet is omitted from the user-data.
func (s *snippet) isIgnoredKey(key string, value *yaml.Node) bool {
	switch key {
	case "merge_how", "merge_type", "manage_etc_hosts":
		return true
	case "power_state":
		return decode.LookupNode(value, "mode").Value == "reboot"
	case "create_hostname_file":
		return isFalse(value) && slices.Contains(s.hostNameKeys, key)
	}
	return slices.Contains(s.hostNameKeys, key)
}

// checkHostName warns about each ignored host name key that would have had an effect.
func (s *snippet) checkHostName(m plan.Machine) {
	for key, value := range decode.MappingEntries(s.root) {
		switch name := key.Value; {
		case isEmpty(value), !slices.Contains(s.hostNameKeys, name), !s.isIgnoredKey(name, value):
		case value.Value == m.Config.Hostname, name == "preserve_hostname" && isFalse(value):
		default:
			s.warnf(key, adviceRemoveOrAccept, ignoredHostNameMessage)
		}
	}
}

// dropHostNameFile removes /etc/hostname from a list of files.
func (s *snippet) dropHostNameFile(files *yaml.Node) {
	files.Content = slices.DeleteFunc(files.Content, func(entry *yaml.Node) bool {
		name := decode.LookupNode(entry, "path")
		if files.Kind != yaml.SequenceNode || path.Join("/", name.Value) != "/etc/hostname" {
			return false
		}
		s.warnf(name, adviceRemoveOrAccept, ignoredHostNameMessage)
		return true
	})
}

var rebootOnlyCommandPattern = regexp.MustCompile(`^((sync|sleep +\w+) *(;|&&) *)*(sudo +)?(/[a-z/]*bin/)?` +
	`((systemctl +)?reboot|shutdown +(-r|--reboot)|(tel)?init +6)( +([\w+.!-]+|"[^"$]*"|'[^']*'))*$`)

// trailingRebootCommand returns the last runcmd entry if it does nothing but reboot, and nil otherwise.
func (s *snippet) trailingRebootCommand() *yaml.Node {
	commands := slices.DeleteFunc(slices.Clone(listItems(s.root, "runcmd")), isEmpty)
	if len(commands) == 0 {
		return nil
	}
	if last := commands[len(commands)-1]; rebootOnlyCommandPattern.MatchString(strings.TrimSpace(flattenToLine(last))) {
		return last
	}
	return nil
}

func (s *snippet) warnAboutIgnoredReboot(n *yaml.Node) {
	s.warnf(n, adviceRemoveOrAccept+"; "+adviceRebootInSpec, "Muster ignores this reboot, because it would interrupt the first boot")
}
