package spec

import "muster/internal/decode"

// OverriddenSettings returns the settings that a role, node or pool overrides for at least one machine.
func (c *Cluster) OverriddenSettings() (all []decode.Replacement) {
	byRole := c.roles()
	seen := map[string]bool{}
	add := func(role string, own Scope) {
		if !seen[role] {
			seen[role] = true
			ofRole := c.Spec.Worker
			if role == ControlPlane {
				ofRole = c.Spec.ControlPlane
			}
			all = append(all, findScopeOverrides(c.allMachines(), ofRole)...)
		}
		all = append(all, findScopeOverrides(byRole.of(role), own)...)
	}
	for _, n := range c.Spec.Nodes.Items {
		add(n.Role.V, n.Scope)
	}
	for _, p := range c.Spec.Pools.Items {
		add(p.Role.V, p.Scope)
	}
	return all
}

// findScopeOverrides returns the values of base that mergeScopes drops.
func findScopeOverrides(base, override Scope) []decode.Replacement {
	all := decode.FindReplacements(base, override)
	w, n := base.Network, override.Network
	if w.Netmask.Known() && n.PrefixLength.Known() {
		all = append(all, decode.Replacement{Lost: w.Netmask.At, By: n.PrefixLength.At})
	}
	if w.PrefixLength.Known() && n.Netmask.Known() {
		all = append(all, decode.Replacement{Lost: w.PrefixLength.At, By: n.Netmask.At})
	}
	return all
}
