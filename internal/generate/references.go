package generate

import (
	"bytes"
	"regexp"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

var (
	// envVariablePattern matches a value that is a single ${VARIABLE}, as envsubst and Flux substitute it.
	envVariablePattern = regexp.MustCompile(`^\$\{[A-Z_][A-Z0-9_]*\}$`)
	// valsReferencePattern matches a secret reference such as ref+vault://, which Helmfile resolves with the tool
	// vals.
	valsReferencePattern = regexp.MustCompile(`^(secret)?ref\+[a-z0-9]+://`)
)

// reportUnresolvedReferences adds a notice for each secret reference that another tool should have resolved before gen
// ran. A ${VARIABLE} in Helm values is not reported, because many applications expand variables in their
// configuration.
func (g *generator) reportUnresolvedReferences() {
	const unresolved = "%s is a reference that gen does not resolve, so the cluster gets it literally; put the real value into a " +
		"file that git ignores"
	decode.Walk(g.Cluster, func(p decode.Part) bool {
		switch v := p.Value.(type) {
		case *spec.List[spec.Node]:
			return false
		case *spec.Free:
			if p.Tag.Get("yaml") == "values" {
				for _, at := range findValsReferences(*v) {
					g.problems.Noticef(at, unresolved, "this value")
				}
			}
		case *spec.Value[string]:
			if slices.Contains(p.Keys, "manifests") && isFileField(p) && slices.Contains(g.FilesRead, v.V) {
				for _, key := range secretKeysWithReferences(g.loadReferencedFile(v.V).data) {
					g.problems.Noticef(v.At, unresolved, "the Secret's key "+key)
				}
			}
		}
		return true
	})
}

func findValsReferences(values spec.Free) (places []problem.At) {
	switch v := values.V.(type) {
	case string:
		if valsReferencePattern.MatchString(v) {
			places = append(places, values.At)
		}
	case map[string]any:
		for key := range v {
			places = append(places, findValsReferences(values.Below(key))...)
		}
	case []any:
		for _, item := range values.Items() {
			places = append(places, findValsReferences(item)...)
		}
	}
	return places
}

func secretKeysWithReferences(manifest []byte) (keys []string) {
	manifest = decode.ToUTF8(manifest)
	if !bytes.Contains(manifest, []byte("${")) && !bytes.Contains(manifest, []byte("ref+")) { // parsing large manifests is slow
		return nil
	}
	for _, object := range decode.Objects(manifest) {
		if object["kind"] != "Secret" {
			continue
		}
		for _, field := range []string{"stringData", "data"} {
			data, _ := object[field].(map[string]any)
			for key, value := range data {
				text, _ := value.(string)
				if envVariablePattern.MatchString(text) || valsReferencePattern.MatchString(text) {
					keys = append(keys, key)
				}
			}
		}
	}
	return keys
}
