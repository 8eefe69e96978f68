package plan

import "muster/internal/spec"

// planCloud lets a cloud's controller find the machine's server: by its ID, and for a pool by its name too.
func (m *machine) planCloud() {
	if m.asksProviderID() {
		m.conf.set("CLOUD", m.Platform.V)
	}
	// cloud-init's default differs by system: Enterprise Linux takes burst-1.novalocal, and Ubuntu burst-1.
	// A name with its domain may be too long for a label, so it is chosen only for a controller.
	platform := spec.Platforms[m.Platform.V]
	if m.Pool != nil && platform.IsCloud() && m.profile.Format.V == "cloud-init" && (!platform.NamesByFQDN || m.HasCloudProvider()) {
		m.config.PreferFQDN = new(platform.NamesByFQDN)
	}
}

// asksProviderID reports whether the first boot takes the kubelet's providerID from the platform's metadata.
func (m *machine) asksProviderID() bool {
	if !m.HasCloudProvider() || !spec.Platforms[m.Platform.V].GivesProviderID {
		return false
	}
	own, _ := m.Cluster.KubeletSetting(m.Target, "providerID").V.(string)
	return own == "" || spec.IsTemplate(own)
}
