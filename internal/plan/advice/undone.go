package advice

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/plan"
	"muster/internal/spec"
)

// revertedSnippetRules check for settings in snippets that Muster's later first-boot steps revert.
var revertedSnippetRules = []func(*checker, plan.Machine){ruleSnippetFirewallNotReverted, ruleSnippetsDoNotStartDisabledUnits,
	ruleSnippetOSSettingsNotReverted, ruleSnippetSysctlsNotOverridden}

// snippetTexts returns the commands, files and units of a machine's snippets.
func snippetTexts(m plan.Machine) []userText {
	if len(m.Target.CloudConfig.Items)+len(m.Target.Butane.Items) == 0 {
		return nil
	}
	return slices.DeleteFunc(collectUserTexts(m), func(s userText) bool { return !spec.IsInSnippet(s.at) })
}

var execStartPattern = regexp.MustCompile(`(?m)^\s*ExecStart\w*=[-+!:@]*(.*)`)

// invocationArgs returns the arguments of each invocation of program in a command, script or unit.
func (s userText) invocationArgs(program string) (calls [][]string) {
	if !strings.Contains(s.text, program) {
		return nil
	}
	if s.isScript {
		return shell.FindCalls(s.text, program)
	}
	for _, line := range execStartPattern.FindAllStringSubmatch(s.text, -1) {
		calls = append(calls, shell.FindCalls(line[1], program)...)
	}
	return calls
}

// runsSubcommand reports whether program is invoked with one of verbs as its first argument.
func (s userText) runsSubcommand(program string, verbs ...string) bool {
	return slices.ContainsFunc(s.invocationArgs(program),
		func(words []string) bool { return len(words) > 0 && slices.Contains(verbs, words[0]) })
}

// startsUnit reports whether a command, script or unit starts or enables the given unit.
func (s userText) startsUnit(unit string) bool {
	isUnit := func(word string) bool { return word == unit || word+".service" == unit }
	isVerb := func(word string) bool { return slices.Contains([]string{"enable", "start", "restart"}, word) }
	return slices.ContainsFunc(slices.Concat(s.invocationArgs("systemctl"), s.invocationArgs("service")), func(words []string) bool {
		return slices.ContainsFunc(words, isUnit) && slices.ContainsFunc(words, isVerb)
	})
}

var ufwEnabledPattern = regexp.MustCompile(`(?m)^ENABLED=["']?yes`)

// findFirewallSetup returns the position at which a snippet enables the firewall service or, failing that, configures
// it.
func findFirewallSetup(m plan.Machine, texts []userText, service string) spec.At {
	for _, unit := range m.Target.FromSnippets.Units {
		if unit.Name.V == service && unit.Enabled.V {
			return unit.Name.At
		}
	}
	for _, s := range texts {
		enablesUFW := s.runsSubcommand("ufw", "enable") || (s.file == "/etc/ufw/ufw.conf" && ufwEnabledPattern.MatchString(s.text))
		if s.startsUnit(service) || (service == "ufw.service" && enablesUFW) {
			return s.at
		}
	}
	for _, s := range texts { // installing firewalld enables it, so configuring it is enough
		calls := slices.Concat(s.invocationArgs("firewall-cmd"), s.invocationArgs("firewall-offline-cmd"))
		if service == "firewalld.service" && (len(calls) > 0 || strings.HasPrefix(s.file, "/etc/firewalld/")) {
			return s.at
		}
	}
	return spec.At{}
}

// Rule: A snippet should not enable or configure a firewall that Muster later disables (a warning). Only installing
// such a firewall gets a notice.
func ruleSnippetFirewallNotReverted(c *checker, m plan.Machine) {
	fix := "set system.firewall to keep, and allow the ports that docs/configure/networking.md lists"
	switch {
	case m.Target.System.Firewall.V == "ports":
		fix = "Muster's own firewall replaces it, so list your ports in system.firewallPorts and accept this message; or " + fix
	case m.Profile.Firewall.Manager.Set:
		fix = "set system.firewall to ports to get Muster's own firewall; or " + fix
	}
	texts := snippetTexts(m)
	for _, service := range m.StoppedFirewalls {
		const message = "Muster stops and disables %s after the snippets have run"
		if at := findFirewallSetup(m, texts, service); at.Known() {
			c.warn(at, fix, message, service)
			continue
		}
		// The nftables and iptables packages are often installed only for their tools.
		for _, name := range m.Target.FromSnippets.Packages {
			if name.V+".service" == service && (name.V == "ufw" || name.V == "firewalld") {
				c.notice(name.At, fix, message, service)
			}
		}
	}
	saves := slices.ContainsFunc(texts, func(s userText) bool { return iptablesSavePattern.MatchString(s.text) })
	for _, s := range texts {
		isSaved := strings.Contains(s.text, "*filter") || (s.isScript && saves)
		if isSaved && m.RemovesIPTablesRulesIn(s.text) {
			c.warn(s.at, fix, "Muster removes saved iptables rules that reject all traffic after the snippets have run")
		}
	}
}

var iptablesSavePattern = regexp.MustCompile(`tables-save\b|(netfilter-persistent|tables) save\b`)

// Rule: A snippet should not start or enable a unit that Muster or the spec masks or disables (a warning).
func ruleSnippetsDoNotStartDisabledUnits(c *checker, m plan.Machine) {
	for _, s := range snippetTexts(m) {
		for _, unit := range m.Config.Units {
			isOff := unit.Mask || (unit.Enabled != nil && !*unit.Enabled)
			if isOff && s.startsUnit(unit.Name) {
				c.warn(s.at, "remove it, or set the unit's state under units", "Muster disables %s after the snippets have run", unit.Name)
			}
		}
	}
}

var (
	fstabSwapPattern        = regexp.MustCompile(`(?m)^\s*\S+\s+\S+\s+swap\s`)
	selinuxEnforcingPattern = regexp.MustCompile(`(?m)^SELINUX=enforcing`)
)

// Rule: A snippet should not add swap, enforce SELinux or set a time zone if that contradicts the spec. It also should
// not add a cloud-init per-boot script, because Muster disables cloud-init after the join (warnings). A per-boot
// script in the spec's files gets a notice.
func ruleSnippetOSSettingsNotReverted(c *checker, m plan.Machine) {
	system := m.Target.System
	selinux := cmp.Or(system.SELinux.V, m.Profile.Defaults.SELinux.V)
	setsOtherZone := func(words []string) bool {
		return len(words) == 2 && words[0] == "set-timezone" && system.Timezone.Set && words[1] != system.Timezone.V
	}
	for _, s := range snippetTexts(m) {
		enforces := s.runsSubcommand("setenforce", "1", "Enforcing", "enforcing") ||
			(s.file == "/etc/selinux/config" && selinuxEnforcingPattern.MatchString(s.text))
		switch {
		case s.file == "/etc/fstab" && system.Swap.V == "disabled" && fstabSwapPattern.MatchString(s.text):
			c.warn(s.at, "set system.swap to keep", "Muster disables swap after the snippets have run")
		case enforces && selinux != "" && selinux != "enforcing":
			c.warn(s.at, "set system.selinux to enforcing", "Muster sets SELinux to %s after the snippets have run", selinux)
		case slices.ContainsFunc(s.invocationArgs("timedatectl"), setsOtherZone):
			c.warn(s.at, "remove it, or change system.timezone", "Muster sets the time zone to %s", system.Timezone.V)
		}
	}
	for _, f := range m.Target.AllFiles() {
		if !f.Inside("/var/lib/cloud/scripts/per-boot") {
			continue
		}
		c.warn(f.Path.At, "use a unit for work at every boot",
			"this runs only until the machine has joined, because Muster then disables cloud-init")
	}
}

var sysctlSettingPattern = regexp.MustCompile(`(?m)^[ \t]*-?([\w./-]+)[ \t]*=(.*)`)

func parseSysctls(text string) map[string]string {
	settings := map[string]string{}
	for _, found := range sysctlSettingPattern.FindAllStringSubmatch(text, -1) {
		settings[strings.ReplaceAll(found[1], "/", ".")] = strings.Join(strings.Fields(found[2]), " ")
	}
	return settings
}

// Rule: A snippet should not set a sysctl that Muster overrides with a different value (a notice).
func ruleSnippetSysctlsNotOverridden(c *checker, m plan.Machine) {
	for _, s := range snippetTexts(m) {
		text := strings.Join(slices.Concat(s.invocationArgs("sysctl")...), "\n")
		if s.file == "/etc/sysctl.conf" || path.Dir(s.file) == path.Dir(plan.SysctlFile) {
			text = s.text
		}
		if text == "" {
			continue
		}
		planned := parseSysctls(fileContents(m, plan.SysctlFile))
		var overridden []string
		for key, value := range parseSysctls(text) {
			if own, isSet := planned[key]; isSet && own != value {
				overridden = append(overridden, key)
			}
		}
		if len(overridden) > 0 {
			slices.Sort(overridden)
			c.notice(s.at, "remove the setting, or accept this message if other machines use the snippet",
				"Muster overrides %s in %s", problem.Names(overridden), plan.SysctlFile)
		}
	}
}
