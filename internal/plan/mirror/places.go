package mirror

import (
	"cmp"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// Places has the first place of each text that a spec writes. It leads from a URL or an image back to the spec.
type Places map[string]problem.At

// PlacesOf returns the places of a spec.
func PlacesOf(cluster *spec.Cluster) Places {
	all := Places{}
	decode.Walk(cluster, func(part decode.Part) bool {
		if text, is := part.Value.(*spec.Value[string]); is && text.Known() {
			all[text.V] = cmp.Or(all[text.V], text.At)
		}
		return true
	})
	return all
}

// OfImage returns the place of an image's name, or else of the longest beginning of it, such as an imageRepository.
func (p Places) OfImage(name string) problem.At {
	for end := len(name); end > 0; end = strings.LastIndexAny(name[:end], "/:@") {
		at := p[name[:end]]
		if strings.Contains(strings.ToLower(at.Path), "image") {
			return at
		}
	}
	return problem.At{}
}
