package rendezvous

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/secrets/credential"
)

// These pseudo-owners stand for the API server and for a gateway in the result of addressOwners. Neither is a valid
// node name.
const (
	ownerAPIServer = "the API"
	ownerGateway   = "a gateway"
)

// IPv6Suffix is appended to a node's name to form the key of its IPv6 address in Service.Addresses. Such a key is not
// a valid node name, so an earlier release approves no certificate for that address.
const IPv6Suffix = "/ipv6"

// gatewayNodeThreshold is the number of nodes that must enrol from one IP address before the address is assumed to be
// a gateway's.
const gatewayNodeThreshold = 5

// addressRecord lists the machines that enrolled from one IP address, which is the record's key. If there are several
// machines, none is considered the owner: DHCP may have reassigned the address, the machines may be behind a gateway,
// or a pod may have sent the request.
type addressRecord struct {
	// The embedded addressClaim names the sole owner of the IP address, or is empty if the owner is uncertain. It
	// exists for compatibility with the rendezvous of commit 9495d7a0.
	addressClaim
	Enrolled []addressClaim `json:"enrolled,omitempty"`
	Shared   bool           `json:"shared,omitempty"` // more machines use the address than Enrolled lists
}

type addressClaim struct {
	Node    string `json:"node"`
	Machine string `json:"machine"`
}

func (r addressRecord) claims() []addressClaim {
	if r.Node == "" || slices.Contains(r.Enrolled, r.addressClaim) {
		return slices.Clone(r.Enrolled)
	}
	return append([]addressClaim{r.addressClaim}, r.Enrolled...)
}

// addressOwners returns the owners of an IP address, as far as this control plane knows. In order of precedence, they
// are a control plane, the API server, the worker that has the address in the spec, or the machines that enrolled from
// the address. Several owners mean that the true owner is unknown. Addresses in Node objects are ignored, because
// kubelets write them.
func (s *Service) addressOwners(ctx context.Context, address netip.Addr) ([]string, error) {
	if !address.IsGlobalUnicast() {
		return nil, nil // Loopback and link-local addresses do not identify a single machine.
	}
	record, _, err := load[addressRecord](ctx, s.Store, addressPrefix+address.String())
	if err != nil {
		return nil, err
	}
	claims := record.claims()
	for name, at := range s.specAddresses() {
		if at == address {
			claims = append(claims, addressClaim{Node: strings.TrimSuffix(name, IPv6Suffix)})
		}
	}
	var controlPlanes, given, enrolled []string
	for _, c := range claims {
		switch holds, isControlPlane, err := s.checkAddressClaim(ctx, c, address); {
		case err != nil:
			return nil, err
		case !holds:
		case isControlPlane:
			controlPlanes = append(controlPlanes, c.Node)
		case c.Machine == "":
			given = append(given, c.Node)
		default:
			enrolled = append(enrolled, c.Node)
		}
	}
	if record.Shared {
		enrolled = append(enrolled, ownerGateway)
	}
	api, err := s.Cluster.APIServer()
	if err != nil {
		return nil, clusterError(err)
	}
	owners := enrolled
	switch {
	case len(controlPlanes) > 0:
		owners = controlPlanes
	case slices.Contains(api.Addresses, address):
		owners = []string{ownerAPIServer}
	case len(given) > 0:
		owners = given
	}
	slices.Sort(owners)
	return slices.Compact(owners), nil
}

// checkAddressClaim reports whether a claim to an IP address is still valid, and whether the claimant is a control
// plane. A claim ends when another machine takes the node's name, when the machine enrols from another address, or
// when the node leaves the cluster. A control plane keeps its address until it is revoked, because clients expect the
// API server at that address.
func (s *Service) checkAddressClaim(ctx context.Context, c addressClaim, address netip.Addr) (holds, isControlPlane bool, err error) {
	node, _, err := load[Node](ctx, s.Store, nodePrefix+c.Node)
	if err != nil || (c.Machine != "" && c.Machine != node.Machine) {
		return false, false, err
	}
	if c.Machine != "" && c.Machine == node.From.Machine && address != node.From.Address {
		return false, false, nil
	}
	isControlPlane = s.isControlPlaneNode(c.Node, node)
	if !node.Revoked && (isControlPlane || !node.Closed) {
		return true, isControlPlane, nil
	}
	object, err := s.Cluster.Node(ctx, c.Node)
	if err != nil {
		return false, isControlPlane, clusterError(err)
	}
	return object.UID != "", isControlPlane, nil
}

// recordEnrolmentAddress records the IP address from which a machine enrolled. For a control plane, it records the
// address in the machine's certificate.
func (s *Service) recordEnrolmentAddress(ctx context.Context, id Identity, name, machine string) error {
	if len(id.Addresses) == 0 || !id.Addresses[0].IsGlobalUnicast() {
		return nil
	}
	address, own := id.Addresses[0], addressClaim{Node: name, Machine: machine}
	for range writeAttempts {
		record, stored, err := read[addressRecord](ctx, s.Store, addressPrefix+address.String())
		if err != nil {
			return err
		}
		owners, err := s.addressOwners(ctx, address)
		if err != nil {
			return err
		}
		var enrolled []addressClaim
		for _, c := range record.claims() {
			holds, _, err := s.checkAddressClaim(ctx, c, address)
			if err != nil {
				return err
			}
			if holds && c.Node != name {
				enrolled = append(enrolled, c)
			}
		}
		if len(enrolled) == gatewayNodeThreshold {
			return nil
		}
		record.Enrolled, record.addressClaim = append(enrolled, own), addressClaim{}
		record.Shared = record.Shared || len(record.Enrolled) == gatewayNodeThreshold
		if len(owners) == 0 || slices.Equal(owners, []string{name}) {
			record.addressClaim = own
		}
		data, err := encode(record, stored.Value)
		if err != nil || bytes.Equal(data, stored.Value) {
			return err
		}
		if _, err = s.Store.Put(ctx, addressPrefix+address.String(), data, stored.Version); !errors.Is(err, ErrConflict) {
			return err
		}
	}
	return Errorf(CodeConflict, "many machines enrol from %s", address)
}

func (s *Service) specAddresses() map[string]netip.Addr {
	if s.Addresses == nil {
		return nil
	}
	return s.Addresses()
}

// isControlPlaneNode reports whether a node is a control plane. The name alone is not enough, because a pool's machine
// may have taken a name that the spec later gave to a control plane.
func (s *Service) isControlPlaneNode(name string, node Node) bool {
	return node.Role == credential.ControlPlane || (s.isControlPlaneName(name) && node.Role != credential.Worker)
}

func (s *Service) isControlPlaneName(name string) bool {
	return s.ControlPlanes != nil && slices.Contains(s.ControlPlanes(), name)
}
