package spec

import (
	"bytes"
	"regexp"
	"slices"
)

var (
	// urlWithQuery has a URL up to its question mark, and its query.
	urlWithQuery = regexp.MustCompile(`(https?://[^\s"'?]+\?)([^\s"']+)`)
	// queryValue has a parameter's name with its equals sign, if it has one, and the rest.
	queryValue = regexp.MustCompile(`([\w.-]+=)?([^&]+)`)
)

// HideURLSecrets is HideLogins, and hides the values in the queries of URLs too, because they may be signatures.
func HideURLSecrets(text []byte) []byte {
	return urlWithQuery.ReplaceAllFunc(HideLogins(text), func(url []byte) []byte {
		place, query, _ := bytes.Cut(url, []byte("?"))
		return slices.Concat(place, []byte("?"), queryValue.ReplaceAllFunc(query, func(parameter []byte) []byte {
			parts := queryValue.FindSubmatch(parameter)
			return slices.Concat(parts[1], stars(parts[2]))
		}))
	})
}
