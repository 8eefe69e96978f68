package spec

import (
	"strings"

	"muster/internal/decode"
)

var mergeClusterRules = []func(*validator){ruleIdle}

// Rule: Do not write an empty block, map, files, mounts, units or users to remove what the cluster defines: it has no effect (a
// warning).
func ruleIdle(v *validator) {
	check := func(wide, narrow Scope) {
		for _, at := range decode.Idle(wide, narrow) {
			if !v.unreadBelow(at.Path) {
				v.warnf(at, "leave it out, and write the others only at the roles and nodes that need them",
					"an empty value removes nothing: what is set for more machines still holds here")
			}
		}
	}
	wide, byRole := v.allMachines(), v.roles()
	check(wide, v.Spec.ControlPlane)
	check(wide, v.Spec.Worker)
	for _, t := range v.targets {
		if t.Node != nil {
			check(byRole.of(t.Role.V), t.Node.Scope)
		} else {
			check(byRole.of(t.Role.V), t.Pool.Scope)
		}
	}
}

// unreadBelow reports whether something below a path could not be read.
func (v *validator) unreadBelow(path string) bool { return someBelow(v.unread, path) }

// someBelow reports whether some of the paths are below another path.
func someBelow(paths map[string]bool, path string) bool {
	for p := range paths {
		if strings.HasPrefix(p, path+".") || strings.HasPrefix(p, path+"[") {
			return true
		}
	}
	return false
}
