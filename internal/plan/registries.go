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

// registry is a container registry from the spec, with its CA and credentials read from the referenced files.
type registry struct {
	// name is the registry part of an image name, such as docker.io.
	name string
	// mirrors are base URLs to which image names are appended. overridesMirrors is true if the spec sets a list of
	// mirrors, even an empty one.
	mirrors          []string
	overridesMirrors bool
	// ca holds PEM-encoded certificates.
	ca       []byte
	insecure bool
	username string
	password decode.Secret
	at       problem.At
}

// configuredRegistries returns the spec's registries, in the order of the spec.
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
			r.ca, _, _ = spec.ExtractCertificates(data) // validation rejects a file without a certificate
		}
		r.username, r.password = e.Value.Credentials(m.ReadFile)
		all = append(all, r)
	}
	return all
}

// runtimeMirrorURLs returns a container runtime's registryMirrors as normalized URLs. The path is rewritten only for
// Nexus and Artifactory mirrors.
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

// normalizeRegistryURL spells the URL's host as spec.registries does. Container runtimes look up CAs and credentials
// by the exact text, and treat HOST and HOST:443 as different hosts.
func (m *machine) normalizeRegistryURL(address string) string {
	name, _, known := m.FindRegistryByURL(address)
	u, err := url.Parse(address)
	if !known || err != nil || name == spec.DockerHub {
		return address
	}
	u.Host = name
	return u.String()
}

// hasLogin reports whether the spec has credentials for the registry.
func (r registry) hasLogin() bool { return r.username != "" }

// basicAuth returns USERNAME:PASSWORD in base64, as HTTP basic authentication and the runtimes' auth files expect it.
func (r registry) basicAuth() string {
	return base64.StdEncoding.EncodeToString([]byte(r.username + ":" + r.password.Reveal()))
}

// dockerAuthJSON returns the registry credentials in the file format of `docker login`, or nil if there are none.
// nameOf returns the key under which the file's consumer looks up a registry.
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

// dockerAuthKey returns the key under which docker login stores a registry's credentials.
func dockerAuthKey(r registry) string {
	if r.name == spec.DockerHub {
		return "https://index.docker.io/v1/"
	}
	return r.name
}

// addRegistryCAs writes each registry's CA to DIR/REGISTRY/ca.crt, where the container runtime looks for it.
func (m *machine) addRegistryCAs(dir string, registries []registry) {
	for _, r := range registries {
		if r.ca != nil {
			m.addFile(node.File{Path: registryCAPath(dir, r), Mode: 0o644, Contents: r.ca, At: r.at})
		}
	}
}

func registryCAPath(dir string, r registry) string { return dir + "/" + r.name + "/ca.crt" }

// findRegistryByURL returns the configured registry that a URL points to.
func (m *machine) findRegistryByURL(registries []registry, address string) (registry, bool) {
	name, _, known := m.FindRegistryByURL(address)
	i := slices.IndexFunc(registries, func(r registry) bool { return known && r.name == name })
	if i < 0 {
		return registry{}, false
	}
	return registries[i], true
}
