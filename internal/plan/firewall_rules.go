package plan

import (
	"bytes"
	"regexp"
	"slices"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// removesImageIPTablesRules reports whether the first boot removes the iptables rules that refuse all traffic. The machine could
// not tell the image's from those of the spec's files and units. Commands run later. EC2 has no room for the step.
func (m *machine) removesImageIPTablesRules() bool {
	limit := spec.Platforms[m.Platform.V].UserDataLimit
	if !m.disablesImageFirewalls() || m.profile.Format.V != "cloud-init" || (limit > 0 && limit <= 16<<10) {
		return false
	}
	inUnit := func(u node.Unit) bool { return slices.ContainsFunc(u.Files(), hasRejectAllRule) }
	return !slices.ContainsFunc(m.config.Files, hasRejectAllRule) && !slices.ContainsFunc(m.config.Units, inUnit)
}

var (
	rejectRulePattern    = regexp.MustCompile(`(-j|--jump|INPUT|FORWARD|-P\s+\S+)\s+(DROP|REJECT)`)
	selectiveRulePattern = regexp.MustCompile(`\s(-[sdio]|--(source|destination|[sd]port)\S*|INVALID|OUTPUT)\s`)
)

// hasRejectAllRule reports whether a file may have a rule or policy of iptables that refuses packets of any address and port.
func hasRejectAllRule(f node.File) bool {
	if !bytes.Contains(f.Contents, []byte("INPUT")) && !bytes.Contains(f.Contents, []byte("FORWARD")) {
		return false
	}
	commands := bytes.FieldsFunc(f.Contents, func(r rune) bool { return r == '\n' || r == ';' || r == '&' })
	return slices.ContainsFunc(commands,
		func(rule []byte) bool { return rejectRulePattern.Match(rule) && !selectiveRulePattern.Match(rule) })
}

// RemovesIPTablesRulesIn reports whether a text has iptables rules that the first boot removes once they are saved.
func (m Machine) RemovesIPTablesRulesIn(text string) bool {
	planned := machine{Target: m.Target, profile: m.Profile, config: m.Config}
	planned.config.Files = slices.DeleteFunc(slices.Clone(m.Config.Files), func(f node.File) bool { return !f.At.Known() })
	return hasRejectAllRule(node.File{Contents: []byte(text)}) && planned.removesImageIPTablesRules()
}

func (m *machine) disabledFirewallServices() []string {
	if !m.disablesImageFirewalls() {
		return nil
	}
	return decode.Strings(m.profile.Firewall.Services)
}
