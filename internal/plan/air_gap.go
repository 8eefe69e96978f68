package plan

import (
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

func (m *machine) urlMirror() spec.URLMirror { return m.Cluster.Spec.URLMirror(m.System.Hosts.Items) }

// mirroredOSRepositories returns the repositories of the OS on the server of spec.mirror, except those that the spec
// defines.
func (m *machine) mirroredOSRepositories(ofSpec []spec.Repository) (all []repository) {
	server := m.Cluster.Spec.Mirror
	if !server.Known() {
		return nil
	}
	image, _ := m.profile.Image.Sources.Get(m.Architecture.V)
	for _, r := range image.Repositories.Items {
		if slices.ContainsFunc(ofSpec, func(own spec.Repository) bool { return strings.EqualFold(own.Name.V, r.Name.V) }) {
			continue
		}
		repo := repository{name: r.Name.V, file: r.Name.V, url: m.urlMirror().URL(spec.SiteMirrorPath(r.BaseURL.V)), suite: r.Suite.V,
			components: decode.Strings(r.Components), at: server.At}
		for i, k := range r.GPGKeys.Items {
			repo.keys = append(repo.keys, m.key(i, repo.file, m.urlMirror().SpecURL(k.URL.V), k.Fingerprint.V))
		}
		all = append(all, repo)
	}
	return all
}

// AptAirGapFile has apt's settings for an air-gapped site.
const AptAirGapFile = "/etc/apt/apt.conf.d/50muster-air-gapped"

// acceptExpiredIndexes lets apt use an air-gapped site's mirror, however old it is. Debian's security index expires
// after a week, and apt would then install the unpatched packages of the main suite. The setting is global, because an
// option on each source would miss the image's and the user's own sources. As a result, an outdated mirror goes
// unnoticed.
func (m *machine) acceptExpiredIndexes() {
	if site := m.Cluster.Spec.AirGapped; site.Known() && m.profile.Packages.Manager.V == "apt" {
		m.addText(AptAirGapFile, "Acquire::Check-Valid-Until \"false\";\n", site.At)
	}
}
