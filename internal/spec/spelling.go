package spec

import (
	"net"
	"strings"

	"muster/internal/decode"
)

// respell gives values that people write in several ways the one form that the rules and the plan expect.
func (c *Cluster) respell() {
	s := &c.Spec
	respellVersion(&s.Kubernetes.Version, "v")
	respellVersion(&s.CNI.Flannel.Version, "v")
	respellVersion(&s.CNI.Calico.Version, "v")
	respellVersion(&s.CNI.Cilium.Version, "")
	decode.Walk(c, func(part decode.Part) bool {
		if value, isText := part.Value.(*Value[string]); isText && part.Tag.Get("pattern") == "macAddress" {
			respellMAC(value)
		}
		return true
	})
}

func respellVersion(version *Value[string], prefix string) {
	if releaseNumber.MatchString(version.V) {
		version.V = prefix + strings.TrimLeft(version.V, "vV")
	}
}

// respellMAC writes nothing if the form is right, because copies of a spec share their lists.
func respellMAC(mac *Value[string]) {
	if parsed, err := net.ParseMAC(mac.V); err == nil && len(parsed) == 6 && parsed.String() != mac.V {
		mac.V = parsed.String()
	}
}
