package redact

import (
	"bytes"
	"reflect"
	"slices"

	"muster/internal/decode"
	"muster/internal/spec"
)

// FirstSecretPosition returns the position of the first inline secret in a spec, or the zero value if there is none.
// It finds the secrets that ReplaceSecretValues and ReplacePrivateFileContents replace.
func FirstSecretPosition(c *spec.Cluster) (at decode.At) {
	decode.Walk(c, func(p decode.Part) bool {
		if !at.Known() && containsSecret(p) {
			at = p.At
		}
		return !at.Known()
	})
	return at
}

func containsSecret(p decode.Part) bool {
	switch v := p.Value.(type) {
	case *spec.File:
		return isPrivateSpecFile(*v) && v.Contents.Set
	case *spec.User:
		return v.Password() != ""
	case *spec.Value[decode.Secret]:
		if slices.Contains(p.Keys, "cloudConfig") || slices.Contains(p.Keys, "butane") {
			return bytes.Contains(Snippet([]byte(v.V.Reveal())), []byte(Mark))
		}
		return p.Tag.Get("yaml") != "passwordHash" // a passwordHash may be locked; the *spec.User case decides
	case *spec.Value[string]:
		return Text(v.V) != v.V || (isSecretFlag(p.Keys) && !isNonSecretValue(v.V))
	case *spec.Free:
		return !reflect.DeepEqual(redactDecodedValue(v.V, false), v.V)
	}
	return false
}
