package plan

import (
	"math"
	"net/netip"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/spec"
)

// largestSite has the prefix length of the largest public network that one organization commonly has, by the length of
// an IP address. More than that belongs to a provider, whose addresses anybody can rent.
var largestSite = map[int]int{32: 16, 128: 32}

// largestCloudSite is the same for a machine in a cloud, whose neighbors in a larger network are other customers.
var largestCloudSite = map[int]int{32: 24, 128: 48}

// checkTrustedNetworks warns if firewallTrusted opens the cluster's ports to more public IP addresses than a site has.
// It is no error, because the cluster works, and a firewall in front of the machines may protect it.
func (s *shared) checkTrustedNetworks() {
	internal := slices.Concat(privateNetworks, parseNetworks(s.ownNetworks()))
	for _, t := range s.targets {
		list := t.System.FirewallTrusted
		trusted := parseNetworks(decode.Strings(list))
		limits := largestSite
		if spec.Platforms[t.Platform.V].IsCloud() {
			limits = largestCloudSite
		}
		for _, length := range []int{32, 128} {
			siteBits := limits[length]
			public := countAddresses(slices.Concat(trusted, internal), length) - countAddresses(internal, length)
			if public > math.Ldexp(1, length-siteBits) {
				s.problems.Warnf(list.At, "list only your own networks, and connect pools through a private network",
					"opens etcd, the kubelet and the pod network to more public IP addresses than a /%d has", siteBits)
			}
		}
	}
}

// countAddresses returns the number of different IP addresses of one length in the networks.
func countAddresses(networks []netip.Prefix, length int) (count float64) {
	networks = pick.Where(networks, func(n netip.Prefix) bool { return n.Addr().BitLen() == length })
	slices.SortFunc(networks, netip.Prefix.Compare) // a network comes right before those that it contains
	var last netip.Prefix
	for _, network := range networks {
		if !last.Overlaps(network) {
			count += math.Ldexp(1, length-network.Bits())
			last = network
		}
	}
	return count
}
