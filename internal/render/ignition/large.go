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
	standIn   = "data:text/plain,"
	sourceKey = `"source":`
)

// sourceStart returns the text before each URL in a document. In indented JSON a blank follows the key.
func sourceStart(document []byte) string {
	if bytes.HasPrefix(document, []byte("{\n")) {
		return sourceKey + ` "`
	}
	return sourceKey + `"`
}

// The forms of large files, on their way into a document and back.
var (
	compressedURLs, plainURLs, textURLs payload.Cache[butane.Resource]
	plainContents                       payload.Cache[[]byte]
	gzipContents                        payload.Cache[[]byte]
)

// once returns carry(contents), which is made once if they are large.
func once(c *payload.Cache[butane.Resource], carry func([]byte) butane.Resource) func([]byte) butane.Resource {
	return func(contents []byte) butane.Resource {
		r, _ := payload.Once(c, contents, func(contents []byte) (butane.Resource, error) { return carry(contents), nil })
		return r
	}
}

// largeURLs are the URLs of a document that have a stand-in, in their order.
type largeURLs []string

// take returns the stand-in for a URL.
func (l *largeURLs) take(url string) string {
	*l = append(*l, url)
	return standIn + strconv.Itoa(len(*l)-1)
}

// takeFromConfig returns a copy of a configuration with stand-ins.
func (l *largeURLs) takeFromConfig(doc butane.Config) butane.Config {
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
		if r.Source != nil && len(*r.Source) >= payload.Large {
			r.Source = new(l.take(*r.Source))
		}
	}
	return doc
}

// putIntoJSON returns a translated document with the URLs in the place of their stand-ins.
func (l *largeURLs) putIntoJSON(document []byte) (all payload.Pieces, err error) {
	start := sourceStart(document)
	for i, url := range *l {
		name := standIn + strconv.Itoa(i)
		at := bytes.Index(document, []byte(start+name+`"`))
		if at < 0 {
			return nil, fmt.Errorf("ignition: the translated document has no %s", name)
		}
		at += len(start)
		shared := bytesOf(url)
		all = append(all, payload.Piece{Data: document[:at]}, payload.Piece{Data: shared, Shared: true})
		document = document[at+len(name):]
	}
	return append(all, payload.Piece{Data: document}), nil
}

// urlBytes has the results of bytesOf.
var urlBytes payload.Cache[[]byte]

// bytesOf returns the same memory for all machines that have a text. A packed document is one machine's own.
func bytesOf(url string) []byte {
	if strings.HasPrefix(url, base64URL) {
		return []byte(url)
	}
	shared, _ := payload.Once(&urlBytes, url, func(url string) ([]byte, error) { return []byte(url), nil })
	return shared
}

// takeFromJSON returns a document with stand-ins. What we would not have written stays, for the parser to judge.
func (l *largeURLs) takeFromJSON(document []byte) (short []byte) {
	start := sourceStart(document)
	if bytes.Contains(document, []byte(start+standIn)) {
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
		if len(url) >= payload.Large && !slices.ContainsFunc(url, func(c byte) bool { return c <= ' ' || c > '~' || c == '\\' }) {
			url = []byte(l.take(string(url)))
		}
		short = append(short, url...)
	}
}

// putIntoConfig gives a parsed document its URLs back.
func (l *largeURLs) putIntoConfig(parsed *types.Config) error {
	sources := []*string{parsed.Ignition.Config.Replace.Source}
	for _, child := range parsed.Ignition.Config.Merge {
		sources = append(sources, child.Source)
	}
	for _, f := range parsed.Storage.Files {
		sources = append(sources, f.Contents.Source)
	}
	for i, url := range *l {
		name := standIn + strconv.Itoa(i)
		at := slices.IndexFunc(sources, func(source *string) bool { return or(source, "") == name })
		if at < 0 {
			return fmt.Errorf("a source of %d bytes belongs to no file", len(url))
		}
		*sources[at] = url
	}
	return nil
}
