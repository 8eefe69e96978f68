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

// privateDomains are reserved for private networks: by ICANN, RFC 6762 and RFC 8375.
var privateDomains = []string{".internal", ".local", ".home.arpa"}

// urlHostPattern finds the host in a URL, and in HOST:PORT. url.Parse refuses some of the variables of package managers.
var urlHostPattern = regexp.MustCompile(`^(?:[A-Za-z0-9+]+://)?(?:[^/?#]*@)?(\[[^]]*]|[^/:?#]*)`)

// ExtractHost returns the name or IP address in a URL, in HOST:PORT, or in the name of a container image with its registry.
func ExtractHost(address string) string {
	if isValidIP(address) {
		return address
	}
	return strings.ToLower(strings.Trim(urlHostPattern.FindStringSubmatch(address)[1], "[]."))
}

// IsInsideSite reports whether a host is inside the site. named are the machine's system.hosts.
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

// hostEntryMatches reports whether an entry of airGapped.hosts stands for a host.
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

// MirrorURL returns the place of a publisher's URL on the mirror. Without a mirror, and for a URL that is inside the
// site already, it returns the URL itself.
func (a AirGapped) MirrorURL(url string, named []Host) string {
	if !a.Mirror.Set || !isURL(url) || a.IsInsideSite(ExtractHost(url), named) {
		return url
	}
	_, rest, _ := strings.Cut(url, "://")
	return a.Mirror.V + "/" + rest
}

// upstreamHostDirPattern matches a path that begins with a host name.
var upstreamHostDirPattern = regexp.MustCompile(`^([a-z0-9-]+\.)+[a-z]{2,}(:[0-9]+)?/`)

// UpstreamURL is the reverse of MirrorURL. found is false for a URL that is in no publisher's folder of the mirror.
func (a AirGapped) UpstreamURL(url string) (original string, found bool) {
	rest, isBelow := strings.CutPrefix(url, a.Mirror.V+"/")
	if !a.Mirror.Set || !isBelow || !upstreamHostDirPattern.MatchString(rest) {
		return "", false
	}
	return "https://" + rest, true
}
