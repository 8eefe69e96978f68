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

// This file has the forms of URLs, and of files next to the spec. Each function returns why a text does not have the form, and
// what to write. It returns nothing for a text that is right.

// shellSafeURLPattern matches URLs without quotes, white space, backslashes, and characters that shells and systemd expand.
var shellSafeURLPattern = regexp.MustCompile(`^[A-Za-z0-9:/?#\[\]@!&()*+,;=._~%-]+$`)

// validateHTTPURL is for an http or https URL that every program reads in the same way.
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

// validateIPOrHostname is for an address, or a name that machines can look up.
func validateIPOrHostname(host string) (what, instead string) {
	if isValidIP(host) {
		return "", ""
	}
	if !ipv4Like(host) {
		return validateHostname(host)
	}
	return hostMistake(host)
}

// isValidIP reports whether a text is an IP address without a zone.
func isValidIP(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Zone() == ""
}

func isValidPort(text string) bool {
	port, err := strconv.Atoi(text)
	return err == nil && port >= 1 && port <= 65535 && strconv.Itoa(port) == text
}

// validateNTPServer is for the name or address of an NTP server.
func validateNTPServer(host string) (what, instead string) {
	what, instead = validateIPOrHostname(host)
	return what, instead + ", without a port"
}

// validateBaseURL is for a URL to which muster adds paths.
func validateBaseURL(text string) (what, instead string) {
	if what, instead = validateHTTPURL(text); what == "" && (strings.Contains(text, "?") || strings.HasSuffix(text, "/")) {
		return "Muster appends paths that start with a slash", "remove the query (?...) and the trailing slash"
	}
	return what, instead
}

// validateMirrorURL is for the URL of a registry's mirror.
func validateMirrorURL(text string) (what, instead string) {
	if what, instead = validateHTTPURL(text); what == "" && strings.Contains(text, "?") {
		return "a mirror has no query", "remove the query (?...)"
	}
	return what, instead
}

// unescapedUserinfoPattern matches a URL whose user or password has a character that ends them for every program.
var unescapedUserinfoPattern = regexp.MustCompile(`^https?://[^/?#]*[/?#][^/]*@`)

// validateProxyURL is for the URL of a proxy. Its messages show no password. containerd and apt do not speak SOCKS 4.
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

// validateNoProxyEntry is for what machines reach without a proxy: a name, which may start with a dot, an address or a network.
func validateNoProxyEntry(text string) (what, instead string) {
	if _, err := netip.ParsePrefix(text); err == nil || isValidIP(text) || noProxyNamePattern.MatchString(text) {
		return "", ""
	}
	return "this is not a name, address or network", // the text may have a password
		"use one name, address or network per entry, such as .example.com"
}

// validateLocalFilePath is for the path of a file next to the spec.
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

// isURL reports whether a source is a URL, and not a file next to the spec.
func isURL(source string) bool { return strings.Contains(source, "://") }

// validateFileOrURL is for a file next to the spec, or an http or https URL.
func validateFileOrURL(text string) (what, instead string) {
	if isURL(text) {
		return validateHTTPURL(text)
	}
	return validateLocalFilePath(text)
}

// validateManifestPath is for a manifest next to the spec. That from a URL has other keys.
func validateManifestPath(text string) (what, instead string) {
	if isURL(text) {
		return "a manifest from a URL needs its digest", "use {url: " + text + ", sha256: DIGEST}, as gen pin prints it"
	}
	return validateLocalFilePath(text)
}

// validateChartLocation is for a packed chart, one in a registry, or the name of one in a repository.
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

// validateChartRepoURL is for the URL of a Helm repository.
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

// validateDigestKey is for a URL, or a chart with its version.
func validateDigestKey(text string) (what, instead string) {
	if strings.HasPrefix(text, ociScheme) {
		return validateChartLocation(text)
	}
	return validateHTTPURL(text)
}

// imageRepositoryPattern matches HOST[:PORT][/PATH]: imageRepository, or the name of an image without its tag.
var imageRepositoryPattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]{1,5})?(/[a-z0-9]+([._-]+[a-z0-9]+)*)*$`)

// validateImageRepository is for what the names of images begin with. Its message shows no text, which may have a password.
func validateImageRepository(text string) (what, instead string) {
	if imageRepositoryPattern.MatchString(text) {
		return "", ""
	}
	return "the name of images is in lower case, and has no scheme, login, tag, digest or slash at its end", "use a value such as {example}"
}

// validateUntaggedImage is for an image whose tag comes from elsewhere. Without a path, what looks like a port is a tag.
func validateUntaggedImage(text string) (what, instead string) {
	if strings.Contains(text, ":") && !strings.Contains(text, "/") {
		return "a tag does not belong here", "use a value such as {example}"
	}
	return validateImageRepository(text)
}

// taggedImagePattern matches an image's name with its tag, its digest or both.
var taggedImagePattern = regexp.MustCompile(`^(.+?)(:[A-Za-z0-9_][A-Za-z0-9._-]{0,127})?(@sha256:[0-9a-f]{64})?$`)

// validateTaggedImage is for an image with a tag or digest. Without them it can change at any time.
func validateTaggedImage(text string) (what, instead string) {
	if m := taggedImagePattern.FindStringSubmatch(text); m == nil || !imageRepositoryPattern.MatchString(m[1]) || m[2]+m[3] == "" {
		return "an image has a name in lower case, a tag or digest, and no scheme or login", "use a value such as {example}"
	}
	return "", ""
}
