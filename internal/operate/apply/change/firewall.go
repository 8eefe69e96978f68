package change

import (
	"cmp"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/plan"
	"muster/templates"
)

const (
	firewallModeKey = "firewall"
	// lostTableKey is the key of the difference that only loads the table again. No record has this key.
	lostTableKey = "lost firewall table"
)

var effectFirewallTable = &Effect{Name: "firewall", ManagedByMuster: true,
	Fields: "`firewallPorts`, `firewallTrusted`, `firewallFrom` with nftables; " +
		"the [default rules](../configure/firewall.md), `podMetadataAccess`",
	Does:     "the table is loaded again, or removed; a missing `nft` is installed",
	Steps:    jobSteps{templates.StepFirewallTable, stepConfirm},
	patterns: strings.Join(plan.FirewallFiles(), " ")}

// FirewallDiff is the part of a MachineDiff that concerns the host firewall.
type FirewallDiff struct {
	machine          *MachineDiff
	current, planned plan.FirewallFacts
}

// Firewall compares the machine's firewall with the planned one.
func (m *MachineDiff) Firewall() FirewallDiff {
	return FirewallDiff{machine: m, current: m.currentFirewallFacts(), planned: m.Plan.Firewall}
}

func isFirewallKey(key string) bool {
	return key == firewallModeKey || effectFirewallTable.matches(key)
}

// classify returns the effect of a key for which isFirewallKey is true. It returns nil for a change of the mode that
// needs more than another table.
func (f FirewallDiff) classify(key string) *Effect {
	m := f.machine
	wantsAllowList := f.planned.DropsUnlistedPorts || m.Conf.List("FIREWALL_PORTS") != nil
	installsPackages := m.Plan.Profile.Packages.Manager.Set && !m.Plan.Target.Packages.Preinstalled.V
	switch {
	case key == firewallModeKey && !f.keepsMode():
		return nil
	case f.hasAllowList() != wantsAllowList:
		return effectFirewallTable.needingNewMachine("only a first boot can switch to or from firewall: ports")
	case f.lacksNft() && !installsPackages:
		return effectFirewallTable.notApplied("the machine's image lacks nft: install the package nftables on the machine, or " +
			replaceAdvice)
	}
	return effectFirewallTable
}

// keepsMode reports whether the spec only adds or removes a system.firewall value that equals the machine's default.
// That changes nothing but Muster's table.
func (f FirewallDiff) keepsMode() bool {
	m := f.machine
	usual := plan.DefaultFirewallMode(m.Plan.Target, m.Plan.Profile)
	return cmp.Or(m.LastApplied[firewallModeKey], usual) == cmp.Or(m.Desired[firewallModeKey], usual)
}

// hasAllowList reports whether the machine runs with firewall: ports.
func (f FirewallDiff) hasAllowList() bool {
	return f.current.DropsUnlistedPorts || f.machine.LiveConf.List("FIREWALL_PORTS") != nil
}

func (f FirewallDiff) lacksNft() bool {
	return f.machine.Desired[plan.NftablesFile] != "" && f.machine.Observed.TrimmedValue("nft") == "missing"
}

// InstallsNft reports whether the run has to install the package nftables before it loads the table.
func (f FirewallDiff) InstallsNft() bool { return f.LoadsTable() && f.lacksNft() }

// LoadsTable reports whether the run makes the kernel's table match the file, which it may also change or remove.
func (f FirewallDiff) LoadsTable() bool { return f.machine.HasEffect(effectFirewallTable) }

func (f FirewallDiff) changesTable() bool { return f.machine.ChangesKey(plan.NftablesFile) }

// IsLost reports whether something has removed the table's rules from the kernel, although its unit is active.
func (f FirewallDiff) IsLost() bool { return f.machine.Observed.TrimmedValue("firewall") == "lost" }

// ActivatesRules reports whether the run loads rules that the kernel does not have now.
func (f FirewallDiff) ActivatesRules() bool {
	return f.changesTable() || (f.IsLost() && f.LoadsTable())
}

// restoreLostTable adds the difference that loads a lost table again. A deleted file is drift, which -overwrite reverts.
func (f FirewallDiff) restoreLostTable() {
	m := f.machine
	if f.IsLost() && !f.changesTable() && m.OnDisk[plan.NftablesFile] != "" {
		m.Differences = append(m.Differences, Difference{Key: lostTableKey, Effect: effectFirewallTable})
	}
}

// GainsMetadataBlock reports whether the run starts to keep the machine's pods from the metadata service.
func (f FirewallDiff) GainsMetadataBlock() bool {
	return f.changesTable() && f.planned.BlocksMetadataService && !f.current.BlocksMetadataService
}

// ClosedTunnelPorts returns the UDP ports and the IP protocols that the firewall will no longer allow. A CNI plugin
// may need them for its tunnels.
func (f FirewallDiff) ClosedTunnelPorts() []string {
	closed := pick.Where(f.machine.RemovedItems("FIREWALL_PORTS"), func(port string) bool { return strings.HasSuffix(port, "/udp") })
	if f.changesTable() {
		closed = append(closed, pick.Without(f.current.TunnelPorts, f.planned.TunnelPorts)...)
	}
	return append(closed, f.machine.RemovedItems("FIREWALL_PROTOCOLS")...)
}

// titles returns the plan's titles for a difference of the table, or of the units that load it.
func (f FirewallDiff) titles(d Difference) (titles []string) {
	m := f.machine
	switch {
	case d.Key == lostTableKey:
		return []string{"load " + plan.NftablesFile + " again, because its rules were removed from the kernel"}
	case d.Key != plan.NftablesFile && !m.isUnchangedInSpec(plan.NftablesFile):
		return nil
	case d.Key != plan.NftablesFile:
		return []string{m.Title(d)}
	case d.New == "":
		titles = []string{"remove " + d.Key}
	case d.Old == "":
		titles = []string{"add " + d.Key}
	default:
		titles = []string{d.Key}
	}
	if f.InstallsNft() {
		titles = append(titles, "install nftables")
	}
	if f.planned.FiltersClusterPorts && !f.current.FiltersClusterPorts {
		titles = append(titles, "close "+strings.Join(m.Plan.PortFilter.Ports, " ")+" to public IP addresses outside the cluster")
	}
	if f.current.FiltersClusterPorts && !f.planned.FiltersClusterPorts && !f.hasAllowList() {
		titles = append(titles, "stop closing the cluster's internal ports to public IP addresses")
	}
	if f.GainsMetadataBlock() {
		titles = append(titles, "block pods from the metadata service")
	}
	return titles
}
