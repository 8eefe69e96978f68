package spec

import (
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"

	"muster/internal/base/urltext"
)

// This file validates URLs, image names, and paths of files next to the spec. Each validate function returns an error
// message and advice, or empty strings if the text is valid.

// shellSafeURLPattern matches URLs without quotes, white space, backslashes, or characters that shells and systemd
// expand.
var shellSafeURLPattern = regexp.MustCompile(`^[A-Za-z0-9:/?#\[\]@!&()*+,;=._~%-]+$`)

// validateHTTPURL checks for an http or https URL that all programs interpret in the same way.
func validateHTTPURL(text string) (what, instead string) {
	u, err := url.Parse(text)
	switch {
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "":
		return "this is not an http or https URL", "use a URL such as https://mirror.example.com/path"
	case !shellSafeURLPattern.MatchString(text):
		return "the URL holds characters that a file or shell reads as something else", "percent-encode them"
	case u.Fragment != "":
		return "a fragment (#...) is never sent to a server", "remove the fragment"
	case u.Port() != "" && !isValidPort(u.Port()):
		return "the URL has no port from 1 to 65535", "correct the port, or remove it"
	}
	return validateIPOrHostname(u.Hostname())
}

// validateIPOrHostname checks for an IP address or a valid host name.
func validateIPOrHostname(host string) (what, instead string) {
	if isValidIP(host) {
		return "", ""
	}
	if !ipv4Like(host) {
		return validateHostname(host)
	}
	return hostMistake(host)
}

// isValidIP reports whether a string is an IP address without a zone.
func isValidIP(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Zone() == ""
}

func isValidPort(text string) bool {
	port, err := strconv.Atoi(text)
	return err == nil && port >= 1 && port <= 65535 && strconv.Itoa(port) == text
}

// validateNTPServer checks the host name or IP address of an NTP server.
func validateNTPServer(host string) (what, instead string) {
	what, instead = validateIPOrHostname(host)
	return what, instead + ", without a port"
}

// validateBaseURL checks a URL to which Muster appends paths.
func validateBaseURL(text string) (what, instead string) {
	if what, instead = validateHTTPURL(text); what == "" && (strings.Contains(text, "?") || strings.HasSuffix(text, "/")) {
		return "Muster appends paths that start with a slash", "remove the query (?...) and the trailing slash"
	}
	return what, instead
}

// validateMirrorURL checks the URL of a registry mirror.
func validateMirrorURL(text string) (what, instead string) {
	if what, instead = validateHTTPURL(text); what == "" && strings.Contains(text, "?") {
		return "a mirror has no query", "remove the query (?...)"
	}
	return what, instead
}

// unescapedUserinfoPattern matches a URL whose user or password contains an unescaped /, ? or #. URL parsers treat
// these characters as the end of the host.
var unescapedUserinfoPattern = regexp.MustCompile(`^https?://[^/?#]*[/?#][^/]*@`)

// validateProxyURL checks the URL of a proxy. Its messages never include the password. SOCKS 4 is rejected, because
// containerd and apt do not support it.
func validateProxyURL(text string) (what, instead string) {
	web := socksSchemePattern.ReplaceAllString(text, "http://")
	if unescapedUserinfoPattern.MatchString(web) {
		return "a #, / or ? in the user or password ends the host name", "use %23 for #, %2F for / and %3F for ?"
	}
	u, err := url.Parse(web)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return "this is not an http, https or socks5 URL", "use a URL such as http://proxy.example.com:3128"
	}
	if strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
		return "a proxy has no path and no query", "remove everything after the host and port"
	}
	return validateHTTPURL(web)
}

var socksSchemePattern = regexp.MustCompile(`^socks5h?://`)

var noProxyNamePattern = regexp.MustCompile(`^(\*|(\*?\.)?[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9_])?(:[0-9]{1,5})?)$`)

// validateNoProxyEntry checks an entry of the no-proxy list: a host name with an optional leading dot, an IP address,
// or a CIDR.
func validateNoProxyEntry(text string) (what, instead string) {
	if _, err := netip.ParsePrefix(text); err == nil || isValidIP(text) || noProxyNamePattern.MatchString(text) {
		return "", ""
	}
	return "this is not a name, address or network", // The text is not quoted, because it may contain a password.
		"use one name, address or network per entry, such as .example.com"
}

// validateLocalFilePath checks the path of a file relative to the spec.
func validateLocalFilePath(text string) (what, instead string) {
	switch {
	case isURL(text):
		return "gen reads this from a file", "put the file next to the spec and use ./" + path.Base(text)
	case strings.HasPrefix(text, "/") || strings.HasPrefix(text, "~"):
		return "a path that starts with / or ~ is different on every computer",
			"put the file next to the spec and use ./" + path.Base(text)
	case strings.Contains(text, `\`):
		return "a backslash is not a separator here", "use forward slashes"
	case strings.HasSuffix(text, "/") || path.Clean(text) == ".":
		return "this is a directory", "use the path of a file"
	default:
		return "", ""
	}
}

// isURL reports whether a source is a URL rather than a local path.
func isURL(source string) bool { return strings.Contains(source, "://") }

// validateFileOrURL checks for a path relative to the spec, or an http or https URL.
func validateFileOrURL(text string) (what, instead string) {
	if isURL(text) {
		return validateHTTPURL(text)
	}
	return validateLocalFilePath(text)
}

// validateManifestPath checks the path of a local manifest. A remote manifest must use the keys url and sha256
// instead.
func validateManifestPath(text string) (what, instead string) {
	if isURL(text) {
		return "a manifest from a URL needs its digest", "use {url: " + text + ", sha256: DIGEST}, as gen pin prints it"
	}
	return validateLocalFilePath(text)
}

// validateChartLocation checks the value of a chart field: the path or URL of an archive, an oci:// reference, or a
// chart name in a repository.
func validateChartLocation(text string) (what, instead string) {
	chart := NewChartRef(text, "", "")
	host, repository, tag := chart.OCIReference()
	switch {
	case !chart.Known():
		return validateFileOrURL(text)
	case strings.Contains(host, "@"):
		return chartCredentialsMessage, chartCredentialsAdvice
	case strings.Contains(text, "@"):
		return "Muster pins the chart's file, which has another digest", "replace @... with the version"
	case !registryNamePattern.MatchString(host) || !imageRepositoryPattern.MatchString("host/"+repository):
		return "this is not the name of a chart in a registry", "use a name such as oci://registry.example.com/charts/web"
	case tag != "" && !chartVersionPattern.MatchString(chart.Version):
		return "the tag is not a chart's version", "use a version such as 1.2.3"
	}
	return "", ""
}

const (
	chartCredentialsMessage = "a login would be in files that everybody reads"
	chartCredentialsAdvice  = "set username and password under the host's name in registries"
)

// validateChartRepoURL checks the URL of a Helm repository.
func validateChartRepoURL(text string) (what, instead string) {
	switch {
	case strings.HasPrefix(text, ociScheme):
		return "an OCI registry is not a Helm repository", "remove repo, and set chart: oci://HOST/PATH/NAME"
	case urltext.HasLogin(text):
		return chartCredentialsMessage, chartCredentialsAdvice
	case strings.HasSuffix(text, ".git"), strings.HasSuffix(text, "/index.yaml"), strings.Contains(text, "?"):
		return "this is not the directory that contains the repository's index.yaml", "use the same URL as for helm repo add, without ?..."
	}
	return validateHTTPURL(text)
}

// validateDigestKey checks a key of kubernetes.digests: a URL, or a chart reference with a version.
func validateDigestKey(text string) (what, instead string) {
	if strings.HasPrefix(text, ociScheme) {
		return validateChartLocation(text)
	}
	return validateHTTPURL(text)
}

// imageRepositoryPattern matches HOST[:PORT][/PATH], the format of imageRepository and of an image name without a tag.
var imageRepositoryPattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]{1,5})?(/[a-z0-9]+([._-]+[a-z0-9]+)*)*$`)

// validateImageRepository checks the repository prefix of image names. The message does not quote the text, because it
// may contain a password.
func validateImageRepository(text string) (what, instead string) {
	if imageRepositoryPattern.MatchString(text) {
		return "", ""
	}
	return "the name of images is in lower case, and has no scheme, login, tag, digest or slash at its end", "use a value such as {example}"
}

// validateUntaggedImage checks the name of an image whose tag is set elsewhere. In a name without a slash, a colon
// starts a tag rather than a port.
func validateUntaggedImage(text string) (what, instead string) {
	if strings.Contains(text, ":") && !strings.Contains(text, "/") {
		return "a tag does not belong here", "use a value such as {example}"
	}
	return validateImageRepository(text)
}

// taggedImagePattern splits an image reference into its name, tag and digest.
var taggedImagePattern = regexp.MustCompile(`^(.+?)(:[A-Za-z0-9_][A-Za-z0-9._-]{0,127})?(@sha256:[0-9a-f]{64})?$`)

// validateTaggedImage checks that an image reference has a tag or digest. Without either, the image could change at
// any time.
func validateTaggedImage(text string) (what, instead string) {
	if m := taggedImagePattern.FindStringSubmatch(text); m == nil || !imageRepositoryPattern.MatchString(m[1]) || m[2]+m[3] == "" {
		return "an image has a name in lower case, a tag or digest, and no scheme or login", "use a value such as {example}"
	}
	return "", ""
}
