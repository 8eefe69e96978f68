package plan

import (
	"slices"

	"muster/internal/decode"
)

// EnabledKubeadmAddons returns the ClusterConfiguration keys (dns, proxy) of the add-ons that kubeadm init installs.
// An add-on can be disabled in ClusterConfiguration or by skipPhases. Source: manageSkippedAddons in
// cmd/kubeadm/app/cmd/init.go of 1.35.12.
func EnabledKubeadmAddons(cluster any, skipPhases []any) (keys []string) {
	for _, addon := range []struct{ key, phase string }{{"dns", "addon/coredns"}, {"proxy", proxyPhase}} {
		skipped := slices.Contains(skipPhases, any(kubeadmAddonPhase)) || slices.Contains(skipPhases, any(addon.phase))
		if !skipped && decode.Inside(cluster, addon.key, "disabled") != true {
			keys = append(keys, addon.key)
		}
	}
	return keys
}
