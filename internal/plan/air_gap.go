package plan

// airGapMirrorURL rewrites a URL that Muster or the profile has chosen to point at the air-gap mirror, if the spec has
// one.
func (m *machine) airGapMirrorURL(url string) string {
	return m.Cluster.Spec.AirGapped.MirrorURL(url, m.System.Hosts.Items)
}
