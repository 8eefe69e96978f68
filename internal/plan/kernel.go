package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// planKernel writes the kernel modules and settings for every boot (S7, S8, S9). systemd loads the modules before it
// makes the settings.
func (m *machine) planKernel() {
	settings := m.sysctl()
	modules := decode.Strings(m.profile.Modules)
	add := func(name string) {
		if !slices.ContainsFunc(modules, func(known string) bool { return plainModule(known) == plainModule(name) }) {
			modules = append(modules, name)
		}
	}
	for _, v := range m.System.Modules.Items {
		add(v.V)
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if module := moduleOf(key); module != "" {
			add(module)
		}
	}
	// kube-proxy sets up connection tracking when it starts, and fails if the kernel has none. The script for ipvs loads it.
	if !m.isKubeProxyDisabled() && !m.usesIPVS() {
		add("nf_conntrack")
	}
	m.addText(modulesFile, strings.Join(modules, "\n")+"\n", m.System.Modules.At)
	m.conf.setList("MODULES", modules)
	m.modules = modules
	m.planIPVS()
	m.planSysctl(settings)
}

// neededModules adds to the modules that the machine loads those that the kernel loads when pods or services need them.
func (m *machine) neededModules() []string {
	needed := slices.Concat(m.modules, []string{"veth", "nf_conntrack", "nf_nat"})
	switch {
	case m.usesIPVS():
		needed = append(needed, "ip_vs", "ip_vs_rr", "ip_vs_wrr", "ip_vs_sh", "ip_set", "dummy")
	case m.Cluster.Spec.Kubernetes.Proxy.Mode.V == "nftables":
		needed = append(needed, "nf_tables")
	}
	if m.needsNftablesTable() {
		needed = append(needed, "nf_tables")
	}
	tunnels := map[string]string{"8472/udp": "vxlan", "4789/udp": "vxlan", "6081/udp": "geneve", "51820/udp": "wireguard",
		"51871/udp": "wireguard"}
	for _, port := range m.firewallPorts() {
		if module := tunnels[port]; module != "" {
			needed = append(needed, module)
		}
	}
	return needed
}

// plainModule returns a module's name as the kernel has it, with underscores in place of dashes.
func plainModule(name string) string { return strings.ReplaceAll(name, "-", "_") }

// moduleOf returns the module that a setting needs, if the profile does not load it.
func moduleOf(key string) string {
	switch {
	case strings.HasPrefix(key, "net.netfilter."), key == "net.nf_conntrack_max":
		return "nf_conntrack"
	case strings.HasPrefix(key, "net.ipv4.vs."):
		return "ip_vs"
	default:
		return ""
	}
}

// planIPVS writes the script that loads the modules of ipvs, if kube-proxy uses ipvs.
func (m *machine) planIPVS() {
	proxy := m.Cluster.Spec.Kubernetes.Proxy
	m.conf.setBool("IPVS", m.usesIPVS())
	if m.usesIPVS() {
		m.conf.set("IPVS_SCRIPT", m.profile.Paths.IPVSModules.V)
		m.addFile(node.File{Path: m.profile.Paths.IPVSModules.V, Mode: 0o755, Contents: templates.IPVSModules(),
			Template: "scripts/ipvs.modules", At: proxy.Mode.At})
	}
}

func (m *machine) usesIPVS() bool { return m.Cluster.Spec.Kubernetes.Proxy.Mode.V == "ipvs" }

// kubeletSysctl are settings that the kubelet makes when it starts. With protectKernelDefaults it does not make them,
// and does not start if they differ. Source: setupKernelTunables of the kubelet, up to 1.34.
var kubeletSysctl = map[string]string{
	"vm.overcommit_memory": "1", "vm.panic_on_oom": "0", "kernel.panic": "10", "kernel.panic_on_oops": "1",
	"kernel.keys.root_maxkeys": "1000000", "kernel.keys.root_maxbytes": "25000000",
}

// ipv6Forwarding lets the machine pass on the packets of pods. Linux then sets it for each interface, and as the default.
const ipv6Forwarding = "net.ipv6.conf.all.forwarding"

// dualStackSysctl are settings without which no IPv6 packet reaches a pod.
var dualStackSysctl = map[string]string{
	ipv6Forwarding: "1", "net.ipv6.conf.default.forwarding": "1",
	"net.ipv6.conf.all.disable_ipv6": "0", "net.ipv6.conf.default.disable_ipv6": "0",
}

// sysctl returns the profile's settings, with the spec's over them. If the kubelet does not make its own settings,
// they are added.
func (m *machine) sysctl() map[string]string {
	settings := m.inotifyLimits()
	protects := m.Cluster.KubeletSetting(m.Target, "protectKernelDefaults").V == true
	if protects {
		maps.Copy(settings, kubeletSysctl)
	}
	maps.Copy(settings, m.neighbours())
	for _, e := range m.profile.Sysctl.Entries {
		settings[e.Key] = e.Value.V
	}
	if m.Cluster.DualStack() {
		settings[ipv6Forwarding] = "1"
	}
	for _, e := range m.System.Sysctl.Entries {
		settings[e.Key] = e.Value.V
		if value, known := dualStackSysctl[e.Key]; known && m.Cluster.DualStack() && e.Value.V != value {
			m.problems.Errorf(e.Value.At, "remove it", "podSubnet has IPv6, which needs %s = %s", e.Key, value)
		}
		if value, known := kubeletSysctl[e.Key]; known && protects && e.Value.V != value {
			m.problems.ProgramErrorf(e.Value.At, "remove it",
				"the kubelet of %s does not start: with protectKernelDefaults it wants %s = %s", m.Name.V, e.Key, value)
		}
	}
	if off := m.System.KernelArgument("ipv6.disable"); off.Set && off.V != "0" {
		if m.Cluster.DualStack() {
			m.problems.Errorf(off.At, problem.AddNewClusterAlternative("remove it", "remove IPv6 from podSubnet"),
				"podSubnet has IPv6, and this kernel has none")
		}
		// Such a kernel does not have these settings.
		maps.DeleteFunc(settings, func(key, _ string) bool { return strings.HasPrefix(strings.ReplaceAll(key, "/", "."), "net.ipv6.") })
	}
	return settings
}

// neighbours returns the limits of the kernel's table of neighbours, if the cluster may need more than Linux allows. The
// table has the other machines, and for each pod of the machine itself an entry on both ends of its link. When it is
// full, connections to further ones fail.
func (m *machine) neighbours() map[string]string {
	const usualLimit, usualPods = 1024, 110
	pods, _ := m.Cluster.KubeletSetting(m.Target, "maxPods").V.(int64)
	needed := m.names.machines + 2*int(cmp.Or(pods, usualPods))
	if needed <= usualLimit {
		return nil
	}
	kept := usualLimit
	for kept < needed {
		kept *= 2
	}
	tables := []string{neighbourLimit}
	if m.Cluster.DualStack() {
		tables = append(tables, neighbourLimit6)
	}
	limits := map[string]string{}
	for _, limit := range tables {
		own := func(e spec.Entry[spec.Value[string]]) bool { return strings.HasPrefix(e.Key, limit) }
		if !slices.ContainsFunc(m.System.Sysctl.Entries, own) {
			// Up to the first limit all entries are kept, and the last one is never passed.
			limits[limit+"1"] = fmt.Sprint(kept)
			limits[limit+"2"] = fmt.Sprint(2 * kept)
			limits[limit+"3"] = fmt.Sprint(4 * kept)
		}
	}
	return limits
}

// The names of the three limits begin like this. Each family has a table of its own.
const (
	neighbourLimit  = "net.ipv4.neigh.default.gc_thresh"
	neighbourLimit6 = "net.ipv6.neigh.default.gc_thresh"
)

// planSysctl writes the settings in the order of their keys, so that a machine's file does not depend on where each
// setting comes from.
func (m *machine) planSysctl(settings map[string]string) {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		fmt.Fprintf(&b, "%s = %s\n", key, settings[key])
	}
	m.addText(SysctlFile, b.String(), m.System.Sysctl.At)
	m.conf.set("SYSCTL_FILE", SysctlFile)
}

// or returns the first value that is set.
func or(candidates ...spec.Value[string]) spec.Value[string] {
	for _, c := range candidates {
		if c.Set {
			return c
		}
	}
	return spec.Value[string]{}
}
