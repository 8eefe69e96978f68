package spec

import (
	"regexp"
	"strings"
)

// URLMirror converts between upstream URLs and their copies on the server of spec.mirror or airGapped.mirror. Without
// such a server, and for a host inside the site, it leaves URLs unchanged.
type URLMirror struct {
	site AirGapped
	// isSiteMirror is true for spec.mirror.
	isSiteMirror bool
	// named are the machine's system.hosts entries.
	named []Host
}

// URLMirror returns the mirror of a machine with the given system.hosts entries.
func (s *Spec) URLMirror(named []Host) URLMirror {
	return URLMirror{site: s.AirGapped, isSiteMirror: s.Mirror.Known(), named: named}
}

// MirrorPath is the path of a file or directory on a mirror, without a leading slash. It begins with the upstream host.
type MirrorPath string

// plainHTTPDir is the directory of spec.mirror for upstream URLs that have no TLS.
const plainHTTPDir = "http/"

// SiteMirrorPath returns the path at which spec.mirror serves an upstream URL. A URL without a scheme is a directory
// whose upstream gen mirror chooses.
func SiteMirrorPath(upstream string) MirrorPath {
	if rest, isPlain := strings.CutPrefix(upstream, "http://"); isPlain {
		return MirrorPath(plainHTTPDir + rest)
	}
	return MirrorPath(strings.TrimPrefix(upstream, "https://"))
}

// Upstream returns the upstream URL.
func (p MirrorPath) Upstream() string {
	if rest, isPlain := strings.CutPrefix(string(p), plainHTTPDir); isPlain {
		return "http://" + rest
	}
	return "https://" + string(p)
}

// URL returns the URL of a path on the mirror.
func (m URLMirror) URL(path MirrorPath) string { return m.site.Mirror.V + "/" + string(path) }

// Path returns the path of a URL on the mirror, and false for a URL of another server.
func (m URLMirror) Path(url string) (MirrorPath, bool) {
	rest, isBelow := strings.CutPrefix(url, m.site.Mirror.V+"/")
	return MirrorPath(rest), isBelow && m.site.Mirror.Set
}

func (m URLMirror) covers(url string) bool {
	return m.site.Mirror.Set && isURL(url) && !m.site.IsInsideSite(ExtractHost(url), m.named)
}

// BuiltinURL rewrites a URL that Muster or the profile has chosen.
func (m URLMirror) BuiltinURL(url string) string {
	if m.isSiteMirror || !m.covers(url) {
		return m.SpecURL(url)
	}
	return m.URL(withoutScheme(url))
}

// SpecURL rewrites a URL of the spec, which only spec.mirror has. That server must not hold a login or a query.
func (m URLMirror) SpecURL(url string) string {
	authority, _, _ := strings.Cut(string(withoutScheme(url)), "/")
	hasSecret := strings.Contains(url, "?") || strings.Contains(authority, "@")
	if !m.isSiteMirror || !m.covers(url) || hasSecret {
		return url
	}
	return m.URL(SiteMirrorPath(url))
}

// ChartURL returns the URL of a chart's archive on the mirror, or "" if machines ask the chart's repository. The
// archive is addressed directly, because a mirrored index.yaml would still link to upstream URLs.
func (m URLMirror) ChartURL(chart ChartRef) string {
	if !m.covers(chart.Repo) {
		return ""
	}
	return m.URL(withoutScheme(chart.Repo)) + "/" + chart.Chart + "-" + chart.Version + ".tgz"
}

func withoutScheme(url string) MirrorPath {
	_, rest, _ := strings.Cut(url, "://")
	return MirrorPath(rest)
}

// upstreamHostDirPattern matches a path that begins with a host name.
var upstreamHostDirPattern = regexp.MustCompile(`^([a-z0-9-]+\.)+[a-z]{2,}(:[0-9]+)?/`)

// UpstreamURL returns the original of a URL on the mirror. found is false if the URL is not in an upstream host's
// directory.
func (m URLMirror) UpstreamURL(url string) (original string, found bool) {
	path, isBelow := m.Path(url)
	hostDir := string(path)
	if m.isSiteMirror {
		hostDir = strings.TrimPrefix(hostDir, plainHTTPDir)
	}
	if !isBelow || !upstreamHostDirPattern.MatchString(hostDir) {
		return "", false
	}
	return path.Upstream(), true
}

// siteMirrorURLPattern matches a URL on any server of spec.mirror, and captures its path.
var siteMirrorURLPattern = regexp.MustCompile(`^https://[0-9.]+(?::[0-9]+)?/((?:http/)?(?:[a-z0-9-]+\.)+[a-z]{2,}(?::[0-9]+)?/.*)$`)

// HaveSameUpstream reports whether two URLs differ only in their mirror, without knowing the mirrors.
func HaveSameUpstream(a, b string) bool {
	upstream := func(url string) string {
		if found := siteMirrorURLPattern.FindStringSubmatch(url); found != nil {
			url = MirrorPath(found[1]).Upstream()
		}
		return "/" + string(withoutScheme(url))
	}
	a = upstream(a)
	b = upstream(b)
	return strings.HasSuffix(a, b) || strings.HasSuffix(b, a)
}
