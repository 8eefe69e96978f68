package plan

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// registry is a registry of the spec, with what the files next to the spec say about it.
type registry struct {
	// name is how the names of its images begin.
	name string
	// mirrors are URLs at which the names of images are appended. ownMirrors is true if the spec has a list, also an
	// empty one.
	mirrors          []string
	overridesMirrors bool
	// ca has certificates as PEM.
	ca       []byte
	insecure bool
	username string
	password decode.Secret
	at       problem.At
}

// configuredRegistries returns the registries of the spec, in its order.
func (m *machine) configuredRegistries() []registry {
	var all []registry
	for _, e := range m.Registries.Entries {
		r := registry{name: spec.NormalizeRegistryName(e.Key), overridesMirrors: e.Value.Mirrors.Set, insecure: e.Value.Insecure.V,
			at: e.At}
		for _, mirror := range decode.Strings(e.Value.Mirrors) {
			r.mirrors = append(r.mirrors, m.normalizeRegistryURL(spec.ParseMirror(mirror).URL.String()))
		}
		if e.Value.CA.Set {
			data, err := m.ReadFile(e.Value.CA.V)
			if err != nil {
				m.problems.Errorf(e.Value.CA.At, "name a file next to the spec", "the certificate cannot be read: %v", err)
			}
			r.ca, _, _ = spec.ExtractCertificates(data) // the rules refuse a file without one
		}
		r.username, r.password = e.Value.Credentials(m.ReadFile)
		all = append(all, r)
	}
	return all
}

// runtimeMirrorURLs returns the registryMirrors of a runtime. Only those of Nexus and Artifactory get another path.
func (m *machine) runtimeMirrorURLs(lists spec.RegistryLists) []string {
	mirrors := decode.Strings(lists.RegistryMirrors)
	for i := range mirrors {
		if mirror := spec.ParseMirror(mirrors[i]); mirror.Repository != "" {
			mirrors[i] = mirror.URL.String()
		}
		mirrors[i] = m.normalizeRegistryURL(mirrors[i])
	}
	return mirrors
}

// normalizeRegistryURL returns a URL with the host as registries has it. Runtimes look for CAs and logins by this
// text, and do not know that
// port 443 may be left out.
func (m *machine) normalizeRegistryURL(address string) string {
	name, _, known := m.FindRegistryByURL(address)
	u, err := url.Parse(address)
	if !known || err != nil || name == spec.DockerHub {
		return address
	}
	u.Host = name
	return u.String()
}

// hasLogin reports whether machines log in to the registry.
func (r registry) hasLogin() bool { return r.username != "" }

// basicAuth returns the login as HTTP's basic authentication and the login files of runtimes have it.
func (r registry) basicAuth() string {
	return base64.StdEncoding.EncodeToString([]byte(r.username + ":" + r.password.Reveal()))
}

// dockerAuthJSON returns the logins in the format of `docker login`, or nil if there are none. nameOf returns the name by which the
// reader of the file looks for a registry.
func dockerAuthJSON(registries []registry, nameOf func(registry) string) []byte {
	logins := map[string]any{}
	for _, r := range registries {
		if r.hasLogin() {
			logins[nameOf(r)] = map[string]string{"auth": r.basicAuth()}
		}
	}
	if len(logins) == 0 {
		return nil
	}
	text, err := json.MarshalIndent(map[string]any{"auths": logins}, "", "  ")
	if err != nil {
		panic(fmt.Sprintf("texts cannot be written as JSON: %v", err))
	}
	return append(text, '\n')
}

// dockerAuthKey returns a registry's name as docker login writes it.
func dockerAuthKey(r registry) string {
	if r.name == spec.DockerHub {
		return "https://index.docker.io/v1/"
	}
	return r.name
}

// addRegistryCAs writes the CA of each registry into a folder with the registry's name, where the runtime looks for it.
func (m *machine) addRegistryCAs(dir string, registries []registry) {
	for _, r := range registries {
		if r.ca != nil {
			m.addFile(node.File{Path: registryCAPath(dir, r), Mode: 0o644, Contents: r.ca, At: r.at})
		}
	}
}

func registryCAPath(dir string, r registry) string { return dir + "/" + r.name + "/ca.crt" }

// findRegistryByURL returns the registry of the spec at a URL.
func (m *machine) findRegistryByURL(registries []registry, address string) (registry, bool) {
	name, _, known := m.FindRegistryByURL(address)
	i := slices.IndexFunc(registries, func(r registry) bool { return known && r.name == name })
	if i < 0 {
		return registry{}, false
	}
	return registries[i], true
}
