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

// These own addresses too. No node can have such a name.
const (
	ownerAPIServer = "the API"
	ownerGateway   = "a gateway"
)

// IPv6Suffix follows the name of a node in Service.Addresses for its IPv6 address. No node can have such a name, so an earlier
// release that reads it approves nothing for that address.
const IPv6Suffix = "/ipv6"

// gatewayNodeThreshold is the number of nodes in the cluster that enrolled from one address, from which on the address is taken for
// a gateway's.
const gatewayNodeThreshold = 5

// addressRecord says which machines enrolled from an address, which is the key of the record. If there are several,
// one of them may have got the address from another one by DHCP, they may be behind a gateway, or a pod on one of them
// sent the request. So none of them is known to have the address.
type addressRecord struct {
	// addressClaim is for control planes with the program of commit 9495d7a0, which take the address for this machine's.
	// It is empty if that is not certain.
	addressClaim
	Enrolled []addressClaim `json:"enrolled,omitempty"`
	Shared   bool           `json:"shared,omitempty"` // by more machines than are listed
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

// addressOwners returns whose an address is, by what this control plane knows: a control plane's, the API's, that of the worker
// to which the spec gives it, or else of those that enrolled from there. If there are several owners, it is not known
// whose it is. Addresses in Node objects do not count, because kubelets write them.
func (s *Service) addressOwners(ctx context.Context, address netip.Addr) ([]string, error) {
	if !address.IsGlobalUnicast() {
		return nil, nil // loopback and link-local addresses mean another machine everywhere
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

// checkAddressClaim reports whether a claim to an address still counts, and whether it is a control plane's. It ends when the name
// goes to another machine, when the machine enrols from another address, or when the node has left the cluster. A
// control plane keeps its address until it is revoked, because clients look for the API there.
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

// recordEnrolmentAddress writes down the address from which a machine enrolled. For a control plane, that is the address in its
// certificate.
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

// isControlPlaneNode reports whether a node is a control plane. A machine of a pool may have taken the name of one that was added
// to the spec later.
func (s *Service) isControlPlaneNode(name string, node Node) bool {
	return node.Role == credential.ControlPlane || (s.isControlPlaneName(name) && node.Role != credential.Worker)
}

func (s *Service) isControlPlaneName(name string) bool {
	return s.ControlPlanes != nil && slices.Contains(s.ControlPlanes(), name)
}
