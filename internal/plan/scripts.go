package plan

import (
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// planScripts adds the script of the first boot, with the steps that this machine needs, and the units that start it.
// The script has no values. They are in node.conf.
func (m *machine) planScripts() {
	var steps []templates.Step
	conditions := m.conditions()
	for _, s := range templates.Steps {
		if needed, conditional := conditions[s.ID()]; needed || !conditional {
			steps = append(steps, s)
		}
		delete(conditions, s.ID())
	}
	for _, id := range slices.Sorted(maps.Keys(conditions)) {
		m.problems.Errorf(m.At, "", "the plan has a condition for a step %s that does not exist", id)
	}
	m.planEarlyPulls(steps)
	script, err := templates.Script(steps)
	if err != nil {
		m.problems.Errorf(m.At, "", "the script cannot be put together: %v", err)
	}
	m.addFile(node.File{Path: m.scriptPath(), Mode: 0o755, Contents: script, Template: "scripts"})
	units, err := templates.Units(m.profile.Paths.Scripts.V, m.programPath(), m.runtime.services())
	if err != nil {
		m.problems.Errorf(m.At, "name a plain path in the profile", "the units cannot be written: %v", err)
	}
	for _, u := range units {
		unit := node.Unit{Name: u.Name, Contents: u.Contents}
		if u.Name == templates.Target { // it starts the others
			unit.Enabled = new(true)
		}
		m.addUnit(unit)
	}
}

// scriptPath returns the path of muster.sh.
func (m *machine) scriptPath() string { return path.Join(m.profile.Paths.Scripts.V, "muster.sh") }

// excludingLabel is the label that excludes a node from load balancers, whatever its value is.
const excludingLabel = "node.kubernetes.io/exclude-from-external-load-balancers"

// conditions returns the steps that only some machines need, by phase and name, and whether this machine needs them.
func (m *machine) conditions() map[string]bool {
	manager, installs := m.profile.Packages.Manager.V, !m.Packages.Preinstalled.V
	plane, acts := m.IsControlPlane(), !m.Cluster.Spec.Kubernetes.DryRun.V
	founds := acts && plane && m.Restore == nil // a backup has the pod network and the add-ons, as they were last
	selinux := or(m.System.SELinux, m.profile.Defaults.SELinux).V
	_, keepsAway := m.Labels.Get(excludingLabel)
	arguments := m.profile.Format.V == "cloud-init" && len(m.System.KernelArguments.Items) > 0
	disablesServices := m.disablesImageFirewalls() && len(m.profile.Firewall.Services.Items) > 0
	replacesFirewall := m.firewallManager() == "nftables"
	conditions := map[string]bool{
		"prepare/record":           m.writesRecord(),
		"prepare/passwords":        len(m.passwordUsers()) > 0,
		"prepare/nic-names":        len(m.nicNames) > 0,
		"prepare/network-manager":  len(m.networkSettings) > 0,
		"prepare/swap":             m.System.Swap.V == "disabled",
		"prepare/firewall":         disablesServices && !replacesFirewall,
		"prepare/ssh-ports":        m.firewallManager() != "",
		"prepare/firewall-rules":   m.removesImageIPTablesRules(),
		"prepare/firewall-ports":   m.firewallManager() == "firewalld",
		"prepare/firewall-table":   m.needsNftablesTable(),
		"prepare/offload":          len(m.System.Offload.Items) > 0,
		"prepare/mounts":           len(m.System.Mounts.Items) > 0,
		"prepare/volumes":          len(m.diskSelectorLines()) > 0,
		"prepare/volume-ids":       len(m.diskSelectorLines()) > 0,
		"prepare/selinux":          selinux != "",
		"prepare/image-sources":    m.mirrorsSystem,
		"prepare/kernel-modules":   installs && manager == "yum" && m.profile.Packages.KernelModules.Set,
		"prepare/extra-modules":    m.mayInstallModules(),
		"prepare/root-disk":        m.profile.Format.V == "cloud-init",
		"prepare/provider-id":      m.needsProviderIDFromMetadata(),
		"prepare/updates":          m.Packages.Upgrade.V,
		"prepare/kernel-arguments": arguments,
		"prepare/raspberry-pi":     arguments && m.Architecture.V == "arm64" && m.profile.BootLoader.V == "update-grub",
		"prepare/binaries":         installs && (m.profile.Binaries.Set || m.profile.Programs.Set),
		"prepare/preinstalled":     !installs,
		"prepare/docker-layers":    m.runtime.Name == "docker",
		"prepare/virtual-ip":       m.hasVirtualIP(),
		"prepare/images":           len(m.Images.Preload.Items) > 0,
		"prepare/downloads":        len(m.downloads) > 0,
		"prepare/downloads-read":   len(m.downloads) > 0,
		"prepare/readers":          len(m.lateFiles) > 0,
		"prepare/trust":            len(m.trustFiles) > 0,
		"prepare/units-off":        len(m.disabledLater) > 0,
		"prepare/units":            len(m.enabledLater) > 0,
		"prepare/commands-before":  len(m.commandsBefore) > 0,
		"prepare/pull-ahead":       m.prePullsImages() && !plane,
		"bootstrap/commands-after": len(m.commandsAfter) > 0,
		"prepare/rendezvous":       acts && plane && m.Cluster.Spec.Rendezvous.Delivery.V != "embed",
		"bootstrap/address":        acts && m.Node != nil && m.Node.Address.Set,
		"bootstrap/control-plane":  acts && plane,
		"bootstrap/worker":         acts && !plane,
		"bootstrap/dry-run":        !acts && m.isFirst(),
		"bootstrap/guestinfo":      m.profile.Format.V == "cloud-init" && m.Platform.V == "vsphere",
		"bootstrap/restored":       acts && plane && m.Restore != nil,
		"bootstrap/dns-probe":      founds && m.tunesCoreDNS(),
		"bootstrap/token-cleanup":  acts && plane,
		"bootstrap/load-balancers": acts && plane && m.Taints.Set && len(m.Taints.Items) == 0 && !keepsAway,
		"bootstrap/cni":            founds && !m.Cluster.Spec.CNI.None.Known() && len(m.Cluster.Spec.CNI.Releases()) == 0,
		"bootstrap/network-charts": founds && len(m.Cluster.Spec.CNI.Releases()) > 0,
		"bootstrap/addons":         founds && len(m.Cluster.Spec.Manifests.Items)+len(m.Cluster.Spec.Charts.Items) > 0,
		"bootstrap/kubeconfig":     acts && plane,
		"bootstrap/boot-digest":    m.writesRecord(),
		"bootstrap/hardening":      acts && m.Cluster.IsHardened(),
		"verify/nodes":             acts && plane,
		"verify/dns":               acts && plane,
		"verify/kubelet":           acts && !plane,
		"verify/nginx":             acts && plane && m.Cluster.Spec.Check.Nginx.Image.Set,
	}
	// gen restore renders its control planes from the current spec, and the backup's record may be older than that.
	conditions["prepare/access"] = acts && m.version.SupportsGenApply() && len(m.Users.Items) > 0 && m.Restore == nil
	conditions["bootstrap/access"] = conditions["prepare/access"] && plane
	conditions["bootstrap/node-ip"] = acts && m.detectsNodeIP()
	conditions["prepare/firewall-handover"] = disablesServices && replacesFirewall
	conditions["prepare/kubeadm-images"] = m.prePullsImages() && plane
	conditions["prepare/manifest-images"] = m.prePullsImages() && conditions["bootstrap/cni"]
	conditions["prepare/chart-images"] = m.prePullsImages() && conditions["bootstrap/network-charts"]
	conditions["prepare/commands-before-mounts"] = len(m.Commands.BeforeMounts.Items) > 0
	for name := range packageManagers {
		conditions["prepare/holds-"+name] = manager == name && len(m.pinnedPackages()) > 0
		conditions["prepare/packages-"+name] = installs && manager == name
		conditions["prepare/preinstalled-"+name] = !installs && manager == name && len(m.Packages.Extra.Items) > 0
	}
	for _, r := range runtimes {
		conditions["prepare/runtime-"+r.Name] = r.Name == m.runtime.Name
	}
	return conditions
}

// tunesCoreDNS reports whether the first boot may patch CoreDNS. That needs kubectl's --field-manager, which came with
// server-side apply. A spec with kubeadm's patch file for CoreDNS may want the default probe.
func (m *machine) tunesCoreDNS() bool {
	return m.version.AppliesServerSide() && !slices.ContainsFunc(m.AllFiles(), func(f spec.File) bool {
		return strings.HasPrefix(path.Base(f.Path.V), "corednsdeployment")
	})
}
