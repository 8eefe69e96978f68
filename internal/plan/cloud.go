package plan

import (
	"muster/internal/spec"
	"muster/profiles"
)

// planCloudProvider lets the cloud controller manager find the machine's instance: by provider ID and, in a pool, also
// by host name.
func (m *machine) planCloudProvider() {
	if m.needsProviderIDFromMetadata() {
		m.conf.set("CLOUD", m.Platform.V)
	}
	m.config.PreferFQDN = PreferFQDN(m.Target, m.profile)
}

// PreferFQDN returns the value for node.Config.PreferFQDN. cloud-init's default differs by OS: Enterprise Linux uses
// burst-1.novalocal, and Ubuntu uses burst-1. An FQDN may be too long for a label, so it is chosen only if a cloud
// controller manager needs it.
func PreferFQDN(t spec.Target, profile *profiles.Profile) *bool {
	platform := spec.Platforms[t.Platform.V]
	if t.Pool != nil && platform.IsCloud() && profile.Format.V == "cloud-init" && (!platform.NamesByFQDN || t.HasCloudProvider()) {
		return new(platform.NamesByFQDN)
	}
	return nil
}

// needsProviderIDFromMetadata reports whether the first boot reads the kubelet's providerID from the platform's
// metadata.
func (m *machine) needsProviderIDFromMetadata() bool {
	if !m.HasCloudProvider() || !spec.Platforms[m.Platform.V].GivesProviderID {
		return false
	}
	own, _ := m.Cluster.KubeletSetting(m.Target, "providerID").V.(string)
	return own == "" || spec.IsJinjaTemplate(own)
}
