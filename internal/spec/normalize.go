package spec

import (
	"net"
	"strings"

	"muster/internal/decode"
)

// normalizeValues rewrites versions and MAC addresses to the canonical form that the rules and the plan expect.
func (c *Cluster) normalizeValues() {
	s := &c.Spec
	normalizeVersion(&s.Kubernetes.Version, "v")
	normalizeVersion(&s.CNI.Flannel.Version, "v")
	normalizeVersion(&s.CNI.Calico.Version, "v")
	normalizeVersion(&s.CNI.Cilium.Version, "")
	decode.Walk(c, func(part decode.Part) bool {
		if value, isText := part.Value.(*Value[string]); isText && part.Tag.Get("pattern") == "macAddress" {
			normalizeMAC(value)
		}
		return true
	})
}

func normalizeVersion(version *Value[string], prefix string) {
	if releaseVersionPattern.MatchString(version.V) {
		version.V = prefix + strings.TrimLeft(version.V, "vV")
	}
}

// normalizeMAC rewrites a MAC address to canonical form. It skips the write if nothing changes, because copies of a
// spec share their lists.
func normalizeMAC(mac *Value[string]) {
	if parsed, err := net.ParseMAC(mac.V); err == nil && len(parsed) == 6 && parsed.String() != mac.V {
		mac.V = parsed.String()
	}
}
