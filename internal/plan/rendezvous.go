package plan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strconv"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/config"
	"muster/internal/secrets"
	"muster/internal/secrets/credential"
	"muster/internal/spec"
)

// Rendezvous has what control planes need to run the rendezvous, and what every machine needs to identify itself
// there.
type Rendezvous struct {
	// Secrets is the bundle from which every credential is derived.
	Secrets *secrets.Bundle
	// Program returns the rendezvous for an architecture (a GOARCH value), without a path or mode.
	Program func(architecture string) (node.Program, error)
	// Scripts are at the end of each Program.
	Scripts *ScriptBundle
}

// Files of the rendezvous on machines. config.Path and config.Default have the same paths.
const (
	rendezvousFolder = etcFolder + "/rendezvous"
	certificateFile  = rendezvousFolder + "/node.crt"
	keyFile          = rendezvousFolder + "/node.key"
	// GrantFile is read by curl -K, so that the grant is never on a command line.
	GrantFile = rendezvousFolder + "/grant"
)

// CAFile is the path on machines of the certificate by which they recognize the rendezvous. It depends on the secrets
// bundle and the name of the cluster.
const CAFile = rendezvousFolder + "/ca.crt"

// FromSecrets reports whether a line of a file on a machine comes from the secrets bundle.
func FromSecrets(path string, line []byte) bool {
	if path == ConfFile {
		return bytes.HasPrefix(line, []byte(notBefore+"="))
	}
	if path == backup.SettingsPath {
		return bytes.Contains(line, []byte(`"recipient":`))
	}
	return slices.Contains([]string{CAFile, certificateFile, keyFile, GrantFile}, path)
}

// notBefore is the setting with the time at which the secrets bundle was made. A clock that shows an earlier time is
// wrong.
const notBefore = "NOT_BEFORE"

// planRendezvous gives the machine its credential (S18, S20). A control plane serves the rendezvous, and has a
// certificate. A worker asks the rendezvous, and has a grant. With dryRun there is nothing to join.
func (m *machine) planRendezvous() {
	m.conf.set(notBefore, strconv.FormatInt(m.Rendezvous.Secrets.Created().Unix(), 10))
	if m.Cluster.Spec.Kubernetes.DryRun.V {
		return
	}
	m.addText(CAFile, string(m.authority.Certificate()), m.Cluster.Spec.Rendezvous.At)
	add := m.addRendezvousClient
	if m.IsControlPlane() {
		add = m.addRendezvousServer
	}
	if err := add(); err != nil {
		m.problems.Errorf(m.Name.At, "", "cannot create a credential for %s: %v", m.Name.V, err)
	}
}

// addRendezvousClient adds what a worker or a pool needs to ask the rendezvous: the grant, and the addresses of the
// control planes.
func (m *machine) addRendezvousClient() error {
	grant, err := m.grant()
	if err != nil {
		return err
	}
	text := fmt.Appendf(nil, "header = \"Authorization: Bearer %s\"\n", grant.Reveal())
	if labels := clusterLabels(m.Target); len(labels) > 0 {
		signed, err := m.authority.SignLabels(grant, labels)
		if err != nil {
			return err
		}
		text = fmt.Appendf(text, "header = \"%s: %s\"\n", credential.LabelsHeader, signed)
	}
	m.addFile(node.File{Path: GrantFile, Mode: 0o600, Contents: text})
	m.conf.setList("CURL_ARGS", decode.Strings(m.profile.CurlArgs))
	var servers []string
	for _, n := range m.names.controlPlanes {
		servers = append(servers, net.JoinHostPort(n.Address.V.String(), strconv.Itoa(m.Cluster.Spec.Rendezvous.Port.V)))
	}
	m.conf.setList("RENDEZVOUS", servers)
	return nil
}

func (m *machine) grant() (credential.Secret, error) {
	if m.Pool == nil {
		return m.authority.WorkerGrant(m.Name.V)
	}
	until := m.Pool.JoinUntil
	if until.Set && until.V.Parsed.Before(m.Rendezvous.Secrets.Created()) {
		m.problems.Errorf(until.At, "set a later time, or remove the field",
			"no machine can ever join: this is before the cluster's secrets were created")
	}
	return m.authority.PoolGrant(m.Name.V, m.Pool.MaxNodes.V, until.V.Parsed)
}

// addRendezvousServer adds what a control plane needs to serve the rendezvous: its certificate and key, the program,
// and the program's configuration.
func (m *machine) addRendezvousServer() error {
	pair, err := m.authority.ControlPlane(m.Name.V, []netip.Addr{m.Node.Address.V.Parsed})
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(m.rendezvousConfig(), "", "  ")
	if err != nil {
		return err
	}
	m.addText(certificateFile, string(pair.Certificate), m.Name.At)
	m.addFile(node.File{Path: keyFile, Mode: 0o600, Contents: pair.Key.Reveal()})
	m.addText(config.Path, string(text)+"\n", m.Cluster.Spec.Rendezvous.At)
	if addresses := m.workerAddresses(); addresses != nil {
		text, err := json.MarshalIndent(addresses, "", "  ")
		if err != nil {
			return err
		}
		m.addText(config.AddressesPath, string(text)+"\n", m.Cluster.Spec.Nodes.At)
	}
	if revoked := m.Cluster.Spec.Revoked; len(revoked.Items) > 0 {
		text, err := json.Marshal(m.Cluster.Revocations())
		if err != nil {
			return err
		}
		m.addText(config.RevokedPath, string(text)+"\n", revoked.At)
	}
	return m.deliverProgram()
}

// clusterLabels returns a machine's labels that its kubelet may not set.
func clusterLabels(t spec.Target) map[string]string {
	labels := map[string]string{}
	for _, e := range t.Labels.Entries {
		anyway := e.Key == spec.WorkerLabel && e.Value.V == "" && !t.IsControlPlane() // the rendezvous gives it to each worker
		if !spec.KubeletSets(e.Key) && !anyway {
			labels[e.Key] = e.Value.V
		}
	}
	return labels
}

// workerAddresses returns the addresses of the spec's workers, by name, or nil if no kubelet asks for a serving
// certificate. The rendezvous approves such certificates only if it has the file, which may be empty, and only for the
// machine's own name and address. A worker without an address has an empty one. IPv6 addresses are there for control
// planes too.
func (m *machine) workerAddresses() map[string]string {
	if !slices.ContainsFunc(m.targets, m.Cluster.AsksServingCertificate) {
		return nil
	}
	addresses := map[string]string{}
	for _, n := range m.names.nodes {
		if !slices.Contains(m.names.controlPlanes, n) {
			addresses[n.Name.V] = n.Address.V.String()
		}
		if six := n.Address.V.IPv6; six.IsValid() {
			addresses[n.Name.V+rendezvous.IPv6Suffix] = six.String()
		}
	}
	return addresses
}

// rendezvousConfig returns the program's configuration, without the values that are the program's defaults.
func (m *machine) rendezvousConfig() config.Config {
	r, k := m.Cluster.Spec.Rendezvous, m.Cluster.Spec.Kubernetes
	c := config.Config{
		Cluster: m.Cluster.Metadata.Name.V, Node: m.Name.V, Port: r.Port.V, RaftPort: r.RaftPort.V,
		Reset: []string{"/bin/bash", m.scriptPath(), "reset"}, EncryptSecrets: k.EncryptSecrets.V,
	}
	if ttl := k.BootstrapToken.TTL.V; ttl.Parsed < rendezvous.MaxTokenTTL { // MaxTokenTTL is the program's default
		c.TokenTTL = ttl.String()
	}
	for _, n := range m.names.controlPlanes {
		c.ControlPlanes = append(c.ControlPlanes, config.ControlPlane{Name: n.Name.V, Address: n.Address.V.String()})
	}
	if dir := k.CertificatesDir.V; dir != spec.DefaultCertificatesDir {
		c.PKI = dir
	}
	return c
}

// programPath returns the path of the rendezvous program on control planes, and "" on other machines. The folder is
// in the PATH of users, and SELinux lets systemd start programs in it.
func (m *machine) programPath() string {
	if !m.IsControlPlane() || m.Cluster.Spec.Kubernetes.DryRun.V {
		return ""
	}
	return path.Join(cmp.Or(m.profile.Paths.Bin.V, "/usr/local/bin"), "rendezvous")
}

// MediumProgram returns the path on the boot medium of the rendezvous program, which is compressed with gzip.
func MediumProgram(architecture string) string { return "muster/rendezvous-" + architecture + ".gz" }

// deliverProgram brings the program to the machine in the way that the spec chooses.
func (m *machine) deliverProgram() error {
	r := m.Cluster.Spec.Rendezvous
	program, err := m.Rendezvous.Program(m.Architecture.V)
	if err != nil {
		return err
	}
	if r.Delivery.V == "url" {
		m.conf.set("RENDEZVOUS_PROGRAM", m.programPath())
		_, url := r.Program(m.Architecture.V, program.SHA256)
		m.conf.set("RENDEZVOUS_URL", url)
		m.conf.set("RENDEZVOUS_SHA256", cmp.Or(r.SHA256.V, program.SHA256))
		return nil
	}
	if r.Delivery.V == "media" {
		m.conf.set("RENDEZVOUS_PROGRAM", m.programPath())
		m.conf.set("RENDEZVOUS_MEDIUM", MediumProgram(m.Architecture.V))
		m.conf.set("RENDEZVOUS_SHA256", program.SHA256)
		return nil
	}
	program.Path = m.programPath()
	program.Mode = 0o755
	program.At = r.Delivery.At
	m.config.Programs = append(m.config.Programs, program)
	return nil
}
