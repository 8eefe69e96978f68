package advice

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/spec"
)

// runtimeRules compare the container runtime's configuration before and after the spec's patch.
var runtimeRules = []func(*checker, plan.Machine){ruleReservedRuntimeKeysUnchanged, ruleRequiredRuntimeKeysNotRemoved}

// reservedKeyParents are the sections of a runtime's configuration that may contain a key reserved for Muster.
var reservedKeyParents = [][]string{nil, {"plugins", plan.CRIGRPCPlugin}, {"plugins", plan.CRIRuntimePlugin},
	{"plugins", plan.CRIImagesPlugin}}

// patchedRuntimeConfig returns the named container runtime's configuration. It returns the zero value if the machine
// uses another runtime or the spec has no patch, because Muster's unpatched configuration needs no check.
func patchedRuntimeConfig(m plan.Machine, runtime string) plan.ComponentConfig {
	i := slices.IndexFunc(m.Documents, func(d plan.ComponentConfig) bool { return d.Unpatched != nil && d.PositionOf().Known() })
	if i < 0 || m.Runtime.Name != runtime {
		return plan.ComponentConfig{}
	}
	return m.Documents[i]
}

// Rule: docker.daemon, containerd.config and crio.config must not change settings that Muster derives from the spec or
// the profile. They also must not change the cgroup driver, which has to match the kubelet's. Repeating Muster's value
// is allowed.
func ruleReservedRuntimeKeysUnchanged(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, m.Runtime.Name)
	if config.Unpatched == nil {
		return
	}
	for key, instead := range spec.Reserved(m.Runtime.Name + ":") {
		keys := strings.Split(key, ".")
		var own any
		for _, block := range reservedKeyParents {
			if value := decode.Inside(config.Unpatched, slices.Concat(block, keys)...); value != nil {
				own = value
			}
		}
		if own == nil && m.Runtime.Name == "docker" { // docker.daemon may list registries if the spec's registry fields are not set
			continue
		}
		for _, block := range reservedKeyParents {
			path := slices.Concat(block, keys)
			value := decode.Inside(config.Value, path...)
			if value != nil && fmt.Sprint(value) != fmt.Sprint(own) && (own != nil || !isEmptyValue(value)) {
				c.reportError(config.PositionOf(path...), instead, "%s is set by Muster", keys[len(keys)-1])
			}
		}
	}
}

// isEmptyValue reports whether a value is equivalent to unset. Configurations dumped by a runtime contain many such
// values.
func isEmptyValue(value any) bool {
	return slices.Contains([]string{"", "false", "[]", "map[]"}, fmt.Sprint(value))
}

// optionalDockerKeys are the keys in Muster's daemon.json that the spec may remove, because Docker works without them.
var optionalDockerKeys = []string{"log-driver", "log-opts", "storage-driver"}

// Rule: docker.daemon, containerd.config and crio.config must not remove settings that Muster writes and the kubelet
// needs.
func ruleRequiredRuntimeKeysNotRemoved(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, m.Runtime.Name)
	var check func(path []string)
	check = func(path []string) {
		for key := range spec.InOrder(config.Unpatched, path...) {
			below := append(slices.Clip(path), key)
			switch {
			case slices.Contains(optionalDockerKeys, key):
			case nestedMap(config.Unpatched, below...) != nil && nestedMap(config.Value, below...) == nil:
				c.reportError(config.PositionOf(below...), "add keys under it, or remove it", "this removes Muster's settings under %s",
					key)
			case decode.Inside(config.Value, below...) == nil:
				c.reportError(config.PositionOf(below...), "set a value, or remove it", "this removes Muster's value of %s", key)
			default:
				check(below)
			}
		}
	}
	check(nil)
}
