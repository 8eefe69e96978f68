package apply

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/session"
	"muster/internal/plan"
)

const blockedSourceAdvice = "add the network to system.firewallTrusted, or pass -overwrite firewall to block it"

// checkPortFilters refuses a new or restored firewall table that would block a Node, or a client that is connected now,
// such as a monitoring server or a BGP peer.
func (in *preflight) checkPortFilters(ctx context.Context) error {
	if slices.Contains(in.Overwrite, "firewall") {
		return nil
	}
	getsFilter := func(m *comparedMachine) bool { return m.Plan.PortFilter != nil && m.Firewall().ActivatesRules() }
	changing := pick.Where(in.machines, getsFilter)
	for _, n := range in.allNodes {
		in.checkNodeIsAccepted(n, changing)
	}
	var mutex sync.Mutex
	blocked := map[*comparedMachine][]string{}
	err := session.InParallel(func(ctx context.Context, m *comparedMachine) error {
		clients, err := in.findBlockedClients(ctx, m)
		mutex.Lock()
		defer mutex.Unlock()
		blocked[m] = clients
		return err
	})(ctx, changing)
	if err != nil {
		return err
	}
	for _, m := range changing {
		if len(blocked[m]) > 0 {
			in.plan.Refusals.Addf(code.FirewallBlocksTraffic, m.Name, "the firewall would block the open connections from %s: %s",
				problem.Names(blocked[m]), blockedSourceAdvice)
		}
	}
	return nil
}

func (in *preflight) checkNodeIsAccepted(n *session.Node, changing []*comparedMachine) {
	for _, address := range nodeSourceAddresses(n) {
		if address.Is6() && !in.Spec.Cluster.DualStack() {
			continue
		}
		blocks := func(m *comparedMachine) bool { return m.Name != n.Name && !m.Plan.PortFilter.Accepts(address) }
		if slices.ContainsFunc(changing, blocks) {
			in.plan.Refusals.Addf(code.FirewallBlocksTraffic, n.Name, "the firewall of the other nodes would block its IP address %s: %s",
				address, blockedSourceAdvice)
			return
		}
	}
}

// tunnelAddressAnnotations have the IP addresses from which flannel and Calico send a Node's pod traffic. They differ
// from the Node's own addresses behind NAT, or if the plugin uses another NIC. Calico appends a prefix length.
var tunnelAddressAnnotations = []string{"flannel.alpha.coreos.com/public-ip", "flannel.alpha.coreos.com/public-ipv6",
	"projectcalico.org/IPv4Address", "projectcalico.org/IPv6Address"}

// nodeSourceAddresses returns the IP addresses from which a Node talks to the other Nodes.
func nodeSourceAddresses(n *session.Node) (addresses []netip.Addr) {
	var texts []string
	for _, a := range n.Object.Status.Addresses {
		if a.Type == "InternalIP" {
			texts = append(texts, a.Address)
		}
	}
	for _, name := range tunnelAddressAnnotations {
		texts = append(texts, n.Object.Metadata.Annotations[name])
	}
	for _, text := range texts {
		text, _, _ = strings.Cut(text, "/")
		if address, err := netip.ParseAddr(text); err == nil { // most annotations are missing
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// findBlockedClients describes the established TCP connections to a machine that its new PortFilter would block.
func (in *preflight) findBlockedClients(ctx context.Context, m *comparedMachine) (clients []string, err error) {
	filter := m.Plan.PortFilter
	if len(filter.TCPPorts()) == 0 {
		return nil, nil
	}
	seen, err := in.Call(ctx, m.Node, 0, connectionsScript(filter), nil)
	if err != nil {
		return nil, fmt.Errorf("%s: cannot list the connections that the firewall might block: %w", m.Name, err)
	}
	for line := range strings.Lines(seen["connections"]) {
		local, peer, err := parseConnection(line)
		if err != nil {
			return nil, fmt.Errorf("%s: cannot parse the output of ss: %w", m.Name, err)
		}
		isFromItself := peer == local.Addr() || peer.IsLoopback()
		if !isFromItself && !filter.Accepts(peer) {
			clients = append(clients, fmt.Sprintf("%s to port %d", peer, local.Port()))
		}
	}
	slices.Sort(clients)
	return slices.Compact(clients), nil
}

func connectionsScript(filter *plan.PortFilter) string {
	return session.FormatBashArrays(map[string][]string{"ports": filter.TCPPorts()}) + "connections"
}

// socketInterfacePattern matches the %NIC that ss appends to an IP address.
var socketInterfacePattern = regexp.MustCompile(`%[^:\]\s]+`)

// parseConnection parses a line of ss: two queue lengths, the local socket and the peer's socket.
func parseConnection(line string) (local netip.AddrPort, peer netip.Addr, err error) {
	fields := strings.Fields(socketInterfacePattern.ReplaceAllString(line, ""))
	if len(fields) < 4 {
		return local, peer, fmt.Errorf("%q has fewer than four columns", line)
	}
	local, err = netip.ParseAddrPort(fields[2])
	if err != nil {
		return local, peer, err
	}
	remote, err := netip.ParseAddrPort(fields[3])
	return netip.AddrPortFrom(local.Addr().Unmap(), local.Port()), remote.Addr().Unmap(), err
}
