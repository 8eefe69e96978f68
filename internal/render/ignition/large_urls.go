package ignition

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	butane "github.com/coreos/butane/base/v0_4"
	"github.com/coreos/ignition/v2/config/v3_6/types"

	"muster/internal/render/payload"
)

// Large data URLs are replaced by placeholders while Butane, the JSON library and Ignition's parser run, because
// together they would scan each URL ten times per machine. The read function decodes the URLs directly. Muster's URLs
// have no media type, so they cannot be mistaken for a placeholder, and they need no JSON escapes.
const (
	placeholderURLPrefix = "data:text/plain,"
	sourceKey            = `"source":`
)

// sourceURLPrefix returns the JSON text that precedes each source URL in an Ignition config. Indented JSON has a space
// after the key.
func sourceURLPrefix(document []byte) string {
	if bytes.HasPrefix(document, []byte("{\n")) {
		return sourceKey + ` "`
	}
	return sourceKey + `"`
}

// These caches hold the encoded and decoded contents of large files.
var (
	compressedURLCache, plainURLCache, textURLCache payload.Cache[butane.Resource]
	plainContentsCache                              payload.Cache[[]byte]
	gzipContentsCache                               payload.Cache[[]byte]
)

// memoizeLarge wraps toResource so that its results for large files are cached.
func memoizeLarge(c *payload.Cache[butane.Resource], toResource func([]byte) butane.Resource) func([]byte) butane.Resource {
	return func(contents []byte) butane.Resource {
		r, _ := payload.ConvertCached(c, contents, func(contents []byte) (butane.Resource, error) { return toResource(contents), nil })
		return r
	}
}

// largeURLs lists the large data URLs of an Ignition config that were replaced by placeholders, in order.
type largeURLs []string

// addPlaceholder records a URL and returns its placeholder.
func (l *largeURLs) addPlaceholder(url string) string {
	*l = append(*l, url)
	return placeholderURLPrefix + strconv.Itoa(len(*l)-1)
}

// extractFromConfig returns a copy of a Butane config in which placeholders replace the large URLs.
func (l *largeURLs) extractFromConfig(doc butane.Config) butane.Config {
	doc.Storage.Files = slices.Clone(doc.Storage.Files)
	resources := []*butane.Resource{&doc.Ignition.Config.Replace}
	doc.Ignition.Config.Merge = slices.Clone(doc.Ignition.Config.Merge)
	for i := range doc.Ignition.Config.Merge {
		resources = append(resources, &doc.Ignition.Config.Merge[i])
	}
	for i := range doc.Storage.Files {
		resources = append(resources, &doc.Storage.Files[i].Contents)
	}
	for _, r := range resources {
		if r.Source != nil && len(*r.Source) >= payload.LargeFileSize {
			r.Source = new(l.addPlaceholder(*r.Source))
		}
	}
	return doc
}

// restoreInJSON replaces the placeholders in a translated Ignition config with the original URLs.
func (l *largeURLs) restoreInJSON(document []byte) (all payload.Pieces, err error) {
	start := sourceURLPrefix(document)
	for i, url := range *l {
		name := placeholderURLPrefix + strconv.Itoa(i)
		at := bytes.Index(document, []byte(start+name+`"`))
		if at < 0 {
			return nil, fmt.Errorf("ignition: the translated document has no %s", name)
		}
		at += len(start)
		shared := sharedURLBytes(url)
		all = append(all, payload.Piece{Data: document[:at]}, payload.Piece{Data: shared, Shared: true})
		document = document[at+len(name):]
	}
	return append(all, payload.Piece{Data: document}), nil
}

// urlBytesCache caches the results of sharedURLBytes.
var urlBytesCache payload.Cache[[]byte]

// sharedURLBytes converts a URL to bytes, and returns the same slice for all machines that have the URL. Base64 URLs
// are not cached, because a compressed Ignition config is specific to one machine.
func sharedURLBytes(url string) []byte {
	if strings.HasPrefix(url, base64URL) {
		return []byte(url)
	}
	shared, _ := payload.ConvertCached(&urlBytesCache, url, func(url string) ([]byte, error) { return []byte(url), nil })
	return shared
}

// extractFromJSON returns a copy of an Ignition config in which placeholders replace the large URLs. A URL that Muster
// would not have written stays in place, so that the parser validates it.
func (l *largeURLs) extractFromJSON(document []byte) (short []byte) {
	start := sourceURLPrefix(document)
	if bytes.Contains(document, []byte(start+placeholderURLPrefix)) {
		return document
	}
	for {
		before, after, found := bytes.Cut(document, []byte(start))
		short = append(short, before...)
		if !found {
			return short
		}
		short = append(short, start...)
		url, _, _ := bytes.Cut(after, []byte(`"`))
		document = after[len(url):]
		if len(url) >= payload.LargeFileSize && !slices.ContainsFunc(url, func(c byte) bool { return c <= ' ' || c > '~' || c == '\\' }) {
			url = []byte(l.addPlaceholder(string(url)))
		}
		short = append(short, url...)
	}
}

// restoreInConfig replaces the placeholders in a parsed Ignition config with the original URLs.
func (l *largeURLs) restoreInConfig(parsed *types.Config) error {
	sources := []*string{parsed.Ignition.Config.Replace.Source}
	for _, child := range parsed.Ignition.Config.Merge {
		sources = append(sources, child.Source)
	}
	for _, f := range parsed.Storage.Files {
		sources = append(sources, f.Contents.Source)
	}
	for i, url := range *l {
		name := placeholderURLPrefix + strconv.Itoa(i)
		at := slices.IndexFunc(sources, func(source *string) bool { return or(source, "") == name })
		if at < 0 {
			return fmt.Errorf("a source of %d bytes belongs to no file", len(url))
		}
		*sources[at] = url
	}
	return nil
}
