package spec

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
)

var mergeClusterRules = []func(*validator){ruleIdle}

// Rule: Do not write an empty block, map, files, mounts, units or users to remove what the cluster defines: it has no effect (a
// warning). A list of additions that replaces the cluster's or the role's, and lacks some of its items, gets a notice.
func ruleIdle(v *validator) {
	check := func(wide, narrow Scope) {
		v.noticeLost(wide.Packages.Extra, narrow.Packages.Extra, packageWithoutVersion)
		v.noticeLost(wide.TrustedCAs, narrow.TrustedCAs, path.Clean)
		v.noticeLost(wide.System.Modules, narrow.System.Modules, strings.NewReplacer("-", "_").Replace)
		v.noticeLost(wide.System.FirewallPorts, narrow.System.FirewallPorts, strings.ToLower)
		for _, at := range decode.Idle(wide, narrow) {
			if !v.unreadBelow(at.Path) {
				v.warnf(at, "remove it, and set the others only for the roles and nodes that need them",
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

// noticeLost names the items that a narrower list drops. key returns the same text for two forms of one item. An empty
// list is meant to drop all.
func (v *validator) noticeLost(wide, narrow List[Value[string]], key func(string) string) {
	lost := slices.DeleteFunc(decode.Strings(wide), func(item string) bool {
		return slices.ContainsFunc(narrow.Items, func(kept Value[string]) bool { return key(kept.V) == key(item) })
	})
	if len(narrow.Items) > 0 && len(lost) > 0 {
		v.noticef(narrow.At, "repeat here what these machines need too", "this list replaces %s, so these machines do not get %s",
			wide.Path, strings.Join(lost, ", "))
	}
}

// afterPackageName matches a version or a release, for apt and for yum.
var afterPackageName = regexp.MustCompile(`([=/]|-[0-9]+[.:*]).*`)

func packageWithoutVersion(written string) string {
	return afterPackageName.ReplaceAllString(written, "")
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
