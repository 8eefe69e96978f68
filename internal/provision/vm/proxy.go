package vm

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"muster/internal/spec"
)

// relayAddress is where machines reach a proxy that listens on the host's loopback. No network uses it (RFC 6890).
var relayAddress = netip.AddrFrom4([4]byte{192, 0, 0, 254})

// Proxy is the host's HTTP proxy, as machines get it.
type Proxy struct {
	// Servers are HOST:PORT on the host's side.
	Servers []string `json:",omitempty"`
	// Relays lead from relayAddress to those that only the host reaches.
	Relays map[netip.AddrPort]string `json:",omitempty"`
	// HTTP, HTTPS and No are the values of system.proxy. The URLs may have a password, as the boot config has.
	HTTP, HTTPS string   `json:",omitempty"`
	No          []string `json:",omitempty"`

	warnings []string
}

func getProxyEnv(name string) string {
	return strings.TrimSpace(cmp.Or(os.Getenv(name), os.Getenv(strings.ToLower(name))))
}

func specHasProxy(cluster *spec.Cluster) bool {
	named := func(m *spec.Machine) bool { return m.System.Proxy.HTTP.Set || m.System.Proxy.HTTPS.Set }
	return slices.ContainsFunc(allScopes(cluster), named)
}

// AddProxyToSpec writes proxies into a spec that names none. A node whose machine is made keeps the one that it has got,
// whatever today's environment says.
func AddProxyToSpec(cluster *spec.Cluster, existing []Machine, forNew Proxy) {
	if specHasProxy(cluster) {
		return
	}
	for i := range cluster.Spec.Nodes.Items {
		node := &cluster.Spec.Nodes.Items[i]
		p := forNew
		if at := slices.IndexFunc(existing, func(m Machine) bool { return m.Name == node.Name.V }); at >= 0 {
			p = existing[at].Proxy
		}
		to := &node.System.Proxy
		if p.HTTP != "" {
			to.HTTP = newSpecValue(p.HTTP)
		}
		if p.HTTPS != "" {
			to.HTTPS = newSpecValue(p.HTTPS)
		}
		for _, entry := range p.No {
			to.No.Items = append(to.No.Items, newSpecValue(entry))
			to.No.Set = true
		}
	}
}

// HostProxy returns the proxy of the environment, for a spec that names none. The addresses of real machines are
// reached without it, so that the gateway can keep them inside.
func HostProxy(cluster *spec.Cluster, realAddresses ...netip.Addr) Proxy {
	direct := strings.Fields(strings.ReplaceAll(getProxyEnv("NO_PROXY"), ",", " "))
	if specHasProxy(cluster) || slices.Contains(direct, "*") {
		return Proxy{}
	}
	p := Proxy{Relays: map[netip.AddrPort]string{}}
	p.parseEnvVar("HTTP_PROXY", &p.HTTP)
	p.parseEnvVar("HTTPS_PROXY", &p.HTTPS)
	if len(p.Servers) == 0 {
		return p
	}
	for _, address := range realAddresses {
		if address.IsValid() {
			direct = append(direct, address.String())
		}
	}
	for _, entry := range append(direct, dhcpNodeSubnets(cluster)...) {
		if spec.Patterns["pastProxy"].Validate(entry) != "" {
			p.warnings = append(p.warnings, fmt.Sprintf("%q of NO_PROXY, which is no name, IP address or network", entry))
			continue
		}
		p.No = append(p.No, entry)
	}
	return p
}

func (p *Proxy) parseEnvVar(variable string, to *string) {
	text := getProxyEnv(variable)
	if text == "" {
		return
	}
	if !strings.Contains(text, "://") { // as curl and Go read it
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || spec.Patterns["proxyURL"].Validate(text) != "" {
		p.warnings = append(p.warnings, variable+": use a URL such as http://proxy.example.com:3128, or https or socks5")
		return
	}
	usualPorts := map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}
	port := cmp.Or(u.Port(), usualPorts[u.Scheme])
	server := net.JoinHostPort(u.Hostname(), port)
	if needsRelay(u.Hostname()) {
		relay, err := netip.ParseAddrPort(relayAddress.String() + ":" + port)
		if err != nil || u.Scheme == "https" {
			p.warnings = append(p.warnings,
				variable+": for a proxy on this computer or IPv6, use a URL such as http://127.0.0.1:3128, or socks5")
			return
		}
		p.Relays[relay] = server
		u.Host = relay.String()
	}
	p.Servers = slices.Compact(append(p.Servers, server))
	*to = u.String()
}

// needsRelay reports whether a server is on the host's loopback, or has an IPv6 address. Debian and Ubuntu give the
// host's own name the address 127.0.1.1.
func needsRelay(server string) bool {
	if address, err := netip.ParseAddr(server); err == nil {
		return address.IsLoopback() || address.IsUnspecified() || address.Is6()
	}
	own, _ := os.Hostname() // without it only localhost is known
	return strings.EqualFold(server, "localhost") || strings.EqualFold(server, own)
}

// dhcpNodeSubnets returns where nodes without an address will be, because API servers must reach them without the proxy.
func dhcpNodeSubnets(cluster *spec.Cluster) []string {
	if !slices.ContainsFunc(cluster.Spec.Nodes.Items, func(n spec.Node) bool { return !n.Address.Set }) {
		return nil
	}
	w := Request{cluster: cluster}
	for _, t := range cluster.Targets()[:len(cluster.Spec.Nodes.Items)] {
		if own, static := t.StaticAddress(); static {
			return []string{own.Masked().String()}
		}
		n := requestedNode{Machine: Machine{Address: t.Node.Address.V.Parsed}}
		n.plan.Target = t
		w.nodes = append(w.nodes, n)
	}
	return []string{w.subnetForDHCP().String()}
}

func (p Proxy) String() string {
	if len(p.Servers) == 0 {
		return "no proxy"
	}
	return "the proxy " + strings.Join(p.Servers, " and ")
}

// reportProxySettings says what new machines get, and which machines were made in other surroundings.
func (s *upOperation) reportProxySettings() {
	for _, m := range s.machines {
		if !slices.Equal(m.Proxy.Servers, s.Proxy.Servers) {
			s.Print(fmt.Sprintf("warning: %s got %s from this computer, and would now get %s; if its downloads fail, recreate it after %s",
				m.Name, m.Proxy, s.Proxy, s.Command("down", "-delete", m.Name)))
		}
	}
	if len(s.toCreate) == 0 {
		return
	}
	for _, text := range s.Proxy.warnings {
		s.Print("warning: the machines do not get " + text)
	}
	if len(s.Proxy.Servers) > 0 {
		s.Print(fmt.Sprintf("new machines use %s, as this computer does; -no-host-proxy leaves it out", s.Proxy))
	}
}
