package spec

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/decode"
)

// DefaultMirrorPort is the HTTPS port of gen mirror -serve.
const DefaultMirrorPort = 7481

// SiteMirror is the server that runs gen mirror -serve.
type SiteMirror struct {
	At
	// Address is the server's IPv4 address.
	Address Value[Address] `yaml:"address" required:"true" pattern:"ipv4" example:"192.168.31.5"`
	// Port is the server's HTTPS port.
	Port Value[int] `yaml:"port" min:"1" max:"65535" outside:"there is no port %d" usual:"7481" example:"7481"`
	// CA is a file next to the spec with the mirror's CA certificate, which gen mirror creates. By default it is
	// ./mirror.crt.
	CA Value[string] `yaml:"ca" pattern:"localFile" example:"./mirror.crt"`
}

// HostPort returns the server's IP address and port.
func (s SiteMirror) HostPort() string {
	return netip.AddrPortFrom(s.Address.V.Parsed, uint16(s.Port.V)).String()
}

// URL returns the server's URL, without a trailing slash.
func (s SiteMirror) URL() string { return "https://" + strings.TrimSuffix(s.HostPort(), ":443") }

// mirroredRegistries lists the keys of registries that get the mirror by default, for each container runtime. Only
// containerd has a wildcard, and Docker has mirrors only for Docker Hub.
var mirroredRegistries = map[string][]string{
	"containerd": {AllRegistries},
	"crio":       {DockerHub, "ghcr.io", "quay.io", "registry.k8s.io"},
	"docker":     {DockerHub},
}

// defaultMirror fills in the settings that point machines to the mirror. Package plan adds its CA and the OS
// repositories.
func (c *Cluster) defaultMirror(facts Facts) {
	s := &c.Spec
	if !s.Mirror.Known() || !s.Mirror.Address.Set {
		return
	}
	set(&s.Mirror.Port, "spec.mirror.port", DefaultMirrorPort)
	set(&s.Mirror.CA, "spec.mirror.ca", "./mirror.crt")
	s.AirGapped.At = s.AirGapped.At.Or(s.Mirror.At)
	set(&s.AirGapped.Mirror, "spec.airGapped.mirror", s.Mirror.URL())
	if s.Rendezvous.Delivery.V == "url" && !s.Rendezvous.URL.Known() {
		set(&s.Rendezvous.FilesURL, "spec.rendezvous.filesURL", s.Mirror.URL()+"/muster")
	}
	var address Value[string]
	set(&address, "spec.mirror.address", s.Mirror.URL())
	for _, t := range c.Targets() {
		profile := facts.Profiles[t.Profile.V].Profile
		if profile == nil {
			continue
		}
		hubMirrors := decode.Strings(t.registryLists()[profile.Runtime.Name.V].RegistryMirrors)
		for _, name := range mirroredRegistries[profile.Runtime.Name.V] {
			if entry, _ := t.Registries.Get(name); !entry.Mirrors.Set && len(t.MirrorURLs(name, hubMirrors)) == 0 {
				t.ownScope().setRegistryMirror(name, address)
			}
		}
	}
}

// ownScope returns the settings of the node or pool itself, which override all others.
func (t Target) ownScope() *Scope {
	if t.Node != nil {
		return &t.Node.Scope
	}
	return &t.Pool.Scope
}

func (s *Scope) setRegistryMirror(name string, address Value[string]) {
	entries := slices.Clone(s.Registries.Entries) // copies of a spec share their lists
	i := slices.IndexFunc(entries, func(e Entry[Registry]) bool { return e.Key == name })
	if i < 0 {
		i = len(entries)
		entries = append(entries, Entry[Registry]{At: address.At, Key: name})
	}
	entries[i].Value.Mirrors = List[Value[string]]{At: address.At, Items: []Value[string]{address}, Set: true}
	s.Registries.Entries = entries
	s.Registries.Set = true
}

var mirrorClusterRules = []func(*validator){ruleOneMirror, ruleMirrorCA}

// Rule: mirror and airGapped.mirror exclude each other.
func ruleOneMirror(v *validator) {
	if other := v.Spec.AirGapped.Mirror; v.Spec.Mirror.Known() && other.Known() {
		v.errorf(other.At, "keep one of the two", "mirror already tells machines where to download from")
	}
}

// Rule: The file mirror.ca has a CA certificate that is valid for mirror.address.
func ruleMirrorCA(v *validator) {
	mirror := v.Spec.Mirror
	if v.facts.ReadFile == nil || !mirror.CA.Set || v.failed[mirror.CA.Path] {
		return
	}
	at := mirror.CA.At.Or(mirror.At)
	data, err := v.facts.ReadFile(mirror.CA.V)
	if errors.Is(err, ErrWithheld) {
		return
	}
	if err != nil {
		v.errorf(at, "run "+v.problems.Hints.Command("mirror")+", which creates it", "the mirror's CA certificate cannot be read: %v", err)
		return
	}
	certificates, what, instead := ExtractCertificates(data)
	if what != "" {
		v.errorf(at, instead, "%s %s", mirror.CA.V, what)
		return
	}
	block, _ := pem.Decode(certificates)
	ca, _ := x509.ParseCertificate(block.Bytes) // ExtractCertificates has parsed it
	permits := func(network *net.IPNet) bool { return network.Contains(mirror.Address.V.Parsed.AsSlice()) }
	if len(ca.PermittedIPRanges) > 0 && !slices.ContainsFunc(ca.PermittedIPRanges, permits) {
		v.errorf(mirror.Address.At, "set ca to the name of a new file, and run "+v.problems.Hints.Command("mirror")+", which creates it",
			"%s is the certificate of a mirror at %s", mirror.CA.V, ca.PermittedIPRanges[0].IP)
	}
}
