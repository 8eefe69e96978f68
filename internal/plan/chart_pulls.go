package plan

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/yamltext"
	"muster/internal/node"
	"muster/internal/spec"
)

// chartSources returns the sources from which Helm tries to pull a chart. It omits a registry outside the air-gapped
// site if that registry has a mirror.
func (m *machine) chartSources(chart spec.ChartRef) []spec.ChartSource {
	all := m.ChartSources(chart)
	last := len(all) - 1
	if site := m.Cluster.Spec.AirGapped; last > 0 && site.Known() &&
		!site.IsInsideSite(spec.ExtractHost(all[last].Server), m.System.Hosts.Items) {
		return all[:last]
	}
	return all
}

// planChartPulls writes the ordered pull attempts for pull_chart in addons.sh. Helm does not read the container
// runtime's settings, so it gets separate files with the registries' CAs and credentials.
func (m *machine) planChartPulls(addons []Addon) {
	if !slices.ContainsFunc(addons, func(a Addon) bool { return len(a.Sources) > 0 }) {
		return
	}
	registries := m.configuredRegistries()
	logins := slices.Clone(registries) // a repository's index may refer to any of the registries
	var indexes, cas, arguments []string
	var repositories []any
	for i, a := range addons {
		for _, source := range a.Sources {
			r, _ := m.findRegistryByURL(registries, source.Server)
			ca := m.addChartCA(r, cas)
			if source.Repo != "" {
				alias := fmt.Sprint("repo", i)
				source.Chart = alias + "/" + source.Chart
				repositories = append(repositories, object{"name": alias, "url": source.Repo, "insecure_skip_tls_verify": source.Insecure,
					"username": r.username, "password": r.password.Reveal()})
			} else {
				r.name, _, _ = source.OCIReference() // Helm treats HOST and HOST:443 as different registries
				logins = append(logins, r)
			}
			for _, words := range helmPullArguments(source) {
				indexes = append(indexes, strconv.Itoa(i))
				cas = append(cas, ca)
				arguments = append(arguments, words)
			}
		}
	}
	m.conf.setList("HELM_PULL_ADDONS", indexes)
	m.conf.setList("HELM_PULL_ARGS", arguments)
	m.conf.setList("HELM_PULL_CAS", cas)
	if text := dockerAuthJSON(logins, dockerAuthKey); text != nil {
		m.addManifest(node.File{Path: path.Join(addonsDir, "logins.json"), Mode: 0o600, Contents: text, At: m.Registries.At})
	}
	m.addChartRepositories(repositories)
}

// helmPullArguments returns the arguments of helm pull for each attempt on a source. No single argument contains a
// space.
func helmPullArguments(source spec.ChartSource) []string {
	chart := source.Chart + " --version " + source.Version
	const unverified, plain = " --insecure-skip-tls-verify", " --plain-http"
	switch {
	case source.Repo == "" && strings.HasPrefix(source.Server, "http:"):
		return []string{chart + plain}
	case !source.Insecure:
		return []string{chart}
	case source.Repo == "" && source.Mirror == "":
		return []string{chart + unverified, chart + plain}
	}
	return []string{chart + unverified}
}

// addChartCA adds a registry's CA file for Helm and returns its path, or "" if the registry has no CA.
func (m *machine) addChartCA(r registry, written []string) string {
	if r.ca == nil {
		return ""
	}
	file := registryCAPath(path.Join(manifests, addonsDir), r)
	if !slices.Contains(written, file) {
		m.addFile(node.File{Path: file, Mode: 0o644, Contents: r.ca, At: r.at})
	}
	return file
}

// addChartRepositories writes the repositories.yaml that helm repo add would create. helm pull --repo is not used,
// because it accepts a password only as a command-line argument.
func (m *machine) addChartRepositories(repositories []any) {
	if len(repositories) == 0 {
		return
	}
	at := m.Cluster.Spec.Charts.At
	text, err := yamltext.Marshal(object{"repositories": repositories})
	if err != nil {
		m.problems.Errorf(at, "", "Helm's repositories cannot be written: %v", err)
	}
	m.addManifest(node.File{Path: path.Join(addonsDir, "repositories.yaml"), Mode: 0o600, Contents: text, At: at})
}
