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

// These are the IDs of containerd's CRI plugins. Version 2 of config.toml has only CRIGRPCPlugin. Version 3 has all
// three, and CRIGRPCPlugin then configures only streaming.
const (
	CRIGRPCPlugin    = "io.containerd.grpc.v1.cri"
	CRIRuntimePlugin = "io.containerd.cri.v1.runtime"
	CRIImagesPlugin  = "io.containerd.cri.v1.images"
)

// planContainerd writes a complete config.toml, because the packaged file disables the CRI plugin. It also writes a
// hosts.toml for each registry that the spec configures.
func (m *machine) planContainerd() {
	registries := m.configuredRegistries()
	config := m.containerdConfig()
	logins := m.containerdLogins(registries)
	written := decode.Patch(config, logins)
	if m.Containerd.Config.Set {
		written = decode.Patch(written, m.Containerd.Config.V)
	}
	// Pass the configuration without the registry credentials, which must never be printed.
	m.patchRuntimeConfig("containerd", config, m.Containerd.Config)
	text, err := toml.Marshal(written)
	if err != nil {
		m.problems.Errorf(m.Containerd.Config.At, "use values that TOML supports: no nulls in lists, and one type per list",
			"config.toml cannot be written: %v", err)
		return
	}
	mode := fs.FileMode(0o644)
	if m.Containerd.Config.Set || len(logins) > 0 {
		mode = 0o600 // the file may contain registry passwords
	}
	m.addFile(node.File{Path: m.runtime.Config, Mode: mode, Contents: text, At: m.Containerd.At})
	m.addRegistryCAs(spec.RegistryFolder, registries)
	m.addRegistryHostsFiles(registries)
}

// containerdLogins returns the part of config.toml with the registry credentials. containerd looks them up by host,
// and uses them unless the kubelet sends a pod's credentials. kubeadm's images and the pause image are pulled without
// such credentials. The key configs is deprecated; containerd 2.1 still reads it, and then uses its older way of
// pulling.
func (m *machine) containerdLogins(registries []registry) map[string]any {
	configs := map[string]any{}
	for _, r := range registries {
		if r.hasLogin() {
			if !r.insecure { // addRegistryHostsFile does this check for insecure registries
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

// warnAboutIPv6Registries warns if a registry name contains an IPv6 address. Before containerd 2, its TOML library
// rejects brackets in table names.
func (m *machine) warnAboutIPv6Registries(at problem.At, names ...string) {
	if m.profile.Containerd.ConfigVersion.V < 3 && strings.Contains(strings.Join(names, ""), "[") {
		m.problems.Warnf(at, "use a host name, and add this IP address to system.hosts",
			"containerd before version 2 cannot read its settings for a registry at an IPv6 address")
	}
}

// registryAPIHost returns the host that serves a registry's images.
func registryAPIHost(registry string) string {
	if registry == spec.DockerHub {
		return "registry-1.docker.io"
	}
	return registry
}

// containerdConfig returns config.toml without the spec's patch. Versions 2 and 3 of the file have different CRI
// plugins, and different keys for the sandbox image.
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

// registryHostsFile describes containerd's hosts.toml for one registry.
type registryHostsFile struct {
	registry string
	// mirrors are tried first. serverURLs are URLs of the registry itself, needed if containerd cannot derive them
	// from the name.
	mirrors, serverURLs []string
	// overridesMirrors is true if the wildcard registry's mirrors do not apply to this registry.
	overridesMirrors bool
	at               problem.At
}

// addRegistryHostsFiles writes a hosts.toml for each registry that needs more than containerd's defaults. containerd
// reads only one file per registry, so the wildcard registry's mirrors are copied into each file that has no mirrors.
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

// reliesOnMissingHostsFile reports whether adding a hosts.toml would disable a fallback for the registry. Without that
// file, containerd reads the spec's files in the registry directory, and also tries plain HTTP for localhost.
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

// defaultHostsDir is the directory that containerd 1.6.17 and later reads for registries that have no directory.
const defaultHostsDir = "_default"

// addRegistryHostsFile writes the hosts.toml of one registry. It uses no TOML encoder, because an encoder would sort
// the hosts: containerd tries them in file order, and the registry itself last. Validation accepts only URLs and host
// names, so simple quoting is safe.
//
// A mirror's credentials are set as a header, because containerd would otherwise send the mirror a pod's credentials
// for the registry. The credentials in config.toml serve mirrors that require a token, and the registry itself.
// containerd plans to remove that setting (in 2.4, according to RELEASES.md). The registry is therefore listed a
// second time with the header, after an entry that gives a pod's credentials precedence.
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
	withLogin := server + "/v2" // a second spelling of the same URL, because TOML keys must be unique
	if own.hasLogin() && (m.profile.Containerd.ConfigVersion.V >= 3 || !strings.Contains(server, "[")) {
		hosts = append(hosts, server, withLogin)
	}
	mode := fs.FileMode(0o644)
	for i, h := range hosts {
		if slices.Contains(hosts[:i], h) {
			continue
		}
		fmt.Fprintf(&b, "\n[host.%q]\n  capabilities = [\"pull\", \"resolve\"]\n", h)
		if strings.Contains(h, "/v2/") { // containerd would otherwise append another /v2 to the path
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

// isInsecureRegistry reports whether the URL's host is listed in insecureRegistries, which disables certificate
// verification.
func isInsecureRegistry(r spec.RegistryLists, address string) bool {
	_, host, _ := strings.Cut(strings.ToLower(address), "://")
	host, _, _ = strings.Cut(host, "/")
	plain := func(host string) string { return strings.TrimSuffix(strings.ToLower(host), ":443") }
	return slices.ContainsFunc(r.InsecureRegistries.Items, func(known spec.Value[string]) bool { return plain(known.V) == plain(host) })
}
