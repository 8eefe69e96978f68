// Package config owns the configuration file of a control plane's rendezvous. gen writes the file, and cmd/rendezvous
// reads it. It has paths and addresses, and no secrets.
package config

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"muster/internal/base/version"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// Config is the contents of the file. Default sets the fields that are empty.
type Config struct {
	// Cluster and Node are this machine's cluster and name.
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
	// ControlPlanes are all control planes of the spec, this one included. The order decides who founds the store.
	ControlPlanes []ControlPlane `json:"controlPlanes"`
	// Port is the port of the API, RaftPort that of the store.
	Port     int `json:"port,omitempty"`
	RaftPort int `json:"raftPort,omitempty"`
	// DataDir is the folder of the store. These files are next to it, because they stay if the store is removed:
	// DataDir.founded says that this machine founded a store, DataDir.known has the control planes that were added to
	// the spec after this file was written, DataDir.revoked has the revoked nodes, and DataDir.agent says how far this
	// machine's kubeadm came.
	DataDir string `json:"dataDir,omitempty"`
	// CA, Certificate and Key are PEM files with the rendezvous CA and this control plane's credential.
	CA          string `json:"ca,omitempty"`
	Certificate string `json:"certificate,omitempty"`
	Key         string `json:"key,omitempty"`
	// AdminConf is kubeadm's admin.conf, and PKI its folder of certificates.
	AdminConf string `json:"adminConf,omitempty"`
	PKI       string `json:"pki,omitempty"`
	// EncryptSecrets lets this machine make the key of encryption at rest, if it runs kubeadm init.
	EncryptSecrets bool `json:"encryptSecrets,omitempty"`
	// Done is a file that exists when this machine has joined the cluster.
	Done string `json:"done,omitempty"`
	// Kubelet is the configuration of this machine's kubelet.
	Kubelet string `json:"kubelet,omitempty"`
	// Etcd is the client URL of this machine's etcd.
	Etcd string `json:"etcd,omitempty"`
	// Discovery is the file for the kubeconfig with which kubeadm join finds the cluster.
	Discovery string `json:"discovery,omitempty"`
	// Reset is the command that undoes an unfinished kubeadm. The default is kubeadm reset -f. If the user has put a
	// CA into PKI, the command has to put it there again.
	Reset []string `json:"reset,omitempty"`
	// TokenTTL is the life of bootstrap tokens as a Go duration, 15m at most.
	TokenTTL string `json:"tokenTTL,omitempty"`
	// Console is the file or device that gets one line for each step.
	Console string `json:"console,omitempty"`
}

// ControlPlane is one of the spec's control planes.
type ControlPlane struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// The default ports.
const (
	DefaultPort     = 7443
	DefaultRaftPort = 7444
)

// Path is the file's path on the machine.
const Path = "/etc/muster/rendezvous/config.json"

// FlannelPath is where gen writes flannel's manifest.
const FlannelPath = "/etc/muster/manifests/flannel.yaml"

// CNIImagesPath is where the first boot lists the images of the CNI plugin.
const CNIImagesPath = "/run/muster/cni-images"

// AddressesPath is a file with the spec's workers and the addresses that it gives to them, if any. gen writes it if any kubelet asks
// for a serving certificate, see ApprovesServing. The addresses are not in the configuration file, because the first
// release refuses unknown keys. The file also has the IPv6 addresses of all nodes, see rendezvous.IPv6Suffix.
const AddressesPath = "/etc/muster/rendezvous/addresses.json"

// RevokedPath is a file with the rendezvous.Revocations of the spec. gen writes it if there are any.
const RevokedPath = "/etc/muster/rendezvous/revoked.json"

// Addresses returns the path of the file with the workers' addresses. It is in the folder of the certificates.
func (c Config) Addresses() string { return c.Beside(AddressesPath) }

// Backups returns the folder of this machine's backups. It is next to the folder of the store.
func (c Config) Backups() string { return filepath.Join(filepath.Dir(c.DataDir), "backups") }

// Beside returns where a further file of the document is on this machine: in the folder of the certificates.
func (c Config) Beside(path string) string {
	return filepath.Join(filepath.Dir(c.CA), filepath.Base(path))
}

// ApprovesServing reports whether the spec asks the rendezvous to approve serving certificates. Commit 9495d7a0 wrote no
// file of addresses for a spec with pools only. Then this machine's own kubelet shows the setting, unless only pools
// have it.
func (c Config) ApprovesServing() bool {
	if _, err := os.Stat(c.Addresses()); err == nil {
		return true
	}
	kubelet, err := os.ReadFile(c.Kubelet)
	return err == nil && bytes.Contains(append([]byte("\n"), kubelet...), []byte("\nserverTLSBootstrap: true\n"))
}

// Default sets the fields that are empty.
func (c *Config) Default() {
	text := func(field *string, value string) {
		if *field == "" {
			*field = value
		}
	}
	text(&c.DataDir, "/var/lib/muster/rendezvous")
	text(&c.CA, "/etc/muster/rendezvous/ca.crt")
	text(&c.Certificate, "/etc/muster/rendezvous/node.crt")
	text(&c.Key, "/etc/muster/rendezvous/node.key")
	text(&c.AdminConf, "/etc/kubernetes/admin.conf")
	text(&c.PKI, "/etc/kubernetes/pki")
	text(&c.Done, "/var/lib/muster/bootstrap.done")
	text(&c.Kubelet, "/var/lib/kubelet/config.yaml")
	text(&c.Etcd, "https://127.0.0.1:2379")
	text(&c.Discovery, "/run/muster/discovery.conf")
	text(&c.TokenTTL, rendezvous.MaxTokenTTL.String())
	text(&c.Console, "/dev/console")
	if c.Port == 0 {
		c.Port = DefaultPort
	}
	if c.RaftPort == 0 {
		c.RaftPort = DefaultRaftPort
	}
	if len(c.Reset) == 0 {
		c.Reset = []string{"kubeadm", "reset", "-f"}
	}
}

// Load reads a file, sets its defaults and checks it.
func Load(path string) (Config, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Config{}, fmt.Errorf("the rendezvous' configuration: %w", err)
	}
	var c Config
	if err := json.Unmarshal(data, &c, json.RejectUnknownMembers(true)); err != nil {
		if errors.Is(err, json.ErrUnknownName) {
			err = fmt.Errorf("%w: this program is of Muster %s, and another release wrote the file; use both from one run of gen", err,
				version.Current().Version)
		}
		return c, fmt.Errorf("%s: %w", path, err)
	}
	c.Default()
	if err := c.Check(); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

// Check returns an error that lists everything that is wrong with the values.
func (c *Config) Check() error {
	var problems []error
	wrong := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	for field, name := range map[string]string{"cluster": c.Cluster, "node": c.Node} {
		if err := credential.CheckName(name); err != nil {
			wrong("%s: %w", field, err)
		}
	}
	seen := map[string]bool{}
	for i, p := range c.ControlPlanes {
		if err := credential.CheckName(p.Name); err != nil {
			wrong("controlPlanes[%d]: %w", i, err)
		}
		if _, err := netip.ParseAddr(p.Address); err != nil {
			wrong("controlPlanes[%d]: address: write an IP address, because names may not resolve at first boot", i)
		}
		if seen[p.Name] || seen[p.Address] {
			wrong("controlPlanes[%d]: the name %s or its address is there twice", i, p.Name)
		}
		seen[p.Name], seen[p.Address] = true, true
	}
	if !slices.ContainsFunc(c.ControlPlanes, func(p ControlPlane) bool { return p.Name == c.Node }) {
		wrong("controlPlanes: %s itself is missing", c.Node)
	}
	for field, port := range map[string]int{"port": c.Port, "raftPort": c.RaftPort} {
		if port < 1 || port > 65535 {
			wrong("%s: %d is not a port", field, port)
		}
	}
	if c.Port == c.RaftPort {
		wrong("raftPort: %d is the API's port as well", c.RaftPort)
	}
	if ttl, err := time.ParseDuration(c.TokenTTL); err != nil || ttl <= 0 || ttl > rendezvous.MaxTokenTTL {
		wrong("tokenTTL: write a duration up to %s, such as 15m", rendezvous.MaxTokenTTL)
	}
	return errors.Join(problems...)
}

// TTL returns TokenTTL as a duration.
func (c *Config) TTL() time.Duration {
	ttl, _ := time.ParseDuration(c.TokenTTL) // Check has refused other texts
	return ttl
}

// API returns the host:port of a control plane's API.
func (c *Config) API(p ControlPlane) string { return net.JoinHostPort(p.Address, strconv.Itoa(c.Port)) }

// Raft returns the host:port of a control plane's store.
func (c *Config) Raft(p ControlPlane) string {
	return net.JoinHostPort(p.Address, strconv.Itoa(c.RaftPort))
}

// Self returns the entry of this control plane.
func (c *Config) Self() ControlPlane {
	i := slices.IndexFunc(c.ControlPlanes, func(p ControlPlane) bool { return p.Name == c.Node })
	if i < 0 {
		return ControlPlane{Name: c.Node}
	}
	return c.ControlPlanes[i]
}

// Servers returns the host:port of every control plane's API. The one on this machine is first, because it is the
// nearest.
func (c *Config) Servers() []string {
	list := []string{c.API(c.Self())}
	for _, p := range c.ControlPlanes {
		if p.Name != c.Node {
			list = append(list, c.API(p))
		}
	}
	return list
}
