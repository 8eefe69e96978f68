package mirror

import (
	"cmp"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// SpecPositions maps each string value in a spec to the position of its first occurrence. It is used to trace a URL or
// an image back to the spec.
type SpecPositions map[string]problem.At

// IndexSpecPositions returns the positions of all string values in a spec.
func IndexSpecPositions(cluster *spec.Cluster) SpecPositions {
	all := SpecPositions{}
	decode.Walk(cluster, func(part decode.Part) bool {
		if text, is := part.Value.(*spec.Value[string]); is && text.Known() {
			all[text.V] = cmp.Or(all[text.V], text.At)
		}
		return true
	})
	return all
}

// ImagePosition returns the position of an image name in the spec, or else of its longest prefix, such as an
// imageRepository.
func (p SpecPositions) ImagePosition(name string) problem.At {
	for end := len(name); end > 0; end = strings.LastIndexAny(name[:end], "/:@") {
		at := p[name[:end]]
		if strings.Contains(strings.ToLower(at.Path), "image") {
			return at
		}
	}
	return problem.At{}
}
