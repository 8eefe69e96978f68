package change

import (
	"cmp"
	"strings"

	"muster/internal/plan"
	"muster/templates"
)

const firewallModeKey = "firewall"

var effectFirewallTable = &Effect{Name: "firewall", ManagedByMuster: true,
	Fields: "`firewallPorts`, `firewallTrusted`, `firewallFrom` with nftables; " +
		"the [default rules](../configure/firewall.md), `podMetadataAccess`",
	Does:     "the table is loaded again, or removed; a missing `nft` is installed",
	Steps:    jobSteps{templates.StepFirewallTable, stepConfirm},
	patterns: strings.Join(plan.FirewallFiles(), " ")}

// classifyFirewallChange returns the effect of a key that belongs to Muster's table, or nil for other keys.
func (m *MachineDiff) classifyFirewallChange(key string) *Effect {
	if !effectFirewallTable.matches(key) && (key != firewallModeKey || !m.keepsFirewallMode()) {
		return nil
	}
	if why := m.whyTableIsNotApplicable(); why != "" {
		return &Effect{Name: effectFirewallTable.Name, Class: NotApplied, Does: why}
	}
	return effectFirewallTable
}

// keepsFirewallMode reports whether the spec only adds or removes a system.firewall value that equals the machine's
// default. That changes nothing but Muster's table.
func (m *MachineDiff) keepsFirewallMode() bool {
	usual := plan.DefaultFirewallMode(m.Plan.Target, m.Plan.Profile)
	return cmp.Or(m.LastApplied[firewallModeKey], usual) == cmp.Or(m.Desired[firewallModeKey], usual)
}

// hasAllowList reports whether the machine runs with firewall: ports.
func (m *MachineDiff) hasAllowList() bool {
	return plan.DropsUnlistedPorts(m.Observed[plan.NftablesFile]) || m.LiveConf.List("FIREWALL_PORTS") != nil
}

// whyTableIsNotApplicable explains why the machine has to keep its nftables table. It returns "" if there is no such
// reason.
func (m *MachineDiff) whyTableIsNotApplicable() string {
	wantsAllowList := plan.DropsUnlistedPorts(m.desiredTable()) || m.Conf.List("FIREWALL_PORTS") != nil
	installsPackages := m.Plan.Profile.Packages.Manager.Set && !m.Plan.Target.Packages.Preinstalled.V
	switch {
	case m.hasAllowList() != wantsAllowList:
		return "only a first boot can switch to or from firewall: ports: " + replaceAdvice
	case m.lacksNft() && !installsPackages:
		return "the machine's image lacks nft: install the package nftables on the machine, or " + replaceAdvice
	}
	return ""
}

func (m *MachineDiff) desiredTable() string { return string(m.Files[plan.NftablesFile].Contents) }

func (m *MachineDiff) lacksNft() bool {
	return m.desiredTable() != "" && m.Observed.TrimmedValue("nft") == "missing"
}

// InstallsNft reports whether the run has to install the package nftables before it loads the table.
func (m *MachineDiff) InstallsNft() bool { return m.HasEffect(effectFirewallTable) && m.lacksNft() }

// describeTableChange returns the plan's titles for a difference of the table, or of the units that load it.
func (m *MachineDiff) describeTableChange(d Difference) (titles []string) {
	switch {
	case d.Key != plan.NftablesFile && m.LastApplied[plan.NftablesFile] != m.Desired[plan.NftablesFile]:
		return nil
	case d.Key != plan.NftablesFile:
		return []string{m.Title(d)}
	case d.New == "":
		return []string{"remove " + d.Key}
	case d.Old == "":
		titles = []string{"add " + d.Key}
	default:
		titles = []string{d.Key}
	}
	if m.InstallsNft() {
		titles = append(titles, "install nftables")
	}
	if filter := m.Plan.PortFilter; filter != nil && !plan.HasPortFilter(m.Observed[d.Key]) {
		titles = append(titles, "close "+strings.Join(filter.Ports, " ")+" to public IP addresses outside the cluster")
	}
	if m.GainsMetadataBlock() {
		titles = append(titles, "block pods from the metadata service")
	}
	return titles
}

// GainsMetadataBlock reports whether the run starts to keep the machine's pods from the metadata service.
func (m *MachineDiff) GainsMetadataBlock() bool {
	return m.ChangesKey(plan.NftablesFile) && plan.BlocksMetadataService(m.desiredTable()) &&
		!plan.BlocksMetadataService(m.Observed[plan.NftablesFile])
}
