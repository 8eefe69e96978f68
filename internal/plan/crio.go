package plan

import (
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// crioRegistriesFile is a drop-in that CRI-O reads in addition to the packaged registry configuration.
const crioRegistriesFile = "/etc/containers/registries.conf.d/muster.conf"

// crioAuthFile holds the registry credentials. CRI-O uses them for mirrors, and for pulls for which the kubelet sends
// no credentials.
const crioAuthFile = "/etc/crio/registry-logins.json"

// planCRIO writes a drop-in that CRI-O merges over the packaged configuration, which has the paths of the package's
// binaries. Source of the keys: docs/crio.conf.5.md of CRI-O 1.37.
func (m *machine) planCRIO() {
	image := map[string]any{"pause_image": m.version.PauseImage(m.imageRepository())}
	registries := m.configuredRegistries()
	if logins := dockerAuthJSON(registries, func(r registry) string { return r.name }); logins != nil {
		image["global_auth_file"] = crioAuthFile
		m.addFile(node.File{Path: crioAuthFile, Mode: 0o600, Contents: logins, At: m.Registries.At})
	}
	m.addRegistryCAs("/etc/containers/certs.d", registries)
	config := m.patchRuntimeConfig("crio", map[string]any{"crio": map[string]any{
		"image":   image,
		"runtime": map[string]any{"cgroup_manager": "systemd"},
		"network": map[string]any{"network_dir": "/etc/cni/net.d", "plugin_dirs": []any{m.profile.Paths.CNIBin.V}},
	}}, m.CRIO.Config)
	m.addTOMLFile(m.runtime.Config, config, m.CRIO.Config.At.Or(m.CRIO.At))
	if settings := m.crioRegistryEntries(registries); len(settings) > 0 {
		m.addTOMLFile(crioRegistriesFile, map[string]any{"registry": settings}, m.CRIO.At.Or(m.Registries.At))
	}
	// After a power cut, image layers may contain empty files, and CRI-O does not notice. crio wipe therefore removes
	// the images at each start until the machine is set up. After that, wiping is the administrator's decision.
	m.addUnit(node.Unit{Name: m.runtime.Service, DropIns: []node.DropIn{{Name: "10-muster.conf", Contents: "[Service]\n" +
		"ExecStartPre=/bin/sh -c '[ -e " + templates.SetUp + " ] || crio wipe'\n"}}})
}

// crioRegistryEntries returns the spec's registries in the format of containers-registries.conf(5).
func (m *machine) crioRegistryEntries(registries []registry) (settings []any) {
	add := func(name string, mirrors []string, insecure bool) {
		entry := map[string]any{"location": name}
		if insecure {
			entry["insecure"] = true
		}
		if len(mirrors) > 0 {
			entry["mirror"] = m.crioMirrors(mirrors, registries)
		}
		if len(entry) > 1 {
			settings = append(settings, entry)
		}
	}
	lists := m.CRIO.RegistryLists
	listed := m.runtimeMirrorURLs(lists)
	hub := slices.IndexFunc(registries, func(r registry) bool { return r.name == spec.DockerHub })
	if hub < 0 {
		add(spec.DockerHub, listed, false)
	}
	for _, name := range decode.Strings(lists.InsecureRegistries) {
		add(name, nil, true)
	}
	for i, r := range registries {
		if i == hub {
			r.mirrors = append(listed, r.mirrors...) // validation allows only one of the two lists
		}
		add(r.name, r.mirrors, r.insecure)
	}
	return settings
}

// crioMirrors returns a registry's mirrors in CRI-O's format: without a scheme, and without the /v2/ that CRI-O adds.
func (m *machine) crioMirrors(urls []string, registries []registry) (mirrors []any) {
	for _, mirror := range urls {
		scheme, location, _ := strings.Cut(mirror, "://")
		location = strings.Replace(strings.TrimRight(location, "/"), "/v2/", "/", 1)
		if repository := spec.ParseMirror(mirror).Repository; repository != "" {
			host, _, _ := strings.Cut(location, "/")
			location = host + "/" + repository
		}
		r, _ := m.findRegistryByURL(registries, mirror)
		mirrors = append(mirrors, map[string]any{"location": strings.TrimSuffix(location, "/v2"),
			"insecure": scheme == "http" || r.insecure || isInsecureRegistry(m.CRIO.RegistryLists, mirror)})
	}
	return mirrors
}

// addTOMLFile adds a world-readable TOML file.
func (m *machine) addTOMLFile(path string, value any, at problem.At) {
	text, err := toml.Marshal(value)
	if err != nil {
		m.problems.Errorf(at, "use values that TOML supports: no nulls in lists, and one type per list", "%s cannot be written: %v",
			path, err)
		return
	}
	m.addText(path, string(text), at)
}
