package generate

import (
	"regexp"
	"strings"

	"muster/internal/base/encryption"
	"muster/internal/base/problem"
	"muster/internal/decode"
)

// reportEncryptedFile reports a file that would reach the machines as ciphertext. That is only a notice if something on the
// machine or in the cluster might decrypt it.
func (g *generator) reportEncryptedFile(name string) {
	data := decode.ToUTF8(g.loadReferencedFile(name).data)
	format, encrypted := encryption.Detect(data)
	if !encrypted {
		return
	}
	places := g.fileReferencePositions(name)
	if len(places) == 0 { // a Butane snippet embeds it
		places = []problem.At{{}}
	}
	for _, at := range places {
		message := name + " is still encrypted with " + format.Tool
		isLocked := format == encryption.GitCrypt && !g.options.SecretFilesOptional // gen check must work in a locked clone
		switch {
		case parsedFileFieldPattern.MatchString(at.Path):
		case isLocked, strings.HasPrefix(at.Path, "spec.manifests") && !mayBeDecryptedByOperator(data):
			g.problems.ProgramErrorf(at, format.DecryptAdvice(), "%s", message)
		default:
			g.problems.Add(problem.Problem{Severity: problem.Notice, Important: true, At: at,
				Message: message + ", and machines get the ciphertext", Instead: "unless they decrypt it, " + format.DecryptAdvice()})
		}
	}
}

// parsedFileFieldPattern matches the fields whose parser already refuses an encrypted file.
var parsedFileFieldPattern = regexp.MustCompile(`\.(valuesFiles|cloudConfig|butane)\[`)

// mayBeDecryptedByOperator reports whether a manifest has only readable objects outside of the core API group. An operator may
// decrypt those, as sops-secrets-operator does.
func mayBeDecryptedByOperator(manifest []byte) bool {
	objects := decode.Objects(manifest)
	for _, object := range objects {
		version, _ := object["apiVersion"].(string)
		if !strings.Contains(version, "/") || strings.HasPrefix(version, encryption.SOPS.Marker) {
			return false
		}
	}
	return len(objects) > 0
}
