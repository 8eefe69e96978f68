package rendezvous

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/secrets/credential"
)

// ServingSigner is the Kubernetes signer name for kubelet serving certificates.
const ServingSigner = "kubernetes.io/kubelet-serving"

const (
	nodesGroup         = "system:nodes"
	nodeUserPrefix     = "system:node:"
	authenticatedGroup = "system:authenticated"
)

// ServingRequest is a kubelet's CertificateSigningRequest for its serving certificate.
type ServingRequest struct {
	Name   string // the name of the CertificateSigningRequest
	UID    string
	Signer string
	// User and Groups identify the requester. The API server sets them.
	User   string
	Groups []string
	Usages []string
	PEM    []byte
	// Object is the raw CertificateSigningRequest from which the other fields were read. Cluster.AnswerServing sends
	// Object back, so that an approval applies only to the exact version that was checked.
	Object []byte
}

// servingUsages lists the sorted sets of key usages that the Kubernetes signer accepts. The first set is for RSA keys.
// See https://kubernetes.io/docs/reference/access-authn-authz/certificate-signing-requests/#kubernetes-signers
var servingUsages = [][]string{
	{"digital signature", "key encipherment", "server auth"},
	{"digital signature", "server auth"},
}

// validate runs the checks that depend only on the request itself. It returns the requesting node's name and the
// requested IP addresses.
func (r ServingRequest) validate() (string, []netip.Addr, error) {
	name, isNode := strings.CutPrefix(r.User, nodeUserPrefix)
	switch {
	case r.Signer != ServingSigner:
		return "", nil, fmt.Errorf("it is for the signer %.64q", r.Signer)
	case !isNode || credential.CheckName(name) != nil || !slices.Contains(r.Groups, nodesGroup) ||
		!slices.Contains(r.Groups, authenticatedGroup):
		return "", nil, fmt.Errorf("%.300q, who asks, is not a node", r.User)
	}
	usages := slices.Compact(slices.Sorted(slices.Values(r.Usages)))
	if !slices.ContainsFunc(servingUsages, func(known []string) bool { return slices.Equal(known, usages) }) {
		return name, nil, fmt.Errorf("its usages are %.300q", usages)
	}
	block, _ := pem.Decode(r.PEM)
	if block == nil || block.Type != "CERTIFICATE REQUEST" {
		return name, nil, errors.New("it holds no PEM block of the type CERTIFICATE REQUEST")
	}
	csr, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return name, nil, fmt.Errorf("it cannot be read: %w", err)
	}
	// Names lists every attribute of the subject, so the length check also catches a second common name.
	if s := csr.Subject; s.CommonName != r.User || !slices.Equal(s.Organization, []string{nodesGroup}) || len(s.Names) != 2 {
		return name, nil, fmt.Errorf("its subject is %.300q, not O=%s,CN=%s", s, nodesGroup, r.User)
	}
	if !hasOnlyDNSAndIPNames(csr) {
		return name, nil, errors.New("it asks for more than DNS names and IP addresses")
	}
	if !slices.Equal(csr.DNSNames, []string{name}) {
		return name, nil, fmt.Errorf("it asks for the DNS names %.300q, not for %s alone", csr.DNSNames, name)
	}
	if len(csr.IPAddresses) == 0 {
		return name, nil, errors.New("it asks for no IP address")
	}
	var addresses []netip.Addr
	for _, ip := range csr.IPAddresses {
		address, _ := netip.AddrFromSlice(ip) // never fails: crypto/x509 accepts only 4 or 16 bytes
		addresses = append(addresses, address.Unmap())
	}
	if address, err := netip.ParseAddr(name); err == nil {
		addresses = append(addresses, address) // Some clients treat a DNS name such as 192.0.2.1 as an IP address.
	}
	return name, addresses, nil
}

var subjectAltNameOID = asn1.ObjectIdentifier{2, 5, 29, 17}

// hasOnlyDNSAndIPNames reports whether the request's only extension is a subjectAltName with only DNS names and IP
// addresses. It counts the raw names, because crypto/x509 drops some other kinds of names.
func hasOnlyDNSAndIPNames(csr *x509.CertificateRequest) bool {
	var names []asn1.RawValue
	for _, e := range csr.Extensions {
		if _, err := asn1.Unmarshal(e.Value, &names); err != nil || !e.Id.Equal(subjectAltNameOID) {
			return false
		}
	}
	return len(csr.Extensions) <= 1 && len(names) == len(csr.DNSNames)+len(csr.IPAddresses)
}

// servingFacts holds the cluster state that checkServingRequest needs in addition to the request.
type servingFacts struct {
	// node is the store record of the requesting node.
	node           Node
	isControlPlane bool
	// isNameTaken is true if the spec assigns the node's name to another machine.
	isNameTaken bool
	api         APIServerHosts
	// serviceNamespaces lists the namespaces that have a Service named like the first label of the node's name.
	serviceNamespaces []string
	// owners maps each requested IP address to its owners. See Service.addressOwners.
	owners map[netip.Addr][]string
}

// errNeedsManualApproval is wrapped in the refusal of a request that may be legitimate, but that this control plane
// cannot verify.
var errNeedsManualApproval = errors.New("if that is right, approve the node's newest request with kubectl certificate approve")

// checkServingRequest returns nil if a request may be approved, or else the reason. An error with CodeRevoked means
// that the node's credential is revoked, and the request must be denied.
func checkServingRequest(r ServingRequest, f servingFacts) error {
	name, addresses, err := r.validate()
	if err != nil {
		return err
	}
	if f.node.Revoked {
		return Revoked(name)
	}
	if f.node.Reopened > 0 && f.node.State() == "open" && f.node.Machine == "" {
		return fmt.Errorf("%s was reopened, and no machine has enrolled since; %w", name, errNeedsManualApproval)
	}
	if !f.isControlPlane { // Skip control planes, because the API server's certificate contains their names.
		if f.isNameTaken {
			return fmt.Errorf("the spec gives the name %s to another machine", name)
		}
		if err := f.api.checkReservedName(name); err != nil {
			return err
		}
		if f.node.Pool != "" && (f.api.matchesWildcard(name) || isServiceName(name, f.serviceNamespaces)) {
			return fmt.Errorf("the machine chose the name %s itself, and clients may look for the API or a Service there; %w", name,
				errNeedsManualApproval)
		}
	}
	for _, address := range addresses {
		switch owners := f.owners[address]; {
		case slices.Equal(owners, []string{name}):
		case len(owners) == 0:
			return fmt.Errorf("%s is not known to be its address; %w", address, errNeedsManualApproval)
		default:
			return fmt.Errorf("%s belongs to %s; %w", address, strings.Join(owners, " or "), errNeedsManualApproval)
		}
	}
	return nil
}

// APIServerHosts lists the DNS names and IP addresses at which clients reach the API server.
type APIServerHosts struct {
	Names     []string
	Addresses []netip.Addr
}

// localhostNames are the names that Linux distributions map to the loopback address in /etc/hosts.
var localhostNames = []string{"localhost", "localhost.localdomain", "localhost4", "localhost4.localdomain4", "localhost6",
	"localhost6.localdomain6", "ip6-localhost", "ip6-loopback"}

// checkReservedName returns an error if a worker must not get a certificate for name, because the name refers to the
// API server, a Service, a pod or localhost.
func (a APIServerHosts) checkReservedName(name string) error {
	if slices.Contains(localhostNames, name) || strings.HasSuffix(name, ".localhost") {
		return fmt.Errorf("the name %s means each machine itself", name)
	}
	zones := []string{""}
	for _, host := range a.Names {
		host = strings.ToLower(strings.TrimSuffix(host, "."))
		if host == name {
			return fmt.Errorf("%s is a name of the API", name)
		}
		if domain, found := strings.CutPrefix(host, "kubernetes.default.svc."); found {
			zones = append(zones, "."+domain)
		}
	}
	for _, zone := range zones {
		if strings.HasSuffix(name, ".svc"+zone) || strings.HasSuffix(name, ".pod"+zone) {
			return fmt.Errorf("%s is a name of a Service or a pod", name)
		}
	}
	if address, err := netip.ParseAddr(name); err == nil && slices.Contains(a.Addresses, address) {
		return fmt.Errorf("%s is an address of the API", name)
	}
	return nil
}

// matchesWildcard reports whether a wildcard in the API server's certificate matches name.
func (a APIServerHosts) matchesWildcard(name string) bool {
	_, parent, _ := strings.Cut(name, ".")
	return slices.ContainsFunc(a.Names, func(host string) bool {
		return parent != "" && strings.EqualFold(strings.TrimSuffix(host, "."), "*."+parent)
	})
}

// isServiceName reports whether name resolves to a Service inside pods, as SERVICE or SERVICE.NAMESPACE. namespaces
// lists the namespaces that have a Service called SERVICE.
func isServiceName(name string, namespaces []string) bool {
	_, namespace, found := strings.Cut(name, ".")
	return (!found && len(namespaces) > 0) || slices.Contains(namespaces, namespace)
}
