package plan

import (
	"muster/internal/spec"
	"muster/profiles"
)

// planCloudProvider lets a cloud's controller find the machine's server: by its ID, and for a pool by its name too.
func (m *machine) planCloudProvider() {
	if m.needsProviderIDFromMetadata() {
		m.conf.set("CLOUD", m.Platform.V)
	}
	m.config.PreferFQDN = PreferFQDN(m.Target, m.profile)
}

// PreferFQDN returns the value of node.Config.PreferFQDN. cloud-init's default differs by OS: Enterprise Linux takes
// burst-1.novalocal, and Ubuntu burst-1. A name with its domain may be too long for a label, so it is chosen only for a
// cloud controller.
func PreferFQDN(t spec.Target, profile *profiles.Profile) *bool {
	platform := spec.Platforms[t.Platform.V]
	if t.Pool != nil && platform.IsCloud() && profile.Format.V == "cloud-init" && (!platform.NamesByFQDN || t.HasCloudProvider()) {
		return new(platform.NamesByFQDN)
	}
	return nil
}

// needsProviderIDFromMetadata reports whether the first boot takes the kubelet's providerID from the platform's metadata.
func (m *machine) needsProviderIDFromMetadata() bool {
	if !m.HasCloudProvider() || !spec.Platforms[m.Platform.V].GivesProviderID {
		return false
	}
	own, _ := m.Cluster.KubeletSetting(m.Target, "providerID").V.(string)
	return own == "" || spec.IsJinjaTemplate(own)
}
