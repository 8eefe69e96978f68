package plan

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// MaxHosts is the largest number of nodes that /etc/hosts lists. In a larger cluster a machine lists only the control
// planes and itself. The entries let machines find each other without DNS, but each adds 8 compressed bytes to every
// boot config.
const MaxHosts = 100

// names has the names and addresses of the cluster, which are the same for every machine.
type names struct {
	nodes, controlPlanes []*spec.Node // pointers, since a node is large
	// machines is the number of nodes when all pools are full.
	machines int
	// kubelets are the networks of nodes with a static network, and the addresses of all other nodes.
	kubelets     []string
	endpointHost string
	endpointPort string
	// endpointIsOurs is true if the endpoint has muster's own name, which only /etc/hosts knows.
	endpointIsOurs bool
}

func clusterNames(c *spec.Cluster, targets []spec.Target) names {
	host, port, _ := net.SplitHostPort(c.Spec.Kubernetes.ControlPlaneEndpoint.V) // defaulted and validated
	var nodes []*spec.Node
	for i := range c.Spec.Nodes.Items {
		nodes = append(nodes, &c.Spec.Nodes.Items[i])
	}
	machines := len(nodes)
	for _, p := range c.Spec.Pools.Items {
		machines += p.MaxNodes.V
	}
	return names{
		nodes: nodes, controlPlanes: c.ControlPlanes(), kubelets: kubelets(targets), endpointHost: host, endpointPort: port,
		endpointIsOurs: host == spec.OwnEndpointHost(c.Spec.Kubernetes.ClusterName.V), machines: machines,
	}
}

// kubelets returns the networks and addresses that API servers reach without a proxy: see names.
func kubelets(targets []spec.Target) []string {
	var out []string
	seen := map[string]bool{"": true}
	for _, t := range targets {
		entry := ""
		if prefix, static := t.StaticAddress(); static {
			entry = prefix.Masked().String()
		} else if t.Node != nil {
			entry = t.Node.Address.V.String()
		}
		if !seen[entry] {
			seen[entry] = true
			out = append(out, entry)
		}
	}
	return out
}

// identity returns the settings that say which machine this is.
func (m *machine) identity() conf {
	var c conf
	c.set("CLUSTER", m.Cluster.Metadata.Name.V)
	c.set("ROLE", m.Role.V)
	if m.Node != nil {
		c.set("NODE_NAME", m.Node.Name.V)
	}
	c.set("KUBERNETES_VERSION", m.version.String())
	c.set("ENDPOINT", net.JoinHostPort(m.names.endpointHost, m.names.endpointPort))
	var nodes []string
	if m.IsControlPlane() { // a worker may not ask for other nodes
		for _, n := range m.names.nodes {
			nodes = append(nodes, n.Name.V)
		}
	}
	c.setList("NODES", nodes)
	return c
}

// isFirst reports whether the machine is the first control plane of the spec.
func (m *machine) isFirst() bool {
	return m.Node != nil && m.Node.Name.V == m.names.controlPlanes[0].Name.V
}

// planHosts writes /etc/hosts (S5): the lines for localhost that every distribution has, the cluster's machines, and
// the other hosts of the spec.
func (m *machine) planHosts() {
	if len(m.names.nodes) > MaxHosts {
		m.problems.Noticef(m.Cluster.Spec.Nodes.At, "with more than %d nodes /etc/hosts has only the control planes and the "+
			"machine itself", MaxHosts)
	}
	var b strings.Builder
	b.WriteString("127.0.0.1 localhost localhost.localdomain\n::1 localhost localhost.localdomain ip6-localhost ip6-loopback\n")
	b.WriteString("fe00::0 ip6-localnet\nff02::1 ip6-allnodes\nff02::2 ip6-allrouters\n\n")
	for _, n := range m.knownNodes() {
		if n.Address.Set {
			fmt.Fprintln(&b, strings.Join(append([]string{n.Address.V.String(), n.Name.V}, decode.Strings(n.Aliases)...), " "))
		}
	}
	if m.names.endpointIsOurs {
		for _, n := range m.endpointOrder() {
			fmt.Fprintln(&b, n.Address.V, m.names.endpointHost)
		}
	}
	for _, h := range m.System.Hosts.Items {
		fmt.Fprintln(&b, h.Address.V, strings.Join(decode.Strings(h.Names), " "))
	}
	m.addText("/etc/hosts", b.String(), m.Cluster.Spec.Nodes.At)
}

// knownNodes returns the nodes in the machine's /etc/hosts.
func (m *machine) knownNodes() []*spec.Node {
	if len(m.names.nodes) <= MaxHosts {
		return m.names.nodes
	}
	if m.Node == nil || m.IsControlPlane() {
		return m.names.controlPlanes
	}
	return append(slices.Clone(m.names.controlPlanes), m.Node)
}

// endpointOrder returns the control planes in the order in which clients try them. The machine itself comes first.
func (m *machine) endpointOrder() []*spec.Node {
	ordered := slices.Clone(m.names.controlPlanes)
	slices.SortStableFunc(ordered, func(a, b *spec.Node) int {
		switch own := m.Name.V; {
		case a.Name.V == own:
			return -1
		case b.Name.V == own:
			return 1
		default:
			return 0
		}
	})
	return ordered
}
