package plan

// airGapMirrorURL returns where the machine gets a file whose URL Muster or the profile has chosen.
func (m *machine) airGapMirrorURL(url string) string {
	return m.Cluster.Spec.AirGapped.MirrorURL(url, m.System.Hosts.Items)
}
