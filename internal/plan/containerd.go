package plan

import (
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// The plugins that make up CRI. Version 2 of containerd's file has one of them. Version 3 has all three, and there the
// first only configures streaming.
const (
	CRIGRPCPlugin    = "io.containerd.grpc.v1.cri"
	CRIRuntimePlugin = "io.containerd.cri.v1.runtime"
	CRIImagesPlugin  = "io.containerd.cri.v1.images"
)

// planContainerd writes the whole config.toml, because packages bring one that disables the CRI plugin. It also
// writes a hosts.toml for each registry that the spec configures.
func (m *machine) planContainerd() {
	registries := m.configuredRegistries()
	config := m.containerdConfig()
	logins := m.containerdLogins(registries)
	written := decode.Patch(config, logins)
	if m.Containerd.Config.Set {
		written = decode.Patch(written, m.Containerd.Config.V)
	}
	m.patchRuntimeConfig("containerd", config, m.Containerd.Config) // without muster's logins, which nobody may print
	text, err := toml.Marshal(written)
	if err != nil {
		m.problems.Errorf(m.Containerd.Config.At, "use values that TOML supports: no nulls in lists, and one type per list",
			"config.toml cannot be written: %v", err)
		return
	}
	mode := fs.FileMode(0o644)
	if m.Containerd.Config.Set || len(logins) > 0 {
		mode = 0o600 // it may hold passwords of registries
	}
	m.addFile(node.File{Path: m.runtime.Config, Mode: mode, Contents: text, At: m.Containerd.At})
	m.addRegistryCAs(spec.RegistryFolder, registries)
	m.addRegistryHostsFiles(registries)
}

// containerdLogins returns the part of config.toml with the logins of registries. containerd looks for them by the host of a URL,
// and uses them unless the kubelet sends a login of a pod.
func (m *machine) containerdLogins(registries []registry) map[string]any {
	configs := map[string]any{}
	for _, r := range registries {
		if r.hasLogin() {
			if !r.insecure { // that warns below
				m.warnAboutIPv6Registries(r.at, r.name)
			}
			configs[registryAPIHost(r.name)] = map[string]any{"auth": map[string]any{"username": r.username,
				"password": r.password.Reveal()}}
		}
	}
	if len(configs) == 0 {
		return nil
	}
	plugin := CRIGRPCPlugin
	if m.profile.Containerd.ConfigVersion.V >= 3 {
		plugin = CRIImagesPlugin
	}
	return map[string]any{"plugins": map[string]any{plugin: map[string]any{"registry": map[string]any{"configs": configs}}}}
}

// warnAboutIPv6Registries warns of what containerd cannot read as the name of a table: before version 2 its TOML
// library takes no brackets there.
func (m *machine) warnAboutIPv6Registries(at problem.At, names ...string) {
	if m.profile.Containerd.ConfigVersion.V < 3 && strings.Contains(strings.Join(names, ""), "[") {
		m.problems.Warnf(at, "use a host name, and add this IP address to system.hosts",
			"containerd before version 2 cannot read its settings for a registry at an IPv6 address")
	}
}

// registryAPIHost returns the host that serves the images of a registry.
func registryAPIHost(registry string) string {
	if registry == spec.DockerHub {
		return "registry-1.docker.io"
	}
	return registry
}

// containerdConfig returns config.toml without the spec's patch. Versions 2 and 3 of the file have different CRI
// plugins, and different names for the sandbox image.
func (m *machine) containerdConfig() map[string]any {
	pause := m.version.PauseImage(m.imageRepository())
	runc := map[string]any{
		"default_runtime_name": "runc",
		"runtimes": map[string]any{"runc": map[string]any{
			"runtime_type": "io.containerd.runc.v2",
			"options":      map[string]any{"SystemdCgroup": true},
		}},
	}
	cni := map[string]any{"bin_dir": m.profile.Paths.CNIBin.V, "conf_dir": "/etc/cni/net.d"}
	registry := map[string]any{"config_path": spec.RegistryFolder}
	runtime := map[string]any{"containerd": runc, "cni": cni}
	if m.confinesContainers(m.Target) {
		runtime["enable_selinux"] = true
	}
	if m.profile.Containerd.ConfigVersion.V >= 3 {
		cni["bin_dirs"] = []any{cni["bin_dir"]}
		delete(cni, "bin_dir")
		return map[string]any{"version": int64(3), "plugins": map[string]any{
			CRIImagesPlugin:  map[string]any{"pinned_images": map[string]any{"sandbox": pause}, "registry": registry},
			CRIRuntimePlugin: runtime,
		}}
	}
	runtime["sandbox_image"], runtime["registry"] = pause, registry
	return map[string]any{"version": int64(2), "plugins": map[string]any{CRIGRPCPlugin: runtime}}
}

// registryHostsFile is what the hosts.toml of one registry says.
type registryHostsFile struct {
	registry string
	// mirrors are asked first. own are URLs of the registry itself, if its name is not enough.
	mirrors, serverURLs []string
	// overridesMirrors is true if the mirrors for all registries are not for this one.
	overridesMirrors bool
	at               problem.At
}

// addRegistryHostsFiles writes a hosts.toml for each registry that containerd does not reach by its name alone. containerd
// reads only one file for a registry, so the mirrors for all registries are also in each file that has none.
func (m *machine) addRegistryHostsFiles(registries []registry) {
	var files []*registryHostsFile
	fileOf := func(registry string, at problem.At) *registryHostsFile {
		if i := slices.IndexFunc(files, func(f *registryHostsFile) bool { return f.registry == registry }); i >= 0 {
			return files[i]
		}
		files = append(files, &registryHostsFile{registry: registry, at: at})
		return files[len(files)-1]
	}
	without := func(registry string) []string { return []string{"https://" + registry, "http://" + registry} }
	if mirrors := m.runtimeMirrorURLs(m.Containerd.RegistryLists); len(mirrors) > 0 {
		f := fileOf(spec.DockerHub, m.Containerd.RegistryMirrors.At)
		f.mirrors, f.overridesMirrors = mirrors, true
	}
	for _, r := range m.Containerd.InsecureRegistries.Items {
		fileOf(r.V, r.At).serverURLs = without(r.V)
	}
	var forAll []string
	if i := slices.IndexFunc(registries, func(r registry) bool { return r.name == spec.AllRegistries }); i >= 0 {
		forAll = registries[i].mirrors
	}
	for _, r := range registries {
		leavesOut := r.overridesMirrors && len(forAll) > 0
		if len(r.mirrors) == 0 && !leavesOut && !r.insecure && r.ca == nil && (!r.hasLogin() || m.reliesOnMissingHostsFile(r.name)) {
			continue
		}
		f := fileOf(r.name, r.at)
		f.mirrors, f.overridesMirrors = append(f.mirrors, r.mirrors...), f.overridesMirrors || r.overridesMirrors
		if r.insecure {
			f.serverURLs = without(registryAPIHost(r.name))
		}
	}
	for _, f := range files {
		isMirror := func(mirror string) bool { name, _, _ := m.FindRegistryByURL(mirror); return name == f.registry }
		if !f.overridesMirrors && !slices.ContainsFunc(forAll, isMirror) {
			f.mirrors = forAll
		}
		m.addRegistryHostsFile(*f, registries)
	}
}

// reliesOnMissingHostsFile reports whether a hosts.toml would take away what containerd does for a registry without one: it
// reads files of the spec, and it also tries http for the machine itself.
func (m *machine) reliesOnMissingHostsFile(registry string) bool {
	dirs, host := []string{registry, defaultHostsDir}, registry
	if name, port, err := net.SplitHostPort(registry); err == nil {
		dirs, host = append(dirs, name+"_"+port+"_"), name
	}
	return isLoopbackHost(host) || slices.ContainsFunc(m.AllFiles(), func(f spec.File) bool {
		dir, _, _ := strings.Cut(strings.TrimPrefix(f.Path.V, spec.RegistryFolder+"/"), "/")
		return slices.Contains(dirs, dir)
	})
}

// defaultHostsDir is the folder that containerd reads for registries without one of their own, from 1.6.17 on.
const defaultHostsDir = "_default"

// addRegistryHostsFile writes the hosts.toml of one registry without a TOML encoder, which would sort the hosts. containerd asks them in
// the order of the file, and the registry itself last. The rules accept only URLs and host names, so quotes are enough.
//
// A mirror's login is a header, because containerd sends a mirror the login of a pod if the kubelet has one for the registry.
// The login in config.toml is for mirrors that want a token, and for the registry itself. containerd is going to drop
// that setting (RELEASES.md says 2.4). So the registry is listed once more with the header, after a try that lets a
// pod's login win.
func (m *machine) addRegistryHostsFile(f registryHostsFile, registries []registry) {
	var b strings.Builder
	dir, server := defaultHostsDir, "https://"+registryAPIHost(f.registry)
	var own registry
	if i := slices.IndexFunc(registries, func(r registry) bool { return r.name == f.registry }); i >= 0 {
		own = registries[i]
	}
	if f.registry != spec.AllRegistries {
		dir = f.registry
		fmt.Fprintf(&b, "server = %q\n", server)
	}
	if own.ca != nil {
		fmt.Fprintf(&b, "ca = %q\n", registryCAPath(spec.RegistryFolder, own))
	}
	hosts := slices.Concat(f.mirrors, f.serverURLs)
	m.warnAboutIPv6Registries(f.at, hosts...)
	withLogin := server + "/v2" // another name for the same URL
	if own.hasLogin() && (m.profile.Containerd.ConfigVersion.V >= 3 || !strings.Contains(server, "[")) {
		hosts = append(hosts, server, withLogin)
	}
	mode := fs.FileMode(0o644)
	for i, h := range hosts {
		if slices.Contains(hosts[:i], h) {
			continue
		}
		fmt.Fprintf(&b, "\n[host.%q]\n  capabilities = [\"pull\", \"resolve\"]\n", h)
		if strings.Contains(h, "/v2/") { // containerd would add another /v2 behind what follows
			b.WriteString("  override_path = true\n")
		}
		r, _ := m.findRegistryByURL(registries, h)
		if strings.HasPrefix(h, "https://") && (r.insecure || isInsecureRegistry(m.Containerd.RegistryLists, h)) {
			b.WriteString("  skip_verify = true\n")
		} else if r.ca != nil {
			fmt.Fprintf(&b, "  ca = %q\n", registryCAPath(spec.RegistryFolder, r))
		}
		if r.hasLogin() && (r.name != f.registry || h == withLogin) {
			fmt.Fprintf(&b, "  header = {Authorization = \"Basic %s\"}\n", r.basicAuth())
			mode = 0o600
		}
	}
	m.addFile(node.File{Path: spec.RegistryFolder + "/" + dir + "/hosts.toml", Mode: mode, Contents: []byte(b.String()), At: f.at})
}

// isInsecureRegistry reports whether the certificate at a URL is not checked, because its host is one of insecureRegistries.
func isInsecureRegistry(r spec.RegistryLists, address string) bool {
	_, host, _ := strings.Cut(strings.ToLower(address), "://")
	host, _, _ = strings.Cut(host, "/")
	plain := func(host string) string { return strings.TrimSuffix(strings.ToLower(host), ":443") }
	return slices.ContainsFunc(r.InsecureRegistries.Items, func(known spec.Value[string]) bool { return plain(known.V) == plain(host) })
}
