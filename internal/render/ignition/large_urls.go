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

// Butane, JSON and Ignition's parser would go through a large data URL ten times for each machine. So they get a stand-in,
// and read decodes the URL itself. None of our URLs has a media type, and none needs escapes in JSON.
const (
	placeholderURLPrefix = "data:text/plain,"
	sourceKey            = `"source":`
)

// sourceURLPrefix returns the text before each URL in a document. In indented JSON a blank follows the key.
func sourceURLPrefix(document []byte) string {
	if bytes.HasPrefix(document, []byte("{\n")) {
		return sourceKey + ` "`
	}
	return sourceKey + `"`
}

// The forms of large files, on their way into a document and back.
var (
	compressedURLCache, plainURLCache, textURLCache payload.Cache[butane.Resource]
	plainContentsCache                              payload.Cache[[]byte]
	gzipContentsCache                               payload.Cache[[]byte]
)

// memoizeLarge returns carry(contents), which is made once if they are large.
func memoizeLarge(c *payload.Cache[butane.Resource], toResource func([]byte) butane.Resource) func([]byte) butane.Resource {
	return func(contents []byte) butane.Resource {
		r, _ := payload.ConvertCached(c, contents, func(contents []byte) (butane.Resource, error) { return toResource(contents), nil })
		return r
	}
}

// largeURLs are the URLs of a document that have a stand-in, in their order.
type largeURLs []string

// addPlaceholder returns the stand-in for a URL.
func (l *largeURLs) addPlaceholder(url string) string {
	*l = append(*l, url)
	return placeholderURLPrefix + strconv.Itoa(len(*l)-1)
}

// extractFromConfig returns a copy of a configuration with stand-ins.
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

// restoreInJSON returns a translated document with the URLs in the place of their stand-ins.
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

// urlBytesCache has the results of sharedURLBytes.
var urlBytesCache payload.Cache[[]byte]

// sharedURLBytes returns the same memory for all machines that have a text. A packed document is one machine's own.
func sharedURLBytes(url string) []byte {
	if strings.HasPrefix(url, base64URL) {
		return []byte(url)
	}
	shared, _ := payload.ConvertCached(&urlBytesCache, url, func(url string) ([]byte, error) { return []byte(url), nil })
	return shared
}

// extractFromJSON returns a document with stand-ins. What we would not have written stays, for the parser to judge.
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

// restoreInConfig gives a parsed document its URLs back.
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
