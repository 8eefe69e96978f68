package change

import (
	"path"
	"slices"

	"muster/internal/plan"
	"muster/templates"
)

// A runtime reads the system's CAs once, so it restarts when they change.
var (
	effectTrustedCAs = &Effect{Name: "trustedCAs", Fields: "`trustedCAs`, and `files` in the OS's CA directory", NeededForDownload: true,
		Does:  "the trust store is updated, and the runtime restarts",
		Steps: jobSteps{templates.StepTrust, templates.StepRuntime, stepConfirm}}
	EffectDockerTrustedCAs = &Effect{Name: effectTrustedCAs.Name, NeededForDownload: true, Does: EffectDocker.Does,
		Steps: effectTrustedCAs.Steps}
)

// classifyTrustChange returns nil for a part that does not change the system's CAs.
func (m *MachineDiff) classifyTrustChange(key string) *Effect {
	switch {
	case key != "var:TRUST_FILES" && !(path.IsAbs(key) && plan.IsTrustAnchor(m.Plan.Profile, key)):
		return nil
	case m.Plan.Runtime.Name == "docker":
		return EffectDockerTrustedCAs
	}
	return effectTrustedCAs
}

// ChangesTrustStore reports whether the system's store of CAs has to be made anew after a difference.
func (d Difference) ChangesTrustStore() bool { return slices.Contains(d.Steps, templates.StepTrust) }
