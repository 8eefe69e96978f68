package mirror

import (
	"fmt"
	"regexp"
	"strconv"

	"muster/internal/kube"
)

// minorVersionInURLPattern splits a URL at the last minor version in its path, as fetch_minors in templates/scripts/keys.sh does.
var minorVersionInURLPattern = regexp.MustCompile(`^([^/]*//[^?#]*/v1\.)([1-9][0-9]{0,2})(/.*)$`)

// keyURLsPerMinorVersion returns the URLs of a key that a mirror needs for a cluster: that of the cluster's minor version, whose
// copy fits the signature of its packages, and those up to the newest one, which has the latest extension. It leaves
// out the versions between the cluster's and the URL's, because machines go on past these if they are missing.
func keyURLsPerMinorVersion(url string, version kube.Version) []string {
	parts := minorVersionInURLPattern.FindStringSubmatch(url)
	if parts == nil {
		return nil
	}
	named, _ := strconv.Atoi(parts[2]) // the pattern has only digits
	if named < kube.OldestMinor {      // it is the version of another program
		return nil
	}
	with := func(minor int) string { return fmt.Sprint(parts[1], minor, parts[3]) }
	urls := []string{with(version.Minor)}
	for minor := max(version.Minor, named) + 1; minor <= kube.NewestMinor; minor++ {
		urls = append(urls, with(minor))
	}
	return urls
}

// replaceMinorVersion returns the URL of a key with the minor version that another URL has in its path.
func replaceMinorVersion(url, other string) string {
	return minorVersionInURLPattern.ReplaceAllString(url, "${1}"+minorVersionInURLPattern.FindStringSubmatch(other)[2]+"${3}")
}
