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

// relayAddress is the IP address at which VMs reach a proxy that listens on the host's loopback interface. No real
// network uses this address (RFC 6890).
var relayAddress = netip.AddrFrom4([4]byte{192, 0, 0, 254})

// Proxy holds the host's HTTP proxy settings, adapted for use inside VMs.
type Proxy struct {
	// Servers are the proxies' HOST:PORT, as the host reaches them.
	Servers []string `json:",omitempty"`
	// Relays maps ports of relayAddress to the proxies that only the host can reach.
	Relays map[netip.AddrPort]string `json:",omitempty"`
	// HTTP, HTTPS and No are the values for system.proxy. The URLs may contain a password, which is also in the boot
	// config.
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

// AddProxyToSpec sets system.proxy on each node, unless the spec already has a proxy. New machines get forNew.
// Existing machines keep the proxy that they were created with, regardless of the current environment.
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

// HostProxy returns the proxy from the host's environment, unless the spec already has a proxy. The IP addresses of
// real machines bypass the proxy, so that the gateway can block traffic to them.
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
	if !strings.Contains(text, "://") { // default to http, as curl and Go do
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

// needsRelay reports whether VMs cannot reach a server directly, because it is on the host's loopback or has an IPv6
// address. The host's name counts as loopback, because Debian and Ubuntu resolve it to 127.0.1.1.
func needsRelay(server string) bool {
	if address, err := netip.ParseAddr(server); err == nil {
		return address.IsLoopback() || address.IsUnspecified() || address.Is6()
	}
	own, _ := os.Hostname() // on error, only localhost is recognized
	return strings.EqualFold(server, "localhost") || strings.EqualFold(server, own)
}

// dhcpNodeSubnets returns the subnet of the nodes that have no IP address in the spec. API servers must reach these
// nodes without the proxy.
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

// reportProxySettings prints which proxy new machines get, and warns about machines that were created with a different
// proxy.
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
