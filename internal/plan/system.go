package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// planSystem notes what the scripts set up in the operating system (S3, S4, S6), and writes the files for the clock
// and the proxy.
func (m *machine) planSystem() {
	m.planSELinux()
	m.planFirewall()
	m.planNodeAddresses()
	m.planMemoryManager()
	m.conf.set("TIMEZONE", m.System.Timezone.V)
	m.planClock()
	m.planProxy()
}

// proxyFile has the proxies with a user and password for the container runtime.
const proxyFile = etcFolder + "/proxy.env"

// No name of SOCKS 5 fits all programs. apt knows only socks5h, and programs built with older releases of Go, such as Debian 12's
// containerd, only socks5. In both cases the proxy looks up names.
var (
	socksForScripts = strings.NewReplacer("socks5://", "socks5h://")
	socksForRuntime = strings.NewReplacer("socks5h://", "socks5://")
)

// planProxy gives the HTTP proxy to the scripts, and to the runtime, which pulls the images.
func (m *machine) planProxy() {
	p := m.System.Proxy
	m.conf.set("HTTP_PROXY", socksForScripts.Replace(p.HTTP.V))
	m.conf.set("HTTPS_PROXY", socksForScripts.Replace(p.HTTPS.V))
	if !p.HTTP.Set && !p.HTTPS.Set {
		return
	}
	without := m.withoutProxy(m.nodeHosts())
	m.conf.set("NO_PROXY", strings.Join(append(without, m.unlisted(without)...), ","))
	runtime := strings.Join(m.withoutProxy(m.registriesOnNodes()), ",")
	var b, logins strings.Builder
	b.WriteString("[Service]\n")
	for _, e := range []struct{ name, value string }{{"HTTP_PROXY", p.HTTP.V}, {"HTTPS_PROXY", p.HTTPS.V}, {"NO_PROXY", runtime}} {
		switch e.value = socksForRuntime.Replace(e.value); {
		case e.value == "":
		case strings.Contains(e.value, "@"): // everybody can read a drop-in
			fmt.Fprintf(&logins, "%s=%q\n", e.name, e.value)
		default:
			fmt.Fprintf(&b, "Environment=%s\n", unitQuote(e.name+"="+e.value))
		}
	}
	if logins.Len() > 0 {
		fmt.Fprintf(&b, "EnvironmentFile=%s\n", proxyFile)
		m.addFile(node.File{Path: proxyFile, Mode: 0o600, Contents: []byte(logins.String()), At: p.At})
	}
	m.config.Units = append(m.config.Units, node.Unit{
		Name:    m.runtime.Service,
		DropIns: []node.DropIn{{Name: "20-muster-proxy.conf", Contents: b.String()}}, At: p.At,
	})
}

// withoutProxy returns what is reached without the proxy: the machine itself, the cluster's own names and networks,
// the nodes, the other hosts of the spec, and the user's entries.
func (m *machine) withoutProxy(nodes []string) []string {
	k := m.Cluster.Spec.Kubernetes
	out := append([]string{"localhost", "127.0.0.1", m.names.endpointHost, ".svc", "." + k.Networking.DNSDomain.V}, m.ownNetworks()...)
	if m.Cluster.DualStack() {
		out = append(out, "::1")
	}
	for _, h := range m.System.Hosts.Items {
		nodes = append(nodes, decode.Strings(h.Names)...)
	}
	return slices.Concat(out, nodes, decode.Strings(m.System.Proxy.No))
}

// ownNetworks returns the networks of pods and services.
func (s *shared) ownNetworks() []string {
	n := s.Cluster.Spec.Kubernetes.Networking
	return append(n.PodSubnet.V.Parts(), n.ServiceSubnet.V.Parts()...)
}

// nodeHosts returns the names and addresses of the nodes in the machine's /etc/hosts.
func (m *machine) nodeHosts() []string {
	var out []string
	for _, n := range m.knownNodes() {
		out = append(out, n.Name.V)
		if n.Address.Set {
			out = append(out, n.Address.V.Parts()...)
		}
	}
	return out
}

// registriesOnNodes returns the nodes from which the runtime pulls images, as the spec's registries name them. It
// needs no other nodes, and a hundred of them would not fit: systemd 219 (CentOS 7) cuts a line of a drop-in after
// 2048 characters.
func (m *machine) registriesOnNodes() []string {
	var out []string
	for _, r := range m.registries() {
		if r != "" && !slices.Contains(out, r) && m.isOnNode(r) {
			out = append(out, r)
		}
	}
	return out
}

// isOnNode reports whether a registry is on a node. It looks once for all machines.
func (s *shared) isOnNode(registry string) bool {
	if is, known := s.onNode.Load(registry); known {
		return is.(bool)
	}
	// An entry of insecureRegistries is a string, because most are names. For Docker it may be a network.
	network, err := netip.ParsePrefix(registry)
	is := slices.ContainsFunc(s.names.nodes, func(n *spec.Node) bool {
		if err == nil {
			return network.Contains(n.Address.V.Parsed)
		}
		return registry == n.Name.V || registry == n.Address.V.String() || slices.Contains(decode.Strings(n.Aliases), registry)
	})
	s.onNode.Store(registry, is)
	return is
}

// registries returns the hosts, or networks, of all registries in the spec.
func (m *machine) registries() []string {
	var out []string
	for _, r := range []spec.RegistryLists{m.Docker.RegistryLists, m.Containerd.RegistryLists, m.CRIO.RegistryLists} {
		for _, mirror := range decode.Strings(r.RegistryMirrors) {
			_, rest, _ := strings.Cut(mirror, "://")
			out = append(out, registryHost(rest))
		}
		for _, insecure := range decode.Strings(r.InsecureRegistries) {
			host, _, _ := strings.Cut(insecure, ":")
			out = append(out, host)
		}
	}
	for _, r := range m.Registries.Entries {
		out = append(out, registryHost(spec.NormalizeRegistryName(r.Key)))
		for _, mirror := range decode.Strings(r.Value.Mirrors) {
			out = append(out, registryHost(spec.ParseMirror(mirror).URL.Host))
		}
	}
	s := m.Cluster.Spec
	for _, image := range []string{s.Kubernetes.ImageRepository.V, s.CNI.Flannel.Image.V, s.CNI.Flannel.CNIPluginImage.V,
		s.Check.Nginx.Image.V} {
		out = append(out, registryHost(image))
	}
	return out
}

// registryHost returns HOST of HOST[:PORT][/PATH].
func registryHost(text string) string {
	host, _, _ := strings.Cut(text, "/")
	host, _, _ = strings.Cut(host, ":")
	return host
}

// unlisted returns the kubelets that are not in a list. On control planes NO_PROXY needs them too, because kubeadm
// passes the proxy to the API server, which reaches every kubelet by its address.
func (m *machine) unlisted(list []string) []string {
	if !m.IsControlPlane() {
		return nil
	}
	listed := func(entry string) bool { return slices.Contains(list, entry) }
	return slices.DeleteFunc(slices.Clone(m.names.kubelets), listed)
}

// unitQuote returns a text as one word for a unit file. systemd reads C escapes in double quotes, and expands %
// everywhere.
func unitQuote(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%").Replace(text) + `"`
}
