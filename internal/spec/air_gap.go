package spec

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// AirGapped says that machines reach nothing outside your site. Private IP addresses are inside the site, and so are
// names without a dot, and names that end in .internal, .local or .home.arpa.
type AirGapped struct {
	At
	// Mirror is the URL of a web server that has each upstream host's files in a directory named after that host.
	// From there machines get what Muster and the profile choose: package repositories, keys, binaries, Helm and the
	// chart of the CNI plugin. URLs in the spec stay as they are. For container images, use registries.
	Mirror Value[string] `yaml:"mirror" pattern:"baseURL" example:"https://mirror.example.com"`
	// Hosts are further hosts inside the site: names, domains with a leading dot, IP addresses and networks.
	Hosts List[Value[string]] `yaml:"hosts" pattern:"pastProxy" example:"[registry.example.com, .corp.example.com]"`
}

// privateDomains are the domains that ICANN, RFC 6762 and RFC 8375 reserve for private networks.
var privateDomains = []string{".internal", ".local", ".home.arpa"}

// urlHostPattern captures the host in a URL or in HOST:PORT. url.Parse cannot be used, because it rejects some package
// manager variables.
var urlHostPattern = regexp.MustCompile(`^(?:[A-Za-z0-9+]+://)?(?:[^/?#]*@)?(\[[^]]*]|[^/:?#]*)`)

// ExtractHost returns the host name or IP address in a URL, in HOST:PORT, or in an image name that includes its
// registry.
func ExtractHost(address string) string {
	if isValidIP(address) {
		return address
	}
	return strings.ToLower(strings.Trim(urlHostPattern.FindStringSubmatch(address)[1], "[]."))
}

// IsInsideSite reports whether a host is inside the air-gapped site. named holds the machine's system.hosts entries.
func (a AirGapped) IsInsideSite(host string, named []Host) bool {
	for _, entry := range named {
		if slices.ContainsFunc(entry.Names.Items, func(name Value[string]) bool { return strings.EqualFold(name.V, host) }) {
			return a.isInternalHost(host) || a.isInternalHost(entry.Address.V.Parsed.String())
		}
	}
	return a.isInternalHost(host)
}

func (a AirGapped) isInternalHost(host string) bool {
	if isPrivateHost(host) || host == ExtractHost(a.Mirror.V) {
		return true
	}
	return slices.ContainsFunc(a.Hosts.Items, func(entry Value[string]) bool { return hostEntryMatches(entry.V, host) })
}

func isPrivateHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsPrivate() || !ip.IsGlobalUnicast()
	}
	inDomain := func(domain string) bool { return strings.HasSuffix(host, domain) }
	return !strings.Contains(host, ".") || slices.ContainsFunc(privateDomains, inDomain)
}

// hostEntryMatches reports whether an entry of airGapped.hosts matches a host.
func hostEntryMatches(entry, host string) bool {
	if network, err := netip.ParsePrefix(entry); err == nil {
		ip, err := netip.ParseAddr(host)
		return err == nil && network.Contains(ip)
	}
	if domain, isDomain := strings.CutPrefix(strings.TrimPrefix(entry, "*"), "."); isDomain {
		return strings.HasSuffix("."+host, "."+ExtractHost(domain))
	}
	return host == ExtractHost(entry)
}
