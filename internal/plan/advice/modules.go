package advice

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/plan"
)

// blockedModulePattern matches modprobe.d lines that block a module: "install MODULE /bin/false" and the like, or
// "alias MODULE off". "blacklist" does not stop modprobe from loading a module by name. Source: modprobe.d(5).
var blockedModulePattern = regexp.MustCompile(`(?m)(?:^[ \t]*|["']|\\n)(install[ \t]+([\w-]+)[ \t]+(?:\S*/)?(?:false|true|exit)\b|` +
	`alias[ \t]+([\w-]+)[ \t]+off\b)`)

// Rule: Files in modprobe.d, commands and kernel arguments should not block a kernel module that the machine needs.
// Otherwise the first boot hangs, and a running machine fails at its next boot (a warning).
func ruleRequiredKernelModulesNotBlocked(c *checker, m plan.Machine) {
	for _, s := range collectUserTexts(m) {
		isConfig := path.Base(path.Dir(s.file)) == "modprobe.d" && path.Ext(s.file) == ".conf"
		if !isConfig && !strings.Contains(s.text, "modprobe.d/") {
			continue
		}
		for _, found := range blockedModulePattern.FindAllStringSubmatch(s.text, -1) {
			if module := found[2] + found[3]; needsKernelModule(m, module) {
				c.warn(s.at, "remove that line", "%s needs the module %s, which %q blocks", m.Config.Name, module, found[1])
			}
		}
	}
	for _, argument := range m.Target.System.KernelArguments.Items {
		list, blocks := strings.CutPrefix(argument.V, "module_blacklist=")
		for module := range strings.SplitSeq(list, ",") {
			if blocks && needsKernelModule(m, module) {
				c.warn(argument.At, "remove that name", "%s needs the module %s, which this argument blocks", m.Config.Name, module)
			}
		}
	}
}

// kernelModuleDependencies maps a kernel module to the modules that it depends on. Source: modules.dep of Linux 6.1.
var kernelModuleDependencies = map[string][]string{
	"br_netfilter": {"bridge", "stp", "llc"},
	"nf_conntrack": {"nf_defrag_ipv4", "nf_defrag_ipv6"},
	"vxlan":        {"udp_tunnel", "ip6_udp_tunnel"},
	"wireguard":    {"udp_tunnel", "ip6_udp_tunnel"},
}

// needsKernelModule reports whether Muster, kube-proxy or the CNI plugin loads the module, directly or as a
// dependency.
func needsKernelModule(m plan.Machine, module string) bool {
	plain := strings.NewReplacer("-", "_").Replace
	return slices.ContainsFunc(m.NeededModules, func(needed string) bool {
		return plain(needed) == plain(module) || slices.Contains(kernelModuleDependencies[plain(needed)], plain(module))
	})
}
