package change

import (
	"path"
	"slices"

	"muster/internal/plan"
	"muster/templates"
)

// A container runtime reads the OS's trusted CAs only at startup, so it is restarted when they change.
var (
	effectTrustedCAs = &Effect{Name: "trustedCAs", Fields: "`trustedCAs`, and `files` in the OS's CA directory", NeededForDownload: true,
		Does:  "the trust store is updated, and the runtime restarts",
		Steps: jobSteps{templates.StepTrust, templates.StepRuntime, stepConfirm}}
	EffectDockerTrustedCAs = &Effect{Name: effectTrustedCAs.Name, NeededForDownload: true, Does: EffectDocker.Does,
		Steps: effectTrustedCAs.Steps}
)

// classifyTrustChange returns the effect of a record key that changes the OS's trusted CAs, or nil for any other key.
func (m *MachineDiff) classifyTrustChange(key string) *Effect {
	switch {
	case key != "var:TRUST_FILES" && !(path.IsAbs(key) && plan.IsTrustAnchor(m.Plan.Profile, key)):
		return nil
	case m.Plan.Runtime.Name == "docker":
		return EffectDockerTrustedCAs
	}
	return effectTrustedCAs
}

// ChangesTrustStore reports whether the OS's CA trust store has to be regenerated after the difference is applied.
func (d Difference) ChangesTrustStore() bool { return slices.Contains(d.Steps, templates.StepTrust) }
